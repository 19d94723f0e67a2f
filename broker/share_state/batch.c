/* The changes of the one batch that a shard has in flight. */
#include "broker/share_state/private.h"

enum {
    /* A batch ends with the call that takes it beyond this. */
    BATCH_BYTES = 128 << 10,
    /* A snapshot and a tombstone without group ids and ranges, and one range. */
    RECORDS_BYTES = 160,
    RANGE_BYTES = 20,
};

struct share_change *share_batch_change(struct share_batch *batch, struct share_entry *entry)
{
    if (entry->change != NULL) {
        return entry->change;
    }
    const struct share_ranges *ranges = &entry->stored.ranges;
    struct share_change *change = ARENA_NEW(&batch->arena, struct share_change);
    change->entry = entry;
    change->before = entry->stored;
    change->before.ranges = (struct share_ranges){0};
    share_ranges_merge(&change->before.ranges, ranges->items, ranges->count, 0);
    entry->change = change;
    *(batch->changes == NULL ? &batch->changes : &batch->changes_last->next) = change;
    batch->changes_last = change;
    batch->changes_count++;
    batch->bytes += RECORDS_BYTES + 2 * entry->key.group.len + RANGE_BYTES * ranges->count;
    return change;
}

void share_batch_write(struct share_batch *batch, struct share_entry *entry,
                       const struct share_state *write)
{
    struct share_change *change = share_batch_change(batch, entry);
    struct share_stored *s = &entry->stored;
    share_state_advance(&s->state, write);
    share_ranges_merge(&s->ranges, write->ranges, write->ranges_count, s->state.start_offset);
    share_ranges_merge(&change->written, write->ranges, write->ranges_count, s->state.start_offset);
    bool is_update = change->record == SHARE_RECORD_NONE || change->record == SHARE_RECORD_UPDATE;
    change->record = is_update ? SHARE_RECORD_UPDATE : SHARE_RECORD_SNAPSHOT;
    batch->bytes += 2 * write->ranges_count * RANGE_BYTES; /* each may split a stored one */
}

void share_batch_delete(struct share_batch *batch, struct share_entry *entry)
{
    struct share_change *change = share_batch_change(batch, entry);
    change->is_deleted = true;
    change->record = SHARE_RECORD_NONE;
    share_ranges_fini(&entry->stored.ranges);
    entry->stored = (struct share_stored){0};
}

bool share_batch_is_full(const struct share_batch *batch)
{
    return batch->bytes >= BATCH_BYTES;
}

static struct shard_record record_of(const struct share_state_shard *shard,
                                     const struct share_change *change, int64_t wall_ms,
                                     struct arena *arena)
{
    struct share_stored *s = &change->entry->stored;
    s->is_copy = change->record == SHARE_RECORD_COPY;
    if (change->record == SHARE_RECORD_UPDATE && s->updates < shard->config.updates_per_snapshot) {
        s->updates++;
        return share_record_update(change, arena);
    }
    bool is_first = change->is_deleted || !change->before.exists;
    s->snapshot_epoch = is_first || s->snapshot_epoch == INT32_MAX ? 0 : s->snapshot_epoch + 1;
    s->snapshot_offset = shard->end_offset + (int64_t)shard->batch.records;
    s->updates = 0;
    s->created_ms = s->is_copy ? s->created_ms : wall_ms;
    return share_record_snapshot(change->entry, wall_ms, arena);
}

struct shard_append *share_batch_seal(struct share_state_shard *shard, int64_t wall_ms,
                                      struct arena *arena)
{
    struct share_batch *batch = &shard->batch;
    if (batch->changes == NULL) {
        return NULL;
    }
    struct shard_record *records =
        ARENA_ARRAY(arena, 2 * batch->changes_count, struct shard_record);
    for (const struct share_change *c = batch->changes; c != NULL; c = c->next) {
        /* Also before a new snapshot: only a tombstone makes Kafka forget the epochs. */
        if (c->is_deleted) {
            records[batch->records++] = share_record_tombstone(c->entry, arena);
        }
        if (c->record != SHARE_RECORD_NONE) {
            records[batch->records] = record_of(shard, c, wall_ms, arena);
            batch->records++;
        }
    }
    struct shard_append *append = ARENA_NEW(arena, struct shard_append);
    *append = (struct shard_append){.producer_id = -1,
                                    .producer_epoch = -1,
                                    .records = records,
                                    .records_count = batch->records};
    return append;
}

void share_batch_end(struct share_state_shard *shard, bool is_committed)
{
    struct share_batch *batch = &shard->batch;
    for (struct share_change *c = batch->changes; c != NULL; c = c->next) {
        struct share_entry *entry = c->entry;
        share_ranges_fini(&c->written);
        share_ranges_fini(is_committed ? &c->before.ranges : &entry->stored.ranges);
        if (!is_committed) {
            entry->stored = c->before;
        }
        entry->change = NULL;
        if (!entry->stored.exists) {
            share_entry_remove(shard, entry);
        }
    }
    shard->end_offset += is_committed ? (int64_t)batch->records : 0;
    arena_fini(&batch->arena);
    *batch = (struct share_batch){0};
}
