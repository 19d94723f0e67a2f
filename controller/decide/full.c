/* Which log directories are full; see full.h. */
#include "controller/decide/full.h"

#include "base/mem.h"

enum { DIRS_MAX = 64 }; /* a broker has no more */

struct full_broker {
    int32_t id;
    size_t count;
    struct uuid dirs[DIRS_MAX];
};

void decide_full_note(struct decide_full *full, int32_t broker_id, struct metadata_dirs dirs)
{
    mem_free(map_remove(&full->by_broker, MAP_KEY(broker_id)));
    if (dirs.count > 0) {
        struct full_broker *broker = MEM_NEW(struct full_broker);
        broker->id = broker_id;
        broker->count = min_size(dirs.count, DIRS_MAX);
        memcpy(broker->dirs, dirs.items, broker->count * sizeof broker->dirs[0]);
        map_put(&full->by_broker, MAP_KEY(broker->id), broker);
    }
}

void decide_full_clear(struct decide_full *full)
{
    size_t at = 0;
    for (void *broker; (broker = map_next(&full->by_broker, &at)) != NULL;) {
        mem_free(broker);
    }
    map_fini(&full->by_broker);
    *full = (struct decide_full){0};
}

static bool has(const struct full_broker *broker, struct uuid dir)
{
    for (size_t i = 0; i < broker->count; i++) {
        if (uuid_eq(broker->dirs[i], dir)) {
            return true;
        }
    }
    return false;
}

bool decide_is_full(const struct decide_input *in, int32_t broker_id, struct uuid dir)
{
    const struct full_broker *full =
        in->full == NULL ? NULL : map_get(&in->full->by_broker, MAP_KEY(broker_id));
    if (full == NULL) {
        return false;
    }
    const struct metadata_broker *broker = metadata_broker(in->image, broker_id);
    bool all = true;
    for (size_t i = 0; broker != NULL && i < broker->log_dirs.count; i++) {
        all = all && has(full, broker->log_dirs.items[i]);
    }
    return all || has(full, dir);
}
