/* The records of __share_group_state: written, and replayed. */
#include "broker/share_state/private.h"
#include "proto/kafka/wire.h"

enum { VALUE_VERSION = 0 };

static const struct wire_message *const key_messages[] = {
    [SHARE_STATE_SNAPSHOT] = &wire_msg_share_snapshot_key,
    [SHARE_STATE_UPDATE] = &wire_msg_share_update_key,
};

union key {
    struct wire_share_snapshot_key snapshot;
    struct wire_share_update_key update; /* the same fields */
};

/* ---- writing ---- */

static struct slice encode_key(int16_t type, struct share_key key, struct arena *arena)
{
    union key fields = {.snapshot = {key.group, key.topic_id, key.partition}};
    /* calls.c has refused a group id that is too long for a key. */
    return wire_encode_prefixed(key_messages[type], type, type, &fields, arena);
}

struct shard_record share_record_tombstone(const struct share_entry *entry, struct arena *arena)
{
    return (struct shard_record){.key = encode_key(SHARE_STATE_SNAPSHOT, entry->key, arena)};
}

struct shard_record share_record_snapshot(const struct share_entry *entry, int64_t wall_ms,
                                          struct arena *arena)
{
    const struct share_stored *s = &entry->stored;
    struct wire_share_snapshot_value value = {
        .snapshot_epoch = s->snapshot_epoch,
        .state_epoch = s->state.state_epoch,
        .leader_epoch = s->state.leader_epoch,
        .start_offset = s->state.start_offset,
        .delivery_complete_count = s->state.complete_count,
        .create_timestamp = s->created_ms,
        .write_timestamp = wall_ms,
        .state_batches = share_ranges_to_wire(s->ranges.items, s->ranges.count, arena),
        .state_batches_count = (int32_t)s->ranges.count};
    return (struct shard_record){.key = encode_key(SHARE_STATE_SNAPSHOT, entry->key, arena),
                                 .value = wire_encode_prefixed(&wire_msg_share_snapshot_value,
                                                               VALUE_VERSION, VALUE_VERSION, &value,
                                                               arena)};
}

struct shard_record share_record_update(const struct share_change *change, struct arena *arena)
{
    const struct share_stored *s = &change->entry->stored;
    struct wire_share_update_value value = {
        .snapshot_epoch = s->snapshot_epoch,
        .leader_epoch = s->state.leader_epoch,
        .start_offset = s->state.start_offset,
        .delivery_complete_count = s->state.complete_count,
        .state_batches = share_ranges_to_wire(change->written.items, change->written.count, arena),
        .state_batches_count = (int32_t)change->written.count};
    return (struct shard_record){.key = encode_key(SHARE_STATE_UPDATE, change->entry->key, arena),
                                 .value = wire_encode_prefixed(&wire_msg_share_update_value,
                                                               VALUE_VERSION, VALUE_VERSION, &value,
                                                               arena)};
}

/* ---- replaying ---- */

static enum err decode_value(const struct wire_message *m, struct slice bytes, struct arena *arena,
                             void *out)
{
    struct reader r = reader_of(bytes);
    int16_t version = reader_i16(&r);
    return r.bad || wire_decode_prefix(m, version, &r, arena, out) != ERR_NONE ? ERR_CORRUPT
                                                                               : ERR_NONE;
}

static enum err merge_ranges(struct share_stored *s, const struct wire_state_batch *batches,
                             int32_t count, struct arena *arena)
{
    const struct share_range *ranges = share_ranges_from_wire(batches, (size_t)count, arena);
    if (!share_ranges_are_valid(ranges, (size_t)count)) {
        return ERR_CORRUPT;
    }
    share_ranges_merge(&s->ranges, ranges, (size_t)count, s->state.start_offset);
    return ERR_NONE;
}

static enum err replay_snapshot(struct share_stored *s, int64_t offset, struct slice bytes,
                                struct arena *arena)
{
    struct wire_share_snapshot_value value;
    TRY(decode_value(&wire_msg_share_snapshot_value, bytes, arena, &value));
    share_ranges_fini(&s->ranges);
    *s = (struct share_stored){.exists = true,
                               .is_copy = value.create_timestamp != value.write_timestamp,
                               .snapshot_epoch = value.snapshot_epoch,
                               .snapshot_offset = offset,
                               .created_ms = value.create_timestamp,
                               .state = {.state_epoch = value.state_epoch,
                                         .leader_epoch = value.leader_epoch,
                                         .start_offset = value.start_offset,
                                         .complete_count = value.delivery_complete_count}};
    return merge_ranges(s, value.state_batches, value.state_batches_count, arena);
}

/* A pruned log may begin with updates whose snapshot is gone; a newer one or a tombstone follows.
 */
static enum err replay_update(struct share_stored *s, int64_t offset, struct slice bytes,
                              struct arena *arena)
{
    struct wire_share_update_value value;
    TRY(decode_value(&wire_msg_share_update_value, bytes, arena, &value));
    if (!s->exists) {
        *s = (struct share_stored){.exists = true,
                                   .snapshot_epoch = value.snapshot_epoch,
                                   .snapshot_offset = offset,
                                   .state.start_offset = -1};
    }
    s->is_copy = false;
    s->updates += s->updates < INT32_MAX;
    s->state.leader_epoch = value.leader_epoch == -1 ? s->state.leader_epoch : value.leader_epoch;
    s->state.start_offset = value.start_offset == -1 ? s->state.start_offset : value.start_offset;
    s->state.complete_count = value.delivery_complete_count;
    return merge_ranges(s, value.state_batches, value.state_batches_count, arena);
}

static enum err replay(struct share_state_shard *shard, int64_t offset, struct shard_record record,
                       struct arena *arena)
{
    struct reader r = reader_of(record.key);
    int16_t type = reader_i16(&r);
    union key key;
    if (!r.bad && type != SHARE_STATE_SNAPSHOT && type != SHARE_STATE_UPDATE) {
        return ERR_NONE;
    }
    if (r.bad || wire_decode_prefix(key_messages[type], type, &r, arena, &key) != ERR_NONE) {
        return ERR_CORRUPT;
    }
    struct share_entry *entry =
        share_entry_get(shard, (struct share_key){key.snapshot.group_id, key.snapshot.topic_id,
                                                  key.snapshot.partition});
    if (slice_is_null(record.value)) {
        share_entry_remove(shard, entry);
        return ERR_NONE;
    }
    return type == SHARE_STATE_SNAPSHOT
               ? replay_snapshot(&entry->stored, offset, record.value, arena)
               : replay_update(&entry->stored, offset, record.value, arena);
}

enum err share_state_shard_replay(struct share_state_shard *shard, int64_t offset,
                                  struct shard_record record)
{
    struct arena arena = {0};
    enum err e = replay(shard, offset, record, &arena);
    arena_fini(&arena);
    return e;
}
