/* Building a step of the bridge; see private.h. */
#include "base/mem.h"
#include "migrate/rolling/private.h"

enum {
    WRITE_BYTES_MAX = 900 << 10
}; /* ZooKeeper closes the connection at 1 MiB (jute.maxbuffer) */

struct migrate_kept {
    struct migrate_kept *next;
    struct reading reading;
    struct migrate_image_options options;
    struct migrate_findings findings;
};

void migrate_step_fini(struct migrate_step *step)
{
    for (struct migrate_kept *k = step->kept; k != NULL; k = k->next) {
        metadata_image_unref(k->reading.image);
        arena_fini(&k->reading.arena);
        migrate_findings_fini(&k->findings);
    }
    migrate_calls_fini(&step->calls);
    map_fini(&step->created);
    mem_free(step->records);
    arena_fini(&step->arena);
    *step = (struct migrate_step){.image = NULL};
}

/* ---- records ---- */

void step_add(struct migrate_step *step, struct metadata_record record)
{
    MEM_GROW(step->records, step->count, step->capacity);
    step->records[step->count++] = record;
}

struct metadata_image *step_replay(const struct migrate_step *step, size_t first,
                                   struct migrate_findings *findings)
{
    struct metadata_delta *delta = metadata_delta_begin(step->image);
    for (size_t i = first; i < step->count; i++) {
        if (metadata_delta_replay(delta, step->next_offset, &step->records[i]) != ERR_NONE) {
            migrate_find(findings, MIGRATE_STOP, slice_str("ZooKeeper"), "%s",
                         metadata_delta_error(delta));
            metadata_delta_drop(delta);
            return NULL;
        }
    }
    return metadata_delta_finish(delta);
}

struct reading *step_reading(struct migrate_step *step, const struct migrate_bridge *b)
{
    struct migrate_kept *k = ARENA_NEW(&step->arena, struct migrate_kept);
    k->next = step->kept;
    step->kept = k;
    k->options = (struct migrate_image_options){
        .decrypt = b->options.decrypt, .arg = b->options.arg, .quorum = step->image};
    k->reading =
        (struct reading){.tree = &b->mirror.tree,
                         .options = &k->options,
                         .findings = &k->findings,
                         .image = metadata_image_new(metadata_image_cluster_id(step->image)),
                         .is_live = true};
    return &k->reading;
}

/* ---- writes ---- */

void step_begin_write(struct migrate_step *step, const struct migrate_bridge *b, const char *about)
{
    const struct migrate_znode *claim = migrate_tree_at(&b->mirror.tree, MIGRATE_CLAIM_PATH);
    migrate_calls_add(&step->calls, MIGRATE_CALL_MULTI, slice_str(about));
    migrate_calls_add_op(&step->calls, (struct migrate_op){MIGRATE_OP_CHECK, claim->path,
                                                           SLICE_NULL, claim->version});
}

void step_continue_write(struct migrate_step *step, const struct migrate_bridge *b, size_t bytes)
{
    const struct migrate_calls *calls = &step->calls;
    if (calls->count == 0 || calls->items[calls->count - 1].bytes + bytes > WRITE_BYTES_MAX) {
        step_begin_write(step, b, "/");
    }
}

void step_put(struct migrate_step *step, const struct migrate_bridge *b, const char *path,
              struct slice data)
{
    const struct migrate_znode *znode = migrate_tree_at(&b->mirror.tree, path);
    struct migrate_op op = {MIGRATE_OP_CREATE, slice_str(path), data, 0};
    if (znode != NULL) {
        op.kind = MIGRATE_OP_SET;
        op.version = znode->version;
    }
    migrate_calls_add_op(&step->calls, op);
}

struct slice step_json(struct migrate_step *step, json_t *take_value)
{
    char *text = json_dumps(take_value, JSON_COMPACT);
    ASSERT(text != NULL); /* its texts are from ZooKeeper, or names of znodes */
    struct slice copy = arena_dup(&step->arena, slice_str(text));
    mem_free(text);
    json_decref(take_value);
    return copy;
}

/* ---- notes ---- */

/* The value is the sentence, with the key behind its NUL. */
void bridge_note_text(struct map *notes, struct slice key, struct slice about, struct slice text)
{
    struct buf note = {0};
    buf_printf(&note, "%.*s: %.*s%c%.*s", SLICE_ARG(about), SLICE_ARG(text), '\0', SLICE_ARG(key));
    mem_free(map_remove(notes, key));
    (void)map_put(notes, slice_of(note.data + note.len - key.len, key.len), note.data);
}

void bridge_note(struct map *notes, struct slice key, const struct migrate_findings *findings)
{
    mem_free(map_remove(notes, key));
    for (size_t i = 0; i < findings->count; i++) {
        const struct migrate_finding *f = &findings->items[i];
        if (f->severity == MIGRATE_STOP) {
            bridge_note_text(notes, key, f->about, f->text);
            return;
        }
    }
}

void bridge_clear(struct map *of_heap_values)
{
    map_free_values(of_heap_values);
    *of_heap_values = (struct map){0};
}
