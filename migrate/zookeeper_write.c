/* Changing znodes. ZooKeeper handles the requests of a session in order, so a child can be created
 * right behind its parent. */
#include "base/map.h"
#include "migrate/zookeeper_private.h"

enum { PERMISSION_READ = 1 };

/* An existing znode whose ACL new ones get. */
struct source {
    struct slice path;
    struct zookeeper_acl acl;
};

struct step {
    const struct migrate_change *change;
    struct source *source; /* of its ACL, once it is to be created */
    bool is_done;
};

struct writer {
    struct migrate_zookeeper *z;
    struct buf *why;
    struct arena arena;
    struct step *steps; /* those that are not done, in order */
    size_t count;
    struct source **sources;
    size_t source_count;
    const struct migrate_znode *fence; /* or NULL */
    struct zookeeper_batch fenced;     /* the requests that are sent behind its check */
};

/* ---- removals and updates ---- */

static enum zookeeper_op put_update(void *arg, size_t at, struct buf *out)
{
    const struct writer *w = arg;
    const struct migrate_change *change = w->steps[at].change;
    zookeeper_put_path(w->z, change->path, out);
    if (change->kind == MIGRATE_MAKE) {
        buf_put_u8(out, 0); /* no watch */
        return ZOOKEEPER_GET_DATA;
    }
    if (change->kind == MIGRATE_PUT) {
        zookeeper_put_bytes(out, change->data);
    }
    buf_put_i32(out, ZOOKEEPER_ANY_VERSION);
    return change->kind == MIGRATE_PUT ? ZOOKEEPER_SET_DATA : ZOOKEEPER_DELETE;
}

static enum err take_update(void *arg, size_t at, int32_t code, struct reader *body)
{
    struct writer *w = arg;
    struct step *step = &w->steps[at];
    if (code == ZOOKEEPER_OK && step->change->kind == MIGRATE_MAKE &&
        !slice_eq(zookeeper_read_data(body).data, step->change->data)) {
        code = ZOOKEEPER_NODE_EXISTS;
    }
    step->is_done = code == ZOOKEEPER_OK || step->change->kind == MIGRATE_REMOVE;
    return code == ZOOKEEPER_OK || code == ZOOKEEPER_NO_NODE
               ? ERR_NONE
               : zookeeper_refuse(w->z, step->change->path, code, w->why);
}

/* ---- ACLs ---- */

static struct slice acl_parent(struct slice path)
{
    const uint8_t *slash = memrchr(path.data, '/', path.len);
    return slash == path.data ? slice_str("/brokers")
                              : slice_of(path.data, (size_t)(slash - path.data));
}

/* A znode whose parent is created too has the source of its parent. */
static void find_sources(struct writer *w)
{
    struct map known = {0};
    w->sources = ARENA_ARRAY(&w->arena, w->count + 1, struct source *);
    w->source_count = 0;
    for (size_t i = 0; i < w->count; i++) {
        struct slice parent = acl_parent(w->steps[i].change->path);
        struct source *source = map_get(&known, parent);
        if (source == NULL) {
            source = ARENA_NEW(&w->arena, struct source);
            source->path = parent;
            w->sources[w->source_count++] = source;
            (void)map_put(&known, parent, source);
        }
        w->steps[i].source = source;
        (void)map_put(&known, w->steps[i].change->path, source);
    }
    map_fini(&known);
}

static enum zookeeper_op put_get_acl(void *arg, size_t at, struct buf *out)
{
    const struct writer *w = arg;
    zookeeper_put_path(w->z, w->sources[at]->path, out);
    return ZOOKEEPER_GET_ACL;
}

/* To a client without the permission ADMIN, ZooKeeper shows "user:x" in place of a digest. */
static bool is_masked(const struct zookeeper_grant *grant)
{
    return slice_eq_str(grant->scheme, "digest") && grant->id.len >= 2 &&
           memcmp(grant->id.data + grant->id.len - 2, ":x", 2) == 0;
}

