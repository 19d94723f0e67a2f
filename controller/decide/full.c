/* Which log directories are full; see full.h. */
#include "controller/decide/full.h"

#include <stdlib.h>

#include "base/mem.h"
#include "proto/kafka/messages.h"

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

struct damaged_broker {
    int32_t id;
    size_t count;
    struct wire_broker_heartbeat_request_damaged_replicas replicas[]; /* sorted */
};

static int compare_replicas(const void *a, const void *b)
{
    const struct wire_broker_heartbeat_request_damaged_replicas *x = a;
    const struct wire_broker_heartbeat_request_damaged_replicas *y = b;
    if (x->partition_index != y->partition_index) {
        return x->partition_index < y->partition_index ? -1 : 1;
    }
    return memcmp(&x->topic_id, &y->topic_id, sizeof x->topic_id);
}

void decide_damaged_note(struct decide_full *full,
                         const struct wire_broker_heartbeat_request *request)
{
    mem_free(map_remove(&full->damaged, MAP_KEY(request->broker_id)));
    if (request->damaged_replicas_count > 0) {
        size_t count = (size_t)request->damaged_replicas_count;
        size_t size = sizeof *request->damaged_replicas;
        struct damaged_broker *broker = mem_alloc(sizeof *broker + count * size);
        broker->id = request->broker_id;
        broker->count = count;
        memcpy(broker->replicas, request->damaged_replicas, count * size);
        qsort(broker->replicas, count, size, compare_replicas);
        map_put(&full->damaged, MAP_KEY(broker->id), broker);
    }
}

bool decide_is_damaged(const struct decide_input *in, int32_t broker_id, struct uuid topic_id,
                       int32_t index)
{
    const struct damaged_broker *broker =
        in->full == NULL ? NULL : map_get(&in->full->damaged, MAP_KEY(broker_id));
    struct wire_broker_heartbeat_request_damaged_replicas key = {topic_id, index};
    return broker != NULL &&
           bsearch(&key, broker->replicas, broker->count, sizeof key, compare_replicas) != NULL;
}

void decide_full_clear(struct decide_full *full)
{
    map_free_values(&full->by_broker);
    map_free_values(&full->damaged);
    *full = (struct decide_full){0};
}

static bool has(const struct full_broker *broker, struct uuid dir)
{
    return metadata_dirs_contain((struct metadata_dirs){broker->dirs, broker->count}, dir);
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
