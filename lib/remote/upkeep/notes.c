/* One pass over the notes under a prefix; see notes.h. */
#include "remote/upkeep/notes.h"

#include "base/grow.h"
#include "base/mem.h"

struct stored_note {
    const char *key; /* NULL: there is none */
    int64_t offset;
    struct remote_ids ids;
};

struct remote_notes {
    struct remote_notes_options options;
    struct remote_note next; /* the name of a new one */
    struct arena arena;
    struct objects_op *op;
    /* The newest of each kind. A note lists all garbage of its time, also what earlier ones do. */
    struct stored_note due;
    struct stored_note waiting;
    int64_t next_offset;
    const char **spent;
    size_t spent_count;
};

/* A stranger's notes, and those from before a repair, may list objects that are in use later. */
static int64_t history_of(const struct metadata_archive *archive, int32_t repairs)
{
    return archive->backup_shift + repairs;
}

static void add_spent(struct remote_notes *n, const char *key)
{
    if (key != NULL && n->spent_count < OBJECTS_KEYS_MAX) {
        n->spent = GROW(&n->arena, n->spent, n->spent_count);
        n->spent[n->spent_count++] = key;
    }
}

static void finish(void *arg, struct objects_result *result)
{
    struct remote_notes *n = arg;
    n->op = NULL;
    n->options.done(n->options.arg, result->error, result->why);
}

/* ---- writing ---- */

static void delete_spent(void *arg, struct objects_result *result)
{
    struct remote_notes *n = arg;
    if (result->error != ERR_NONE || n->spent_count == 0) {
        finish(n, result);
    } else {
        n->op = objects_delete(n->options.store, n->spent, n->spent_count, finish, n);
    }
}

static void maybe_write(struct remote_notes *n)
{
    struct remote_ids garbage = n->options.garbage;
    bool any_due = false;
    bool any_new = false;
    for (size_t i = 0; i < garbage.count; i++) {
        bool is_due = remote_notes_is_due(n, garbage.items[i]);
        any_due |= is_due;
        any_new |= !is_due && !remote_note_has(n->waiting.ids, garbage.items[i]);
    }
    if (!any_due) {
        add_spent(n, n->due.key);
    }
    if (!any_new || n->options.only_reads) {
        delete_spent(n, &(struct objects_result){0});
        return;
    }
    struct buf body = {0};
    remote_note_encode(garbage, &body);
    n->next_offset = min_i64(n->next_offset, n->next.offset);
    n->op = objects_put(n->options.store, remote_note_key(n->options.prefix, &n->next).text, &body,
                        delete_spent, n);
}

/* ---- reading ---- */

/* False: the pass has ended. */
static bool take_note(struct remote_notes *n, struct stored_note *note,
                      struct objects_result *result)
{
    if (result->error != ERR_NONE && result->error != ERR_NOT_FOUND) {
        finish(n, result);
        return false;
    }
    if (remote_note_decode(buf_slice(&result->body), &n->arena, &note->ids) != ERR_NONE) {
        note->ids.count = 0;
    }
    return true;
}

static void read_note(struct remote_notes *n, const struct stored_note *note, objects_fn *next)
{
    if (note->key == NULL || n->options.garbage.count == 0) {
        next(n, &(struct objects_result){.error = ERR_NOT_FOUND});
    } else {
        n->op = objects_get(n->options.store, note->key, (struct objects_range){0}, next, n);
    }
}

static void on_waiting(void *arg, struct objects_result *result)
{
    struct remote_notes *n = arg;
    if (take_note(n, &n->waiting, result)) {
        maybe_write(n);
    }
}

static void on_due(void *arg, struct objects_result *result)
{
    struct remote_notes *n = arg;
    if (take_note(n, &n->due, result)) {
        read_note(n, &n->waiting, on_waiting);
    }
}

/* ---- listing ---- */

static void sort_in(struct remote_notes *n, const char *key)
{
    struct remote_note name;
    if (!remote_note_key_parse(key, &name) || name.generation > n->next.generation) {
        return;
    }
    struct stored_note note = {arena_str(&n->arena, slice_str(key)), .offset = name.offset};
    bool applies = name.generation == n->next.generation && name.history == n->next.history;
    if (applies && !metadata_archive_may_delete(&n->options.archive, note.offset)) {
        n->next_offset = min_i64(n->next_offset, note.offset);
        n->waiting = note.offset > n->waiting.offset ? note : n->waiting;
    } else if (applies && note.offset > n->due.offset) {
        add_spent(n, n->due.key);
        n->due = note;
    } else {
        add_spent(n, note.key);
    }
}

static void on_listed(void *arg, struct objects_result *result)
{
    struct remote_notes *n = arg;
    if (result->error != ERR_NONE) {
        finish(n, result);
        return;
    }
    for (size_t i = 0; i < result->count; i++) {
        sort_in(n, result->entries[i].key);
    }
    if (result->next_page == NULL) {
        read_note(n, &n->due, on_due);
        return;
    }
    struct objects_listing listing = {.prefix = n->options.prefix.text, .page = result->next_page};
    n->op = objects_list(n->options.store, &listing, on_listed, n);
}

/* ---- the interface ---- */

struct remote_notes *remote_notes_start(const struct remote_notes_options *options)
{
    struct remote_notes *n = MEM_NEW(struct remote_notes);
    n->options = *options;
    /* The image itself may have been backed up long ago. */
    n->next = (struct remote_note){options->archive.generation,
                                   history_of(&options->archive, options->repairs),
                                   options->image_offset + 1, (uint32_t)options->random};
    n->next_offset = INT64_MAX;
    n->op = objects_list(options->store, &(struct objects_listing){.prefix = options->prefix.text},
                         on_listed, n);
    return n;
}

bool remote_notes_is_due(const struct remote_notes *notes, uint64_t id)
{
    return remote_note_has(notes->due.ids, id);
}

const char *remote_notes_due_key(const struct remote_notes *notes)
{
    return notes->due.key;
}

bool remote_notes_still_apply(const struct remote_notes *notes,
                              const struct metadata_archive *archive, int32_t repairs)
{
    return uuid_eq(archive->id, notes->options.archive.id) &&
           history_of(archive, repairs) == notes->next.history &&
           metadata_archive_may_delete(archive, notes->due.offset);
}

int64_t remote_notes_next_offset(const struct remote_notes *notes)
{
    return notes->next_offset;
}

void remote_notes_free(struct remote_notes *notes)
{
    if (notes != NULL) {
        objects_cancel(notes->op);
        arena_fini(&notes->arena);
        mem_free(notes);
    }
}
