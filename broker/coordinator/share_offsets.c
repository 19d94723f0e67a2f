/* Reads and writes the positions of share groups; see share_offsets.h. */
#include "broker/coordinator/share_offsets.h"

#include <stdlib.h>

#include "base/grow.h"
#include "broker/share_state/shard.h"
#include "proto/kafka/messages.h"
#include "proto/kafka/share_finished.h"

void share_offsets_add(struct share_offsets *offsets, struct share_key key,
                       struct share_position position)
{
    ASSERT(offsets->waiting == 0);
    if (!share_key_is_known(offsets->broker->image, key)) {
        return;
    }
    key.group = arena_dup(&offsets->arena, key.group);
    position.finished = arena_dup(&offsets->arena, position.finished);
    offsets->items = GROW(&offsets->arena, offsets->items, offsets->count);
    offsets->items[offsets->count++] = (struct share_offset){{.key = key}, position, offsets};
}

static void on_done(struct share_ask *ask, enum err e, const struct share_state *state)
{
    struct share_offset *item = container_of(ask, struct share_offset, ask);
    struct share_offsets *offsets = item->owner;
    if (e == ERR_NONE) {
        item->position =
            (struct share_position){state->start_offset, share_finished_of(state, &offsets->arena)};
    } else if (e != ERR_FENCED_STATE_EPOCH) { /* state that is newer than ours stays */
        offsets->error = e;
    }
    if (--offsets->waiting == 0) {
        offsets->done(offsets->arg, offsets->error);
    }
}

static int by_key(const void *a, const void *b)
{
    const struct share_key *x = &((const struct share_offset *)a)->ask.key;
    const struct share_key *y = &((const struct share_offset *)b)->ask.key;
    int order = slice_cmp(x->group, y->group);
    order = order != 0 ? order : uuid_cmp(x->topic_id, y->topic_id);
    return order != 0 ? order : x->partition - y->partition;
}

void share_offsets_call(struct share_offsets *offsets, enum share_call call)
{
    if (offsets->count == 0) {
        offsets->done(offsets->arg, ERR_NONE);
        return;
    }
    qsort(offsets->items, offsets->count, sizeof *offsets->items, by_key);
    offsets->waiting = offsets->count;
    for (size_t i = 0; i < offsets->count; i++) {
        struct share_ask *ask = &offsets->items[i].ask;
        struct share_position at = offsets->items[i].position;
        ask->call = call;
        ask->done = on_done;
        ask->state = call == SHARE_CALL_SUMMARY
                         ? (struct share_state){.wants_ranges = true}
                         : share_finished_state(at.start_offset, at.finished, &offsets->arena);
        ask->state.state_epoch = GROUP_SHARE_FIRST_EPOCH;
        broker_share_ask(offsets->broker, ask);
    }
}

struct share_position share_offsets_get(const struct share_offsets *offsets, struct share_key key)
{
    struct share_offset wanted = {.ask.key = key};
    const struct share_offset *found =
        offsets->count == 0
            ? NULL
            : bsearch(&wanted, offsets->items, offsets->count, sizeof wanted, by_key);
    return found == NULL ? (struct share_position){0} : found->position;
}

size_t share_offsets_records(const struct share_offsets *offsets, size_t at, struct arena *arena,
                             struct shard_record out[GROUP_SHARE_RECORDS])
{
    struct slice group = offsets->items[at].ask.key.group;
    struct wire_share_group_state_partition_metadata_value v = {0};
    struct wire_share_group_state_partition_metadata_value_initialized_topics *last = NULL;
    for (; at < offsets->count && slice_cmp(offsets->items[at].ask.key.group, group) == 0; at++) {
        struct share_key key = offsets->items[at].ask.key;
        const struct metadata_topic *topic =
            metadata_topic_by_id(offsets->broker->image, key.topic_id);
        if (topic == NULL) {
            continue;
        }
        if (last == NULL || !uuid_eq(last->topic_id, topic->id)) {
            v.initialized_topics = GROW(arena, v.initialized_topics, v.initialized_topics_count);
            last = &v.initialized_topics[v.initialized_topics_count++];
            last->topic_id = topic->id;
            last->topic_name = topic->name;
        }
        last->partitions = GROW(arena, last->partitions, last->partitions_count);
        last->partitions[last->partitions_count++] = key.partition;
    }
    group_records_share_group(group, &v, arena, out);
    return at;
}

void share_offsets_clear(struct share_offsets *offsets)
{
    for (size_t i = 0; i < offsets->count; i++) {
        broker_share_ask_cancel(&offsets->items[i].ask);
    }
    arena_fini(&offsets->arena);
    *offsets = (struct share_offsets){
        .broker = offsets->broker, .done = offsets->done, .arg = offsets->arg};
}
