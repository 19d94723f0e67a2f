/* The times of the records at which groups stand in one log; see log_ends.h. */
#include "base/mem.h"
#include "broker/coordinator/log_ends.h"
#include "proto/kafka/list_offsets.h"
#include "base/search.h"

/* Compaction may have removed the record meanwhile. It is long, as a read may be a download. */
enum { REREAD_MS = 60 * 60 * 1000 };

/* How many marks are at or below the offset. */
static size_t rank(const struct log_marks *marks, int64_t offset)
{
    return BISECT(i, marks->count, marks->items[i].offset <= offset);
}

static struct log_mark *mark_at(const struct log_marks *marks, int64_t offset)
{
    size_t count = rank(marks, offset);
    return count > 0 && marks->items[count - 1].offset == offset ? &marks->items[count - 1] : NULL;
}

void log_marks_watch(struct log_marks *marks, int64_t offset, uint64_t until_look)
{
    struct log_mark *mark = mark_at(marks, offset);
    if (mark == NULL) {
        size_t at = rank(marks, offset);
        marks->items = mem_realloc(marks->items, (marks->count + 1) * sizeof *mark);
        mark = &marks->items[at];
        memmove(mark + 1, mark, (marks->count++ - at) * sizeof *mark);
        *mark = (struct log_mark){.offset = offset};
    }
    mark->until_look = mark->until_look > until_look ? mark->until_look : until_look;
}

void log_marks_expire(struct log_marks *marks, uint64_t look)
{
    size_t kept = 0;
    for (size_t i = 0; i < marks->count; i++) {
        if (marks->items[i].until_look >= look) {
            marks->items[kept++] = marks->items[i];
        }
    }
    marks->count = kept;
}

void log_marks_note(struct log_marks *marks, int64_t offset, int64_t time, int64_t now_ms,
                    int64_t wall_ms)
{
    struct log_mark *mark = mark_at(marks, offset);
    if (mark == NULL) {
        return;
    }
    if (time >= 0) {
        mark->state = LOG_MARK_RECORD;
        mark->written_ms = now_ms - max_i64(wall_ms - time, 0);
        mark->due_ms = now_ms + REREAD_MS;
    } else if (time == WIRE_TIME_NO_RECORD) {
        mark->state = LOG_MARK_NO_RECORD;
    } else if (mark->state != LOG_MARK_RECORD) {
        mark->state = LOG_MARK_UNKNOWN;
    }
}

void log_marks_note_log(struct log_marks *marks, int32_t leader_epoch, int64_t start)
{
    for (size_t i = 0; i < marks->count; i++) {
        if (leader_epoch != marks->leader_epoch ||
            (start != marks->start && marks->items[i].offset < start)) {
            marks->items[i].due_ms = 0;
        }
    }
    marks->leader_epoch = leader_epoch;
    marks->start = start;
}

const struct log_mark *log_marks_find(const struct log_marks *marks, int64_t offset)
{
    size_t count = rank(marks, offset);
    while (count > 0 && marks->items[count - 1].state == LOG_MARK_NEW) {
        count--;
    }
    return count == 0 ? NULL : &marks->items[count - 1];
}

void log_marks_fini(struct log_marks *marks)
{
    mem_free(marks->items);
    *marks = (struct log_marks){0};
}
