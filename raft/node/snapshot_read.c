/* Reading a snapshot file batch by batch: every CRC, the order of the offsets, header and footer.
 */
#include <stdio.h>

#include "base/mem.h"
#include "raft/node/file.h"
#include "raft/node/snapshot.h"

struct node_snapshot_reader {
    struct node_file file; /* its bytes are those of the batch given out */
    int64_t next_offset;
    int32_t epoch;
    bool footer; /* seen */
    struct wire_snapshot_header_record header;
    struct raft_voter_set voters; /* empty: none */
    struct buf voters_value;
    struct arena arena;
};

enum err node_snapshot_open(const struct store_fs *fs, const char *path,
                            struct node_snapshot_reader **out, struct store_error *why)
{
    *out = NULL;
    struct node_snapshot_reader *reader = MEM_NEW(struct node_snapshot_reader);
    reader->header.last_contained_log_timestamp = -1;
    snprintf(reader->file.path, sizeof reader->file.path, "%s", path);
    enum err e = node_file_open(&reader->file, fs);
    if (e != ERR_NONE) {
        e = store_fail_errno(why, e, "open the snapshot", path);
        node_snapshot_close(reader);
        return e;
    }
    *out = reader;
    return ERR_NONE;
}

void node_snapshot_close(struct node_snapshot_reader *reader)
{
    if (reader == NULL) {
        return;
    }
    node_file_close(&reader->file);
    buf_fini(&reader->voters_value);
    arena_fini(&reader->arena);
    mem_free(reader);
}

/* ---- batches ---- */

static enum err read_batch(struct node_snapshot_reader *reader, struct wire_batch *batch)
{
    struct node_file *file = &reader->file;
    uint64_t left = file->size - file->position;
    if (left < WIRE_BATCH_HEADER) {
        return node_file_corrupt(file, "%" PRIu64 " bytes are too few for a batch", left);
    }
    TRY(node_file_read(file, WIRE_BATCH_PREFIX));
    size_t size = wire_batch_size(buf_slice(&file->bytes));
    if (size == 0 || size > NODE_FILE_BATCH_BYTES_MAX || size > left) {
        return node_file_corrupt(
            file, "a batch of that length does not fit: the file is torn or damaged");
    }
    TRY(node_file_read_batch(file, size, reader->next_offset, batch));
    /* Not under the CRC, but the same everywhere: that of the last record contained. */
    if (file->position > 0 && batch->leader_epoch != reader->epoch) {
        return node_file_corrupt(file, "a batch has epoch %d, not %d", batch->leader_epoch,
                                 reader->epoch);
    }
    reader->epoch = batch->leader_epoch;
    return ERR_NONE;
}

/* ---- control records ---- */

static enum err see_record(struct node_snapshot_reader *reader, const struct wire_record *record,
                           bool first)
{
    struct node_file *file = &reader->file;
    int16_t type = -1;
    if (wire_control_key_decode(record->key, &type) != ERR_NONE) {
        return node_file_corrupt(file, "a control record has no type");
    }
    if (first != (type == WIRE_CONTROL_SNAPSHOT_HEADER)) {
        return node_file_corrupt(file, first ? "a snapshot must begin with its header"
                                             : "a second header");
    }
    if (first && wire_decode(&wire_msg_snapshot_header_record, 0, record->value, &reader->arena,
                             &reader->header) != ERR_NONE) {
        return node_file_corrupt(file, "the header cannot be decoded");
    }
    reader->footer = type == WIRE_CONTROL_SNAPSHOT_FOOTER;
    return ERR_NONE;
}

static enum err see_control(struct node_snapshot_reader *reader, const struct wire_batch *batch)
{
    struct node_file *file = &reader->file;
    struct wire_records records;
    if (wire_records_open(&records, batch, NODE_FILE_BATCH_BYTES_MAX, &reader->arena) != ERR_NONE) {
        return node_file_corrupt(file, "a control batch cannot be read");
    }
    for (bool first = file->position == 0;; first = false) {
        struct wire_record record;
        bool got;
        if (wire_record_next(&records, &record, &got) != ERR_NONE) {
            return node_file_corrupt(file, "a control record cannot be read");
        }
        if (!got) {
            break;
        }
        TRY(see_record(reader, &record, first));
    }
    struct raft_voters_at voters;
    struct slice value;
    enum err e = node_voters_find(batch, &voters, &value, &reader->arena);
    if (e == ERR_UNSUPPORTED) {
        return store_fail(&file->problem, e, "%.400s: %s", file->path, NODE_TOO_NEW);
    }
    if (e != ERR_NONE) {
        return node_file_corrupt(file, "the voters cannot be decoded");
    }
    if (!slice_is_null(value)) {
        reader->voters = voters.set;
        buf_reset(&reader->voters_value);
        buf_put_slice(&reader->voters_value, value);
    }
    return ERR_NONE;
}

enum err node_snapshot_next(struct node_snapshot_reader *reader, struct node_batch *batch,
                            bool *got)
{
    struct node_file *file = &reader->file;
    *got = false;
    if (file->position == file->size) {
        return reader->footer ? ERR_NONE
                              : node_file_corrupt(file, "the footer is missing: it is torn");
    }
    if (reader->footer) {
        return node_file_corrupt(file, "there is something behind the footer");
    }
    struct wire_batch wire;
    arena_fini(&reader->arena);
    TRY(read_batch(reader, &wire));
    if (wire_batch_has(&wire, WIRE_BATCH_CONTROL)) {
        TRY(see_control(reader, &wire));
    } else if (file->position == 0) {
        return node_file_corrupt(file, "a snapshot must begin with its header");
    }
    if (node_batch_describe(&wire, &reader->arena, batch) != ERR_NONE) {
        return node_file_corrupt(file, "a record cannot be read");
    }
    file->position += wire.bytes.len;
    reader->next_offset = wire_batch_last_offset(&wire) + 1;
    *got = true;
    return ERR_NONE;
}

const char *node_snapshot_problem(const struct node_snapshot_reader *reader)
{
    return reader->file.problem.text;
}

int64_t node_snapshot_timestamp_ms(const struct node_snapshot_reader *reader)
{
    return reader->header.last_contained_log_timestamp;
}

const struct raft_voter_set *node_snapshot_voters(const struct node_snapshot_reader *reader)
{
    return reader->voters.count > 0 ? &reader->voters : NULL;
}

const struct wire_snapshot_header_record *
node_snapshot_header(const struct node_snapshot_reader *reader)
{
    return &reader->header;
}

struct slice node_snapshot_voters_value(const struct node_snapshot_reader *reader)
{
    return reader->voters.count > 0 ? buf_slice(&reader->voters_value) : SLICE_NULL;
}

int64_t node_snapshot_size(const struct node_snapshot_reader *reader)
{
    return (int64_t)reader->file.size;
}

enum err node_snapshot_read_all(struct node_snapshot_reader *reader)
{
    bool got = true;
    while (got) {
        struct node_batch batch;
        TRY(node_snapshot_next(reader, &batch, &got));
    }
    return ERR_NONE;
}

enum err node_snapshot_load(const struct store_fs *fs, const char *path, bool whole,
                            struct node_snapshot_reader **out, struct store_error *why)
{
    TRY(node_snapshot_open(fs, path, out, why));
    struct node_batch header;
    bool got;
    enum err e = whole ? node_snapshot_read_all(*out) : node_snapshot_next(*out, &header, &got);
    if (e != ERR_NONE) {
        store_fail(why, e, "%s", node_snapshot_problem(*out));
        node_snapshot_close(*out);
        *out = NULL;
    }
    return e;
}
