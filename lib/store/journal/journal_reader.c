/* Finds the live commits of a journal, and checks that none is missing. */
#include <stdio.h>

#include "base/crc32c.h"
#include "base/mem.h"
#include "store/journal/journal_file.h"

/* The commits of a generation that begin below `end`. */
struct span {
    uint64_t generation;
    uint32_t end;
};

struct journal_reading {
    struct journal_reader *reader;
    int fd;
    struct journal_header header;
    struct buf commits; /* struct journal_commit: the intact ones, in the order of the file */
    struct span live[2];
    struct buf body;
};

static const struct journal_commit *commits_of(const struct journal_reading *r, size_t *count)
{
    *count = r->commits.len / sizeof(struct journal_commit);
    return (const struct journal_commit *)(const void *)r->commits.data;
}

static void note_damage(struct journal_reader *reader, const char *what, uint64_t offset)
{
    if (reader->damage[0] == '\0') {
        snprintf(reader->damage, sizeof reader->damage, "%s at byte %" PRIu64, what, offset);
        reader->damage_at = offset;
    }
}

/* Any block may have held the newest commit, so each that cannot be read is damage. */
static bool read_at(struct journal_reading *r, struct store_room into, uint64_t offset)
{
    size_t got = 0;
    enum err e = store_fs_pread(r->reader->fs, r->fd, into, offset, &got);
    if (e != ERR_NONE || got < into.len) {
        note_damage(r->reader, e != ERR_NONE ? "cannot be read" : "is too short", offset);
    }
    return e == ERR_NONE && got == into.len;
}

static bool read_intact_body(struct journal_reading *r, const struct journal_commit *commit)
{
    uint64_t offset = journal_file_offset(&r->header, commit->generation, commit->position);
    buf_reset(&r->body);
    uint8_t *into = buf_extend(&r->body, commit->body_bytes);
    struct reader body = reader_of(buf_slice(&r->body));
    bool intact =
        read_at(r, store_room(into, commit->body_bytes), offset + JOURNAL_COMMIT_HEADER) &&
        crc32c(0, into, commit->body_bytes) == commit->body_crc;
    while (intact && reader_left(&body) > 0) {
        struct journal_entry entry;
        struct slice bytes;
        intact = journal_entry_decode(&body, r->header.version, &entry, &bytes);
    }
    return intact;
}

/* Every block is tried, since an intact commit behind a bad one tells damage from a torn write. */
static void find_commits(struct journal_reading *r)
{
    for (uint64_t offset = JOURNAL_BLOCK; offset < journal_file_bytes(&r->header);) {
        uint8_t bytes[JOURNAL_COMMIT_HEADER];
        struct journal_commit commit;
        if (!read_at(r, store_room(bytes, sizeof bytes), offset) ||
            !journal_commit_decode(&r->header, offset, bytes, &commit)) {
            offset += JOURNAL_BLOCK;
            continue;
        }
        if (read_intact_body(r, &commit)) {
            buf_put(&r->commits, &commit, sizeof commit);
        }
        offset += journal_commit_bytes(commit.body_bytes);
    }
}

/* The newest commit says what is live: its generation, and the one before unless that is retired.
 */
static void find_live(const struct journal_reading *r, struct span live[2])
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
static void check_complete(struct journal_reading *r, struct span span)
{
    size_t count;
    const struct journal_commit *commits = commits_of(r, &count);
    uint32_t next = 0;
    for (size_t i = 0; i < count; i++) {
        if (is_in(&commits[i], span) && commits[i].position == next) {
            next += journal_commit_bytes(commits[i].body_bytes);
        }
    }
    if (next != span.end) {
        note_damage(r->reader, "is damaged",
                    journal_file_offset(&r->header, span.generation, next));
    }
}

static enum err read_file(struct journal_reading *r, struct store_error *why)
{
    uint8_t block[JOURNAL_BLOCK];
    if (!read_at(r, store_room(block, sizeof block), 0)) {
        return ERR_NONE;
    }
    enum err e = journal_header_decode(slice_of(block, sizeof block), &r->header);
    if (e == ERR_UNSUPPORTED) {
        return store_fail(why, e, "%s was written by a later release; run its `craft log replay`",
                          r->reader->path);
    }
    if (e != ERR_NONE) {
        note_damage(r->reader, "has a damaged header", 0);
        return ERR_NONE;
    }
    find_commits(r);
    find_live(r, r->live);
    check_complete(r, r->live[0]);
    check_complete(r, r->live[1]);
    return ERR_NONE;
}

enum err journal_reader_open(struct journal_reader *reader, struct store_error *why)
{
    struct journal_reading *r = MEM_NEW(struct journal_reading);
    uint64_t size = 0;
    *r = (struct journal_reading){.reader = reader, .fd = -1};
    reader->reading = r;
    enum err e = store_fs_open(reader->fs, reader->path, STORE_OPEN_READ, &r->fd);
    if (e == ERR_NOT_FOUND) {
        snprintf(reader->damage, sizeof reader->damage, "is missing");
        return ERR_NONE;
    }
    if (e == ERR_NONE) {
        e = store_fs_size(reader->fs, r->fd, &size);
    }
    if (e != ERR_NONE) {
        return store_fail_errno(why, e, "open", reader->path);
    }
    return size == JOURNAL_BLOCK ? ERR_NONE : read_file(r, why); /* a removal leaves one block */
}

void journal_reader_close(struct journal_reader *reader)
{
    struct journal_reading *r = reader->reading;
    if (r->fd >= 0) {
        store_fs_close(reader->fs, r->fd);
    }
    buf_fini(&r->body);
    buf_fini(&r->commits);
    mem_free(r);
    reader->reading = NULL;
}

static enum err each_in_span(struct journal_reading *r, struct span span,
                             enum err (*each)(void *, const struct journal_entry *, struct slice),
                             void *arg, struct store_error *why)
{
    size_t count;
    const struct journal_commit *commits = commits_of(r, &count);
    for (size_t i = 0; i < count; i++) {
        if (!is_in(&commits[i], span)) {
            continue;
        }
        if (!read_intact_body(r, &commits[i])) {
            return store_fail(why, ERR_IO, "%s cannot be read a second time", r->reader->path);
        }
        struct reader body = reader_of(buf_slice(&r->body));
        struct journal_entry entry;
        struct slice bytes;
        while (reader_left(&body) > 0 &&
               journal_entry_decode(&body, r->header.version, &entry, &bytes)) {
            TRY(each(arg, &entry, bytes));
        }
    }
    return ERR_NONE;
}

enum err journal_reader_each(struct journal_reader *reader,
                             enum err (*each)(void *, const struct journal_entry *, struct slice),
                             void *arg, struct store_error *why)
{
    struct journal_reading *r = reader->reading;
    TRY(each_in_span(r, r->live[0], each, arg, why));
    return each_in_span(r, r->live[1], each, arg, why);
}
