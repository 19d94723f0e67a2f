/* See cutover.h. */
#include "migrate/cutover.h"

#include <stdlib.h>

#include "base/mem.h"
#include "migrate/guard_private.h"
#include "migrate/tree/check.h"

#define CUTOVER "/" MIGRATE_CUTOVER_ZNODE
#define CONTROLLER "/controller"
#define EPOCH "/controller_epoch"

enum { VERSION = 1, OPS_MAX = 4, DECIMAL = 10 };

static const char *const names[] = {
    [MIGRATE_PHASE_NONE] = "none",           [MIGRATE_PHASE_GATHERING] = "gathering",
    [MIGRATE_PHASE_STOPPING] = "stopping",   [MIGRATE_PHASE_COMMITTED] = "committed",
    [MIGRATE_PHASE_RETURNING] = "returning", [MIGRATE_PHASE_ABORTED] = "aborted",
    [MIGRATE_PHASE_LEAVING] = "leaving",     [MIGRATE_PHASE_ROLLED_BACK] = "rolled back"};

const char *migrate_phase_name(enum migrate_phase phase)
{
    return names[phase];
}

const struct migrate_znode *migrate_cutover_znode(const struct migrate_cutover *cutover)
{
    return migrate_tree_at(&cutover->tree, CUTOVER);
}

bool migrate_cutover_has_guard(const struct migrate_cutover *cutover)
{
    return !slice_is_null(cutover->guard.attempt) &&
           slice_eq(cutover->guard.attempt, cutover->attempt);
}

void migrate_cutover_fini(struct migrate_cutover *cutover)
{
    migrate_tree_fini(&cutover->tree);
    *cutover = (struct migrate_cutover){.agreed.phase = MIGRATE_PHASE_NONE};
}

/* ---- reading ---- */

static struct slice text_of(const json_t *root, const char *name, struct arena *arena)
{
    return arena_dup(arena, slice_str(json_string_value(json_object_get(root, name))));
}

static bool decode(struct slice data, struct migrate_cutover *c)
{
    struct arena *arena = &c->tree.arena;
    json_t *root = data.len == 0 ? NULL : json_loadb((const char *)data.data, data.len, 0, NULL);
    struct slice phase = text_of(root, "phase", arena);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        c->agreed.phase = slice_eq_str(phase, names[i]) ? (enum migrate_phase)i : c->agreed.phase;
    }
    c->attempt = text_of(root, "attempt", arena);
    c->quorum = text_of(root, "quorum", arena);
    c->reason = text_of(root, "reason", arena);
    c->agreed.ready = guard_read_ids(json_object_get(root, "ready"), arena);
    c->agreed.members = guard_read_ids(json_object_get(root, "members"), arena);
    c->agreed.stopped = guard_read_ids(json_object_get(root, "stopped"), arena);
    c->agreed.prepared = guard_read_ids(json_object_get(root, "prepared"), arena);
    c->agreed.stale = guard_read_ids(json_object_get(root, "stale"), arena);
    bool is_known = json_integer_value(json_object_get(root, "version")) == VERSION;
    json_decref(root);
    return is_known && c->agreed.phase != MIGRATE_PHASE_NONE;
}

/* `*version` is -1 without the znode. */
static enum err read_once(struct migrate_zookeeper *zookeeper, struct migrate_cutover *c,
                          int32_t *version, struct buf *why)
{
    migrate_cutover_fini(c);
    TRY(migrate_zookeeper_read_cutover(zookeeper, &c->tree, why));
    const struct migrate_znode *znode = migrate_tree_at(&c->tree, CUTOVER);
    *version = znode == NULL ? -1 : znode->version;
    c->guard = migrate_guard_read(&c->tree, &c->tree.arena);
    if (znode != NULL && !decode(znode->data, c)) {
        buf_put_str(why, CUTOVER " in ZooKeeper was not written by this release");
        return ERR_CORRUPT;
    }
    return ERR_NONE;
}

/* The znodes are not read atomically, so a transaction may come between them. Two readings with
 * the same version rule that out for the first one, and thus for the guard that both have seen. */
