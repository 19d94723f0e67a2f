/* Replicas that nobody compacts have the same batches. */
#include "jepsen/check/replicas/replica.h"
#include "jepsen/check/replicas/replicas.h"

struct finding *replicas_differ(struct report *report, const struct replica *a,
                                const struct replica *b, int64_t offset)
{
    struct finding *finding = report_find(report, "replicas-differ",
                                          "below the high watermark replicas are not the same");
    if (finding != NULL) {
        buf_put_str(&finding->key, a->name);
        buf_printf(&finding->text, "%s, %s: offset %" PRId64 ": ", a->dir, b->dir, offset);
    }
    return finding;
}

/* The next batch that is wholly below `end`. */
static bool next(struct replica_log *log, int64_t end)
{
    return replica_log_next(log) && wire_batch_last_offset(&log->batch) < end;
}

static void tell_end(struct report *report, const struct replica *a, const struct replica *b,
                     int64_t offset)
{
    struct finding *finding = replicas_differ(report, a, b, offset);
    if (finding != NULL) {
        buf_printf(&finding->text,
                   "%s has nothing from here on, though its high watermark is %" PRId64, b->dir,
                   b->high_watermark);
    }
}

static void tell_batches(struct report *report, const struct replica *a, const struct replica *b,
                         const struct wire_batch batches[2])
{
    struct finding *finding = replicas_differ(report, a, b, batches[0].base_offset);
    if (finding == NULL) {
        return;
    }
    for (int i = 0; i < 2; i++) {
        buf_printf(&finding->text,
                   "%s%" PRId64 " to %" PRId64 " of epoch %" PRId32 ", %zu bytes, crc %08" PRIx32,
                   i == 0 ? "" : " and ", batches[i].base_offset,
                   wire_batch_last_offset(&batches[i]), batches[i].leader_epoch,
                   batches[i].bytes.len, batches[i].crc);
    }
}

void replicas_compare(struct report *report, const struct replica *a, const struct replica *b,
                      struct replicas_range range)
{
    int64_t end = range.end;
    struct replica_log logs[2];
    replica_log_open(&logs[0], a->dir);
    replica_log_open(&logs[1], b->dir);
    bool has[2] = {next(&logs[0], end), next(&logs[1], end)};
    int64_t start = max_i64(replica_log_start(&logs[0]), replica_log_start(&logs[1]));
    for (int i = 0; i < 2 && !range.from_zero; i++) {
        while (has[i] && logs[i].batch.base_offset < start) {
            has[i] = next(&logs[i], end);
        }
    }
    while (has[0] && has[1] && slice_eq(logs[0].batch.bytes, logs[1].batch.bytes)) {
        has[0] = next(&logs[0], end);
        has[1] = next(&logs[1], end);
    }
    if (has[0] && has[1]) {
        tell_batches(report, a, b, (struct wire_batch[]){logs[0].batch, logs[1].batch});
    } else if (has[0]) {
        tell_end(report, a, b, logs[0].batch.base_offset);
    } else if (has[1]) {
        tell_end(report, b, a, logs[1].batch.base_offset);
    }
    replica_log_close(&logs[0]);
    replica_log_close(&logs[1]);
}
