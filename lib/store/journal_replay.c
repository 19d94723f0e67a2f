/* Replay: finds the live commits, checks that none is missing, and only then writes them back. */
#include <errno.h>
#include <stdio.h>

#include "base/arena.h"
#include "base/crc32c.h"
#include "base/map.h"
#include "base/mem.h"
#include "store/files_private.h"
#include "store/journal.h"
#include "store/journal_file.h"

#define DAMAGE_HINT \
    "; acknowledged records may be lost. Empty the log directory so that the broker copies its " \
    "replicas again, or keep what is intact with `craft log replay --skip-damage %s`"

/* A segment that entries refer to. */
struct target {
    const char *path;
    const char *dir;
    bool is_missing; /* deleted by retention, or with its partition by an operator */
};

struct replaying {
    const struct store_fs *fs;
    const char *root;
    char *path;
    int fd;
    struct journal_header header;
    struct buf commits; /* struct journal_commit: the intact ones, in the order of the file */
    struct buf body;
    struct arena arena;
    struct map targets; /* by path */
    struct store_replay *out;
    struct store_error *why;
};

static const struct journal_commit *commits_of(const struct replaying *r, size_t *count)
{
    *count = r->commits.len / sizeof(struct journal_commit);
    return (const struct journal_commit *)(const void *)r->commits.data;
}

static enum err damaged(struct replaying *r, const char *what)
{
    r->out->damaged = true;
    return r->out->skip_damage
               ? ERR_NONE
               : store_fail(r->why, ERR_CORRUPT, "%s %s" DAMAGE_HINT, r->path, what, r->root);
}

static enum err read_at(struct replaying *r, struct store_room into, uint64_t offset)
{
    size_t got = 0;
    enum err e = store_fs_pread(r->fs, r->fd, into, offset, &got);
    if (e == ERR_NONE && got < into.len) {
        e = ERR_IO;
    }
    return e == ERR_NONE ? e : store_fail_errno(r->why, e, "read", r->path);
}

static enum err read_body(struct replaying *r, const struct journal_commit *commit)
{
    uint64_t offset = journal_file_offset(&r->header, commit->generation, commit->position);
    buf_reset(&r->body);
    uint8_t *into = buf_extend(&r->body, commit->body_bytes);
    return read_at(r, store_room(into, commit->body_bytes), offset + JOURNAL_COMMIT_HEADER);
}

/* ---- finding ---- */

static bool is_intact(const struct journal_commit *commit, struct slice body)
{
    struct reader reader = reader_of(body);
    bool intact = crc32c(0, body.data, body.len) == commit->body_crc;
    while (intact && reader_left(&reader) > 0) {
        struct journal_entry entry;
        struct slice bytes;
        intact = journal_entry_decode(&reader, &entry, &bytes);
    }
    return intact;
}

/* Every block is tried, since an intact commit behind a bad one tells damage from a torn write. */
static enum err find_commits(struct replaying *r)
{
    for (uint64_t offset = JOURNAL_BLOCK; offset < journal_file_bytes(&r->header);) {
        uint8_t bytes[JOURNAL_COMMIT_HEADER];
        struct journal_commit commit;
        TRY(read_at(r, store_room(bytes, sizeof bytes), offset));
        if (!journal_commit_decode(&r->header, offset, bytes, &commit)) {
            offset += JOURNAL_BLOCK;
            continue;
        }
        TRY(read_body(r, &commit));
        if (is_intact(&commit, buf_slice(&r->body))) {
            buf_put(&r->commits, &commit, sizeof commit);
        }
        offset += journal_commit_bytes(commit.body_bytes);
    }
    return ERR_NONE;
}

/* The commits of a generation that begin below `end`. */
struct span {
    uint64_t generation;
    uint32_t end;
};

/* The newest commit says what is live: its generation, and the one before unless that is retired.
 */
static void find_live(const struct replaying *r, struct span live[2])
{
    size_t count;
    const struct journal_commit *commits = commits_of(r, &count);
    live[0] = live[1] = (struct span){0};
    for (size_t i = 0; i < count; i++) {
        const struct journal_commit *commit = &commits[i];
        if (commit->generation >= live[1].generation) {
            live[0] = (struct span){commit->generation - 1, commit->previous_bytes};
            live[1] = (struct span){commit->generation,
                                    commit->position + journal_commit_bytes(commit->body_bytes)};
        }
    }
}

