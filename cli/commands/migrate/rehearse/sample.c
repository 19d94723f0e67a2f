/* See sample.h. */
#include "cli/commands/migrate/rehearse/sample.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "store/store.h"

enum {
    ATTEMPTS = 5, /* retention and compaction remove segments while they are copied */
    SMALL_FILE_BYTES_MAX = 64 << 20,
    PARTITION_OVERHEAD_BYTES = 32 << 10, /* a block for the directory and for each small file */
    COPY_BYTES = 64 << 10,
};

struct segment_file {
    const char *name;
    uint64_t size;
};

/* The copy of one partition. */
struct copying {
    struct sample *sample;
    struct arena arena;
    const char *from;
    const char *to;
    uint64_t limit; /* bytes of a segment */
    struct segment_file *segments;
    size_t count;
    int64_t end_offset;
    uint64_t bytes;
    struct store_error problem; /* with the original */
};

struct scanning {
    struct sample *sample;
    const char *to;
    uint64_t bytes;
};

static void need_written(struct sample *sample, bool is_written, const char *path)
{
    if (!is_written) {
        cli_fail(sample->cli, "cannot write %s: %s. Name another directory with --scratch", path,
                 strerror(errno));
    }
}

static const char *path_in(struct copying *c, const char *dir, const char *name)
{
    return arena_printf(&c->arena, "%s/%s", dir, name);
}

static enum err unreadable(struct copying *c, const char *path)
{
    return store_fail_errno(&c->problem, errno == ENOENT ? ERR_NOT_FOUND : ERR_IO, "read", path);
}

/* ---- which segments ---- */

static bool is_copied_whole(const char *topic)
{
    return strcmp(topic, "__consumer_offsets") == 0 || strcmp(topic, "__transaction_state") == 0;
}

/* Empty segments are skipped, unless there are no others. */
static enum err list_segments(struct copying *c, const char *topic)
{
    struct store_names names;
    if (store_fs_names(store_fs_posix(), c->from, &names) != ERR_NONE) {
        return unreadable(c, c->from);
    }
    enum err e = ERR_NONE;
    c->segments = ARENA_ARRAY(&c->arena, names.count + 1, struct segment_file);
    for (size_t i = 0; i < names.count && e == ERR_NONE; i++) {
        const char *path = path_in(c, c->from, names.at[i]);
        struct store_stat stat;
        if (strcmp(names.at[i] + strspn(names.at[i], "0123456789"), ".log") != 0) {
            continue;
        }
        if (store_fs_stat(store_fs_posix(), path, &stat) != ERR_NONE) {
            e = unreadable(c, path);
        } else if (stat.size > 0 || c->count == 0) {
            c->count -= c->count == 1 && c->segments[0].size == 0;
            c->segments[c->count++] = (struct segment_file){strrchr(path, '/') + 1, stat.size};
        }
    }
    store_names_fini(&names);
    c->limit = is_copied_whole(topic) ? UINT64_MAX : c->sample->segment_bytes;
    if (!is_copied_whole(topic) && c->count > 2) {
        c->segments[1] = c->segments[c->count - 1];
        c->count = 2;
    }
    return e;
}

static void add_size(void *arg, const char *path, const struct store_dir_name *name)
{
    struct scanning *s = arg;
    struct copying c = {.sample = s->sample, .from = path};
    if (name->kind == STORE_DIR_PARTITION && list_segments(&c, name->topic) == ERR_NONE) {
        s->bytes += PARTITION_OVERHEAD_BYTES;
        for (size_t i = 0; i < c.count; i++) {
            s->bytes += c.segments[i].size < c.limit ? c.segments[i].size : c.limit;
        }
    }
    arena_fini(&c.arena);
}

static void scan(struct scanning *s, const char *log_dir, store_dir_fn *each)
{
    if (store_dir_scan(store_fs_posix(), log_dir, each, s) != ERR_NONE) {
        cli_fail(s->sample->cli, "cannot read %s: %s", log_dir, strerror(errno));
    }
}

uint64_t sample_size(struct sample *sample, const char *log_dir)
{
    struct scanning s = {.sample = sample};
    scan(&s, log_dir, add_size);
    return s.bytes;
}

/* ---- copying ---- */

/* False: the file has become shorter. */
static bool copy_bytes(FILE *in, FILE *out, size_t count)
{
    uint8_t bytes[COPY_BYTES];
    while (count > 0) {
        size_t got = fread(bytes, 1, min_size(count, sizeof bytes), in);
        if (got == 0) {
            return false;
        }
        count -= got;
        (void)fwrite(bytes, 1, got, out); /* the caller checks ferror() */
    }
    return true;
}

/* The last segment may end with a batch that is being written, or with preallocated zeros. */
static enum err end_at(struct copying *c, const struct segment_file *segment, uint64_t position,
                       bool may_be_tail)
{
    if (may_be_tail && segment == &c->segments[c->count - 1]) {
        return ERR_NONE;
    }
    return store_fail(&c->problem, ERR_CORRUPT,
                      "%s has no valid batch at byte %" PRIu64 ". Consumers and followers cannot "
                      "read past it: have this replica copied again from an intact one",
                      segment->name, position);
}

