/* A round of compaction from inside. */
#ifndef STORE_CLEANING_PRIVATE_H
#define STORE_CLEANING_PRIVATE_H

#include "store/cleaning/cleaning.h"
#include "store/log/log_private.h"

/* ---- cleaning_read.c: whole batches of one segment, one after the other ---- */

struct clean_reader {
    struct store_file *file; /* NULL: none is open */
    int64_t base;            /* of the segment */
    int64_t next_offset;     /* no later batch begins below it */
    uint32_t size;
    uint32_t position; /* of the next batch */
    struct buf made;   /* the batch, if it was of an older format */
    uint8_t *bytes;    /* grows for a batch that is larger (KAFKA-6834) */
    size_t room;
    size_t at; /* of the next batch */
    size_t len;
};

/* `*reader` keeps its buffer from one segment to the next. */
void clean_reader_init(struct clean_reader *reader, size_t buffer_bytes);
enum err clean_reader_open(struct clean_reader *reader, struct store_file *take_file,
                           int64_t base) MUST_USE;
void clean_reader_close(struct clean_reader *reader);
void clean_reader_fini(struct clean_reader *reader);

/* `*got` false: the end. The batch is whole and its CRC is right; it is valid until the next call.
 * Of a message of an older format a batch is made. */
enum err clean_reader_next(struct clean_reader *reader, struct wire_batch *batch,
                           bool *got) MUST_USE;

/* ---- cleaning_write.c: one new segment, "….cleaned" ---- */

struct clean_output {
    struct segment seg;
    const struct store_fs *fs;
    const char *const *dir;
    struct buf pending; /* of the log, not written yet */
    struct buf aborted; /* the .txnindex */
    size_t unsynced;
    int64_t modified_ms;
};

enum err clean_output_open(struct clean_output *out, struct store_files *files,
                           const char *const *dir, int64_t base) MUST_USE;

/* Has a segment of so many bytes room for the batch? */
bool clean_output_fits(const struct clean_output *out, const struct wire_batch *batch,
                       uint32_t bytes_max);

/* `buffer_bytes`: how much may wait to be written. */
enum err clean_output_add(struct clean_output *out, struct slice batch, size_t buffer_bytes,
                          int32_t index_interval_bytes) MUST_USE;
void clean_output_add_aborted(struct clean_output *out, const struct store_aborted_txn *txn);

/* Writes the rest, makes everything durable and gives it the age of the segment before. */
enum err clean_output_finish(struct clean_output *out, int64_t modified_ms) MUST_USE;

/* Changes the suffix of its files (cleaning_swap.c). */
enum err clean_output_rename(const struct store_log *log, const struct clean_output *out,
                             const char *from_state, const char *to_state) MUST_USE;

/* Frees; the files stay. */
void clean_output_fini(struct clean_output *out);

/* ---- cleaning.c ---- */

enum clean_phase {
    CLEAN_BEGINS, /* looks at transactions */
    CLEAN_MAPS,   /* pass 1 */
    CLEAN_COPIES, /* pass 2 */
    CLEAN_SWAPS,
    CLEAN_SWAPPED, /* the new names are not durable yet */
    CLEAN_DONE,
    CLEAN_FAILED
};

struct store_cleaning {
    struct store_files *files;
    const struct store_fs *fs;
    const char *dir; /* owned */
    struct store_clean_options options;
    struct store_log_config config;
    uint32_t output_bytes_max; /* of a new segment: INT32_MAX, in tests less */
    uint64_t generation;       /* of the log */
    enum clean_phase phase;
    enum err error;
    bool drops_epoch_starts;
    bool reads; /* the segment `next`, right now */
    struct store_cleaning_sums sums;

    struct clean_segment *segments; /* of the log, the active one is the last */
    struct txn_sum *txn_sums;       /* of each of them */
    size_t last;
    size_t count;       /* those that are read; one more is always there */
    size_t next;        /* to be read */
    size_t group;       /* first of those that become one */
    size_t group_count; /* 0: the next group is to be found */
    bool group_has_records;
    int64_t map_end;
    int64_t tombstones_from; /* the first batch that has kept one, or map_end */

    struct clean_map map;
    struct clean_txns txns;
    struct clean_filter filter;
    struct clean_reader reader;
    struct arena arena;
    struct buf made; /* of one batch */
    struct clean_output *outputs;
    size_t outputs_count;
};

/* Begins another new segment. A repair (repair.c) writes and swaps them in the same way. */
enum err cleaning_add_output(struct store_cleaning *c, int64_t base) MUST_USE;

/* The one that was added last. */
static inline struct clean_output *cleaning_output(const struct store_cleaning *c)
{
    ASSERT(c->outputs_count > 0);
    return &c->outputs[c->outputs_count - 1];
}

#endif