static bool is_in(const struct journal_commit *commit, struct span span)
{
    return commit->generation == span.generation && commit->position < span.end;
}

/* A commit begins when the one before is durable, so a gap is damage. */
static enum err check_complete(struct replaying *r, struct span span)
{
    size_t count;
    const struct journal_commit *commits = commits_of(r, &count);
    uint32_t next = 0;
    for (size_t i = 0; i < count; i++) {
        if (is_in(&commits[i], span) && commits[i].position == next) {
            next += journal_commit_bytes(commits[i].body_bytes);
        }
    }
    if (next == span.end) {
        return ERR_NONE;
    }
    return damaged(r, arena_printf(&r->arena, "is damaged at byte %" PRIu64 ", before its end",
                                   journal_file_offset(&r->header, span.generation, next)));
}

/* ---- writing back ---- */

static struct target *target_of(struct replaying *r, const struct journal_entry *entry)
{
    char dir[STORE_PATH_MAX];
    char path[STORE_PATH_MAX];
    snprintf(dir, sizeof dir, "%s/%.*s", r->root, SLICE_ARG(entry->name));
    store_segment_path(path, dir, entry->segment_base, ".log");
    struct target *target = map_get(&r->targets, slice_str(path));
    if (target == NULL) {
        target = ARENA_ARRAY(&r->arena, 1, struct target);
        *target = (struct target){.path = arena_str(&r->arena, slice_str(path)),
                                  .dir = arena_str(&r->arena, slice_str(dir))};
        map_put(&r->targets, slice_str(target->path), target);
    }
    return target;
}

/* Also if the segment has those bytes: after a failed sync they may be in the page cache only. */
static enum err restore_entry(struct replaying *r, const struct journal_entry *entry,
                              struct slice bytes)
{
    struct target *target = target_of(r, entry);
    int fd = -1;
    enum err e = store_fs_open(r->fs, target->path, STORE_OPEN_WRITE, &fd);
    if (e == ERR_NOT_FOUND) {
        target->is_missing = true;
        return ERR_NONE;
    }
    if (e != ERR_NONE) {
        return store_fail_errno(r->why, e, "open", target->path);
    }
    e = store_fs_pwrite(r->fs, fd, bytes, entry->position);
    if (e != ERR_NONE) {
        (void)store_fail_errno(r->why, e, "write", target->path);
    }
    store_fs_close(r->fs, fd);
    r->out->entries++;
    r->out->bytes += bytes.len;
    return e;
}

static enum err restore_commit(struct replaying *r, const struct journal_commit *commit)
{
    TRY(read_body(r, commit));
    if (!is_intact(commit, buf_slice(&r->body))) {
        return store_fail(r->why, ERR_IO, "%s changed while it was read", r->path);
    }
    struct reader reader = reader_of(buf_slice(&r->body));
    struct journal_entry entry;
    struct slice bytes;
    while (reader_left(&reader) > 0 && journal_entry_decode(&reader, &entry, &bytes)) {
        TRY(restore_entry(r, &entry, bytes));
    }
    return ERR_NONE;
}

static enum err restore_span(struct replaying *r, struct span span)
{
    size_t count;
    const struct journal_commit *commits = commits_of(r, &count);
    for (size_t i = 0; i < count; i++) {
        if (is_in(&commits[i], span)) {
            TRY(restore_commit(r, &commits[i]));
        }
    }
    return ERR_NONE;
}

static enum err sync_target(const struct store_fs *fs, const struct target *target)
{
    if (target->is_missing) { /* or a power cut could bring it back without its end */
        enum err e = store_fs_sync_dir(fs, target->dir);
        return e == ERR_NOT_FOUND ? ERR_NONE : e;
    }
    int fd = -1;
    TRY(store_fs_open(fs, target->path, STORE_OPEN_WRITE, &fd));
    enum err e = store_fs_sync(fs, fd);
    store_fs_close(fs, fd);
    return e;
}

static enum err sync_targets(struct replaying *r)
{
    size_t at = 0;
    for (const struct target *target; (target = map_next(&r->targets, &at)) != NULL;) {
        enum err e = sync_target(r->fs, target);
        if (e != ERR_NONE) {
            return store_fail_errno(r->why, e, "sync", target->path);
        }
        r->out->segments += !target->is_missing;
    }
    return ERR_NONE;
}

