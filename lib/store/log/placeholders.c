/* Narrowing a read so that it has no placeholder; see placeholders.h. */
#include "store/log/placeholders.h"

#include "store/log/log_private.h"

/* Each lookup reads a page or two. With more of them the main loop leaves the work to a thread. */
enum { NOWAIT_LOOKUPS_MAX = 64 };

struct narrowing {
    struct store_log *log;
    int64_t end_offset;
    int lookups;
};

/* A message of format 0 or 1 may have that size too, but has no epoch. */
static bool is_empty(const struct place *place)
{
    return place->has_epoch && place->size == WIRE_BATCH_HEADER;
}

/* The first batch from `offset` on that lies below the end. */
static enum err next_batch(struct narrowing *n, int64_t offset, struct place *out, bool *found)
{
    *found = false;
    if (offset >= min_i64(n->end_offset, n->log->end)) {
        return ERR_NONE;
    }
    if (n->log->nowait && ++n->lookups > NOWAIT_LOOKUPS_MAX) {
        return ERR_WOULD_BLOCK;
    }
    TRY(log_locate(n->log, offset, out, found));
    *found = *found && out->last_offset < n->end_offset;
    return ERR_NONE;
}

/* Moves `*offset` to the next batch with records, or else to the last empty one. */
static enum err skip_empty(struct narrowing *n, int64_t *offset, struct place *out, bool *found)
{
    for (int64_t next = *offset;; next = out->last_offset + 1) {
        TRY(next_batch(n, next, out, found));
        if (*found) {
            *offset = next;
        }
        if (!*found || !is_empty(out)) {
            return ERR_NONE;
        }
    }
}

/* The first placeholder within `max_bytes` of the batch `first`, in its segment. */
static enum err find_placeholder(struct narrowing *n, const struct place *first, uint32_t max_bytes,
                                 struct place *out, bool *found)
{
    const struct epochs *epochs = log_batch_epochs(n->log);
    int64_t segment_end = log_segment_end(n->log, first->segment);
    *found = false;
    for (uint32_t i = 0; i < epochs->count && epochs->at[i].start < segment_end && !*found; i++) {
        if (epochs->at[i].start <= first->last_offset) {
            continue;
        }
        TRY(next_batch(n, epochs->at[i].start, out, found));
        if (!*found || out->segment != first->segment ||
            out->position - first->position >= max_bytes) {
            *found = false;
            break;
        }
        *found = is_empty(out);
    }
    return ERR_NONE;
}

static enum err narrow(struct store_log *log, bool needs_record, struct store_read_query *query)
{
    struct narrowing n = {log, query->end_offset, 0};
    struct place first;
    struct place placeholder;
    bool found = false;
    TRY(skip_empty(&n, &query->offset, &first, &found));
    if (!found) {
        bool continues = log->is_view && log->end < query->end_offset;
        query->offset = continues ? log->end : query->offset;
        return ERR_NONE;
    }
    TRY(find_placeholder(&n, &first, query->max_bytes, &placeholder, &found));
    if (found && needs_record && log_segment_end(log, first.segment) >= query->end_offset) {
        int64_t offset = placeholder.base_offset;
        TRY(skip_empty(&n, &offset, &first, &found));
    }
    if (found) {
        query->end_offset = placeholder.base_offset;
    }
    return ERR_NONE;
}

enum err store_log_avoid_placeholders(struct store_log *log, bool needs_record,
                                      struct store_read_query *query)
{
    if (log->offline || query->offset < log->start || query->offset > log->end) {
        return ERR_NONE;
    }
    enum err e = narrow(log, needs_record, query);
    return e == ERR_CORRUPT ? ERR_NONE : e;
}

bool store_log_avoid_empty(const struct store_log *log, unsigned kinds, struct store_read *piece)
{
    if (kinds == 0 || piece->length == 0) {
        return false;
    }
    const struct empties *all = &log->segments[log_segment_floor(log, piece->base_offset)].empties;
    uint32_t run_start = 0;
    uint32_t run_end = 0;
    for (size_t i = empties_behind(all, (int64_t)piece->position); i < empties_count(all); i++) {
        struct empty_batch batch = empties_at(all, i);
        if (batch.position >= piece->position + piece->length) {
            break;
        }
        bool follows = batch.position == run_end;
        unsigned kind =
            (follows ? STORE_EMPTY_RUN : 0) | (batch.is_marker ? STORE_EMPTY_MARKER : 0);
        run_start = follows ? run_start : batch.position;
        run_end = (uint32_t)batch.position + WIRE_BATCH_HEADER;
        if ((kinds & kind) != 0) {
            piece->length = run_start - (uint32_t)piece->position;
            return true;
        }
    }
    return false;
}

static bool has_epoch_start(const struct store_log *log, int64_t after, int64_t before)
{
    const struct epochs *epochs = log_batch_epochs(log);
    for (uint32_t i = epochs->count; i > 0 && epochs->at[i - 1].start > after; i--) {
        if (epochs->at[i - 1].start < before) {
            return true;
        }
    }
    return false;
}

enum err store_log_avoid_fillers(struct store_log *log, bool needs_record,
                                 struct store_read_query *query)
{
    if (log->offline || query->offset < log->start || query->offset >= log->end) {
        return ERR_NONE;
    }
    int64_t segment_end = log_segment_end(log, log_segment_floor(log, query->offset));
    int64_t end = min_i64(query->end_offset, segment_end);
    if (!has_epoch_start(log, query->offset, end)) {
        return ERR_NONE;
    }
    struct store_read_query within = *query;
    within.end_offset = end;
    TRY(store_log_avoid_placeholders(log, needs_record, &within));
    query->offset = within.offset;
    query->end_offset = within.end_offset < end ? within.end_offset : query->end_offset;
    return ERR_NONE;
}
