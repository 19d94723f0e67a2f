/* See seekers.h. */
#include "raft/node/seekers.h"

#include "base/mem.h"

enum {
    SEEKERS_MAX = 512
}; /* keeps a voter's fetch below the 4 KiB that a full pool still admits */

struct seeker {
    int32_t id;
    int64_t first_ms;
    int64_t last_ms;
};

void node_seekers_clear(struct node_seekers *seekers)
{
    map_free_values(&seekers->by_id);
    *seekers = (struct node_seekers){0};
}

static void enter_epoch(struct node_seekers *seekers, int32_t epoch)
{
    if (seekers->epoch != epoch) {
        node_seekers_clear(seekers);
        seekers->epoch = epoch;
    }
}

void node_seekers_note(struct node_seekers *seekers, int32_t epoch, int32_t id, int64_t now_ms)
{
    enter_epoch(seekers, epoch);
    struct seeker *seeker = map_get(&seekers->by_id, MAP_KEY(id));
    if (seeker != NULL) {
        seeker->last_ms = now_ms;
    } else if (seekers->by_id.count < SEEKERS_MAX) {
        seeker = MEM_NEW(struct seeker);
        *seeker = (struct seeker){id, now_ms, now_ms};
        map_put(&seekers->by_id, MAP_KEY(seeker->id), seeker);
    }
}

int32_t node_seekers_list(struct node_seekers *seekers, struct node_seekers_query query,
                          struct arena *arena, int32_t **ids)
{
    enter_epoch(seekers, query.epoch);
    *ids = ARENA_ARRAY(arena, seekers->by_id.count, int32_t);
    int32_t count = 0;
    size_t at = 0;
    for (struct seeker *seeker; (seeker = map_next(&seekers->by_id, &at)) != NULL;) {
        if (query.now_ms - seeker->last_ms > 3 * query.fetch_timeout_ms) {
            mem_free(map_remove(&seekers->by_id, MAP_KEY(seeker->id)));
        } else if (seeker->last_ms - seeker->first_ms >= query.fetch_timeout_ms) {
            (*ids)[count++] = seeker->id;
        }
    }
    return count;
}
