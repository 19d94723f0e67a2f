/* See headers.h. */
#include "broker/queues/headers.h"

#include "base/mem.h"
#include "proto/kafka/batch.h"

void queue_headers_free(struct queue_headers *headers)
{
    if (headers != NULL && headers->listing) {
        headers->abandoned = true;
    } else if (headers != NULL) {
        replica_lookup_free(headers->lookup);
        tiered_reader_stop(&headers->reader);
        store_read_done(&headers->piece);
        buf_fini(&headers->batches);
        buf_fini(&headers->aborted);
        mem_free(headers);
    }
}

static bool add_batch(void *arg, const struct store_batch *batch)
{
    struct queue_headers *headers = arg;
    buf_put(&headers->batches, batch, sizeof *batch);
    return batch->last_offset < headers->query.last_offset &&
           headers->batches.len < QUEUE_HEADERS_MAX * sizeof *batch;
}

static enum err list(struct queue_headers *headers, bool nowait)
{
    buf_reset(&headers->batches);
    return store_read_scan(&headers->piece, nowait, add_batch, headers);
}

static void list_on_thread(void *arg)
{
    struct queue_headers *headers = arg;
    headers->result = list(headers, false);
}

static void on_ready(void *arg)
{
    struct queue_headers *headers = arg;
    headers->waiting = false;
    headers->listing = false;
    if (headers->abandoned) {
        queue_headers_free(headers);
    } else {
        headers->ready(headers->arg);
    }
}

struct queue_headers *queue_headers_new(struct net_loop *loop, net_fn *ready, void *arg)
{
    struct queue_headers *headers = MEM_NEW(struct queue_headers);
    headers->ready = ready;
    headers->arg = arg;
    tiered_reader_init(&headers->reader, loop, on_ready, headers);
    return headers;
}

static enum err find_piece(struct replica *r, struct queue_headers *headers)
{
    struct replica_read read = {.query = headers->query.piece,
                                .aborted = headers->query.with_aborted ? &headers->aborted : NULL,
                                .verifies = headers->query.verifies,
                                .ready = on_ready,
                                .arg = headers,
                                .lookup = headers->lookup};
    store_read_done(&headers->piece);
    buf_reset(&headers->batches);
    buf_reset(&headers->aborted);
    headers->remote = replica_is_remote(r, read.query.offset);
    struct tiered_read remote = {read.query, read.aborted, &headers->reader, false, false};
    enum err e = headers->remote ? tiered_read(r, &remote, &headers->piece)
                                 : replica_read(r, &read, &headers->piece);
    headers->lookup = read.lookup;
    headers->waiting = e == ERR_WOULD_BLOCK;
    return e;
}

enum err queue_headers_read(struct replica *r, struct queue_headers *headers,
                            const struct queue_headers_query *query)
{
    if (headers->waiting) {
        return ERR_WOULD_BLOCK;
    }
    if (headers->piece.file != NULL && headers->query.piece.offset == query->piece.offset &&
        headers->query.with_aborted == query->with_aborted) {
        return headers->result;
    }
    headers->query = *query;
    TRY(find_piece(r, headers));
    enum err e = list(headers, true);
    headers->result = e;
    if (e == ERR_WOULD_BLOCK) {
        headers->waiting = true;
        headers->listing = true;
        replica_read_on_thread(r->broker, list_on_thread, on_ready, headers);
    }
    return e;
}

int64_t queue_batch_timestamp(const struct store_batch *batch)
{
    int other_meaning = WIRE_BATCH_LOG_APPEND_TIME | WIRE_BATCH_DELETE_HORIZON;
    bool has_first = batch->base_timestamp >= 0 && (batch->attributes & other_meaning) == 0;
    return has_first ? batch->base_timestamp : batch->max_timestamp;
}
