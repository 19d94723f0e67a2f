/* Reading the metadata log of a node that does not run. */
#include "base/mem.h"
#include "raft/node/file.h"
#include "raft/node/recover.h"
#include "raft/node/snapshot.h"
#include "store/segment/ahead.h"

/* A length beyond this is taken for damage. */
enum { BATCH_BYTES_MAX = 1 << 30 };

struct survey {
    const struct store_fs *fs;
    const struct node_survey_visitor *visitor;
    struct node_survey *out;
    bool damaged; /* what follows is behind a hole */
};

static bool is_ahead(struct node_file *file)
{
    size_t len = min_size(file->size - file->position, STORE_AHEAD_MARK);
    return node_file_read(file, len) == ERR_NONE && store_is_ahead(buf_slice(&file->bytes));
}

/* The batch at the position, whole and with its CRC right; false: there is none. */
static bool read_batch(struct node_file *file, struct wire_batch *batch)
{
    uint64_t left = file->size - file->position;
    if (left < WIRE_BATCH_HEADER || node_file_read(file, WIRE_BATCH_HEADER) != ERR_NONE) {
        return false;
    }
    size_t len = wire_batch_size(buf_slice(&file->bytes));
    return len >= WIRE_BATCH_HEADER && len <= left && len <= BATCH_BYTES_MAX &&
           node_file_read_batch(file, len, -1, batch) == ERR_NONE;
}

/* The CRC covers neither the offset nor the epoch. But this log has no gaps, and a leader begins
 * its epoch with a control batch. */
static bool is_plausible(const struct node_survey *before, const struct wire_batch *batch)
{
    bool may_begin_epoch =
        before->end_offset == before->start_offset || wire_batch_has(batch, WIRE_BATCH_CONTROL);
    return batch->base_offset == before->end_offset &&
           (batch->leader_epoch == before->last_epoch ||
            (batch->leader_epoch > before->last_epoch && may_begin_epoch));
}

static enum err read_segment(struct survey *survey, const char *log_dir, int64_t base)
{
    struct node_survey *out = survey->out;
    struct node_file file = {0};
    enum err e = node_file_open_segment(&file, survey->fs, log_dir, base);
    struct wire_batch batch;
    while (e == ERR_NONE && file.position < file.size && !is_ahead(&file)) {
        if (!read_batch(&file, &batch) || batch.base_offset < out->end_offset) {
            survey->damaged = true;
            out->unread_bytes = file.size - file.position;
            break;
        }
        if (out->implausible_offset < 0 && !is_plausible(out, &batch)) {
            out->implausible_offset = out->end_offset;
        }
        if (survey->visitor != NULL) {
            survey->visitor->each(survey->visitor->arg, &batch, file.path, (int64_t)file.position);
        }
        out->end_offset = wire_batch_last_offset(&batch) + 1;
        out->last_epoch = batch.leader_epoch;
        out->last_timestamp_ms = batch.max_timestamp;
        file.position += file.bytes.len;
    }
    node_file_close(&file);
    return e;
}

static enum err find_snapshot(struct survey *survey, const char *log_dir)
{
    struct node_snapshot_list list = {0};
    TRY(node_snapshot_list(survey->fs, log_dir, &list));
    if (list.count > 0) {
        survey->out->snapshot = list.items[list.count - 1];
    }
    node_snapshot_list_fini(&list);
    return ERR_NONE;
}

enum err node_survey_log(const struct store_fs *fs, const char *log_dir,
                         const struct node_survey_visitor *visitor, struct node_survey *out,
                         struct store_error *why)
{
    struct survey survey = {.fs = fs, .visitor = visitor, .out = out};
    struct node_segments segments;
    *out = (struct node_survey){.last_timestamp_ms = -1, .implausible_offset = -1};
    enum err e = node_segments_list(fs, log_dir, &segments);
    if (e == ERR_NONE) {
        e = find_snapshot(&survey, log_dir);
    }
    if (e == ERR_NONE && segments.count == 0) {
        e = ERR_NOT_FOUND;
    }
    if (e == ERR_NONE) {
        out->start_offset = out->end_offset = segments.bases[0];
    }
    for (size_t i = 0; i < segments.count && e == ERR_NONE && !survey.damaged; i++) {
        if (segments.bases[i] != out->end_offset) {
            break; /* behind a hole */
        }
        e = read_segment(&survey, log_dir, segments.bases[i]);
    }
    mem_free(segments.bases);
    return e == ERR_NONE ? e : store_fail_errno(why, e, "read the log in", log_dir);
}
