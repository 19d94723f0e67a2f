/* What the checks of all logs share: reading them, and what is known to be committed. */
#include "base/mem.h"
#include "tests/sim/cluster/check/state.h"

void check_look(struct sim_machine *m)
{
    sim_disk_observe(m->disk, true);
}

void check_look_done(struct sim_machine *m)
{
    sim_disk_observe(m->disk, false);
}

enum err check_read_batch(const struct store_batch *batch, struct buf *bytes,
                          struct wire_batch *out)
{
    buf_reset(bytes);
    uint8_t *at = buf_extend(bytes, batch->size);
    TRY(store_file_pread(batch->file, store_room(at, batch->size), batch->position));
    TRY(wire_batch_parse(buf_slice(bytes), out));
    return wire_batch_check_crc(out);
}

bool check_epochs_within(const struct store_log *log, bool strict, int64_t *start)
{
    uint32_t count = store_log_epoch_count(log);
    int32_t epoch;
    if (count == 0) {
        return true;
    }
    store_log_epoch_get(log, count - 1, &epoch, start);
    /* A log that is empty since its beginning was cut off knows the epoch before. */
    bool is_empty = store_log_start_offset(log) == store_log_end_offset(log);
    return *start + (strict && !is_empty ? 1 : 0) <= store_log_end_offset(log);
}

/* Unknown batches are right. */
static bool is_of_epoch(const struct check_log *committed, int64_t offset, int32_t epoch)
{
    const struct check_batch *batch = check_log_find(committed, offset);
    return batch == NULL || batch->epoch == epoch;
}

bool check_epochs_true(const struct check_log *committed, const struct store_log *log, int64_t to,
                       int64_t *offset)
{
    uint32_t count = store_log_epoch_count(log);
    int64_t start = store_log_start_offset(log);
    to = min_i64(to, committed->end);
    *offset = start;
    for (uint32_t i = 0; i < count && *offset < to; i++) {
        int32_t epoch;
        int32_t next_epoch;
        int64_t from;
        int64_t next = to;
        store_log_epoch_get(log, i, &epoch, &from);
        if (i + 1 < count) {
            store_log_epoch_get(log, i + 1, &next_epoch, &next);
        }
        if (from > *offset || !is_of_epoch(committed, *offset, epoch)) {
            return false;
        }
        *offset = min_i64(next, to);
        if (!is_of_epoch(committed, *offset - 1, epoch)) {
            --*offset;
            return false;
        }
    }
    return *offset >= to;
}

void check_log_add(struct check_log *log, const struct check_batch *batch)
{
    if (log->count == log->cap) {
        log->cap = log->cap == 0 ? 64 : log->cap * 2;
        log->at = mem_realloc(log->at, (size_t)log->cap * sizeof *log->at);
    }
    log->at[log->count++] = *batch;
    log->end = batch->last_offset + 1;
}

const struct check_batch *check_log_find(const struct check_log *log, int64_t offset)
{
    int64_t low = 0;
    int64_t high = log->count;
    while (low < high) {
        int64_t middle = low + (high - low) / 2;
        if (log->at[middle].last_offset < offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < log->count && log->at[low].base_offset <= offset ? &log->at[low] : NULL;
}

bool check_log_has(const struct check_log *log, const struct check_batch *b)
{
    const struct check_batch *known = check_log_find(log, b->base_offset);
    return known != NULL && known->base_offset == b->base_offset &&
           known->last_offset == b->last_offset && known->epoch == b->epoch && known->crc == b->crc;
}

/* ---- partitions ---- */

struct check_partition *check_partition_find(struct sim_checks *checks, struct uuid topic_id,
                                             int32_t index)
{
    for (int i = 0; i < checks->partition_count; i++) {
        struct check_partition *p = checks->partitions[i];
        if (p->index == index && uuid_eq(p->topic_id, topic_id)) {
            return p;
        }
    }
    size_t size = ((size_t)checks->partition_count + 1) * sizeof(struct check_partition *);
    checks->partitions = mem_realloc(checks->partitions, size);
    struct check_partition *p = MEM_NEW(struct check_partition);
    p->topic_id = topic_id;
    p->index = index;
    p->retention_ms = -1;
    p->retention_bytes = -1;
    list_init(&p->retaining_link);
    checks->partitions[checks->partition_count++] = p;
    return p;
}

/* Who may lead next: a member of the ISR, or an eligible replica. */
static int32_t candidate(const struct metadata_partition *p, size_t i)
{
    struct metadata_ids isr = metadata_isr(p);
    return i < isr.count ? isr.items[i] : metadata_elr(p).items[i - isr.count];
}

const struct sim_machine *check_who_lacks(struct sim_world *world,
                                          const struct metadata_partition *p, struct uuid topic_id,
                                          int32_t index, int64_t to)
{
    for (size_t i = 0; i < (size_t)p->isr_count + p->elr_count; i++) {
        struct broker_server_partition view;
        const struct sim_machine *m = sim_machine_of_node(world, candidate(p, i));
        if (m != NULL && m->broker != NULL && !m->tainted &&
            broker_server_partition_find(m->broker, topic_id, index, &view) && view.log != NULL &&
            store_log_end_offset(view.log) < to) {
            return m;
        }
    }
    return NULL;
}
