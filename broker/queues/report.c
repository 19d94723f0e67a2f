/* The numbers of share partitions, for the metrics and the console. */
#include "broker/queues/private.h"

struct queue_totals broker_queues_totals(const struct broker_queues *queues)
{
    struct queue_totals totals = queues->totals;
    totals.sessions = (int64_t)queues->sessions.count;
    totals.partitions = (int64_t)queues->partitions.count;
    return totals;
}

static void on_oldest_read(void *arg);

/* Takes the timestamp of the first record in the batch of `oldest.offset`. */
static void read_oldest(struct queue_partition *p, struct replica *r)
{
    struct queue_headers_query query = {.piece = {.offset = p->oldest.offset,
                                                  .end_offset = r->part.high_watermark,
                                                  .min_one = true}};
    if (p->oldest.read == NULL) {
        p->oldest.read = queue_headers_new(r->broker->loop, on_oldest_read, p);
    }
    enum err e = queue_headers_read(r, p->oldest.read, &query);
    if (e == ERR_WOULD_BLOCK) {
        return;
    }
    if (e == ERR_NONE && p->oldest.read->batches.len > 0) {
        p->oldest.timestamp = queue_batch_timestamp((const void *)p->oldest.read->batches.data);
    } else {
        p->oldest.offset = -1;
    }
    queue_headers_free(p->oldest.read);
    p->oldest.read = NULL;
}

static void on_oldest_read(void *arg)
{
    struct queue_partition *p = arg;
    struct replica *r = NULL;
    if (queue_partition_leader(p, &r) == ERR_NONE) {
        read_oldest(p, r);
    }
}

/* While a thread reads, the timestamp of the record that was the oldest before stands in. */
static int64_t oldest_age_ms(struct queue_partition *p, struct replica *r, int64_t offset)
{
    if (offset >= queue_partition_end(p, r)) {
        p->oldest.timestamp = 0;
        return 0;
    }
    if (p->oldest.read == NULL && (offset != p->oldest.offset || p->oldest.timestamp == 0)) {
        p->oldest.offset = offset;
        read_oldest(p, r);
    }
    int64_t now_ms = net_wall_ms(p->queues->broker->loop);
    return p->oldest.timestamp <= 0 ? -1 : max_i64(now_ms - p->oldest.timestamp, 0);
}

bool broker_queues_next(struct broker_queues *queues, size_t *at, struct queue_report *out)
{
    struct queue_partition *p = NULL;
    struct replica *r = NULL;
    do {
        p = map_next(&queues->partitions, at);
    } while (p != NULL && (!p->loaded || queue_partition_leader(p, &r) != ERR_NONE));
    if (p == NULL) {
        return false;
    }
    *out = (struct queue_report){.group = p->key.group,
                                 .topic = slice_str(r->topic),
                                 .partition = r->index,
                                 .start_offset = p->window.start,
                                 .end_offset = queue_partition_end(p, r),
                                 .deliveries = p->deliveries,
                                 .letter_failure = p->letters.failure};
    out->census = share_window_census(&p->window, out->end_offset, queue_now_ms(p));
    out->oldest_age_ms = oldest_age_ms(p, r, max_i64(out->census.oldest, r->part.log_start_offset));
    LIST_EACH(node, &p->uses)
    {
        out->sessions++;
    }
    return true;
}
