/* A roll as an append without records; see append.h. */
#include "base/mem.h"
#include "broker/replica/log/append.h"

struct roll {
    struct replica_append append;
    void (*done)(struct replica *r, enum err e);
};

static void on_rolled(struct replica_append *append, struct replica *r, enum err e)
{
    struct roll *roll = container_of(append, struct roll, append);
    if (roll->done != NULL) {
        roll->done(r, e);
    }
    mem_free(roll);
}

void replica_roll(struct replica *r, void (*done)(struct replica *r, enum err e))
{
    struct roll *roll = MEM_NEW(struct roll);
    roll->append = (struct replica_append){.kind = REPLICA_APPEND_ROLL, .done = on_rolled};
    roll->done = done;
    if (replica_append(r, &roll->append) != ERR_NONE) {
        mem_free(roll);
    }
}