enum err migrate_cutover_read(struct migrate_zookeeper *zookeeper, struct migrate_cutover *cutover,
                              struct buf *why)
{
    int32_t version = INT32_MIN;
    for (;;) {
        int32_t before = version;
        struct migrate_cutover next = {.agreed.phase = MIGRATE_PHASE_NONE};
        enum err e = read_once(zookeeper, &next, &version, why);
        if (e != ERR_NONE || version == before) {
            migrate_cutover_fini(&next);
            return e;
        }
        migrate_cutover_fini(cutover);
        *cutover = next;
        if (migrate_phase_is_guarded(next.agreed.phase) ? migrate_cutover_has_guard(&next)
                                                        : slice_is_null(next.guard.attempt)) {
            return ERR_NONE;
        }
    }
}

/* ---- writing ---- */

struct transaction {
    struct migrate_cutover *cutover;
    struct migrate_op ops[OPS_MAX];
    size_t count;
};

/* Creates the znode, or sets or deletes the version that was read. Null data delete. */
static void put(struct transaction *t, const char *path, struct slice data)
{
    const struct migrate_znode *znode = migrate_tree_at(&t->cutover->tree, path);
    struct migrate_op op = {MIGRATE_OP_CREATE, slice_str(path), data, 0};
    if (znode != NULL) {
        op.kind = slice_is_null(data) ? MIGRATE_OP_DELETE : MIGRATE_OP_SET;
        op.version = znode->version;
    }
    t->ops[t->count++] = op;
}

static struct slice take_text(char *take, struct arena *arena)
{
    struct slice text = arena_dup(arena, slice_str(take));
    mem_free(take);
    return text;
}

static struct slice encode(struct migrate_cutover *c)
{
    json_t *root = json_pack(
        "{s:i, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "version", VERSION, "phase",
        names[c->agreed.phase], "attempt", guard_text_json(c->attempt), "quorum",
        guard_text_json(c->quorum), "reason", guard_text_json(c->reason), "ready",
        guard_ids_json(&c->agreed.ready), "members", guard_ids_json(&c->agreed.members), "stopped",
        guard_ids_json(&c->agreed.stopped), "prepared", guard_ids_json(&c->agreed.prepared));
    json_object_set_new(root, "stale", guard_ids_json(&c->agreed.stale));
    char *text = json_dumps(root, JSON_COMPACT);
    json_decref(root);
    return take_text(text, &c->tree.arena);
}

static enum err take_controller(struct transaction *t, struct slice guard, struct buf *why)
{
    struct migrate_tree *tree = &t->cutover->tree;
    const struct migrate_znode *holder = migrate_tree_at(tree, CONTROLLER);
    const struct migrate_znode *epoch = migrate_tree_at(tree, EPOCH);
    if (holder != NULL && holder->owner == 0) {
        buf_put_str(why, CONTROLLER " in ZooKeeper belongs to another migration");
        return ERR_EXISTS;
    }
    if (epoch != NULL && epoch->data.len > 0) {
        long next = strtol(arena_str(&tree->arena, epoch->data), NULL, DECIMAL) + 1;
        put(t, EPOCH, slice_str(arena_printf(&tree->arena, "%ld", next)));
    }
    if (holder != NULL) {
        put(t, CONTROLLER, SLICE_NULL);
    }
    t->ops[t->count++] = (struct migrate_op){MIGRATE_OP_CREATE, slice_str(CONTROLLER), guard, 0};
    return ERR_NONE;
}

static enum err put_guard(struct transaction *t, struct buf *why)
{
    struct migrate_cutover *c = t->cutover;
    struct slice holder = migrate_guard(&c->tree, &c->tree.arena);
    bool is_there = !slice_is_null(holder) && slice_eq(holder, c->attempt);
    if (!migrate_phase_is_guarded(c->agreed.phase)) {
        if (is_there) {
            put(t, CONTROLLER, SLICE_NULL);
        }
        return ERR_NONE;
    }
    if (!migrate_cutover_has_guard(c)) {
        buf_put_str(why, CONTROLLER " in ZooKeeper is no longer that of this migration");
        return ERR_EXISTS;
    }
    struct slice guard = take_text(guard_encode(&c->guard), &c->tree.arena);
    if (!is_there) {
        return take_controller(t, guard, why);
    }
    if (!slice_eq(guard, migrate_tree_at(&c->tree, CONTROLLER)->data)) {
        put(t, CONTROLLER, guard);
    }
    return ERR_NONE;
}

enum err migrate_cutover_write(struct migrate_zookeeper *zookeeper, struct migrate_cutover *cutover,
                               struct buf *why)
{
    struct transaction t = {.cutover = cutover};
    put(&t, CUTOVER, encode(cutover));
    TRY(put_guard(&t, why));
    return migrate_zookeeper_commit(zookeeper, t.ops, t.count, why);
}
