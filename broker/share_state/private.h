/* What the files of this folder share: shard.c has the queue and the timers, calls.c decides a
 * call, batch.c gathers and undoes changes, records.c writes and replays them, entries.c has the
 * map. */
#ifndef BROKER_SHARE_STATE_PRIVATE_H
#define BROKER_SHARE_STATE_PRIVATE_H

#include "base/list.h"
#include "base/map.h"
#include "base/mem.h"
#include "broker/share_state/ranges.h"
#include "broker/share_state/shard.h"

/* What the log says of a key. */
struct share_stored {
    bool exists;
    bool is_copy; /* its last record is a cold snapshot */
    int32_t snapshot_epoch;
    int32_t updates;         /* since the snapshot */
    int64_t snapshot_offset; /* never above that of the record */
    int64_t created_ms;
    struct share_state state; /* without ranges */
    struct share_ranges ranges;
};

struct share_entry {
    struct share_key key;
    struct share_stored stored;  /* with the changes of the batch in flight */
    struct share_change *change; /* of that batch, or NULL */
    uint8_t id[];                /* the key of the map; `key` points into it */
};

/* What the calls of a batch did to one key. */
struct share_change {
    struct share_change *next;
    struct share_entry *entry;
    struct share_stored before;
    bool is_deleted; /* it may have been initialized again since */
    enum {
        SHARE_RECORD_NONE,
        SHARE_RECORD_COPY,
        SHARE_RECORD_UPDATE,
        SHARE_RECORD_SNAPSHOT
    } record;
    struct share_ranges written;
};

struct share_batch {
    struct arena arena;
    struct share_change *changes;
    struct share_change *changes_last;
    size_t changes_count;
    size_t bytes;   /* an upper estimate */
    size_t records; /* > 0: it is in flight */
};

struct share_state_shard {
    struct share_state_config config;
    struct map entries; /* struct share_entry */
    bool is_loaded;
    int64_t end_offset; /* of the log, without the batch in flight */

    struct list queue;   /* calls that are not decided yet */
    struct list decided; /* those that wait for the batch */
    size_t calls_count;
    size_t calls_bytes;
    struct share_batch batch;

    bool has_sweep;     /* entries may be cold, or of a deleted topic */
    int64_t cold_below; /* a snapshot below this offset is to be copied */
    int64_t cold_next;  /* the end of the log when the last interval began */
    int64_t cold_due_ms;
    int64_t prune_next; /* what could have been pruned an interval ago */
    int64_t prune_due_ms;
};

/* entries.c. NULL: there is none. */
struct share_entry *share_entry_find(const struct share_state_shard *shard, struct share_key key);

/* The entry, which is made without state if there is none. */
struct share_entry *share_entry_get(struct share_state_shard *shard, struct share_key key);
void share_entry_remove(struct share_state_shard *shard, struct share_entry *entry);

/* records.c: the records of a change whose entry exists, and the tombstone. */
struct shard_record share_record_snapshot(const struct share_entry *entry, int64_t wall_ms,
                                          struct arena *arena);
struct shard_record share_record_update(const struct share_change *change, struct arena *arena);
struct shard_record share_record_tombstone(const struct share_entry *entry, struct arena *arena);

/* batch.c. To be called before an entry is changed. */
struct share_change *share_batch_change(struct share_batch *batch, struct share_entry *entry);
void share_batch_write(struct share_batch *batch, struct share_entry *entry,
                       const struct share_state *write);
void share_batch_delete(struct share_batch *batch, struct share_entry *entry);
bool share_batch_is_full(const struct share_batch *batch);

/* Makes the records of the changes, and sets batch.records; NULL: there are no changes. */
struct shard_append *share_batch_seal(struct share_state_shard *shard, int64_t wall_ms,
                                      struct arena *arena);

/* Keeps or undoes the changes, and leaves an empty batch. */
void share_batch_end(struct share_state_shard *shard, bool is_committed);

/* calls.c: decides a call into the batch. The ranges of `result` are in the batch's arena. */
enum err share_call_decide(struct share_state_shard *shard,
                           const struct share_state_request *request,
                           const struct metadata_image *image, struct share_state *result) MUST_USE;

#endif
