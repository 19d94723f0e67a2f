/* The leader-epoch list: see epochs.h. */
#include "store/dir/epochs.h"

#include "base/mem.h"
#include "store/dir/text.h"

/* Far more epochs than a log can have segments for; keeps a broken file from taking all memory. */
enum { FILE_MAX = 64 << 20 };

void epochs_fini(struct epochs *x)
{
    mem_free(x->at);
    *x = (struct epochs){0};
}

static void changed(struct epochs *x)
{
    x->unsynced = true;
}

static void push(struct epochs *x, int32_t epoch, int64_t start)
{
    if (x->count == x->cap) {
        /* Most logs have few: grow slowly, as there are many logs. */
        x->cap = x->cap < 4 ? x->cap + 1 : x->cap * 2;
        x->at = mem_realloc(x->at, x->cap * sizeof *x->at);
    }
    x->at[x->count++] = (struct epoch_entry){start, epoch};
}

void epochs_copy(struct epochs *to, const struct epochs *from)
{
    for (uint32_t i = 0; i < from->count; i++) {
        push(to, from->at[i].epoch, from->at[i].start);
    }
}

static enum err read_lines(struct epochs *x, struct slice content)
{
    struct text_lines lines = text_lines(content);
    int64_t version = -1;
    int64_t count = -1;
    struct slice line;
    if (!text_line(&lines, &line) || !text_number(&line, &version) || version != 0 ||
        !text_line(&lines, &line) || !text_number(&line, &count)) {
        return ERR_CORRUPT;
    }
    while (text_line(&lines, &line)) {
        int64_t epoch = 0;
        int64_t start = 0;
        if (!text_number(&line, &epoch) || !text_number(&line, &start) || epoch < 0 ||
            epoch > INT32_MAX || start < 0) {
            return ERR_CORRUPT;
        }
        epochs_assign(x, (int32_t)epoch, start);
        count--;
    }
    return count == 0 ? ERR_NONE : ERR_CORRUPT;
}

enum err epochs_read(struct epochs *x, const struct store_fs *fs, const char *dir)
{
    struct buf content = {0};
    char *path = store_path_new(dir, EPOCHS_FILE);
    enum err e = store_fs_read_file(fs, path, FILE_MAX, &content);
    if (e == ERR_NONE && content.len > 0) {
        e = read_lines(x, buf_slice(&content));
    }
    if (e == ERR_CORRUPT) {
        x->count = 0;
    }
    x->unsynced = false;
    buf_fini(&content);
    mem_free(path);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

void epochs_print(const struct epochs *x, struct buf *out)
{
    buf_printf(out, "0\n%" PRIu32 "\n", x->count);
    for (uint32_t i = 0; i < x->count; i++) {
        buf_printf(out, "%" PRId32 " %" PRId64 "\n", x->at[i].epoch, x->at[i].start);
    }
}

void epochs_assign(struct epochs *x, int32_t epoch, int64_t start)
{
    x->leads = x->leads && x->led.epoch == epoch;
    if (x->count > 0) {
        struct epoch_entry *last = &x->at[x->count - 1];
        if (last->epoch == epoch && last->start <= start) {
            return;
        }
    }
    while (x->count > 0 &&
           (x->at[x->count - 1].epoch >= epoch || x->at[x->count - 1].start >= start)) {
        x->count--;
    }
    push(x, epoch, start);
    changed(x);
}

bool epochs_prepend(struct epochs *x, int32_t epoch, int64_t start)
{
    if (x->count > 0 && (x->at[0].epoch < epoch || x->at[0].start <= start)) {
        return false;
    }
    epochs_insert(x, epoch, start);
    return true;
}

void epochs_insert(struct epochs *x, int32_t epoch, int64_t start)
{
    uint32_t i = 0;
    while (i < x->count && x->at[i].epoch < epoch) {
        i++;
    }
    if ((i > 0 && x->at[i - 1].start >= start) || (i < x->count && x->at[i].start <= start)) {
        return;
    }
    if (i == x->count || x->at[i].epoch > epoch) {
        push(x, epoch, start);
        memmove(x->at + i + 1, x->at + i, (x->count - 1 - i) * sizeof *x->at);
    }
    x->at[i] = (struct epoch_entry){start, epoch};
    changed(x);
}

void epochs_lead(struct epochs *x, int32_t epoch, int64_t start)
{
    x->leads = true;
    x->led = (struct epoch_entry){start, epoch};
}

uint32_t epochs_known(const struct epochs *x)
{
    bool has_no_batch = x->leads && (x->count == 0 || x->at[x->count - 1].epoch < x->led.epoch);
    return x->count + has_no_batch;
}

struct epoch_entry epochs_get(const struct epochs *x, uint32_t i)
{
    ASSERT(i < epochs_known(x));
    return i < x->count ? x->at[i] : x->led;
}

/* An owner who takes back what he has written leads on from there. */
void epochs_cut_end(struct epochs *x, int64_t end)
{
    x->leads = x->leads && x->led.start <= end;
    while (x->count > 0 && x->at[x->count - 1].start >= end) {
        x->count--;
        changed(x);
    }
}

void epochs_cut_start(struct epochs *x, int64_t start)
{
    uint32_t covered = 0; /* how many begin at or before `start` */
    while (covered < x->count && x->at[covered].start <= start) {
        covered++;
    }
    if (covered == 0 || (covered == 1 && x->at[0].start == start)) {
        return;
    }
    memmove(x->at, x->at + covered - 1, (x->count - covered + 1) * sizeof *x->at);
    x->count -= covered - 1;
    x->at[0].start = start;
    changed(x);
}