/* ---- the whole ---- */

static enum err replay_commits(struct replaying *r)
{
    struct span live[2];
    TRY(find_commits(r));
    find_live(r, live);
    TRY(check_complete(r, live[0]));
    TRY(check_complete(r, live[1]));
    TRY(restore_span(r, live[0]));
    TRY(restore_span(r, live[1]));
    return sync_targets(r);
}

static enum err replay_file(struct replaying *r)
{
    uint8_t block[JOURNAL_BLOCK];
    uint64_t size = 0;
    enum err e = store_fs_open(r->fs, r->path, STORE_OPEN_READ, &r->fd);
    if (e == ERR_NOT_FOUND) {
        return damaged(r, "is missing");
    }
    if (e == ERR_NONE) {
        e = store_fs_size(r->fs, r->fd, &size);
    }
    if (e != ERR_NONE) {
        return store_fail_errno(r->why, e, "open", r->path);
    }
    if (size <= JOURNAL_BLOCK) { /* a removal leaves one block */
        return size == JOURNAL_BLOCK ? ERR_NONE : damaged(r, "is too short");
    }
    TRY(read_at(r, store_room(block, sizeof block), 0));
    e = journal_header_decode(slice_of(block, sizeof block), &r->header);
    if (e == ERR_UNSUPPORTED) {
        return store_fail(r->why, ERR_CORRUPT,
                          "%s was written by a later release; run its `craft log replay %s`",
                          r->path, r->root);
    }
    if (e != ERR_NONE) {
        return damaged(r, "has a damaged header");
    }
    return size < journal_file_bytes(&r->header) ? damaged(r, "is too short") : replay_commits(r);
}

/* The first commit of a file is at this offset, as is that of every odd generation. */
static bool has_commits(struct replaying *r)
{
    uint8_t block[JOURNAL_BLOCK];
    struct store_room room = store_room(block, sizeof block);
    struct journal_commit commit;
    if (store_fs_open(r->fs, r->path, STORE_OPEN_READ, &r->fd) != ERR_NONE ||
        read_at(r, room, 0) != ERR_NONE ||
        journal_header_decode(slice_of(block, sizeof block), &r->header) != ERR_NONE) {
        return false;
    }
    uint64_t offset = journal_file_offset(&r->header, 1, 0);
    return read_at(r, room, offset) == ERR_NONE &&
           journal_commit_decode(&r->header, offset, block, &commit);
}

/* A file without the mark is left from a creation or a removal, and has no entries. If an operator
 * took the mark away, another program may have changed the logs, and replay would damage them. */
static enum err replay_and_remove(struct replaying *r)
{
    bool marked = false;
    TRY(journal_file_is_marked(r->fs, r->root, &marked, r->why));
    r->out->found = marked || store_fs_exists(r->fs, r->path);
    if (!r->out->found) {
        return ERR_NONE;
    }
    errno = 0;
    if (marked) {
        TRY(replay_file(r));
    } else {
        r->out->discarded = has_commits(r);
    }
    enum err e = journal_file_remove(r->fs, r->root);
    return e == ERR_NONE ? e : store_fail_errno(r->why, e, "remove", r->path);
}

bool store_journal_is_left(const struct store_fs *fs, const char *root)
{
    bool marked = false;
    char *path = journal_file_path(root);
    bool is_left = store_fs_exists(fs, path) ||
                   journal_file_is_marked(fs, root, &marked, NULL) != ERR_NONE || marked;
    mem_free(path);
    return is_left;
}

enum err store_journal_replay(const struct store_fs *fs, const char *root,
                              struct store_replay *replay, struct store_error *why)
{
    *replay = (struct store_replay){.skip_damage = replay->skip_damage};
    struct replaying r = {.fs = fs,
                          .root = root,
                          .path = journal_file_path(root),
                          .fd = -1,
                          .out = replay,
                          .why = why};
    enum err e = replay_and_remove(&r);
    if (r.fd >= 0) {
        store_fs_close(fs, r.fd);
    }
    map_fini(&r.targets);
    arena_fini(&r.arena);
    buf_fini(&r.body);
    buf_fini(&r.commits);
    mem_free(r.path);
    return e;
}
