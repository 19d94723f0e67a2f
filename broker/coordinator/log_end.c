/* The end of one log through the last minutes; see log_ends.h. */
#include "broker/coordinator/log_ends.h"
#include "health/facts.h"

/* Keeps the newest, which is compared with what comes. */
static void thin_out(struct log_end *end)
{
    int kept = 0;
    for (int i = 1; i < end->count; i += 2) {
        end->samples[kept++] = end->samples[i];
    }
    end->count = kept;
}

void log_end_note(struct log_end *end, int64_t offset, int64_t now_ms)
{
    /* A log that was cut, or made anew, has no past. */
    if (end->count > 0 && offset < end->samples[end->count - 1].offset) {
        end->count = 0;
    }
    if (end->count > 0 && offset == end->samples[end->count - 1].offset) {
        end->samples[end->count - 1].last_ms = now_ms;
        return;
    }
    if (end->count == LOG_END_SAMPLES) {
        thin_out(end);
    }
    end->samples[end->count++] = (struct log_end_sample){offset, now_ms, now_ms};
}

int64_t log_end_at(const struct log_end *end, int64_t ms)
{
    int count = end->count;
    while (count > 0 && end->samples[count - 1].first_ms > ms) {
        count--;
    }
    return count == 0 ? -1 : end->samples[count - 1].offset;
}

double log_end_age_s(const struct log_end *end, int64_t offset, int64_t now_ms)
{
    ASSERT(end->count > 0);
    int next = 0;
    while (next < end->count && end->samples[next].offset <= offset) {
        next++;
    }
    if (next == end->count) {
        return 0;
    }
    const struct log_mark *mark = log_marks_find(&end->marks, offset);
    bool is_outdated = mark != NULL && mark->offset < offset && mark->state == LOG_MARK_RECORD &&
                       next > 0 && mark->written_ms < end->samples[next - 1].last_ms;
    if (mark != NULL && mark->state != LOG_MARK_UNKNOWN && !is_outdated) {
        return mark->state == LOG_MARK_RECORD ? (double)max_i64(now_ms - mark->written_ms, 0) / 1000
                                              : 0;
    }
    int64_t came_ms = end->samples[next].first_ms;
    if (next > 0) {
        const struct log_end_sample *before = &end->samples[next - 1];
        double part = (double)(offset - before->offset + 1) /
                      (double)(end->samples[next].offset - before->offset);
        came_ms = before->last_ms + (int64_t)(part * (double)(came_ms - before->last_ms));
    }
    return (double)max_i64(now_ms - came_ms, 0) / 1000;
}

int64_t log_end_lag(const struct log_end *end, int64_t offset)
{
    ASSERT(end->count > 0);
    int64_t last = end->samples[end->count - 1].offset;
    const struct log_mark *mark = log_marks_find(&end->marks, offset);
    /* A running consumer passes the last sample, but a mark was committed before it was taken. */
    if (mark != NULL && mark->offset > last) {
        return -1;
    }
    return health_lag(offset, end->marks.start, last,
                      mark == NULL || mark->state != LOG_MARK_NO_RECORD);
}
