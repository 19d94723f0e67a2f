/* Appending as the leader: check, stamp, one write, note. */
#include "broker/replica/log/append.h"

#include "broker/replica/logdir/dirs.h"
#include "broker/replica/log/flush.h"
#include "broker/replica/log/log.h"
#include "broker/replica/log/write.h"
#include "broker/replica/ingest/validate.h"

/* An idempotent producer's retry is answered from what is known of the first attempt. */
static enum err check_producer(struct replica *r, const struct wire_batch *batch,
                               struct replica_append *append, bool *duplicate)
{
    *duplicate = false;
    if (batch->producer_id < 0) {
        return ERR_NONE;
    }
    struct producer_batch wanted = {.producer_id = batch->producer_id,
                                    .producer_epoch = batch->producer_epoch,
                                    .transactional =
                                        wire_batch_has(batch, WIRE_BATCH_TRANSACTIONAL),
                                    .first_sequence = batch->base_sequence,
                                    .last_sequence = wire_batch_last_sequence(batch)};
    const struct producer_batch *known;
    enum err e = producer_check(&r->producers, &wanted, append->guard, &known);
    if (e == ERR_DUPLICATE_SEQUENCE_NUMBER) {
        *duplicate = true;
        append->base_offset = known->first_offset;
        append->required_offset = known->last_offset + 1;
        append->log_append_time_ms = r->config.log_append_time ? known->timestamp_ms : -1;
        return ERR_NONE;
    }
    if (e == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER) {
        log_debug(r->broker->log, "replica", "sequence out of order",
                  "partition=%s-%d producer=%" PRId64 " epoch=%d sequence=%d", r->topic, r->index,
                  batch->producer_id, batch->producer_epoch, batch->base_sequence);
    }
    return e;
}

/* Gives the batches the next offsets, in place: the bytes are ours by contract. */
static void stamp(struct replica *r, struct replica_append *append, struct slice batches,
                  int64_t now_ms)
{
    int64_t next = store_log_end_offset(r->log);
    bool append_time = append->from_client && r->config.log_append_time;
    append->base_offset = next;
    append->log_append_time_ms = append_time ? now_ms : -1;
    for (size_t at = 0; at < batches.len;) {
        uint8_t *bytes = (uint8_t *)(uintptr_t)batches.data + at;
        struct wire_batch batch;
        enum err e = wire_batch_parse(slice_of(bytes, batches.len - at), &batch);
        ASSERT(e == ERR_NONE);
        wire_batch_stamp(bytes, next, r->part.state.leader_epoch);
        if (append_time) {
            wire_batch_stamp_time(bytes, now_ms);
        }
        next += batch.last_offset_delta + 1;
        at += batch.bytes.len;
    }
    append->required_offset = next;
}

/* Told once per stretch of failures. */
static enum err append_failed(struct replica *r, enum err e, size_t bytes)
{
    if (replica_note_no_space(r, e, bytes)) {
        return ERR_KAFKA_STORAGE_ERROR;
    }
    if (replica_write_was_refused(e)) {
        return e;
    }
    if (!r->append_fails) {
        log_error(r->broker->log, "replica", "append failed", "partition=%s-%d dir=%s error=%s",
                  r->topic, r->index, store_log_dir(r->log), err_name(e));
    }
    r->append_fails = true;
    bool disk = replica_is_disk_error(r, e);
    if (disk) {
        replica_offline(r, err_text(e));
    }
    return disk ? ERR_KAFKA_STORAGE_ERROR : e;
}

static enum err recompress(struct replica *r, const struct replica_append *append,
                           struct wire_batch *batch, struct replica_stamped *out)
{
    out->batches = broker_recompressed(r, append->facts);
    if (out->batches.len > 0) {
        return ERR_NONE;
    }
    enum err e = broker_recompress(r, batch, &out->recompressed);
    if (e != ERR_NONE) {
        buf_fini(&out->recompressed);
    }
    out->batches = buf_slice(&out->recompressed);
    return e;
}

/* What of a client's batch is to be written. */
static enum err admit(struct replica *r, struct replica_append *append, struct replica_stamped *out)
{
    struct wire_batch batch;
    bool duplicate;
    TRY(broker_validate_client_batch(r, append, out->now_ms, &batch));
    TRY(check_producer(r, &batch, append, &duplicate));
    if (duplicate) {
        out->batches.len = 0;
    } else if (broker_needs_recompression(r, &batch)) {
        return recompress(r, append, &batch, out);
    }
    return ERR_NONE;
}

enum err replica_append_stamp(struct replica *r, struct replica_append *append,
                              struct replica_stamped *out)
{
    append->refusal.message = NULL;
    append->log_append_time_ms = -1;
    TRY(replica_check_leader(r, -1));
    if (!replica_is_online(r)) {
        return ERR_KAFKA_STORAGE_ERROR; /* the write before has failed */
    }
    if (append->acks == -1) {
        TRY(partition_check_min_isr(&r->part));
    }
    *out = (struct replica_stamped){.batches = append->batches,
                                    .now_ms = net_wall_ms(r->broker->loop)};
    if (append->from_client) {
        TRY(admit(r, append, out));
    }
    if (out->batches.len > 0) {
        stamp(r, append, out->batches, out->now_ms);
    }
    return ERR_NONE;
}

enum err replica_append_note(struct replica *r, const struct replica_append *append,
                             struct replica_stamped *stamped, enum err e)
{
    size_t bytes = stamped->batches.len;
    if (e == ERR_NONE) {
        e = replica_log_note_producers(r, stamped->batches, 0);
    }
    buf_fini(&stamped->recompressed);
    if (e != ERR_NONE) {
        return append_failed(r, e, bytes);
    }
    r->append_fails = false;
    r->traffic->counts.bytes_in += (int64_t)bytes;
    r->traffic->counts.messages_in += append->required_offset - append->base_offset;
    replica_flush_appended(r);
    return ERR_NONE;
}

enum err replica_append(struct replica *r, struct replica_append *append)
{
    struct replica_stamped stamped;
    TRY(replica_append_stamp(r, append, &stamped));
    if (stamped.batches.len == 0) {
        return ERR_NONE;
    }
    /* Else these would take each piece of the reserve that is released for the metadata log. */
    struct store_disk_state disk = daemon_space_state(r->dir->space);
    enum err e = disk.full && !disk.spare
                     ? ERR_KAFKA_STORAGE_ERROR
                     : store_log_append(r->log, &stamped.batches, 1, stamped.now_ms);
    return replica_append_note(r, append, &stamped, e);
}