static enum err take_acl(void *arg, size_t at, int32_t code, struct reader *body)
{
    struct writer *w = arg;
    struct source *source = w->sources[at];
    if (code != ZOOKEEPER_OK) {
        return zookeeper_refuse(w->z, source->path, code, w->why);
    }
    source->acl = zookeeper_read_acl(body, &w->arena);
    for (size_t i = 0; i < source->acl.count; i++) {
        if (is_masked(&source->acl.items[i])) {
            return zookeeper_refuse(w->z, source->path, ZOOKEEPER_NO_AUTH, w->why);
        }
    }
    return body->bad ? ERR_MALFORMED : ERR_NONE;
}

/* Kafka's list of sensitive paths. */
static bool holds_secrets(struct slice path)
{
    static const char *const roots[] = {"/config/users", "/config/brokers", "/delegation_token"};
    for (size_t i = 0; i < ARRAY_LEN(roots); i++) {
        size_t len = strlen(roots[i]);
        if (path.len >= len && memcmp(path.data, roots[i], len) == 0) {
            return true;
        }
    }
    return false;
}

static struct zookeeper_acl acl_of(struct writer *w, const struct step *step)
{
    struct zookeeper_acl all = step->source->acl;
    if (!holds_secrets(step->change->path)) {
        return all;
    }
    struct zookeeper_acl kept = {ARENA_ARRAY(&w->arena, all.count + 1, struct zookeeper_grant), 0};
    for (size_t i = 0; i < all.count; i++) {
        if (!slice_eq_str(all.items[i].scheme, "world") ||
            all.items[i].permissions != PERMISSION_READ) {
            kept.items[kept.count++] = all.items[i];
        }
    }
    return kept;
}

enum err zookeeper_inherit_acls(struct migrate_zookeeper *z, struct migrate_changes *creations,
                                struct zookeeper_acl *out, struct buf *why)
{
    struct writer w = {.z = z, .why = why, .arena = creations->arena, .count = creations->count};
    w.steps = ARENA_ARRAY(&w.arena, w.count + 1, struct step);
    for (size_t i = 0; i < w.count; i++) {
        w.steps[i].change = &creations->items[i];
    }
    find_sources(&w);
    struct zookeeper_batch batch = {
        .count = w.source_count, .put = put_get_acl, .take = take_acl, .arg = &w};
    enum err e = zookeeper_run(z, &batch, why);
    for (size_t i = 0; e == ERR_NONE && i < w.count; i++) {
        out[i] = acl_of(&w, &w.steps[i]);
    }
    creations->arena = w.arena;
    return e;
}

/* ---- creations ---- */

static enum zookeeper_op put_create(void *arg, size_t at, struct buf *out)
{
    struct writer *w = arg;
    const struct step *step = &w->steps[at];
    zookeeper_put_path(w->z, step->change->path, out);
    zookeeper_put_bytes(out, step->change->data);
    zookeeper_put_acl(out, acl_of(w, step));
    buf_put_i32(out, 0); /* persistent */
    return ZOOKEEPER_CREATE;
}

/* A znode exists already if it is put twice, or if the request was sent again. The updates that
 * follow set its data or, for MIGRATE_MAKE, compare them. */
static enum err take_create(void *arg, size_t at, int32_t code, struct reader *body)
{
    struct writer *w = arg;
    struct step *step = &w->steps[at];
    (void)body;
    step->is_done = code == ZOOKEEPER_OK;
    return step->is_done || code == ZOOKEEPER_NODE_EXISTS
               ? ERR_NONE
               : zookeeper_refuse(w->z, step->change->path, code, w->why);
}

/* ---- fencing ---- */

static enum zookeeper_op put_fenced(void *arg, size_t at, struct buf *out)
{
    const struct writer *w = arg;
    zookeeper_put_multi_op(out, ZOOKEEPER_CHECK);
    zookeeper_put_path(w->z, w->fence->path, out);
    buf_put_i32(out, w->fence->version);
    size_t op_at = out->len;
    zookeeper_put_multi_op(out, ZOOKEEPER_CHECK); /* replaced, once the operation is known */
    buf_patch_i32(out, op_at, w->fenced.put(arg, at, out));
    zookeeper_put_multi_end(out);
    return ZOOKEEPER_MULTI;
}