static enum err copy_batches(struct copying *c, const struct segment_file *segment, FILE *in,
                             FILE *out)
{
    for (uint64_t at = 0; at < segment->size && at < c->limit && !ferror(out);) {
        uint8_t head[WIRE_BATCH_HEADER];
        struct store_batch batch;
        size_t got = fread(head, 1, sizeof head, in);
        if (ferror(in) || fseeko(in, (off_t)at, SEEK_SET) != 0) {
            return unreadable(c, path_in(c, c->from, segment->name));
        }
        if (store_batch_parse(slice_of(head, got), &batch) != ERR_NONE) {
            return end_at(c, segment, at, got < sizeof head || load_u32(head + 8) == 0);
        }
        if (at + batch.size > segment->size) {
            return end_at(c, segment, at, true);
        }
        if (!copy_bytes(in, out, batch.size)) {
            return store_fail(&c->problem, ERR_NOT_FOUND, "%s cannot be read to its end",
                              segment->name);
        }
        at += batch.size;
        c->bytes += batch.size;
        c->end_offset = batch.last_offset + 1;
    }
    return ERR_NONE;
}

static enum err copy_segment(struct copying *c, const struct segment_file *segment)
{
    const char *from = path_in(c, c->from, segment->name);
    const char *to = path_in(c, c->to, segment->name);
    FILE *in = fopen(from, "rbe");
    if (in == NULL) {
        return unreadable(c, from);
    }
    FILE *out = fopen(to, "wbe");
    need_written(c->sample, out != NULL, to);
    enum err e = copy_batches(c, segment, in, out);
    need_written(c->sample, !ferror(out) && fclose(out) == 0, to);
    (void)fclose(in);
    return e;
}

/* A missing file is no error: older releases do not write all of them. */
static enum err copy_small_file(struct copying *c, const char *name)
{
    const char *from = path_in(c, c->from, name);
    const char *to = path_in(c, c->to, name);
    struct buf text = {0};
    enum err e = store_fs_read_file(store_fs_posix(), from, SMALL_FILE_BYTES_MAX, &text);
    if (e == ERR_NONE) {
        e = store_fs_write_file(store_fs_posix(), to, buf_slice(&text), false);
        need_written(c->sample, e == ERR_NONE, to);
    } else {
        e = e == ERR_NOT_FOUND ? ERR_NONE : store_fail_errno(&c->problem, e, "read", from);
    }
    buf_fini(&text);
    return e;
}

static enum err copy_once(struct copying *c, const char *topic)
{
    c->count = 0;
    c->bytes = 0;
    c->end_offset = 0;
    need_written(c->sample, store_fs_remove_tree(store_fs_posix(), c->to) == ERR_NONE, c->to);
    TRY(list_segments(c, topic));
    need_written(c->sample, store_fs_mkdir(store_fs_posix(), c->to) == ERR_NONE, c->to);
    TRY(copy_small_file(c, STORE_PARTITION_META_FILE));
    TRY(copy_small_file(c, "leader-epoch-checkpoint"));
    for (size_t i = 0; i < c->count; i++) {
        TRY(copy_segment(c, &c->segments[i]));
    }
    return ERR_NONE;
}

static void copy_partition(void *arg, const char *path, const struct store_dir_name *name)
{
    const struct scanning *s = arg;
    struct sample *sample = s->sample;
    if (name->kind != STORE_DIR_PARTITION) {
        return;
    }
    struct copying c = {.sample = sample, .from = path};
    c.to = path_in(&c, s->to, strrchr(path, '/') + 1);
    enum err e = ERR_NOT_FOUND;
    for (int i = 0; i < ATTEMPTS && e == ERR_NOT_FOUND; i++) {
        e = copy_once(&c, name->topic);
    }
    if (store_fs_exists(store_fs_posix(), path)) { /* else it was deleted meanwhile */
        if (e != ERR_NONE) {
            migrate_find(sample->findings, MIGRATE_STOP, slice_str(path), "%s", c.problem.text);
        }
        struct arena *arena = &sample->cli->arena;
        struct slice topic = arena_dup(arena, slice_str(name->topic));
        parts_add(&sample->partitions, arena, topic, name->partition)->offset = c.end_offset;
        sample->bytes += c.bytes;
    }
    arena_fini(&c.arena);
}

void sample_copy(struct sample *sample, const char *log_dir, const char *to)
{
    struct copying root = {.sample = sample, .from = log_dir, .to = to};
    need_written(sample, store_fs_mkdir(store_fs_posix(), to) == ERR_NONE, to);
    if (copy_small_file(&root, STORE_META_FILE) != ERR_NONE) {
        cli_fail(sample->cli, "%s", root.problem.text);
    }
    arena_fini(&root.arena);
    scan(&(struct scanning){.sample = sample, .to = to}, log_dir, copy_partition);
}