static enum err take_fenced(void *arg, size_t at, int32_t code, struct reader *body)
{
    enum { ERROR_RESULT_BYTES = 13 };
    const struct writer *w = arg;
    size_t before = reader_left(body);
    code = code == ZOOKEEPER_OK ? zookeeper_read_multi_code(body) : code;
    bool is_of_check = before - reader_left(body) == ERROR_RESULT_BYTES;
    if (is_of_check && (code == ZOOKEEPER_BAD_VERSION || code == ZOOKEEPER_NO_NODE)) {
        return ERR_BUSY;
    }
    return body->bad ? ERR_MALFORMED : w->fenced.take(arg, at, code, body);
}

/* ---- the whole ---- */

/* Runs the batch over the steps, and drops those that are done then. */
static enum err run_steps(struct writer *w, struct zookeeper_batch batch)
{
    size_t kept = 0;
    if (w->fence != NULL) {
        w->fenced = batch;
        batch = (struct zookeeper_batch){.put = put_fenced, .take = take_fenced};
    }
    batch.count = w->count;
    batch.arg = w;
    TRY(zookeeper_run(w->z, &batch, w->why));
    for (size_t i = 0; i < w->count; i++) {
        if (!w->steps[i].is_done) {
            w->steps[kept++] = w->steps[i];
        }
    }
    w->count = kept;
    return ERR_NONE;
}

static enum err write_all(struct writer *w)
{
    const struct zookeeper_batch updates = {.put = put_update, .take = take_update};
    TRY(run_steps(w, updates));
    find_sources(w);
    struct zookeeper_batch acls = {
        .count = w->source_count, .put = put_get_acl, .take = take_acl, .arg = w};
    TRY(zookeeper_run(w->z, &acls, w->why));
    TRY(run_steps(w, (struct zookeeper_batch){.put = put_create, .take = take_create}));
    TRY(run_steps(w, updates));
    return w->count == 0
               ? ERR_NONE
               : zookeeper_refuse(w->z, w->steps[0].change->path, ZOOKEEPER_NO_NODE, w->why);
}

static enum err write_changes(struct writer w, const struct migrate_change *changes, size_t count)
{
    w.count = count;
    w.steps = ARENA_ARRAY(&w.arena, count + 1, struct step);
    for (size_t i = 0; i < count; i++) {
        w.steps[i].change = &changes[i];
    }
    enum err e = write_all(&w);
    arena_fini(&w.arena);
    return e;
}

enum err migrate_zookeeper_write(struct migrate_zookeeper *z, const struct migrate_change *changes,
                                 size_t count, struct buf *why)
{
    return write_changes((struct writer){.z = z, .why = why}, changes, count);
}

enum err migrate_zookeeper_write_fenced(struct migrate_zookeeper *z,
                                        const struct migrate_znode *fence,
                                        const struct migrate_changes *changes, struct buf *why)
{
    return write_changes((struct writer){.z = z, .why = why, .fence = fence}, changes->items,
                         changes->count);
}

/* ---- compare and set ---- */

struct replacement {
    struct migrate_zookeeper *z;
    const struct migrate_znode *znode;
    struct slice data;
    struct buf *why;
};

static enum zookeeper_op put_replacement(void *arg, size_t at, struct buf *out)
{
    const struct replacement *r = arg;
    (void)at;
    zookeeper_put_path(r->z, r->znode->path, out);
    zookeeper_put_bytes(out, r->data);
    buf_put_i32(out, r->znode->version);
    return ZOOKEEPER_SET_DATA;
}

static enum err take_replacement(void *arg, size_t at, int32_t code, struct reader *body)
{
    const struct replacement *r = arg;
    (void)at;
    (void)body;
    if (code == ZOOKEEPER_BAD_VERSION || code == ZOOKEEPER_NO_NODE) {
        return ERR_BUSY;
    }
    return code == ZOOKEEPER_OK ? ERR_NONE : zookeeper_refuse(r->z, r->znode->path, code, r->why);
}

enum err migrate_zookeeper_replace(struct migrate_zookeeper *z, const struct migrate_znode *znode,
                                   struct slice data, struct buf *why)
{
    struct replacement r = {z, znode, data, why};
    struct zookeeper_batch batch = {
        .count = 1, .put = put_replacement, .take = take_replacement, .arg = &r};
    return zookeeper_run(z, &batch, why);
}
