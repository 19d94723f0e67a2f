/* Reading the tree, a level at a time, by the shape that Kafka gives it. Znodes with nothing below
 * them come last. */
#include "base/mem.h"
#include "migrate/zookeeper_private.h"
#include "migrate/tree/shape.h"

enum {
    MULTI_READ_MIN = 100, /* fewer znodes are not worth the risk of a new connection */
    MULTI_READ_ZNODES = 500,
};

static const struct migrate_shape data[] = {{"*", true, NULL}, {0}};

struct query {
    enum zookeeper_op op; /* GET_DATA or GET_CHILDREN */
    struct slice path;
    const struct migrate_shape *shape; /* of the znode whose data are read, or of the children */
};

struct queries {
    struct query *items;
    size_t count;
    size_t capacity;
};

struct walk {
    struct migrate_zookeeper *z;
    struct migrate_tree *tree;
    struct buf *why;
    struct arena arena;
    struct queries running;
    struct queries next;
    struct queries leaves;
    size_t done; /* of `running`, by multiRead */
};

/* ---- what to query ---- */

static void add(struct queries *list, struct query query)
{
    MEM_GROW(list->items, list->count, list->capacity);
    list->items[list->count++] = query;
}

static struct slice child_path(struct walk *w, struct slice parent, struct slice name)
{
    return slice_str(arena_printf(&w->arena, "%.*s/%.*s", SLICE_ARG(parent), SLICE_ARG(name)));
}

static void visit_below(struct walk *w, struct slice path, const struct migrate_shape *below);

/* A znode of that shape is there, or may be. */
static void visit(struct walk *w, struct slice path, const struct migrate_shape *shape)
{
    if (shape->has_data) {
        add(shape->below == NULL ? &w->leaves : &w->next,
            (struct query){ZOOKEEPER_GET_DATA, path, shape});
    } else if (shape->below != NULL) {
        visit_below(w, path, shape->below);
    } else {
        migrate_tree_put(w->tree, path)->is_seen = true;
    }
}

static void visit_below(struct walk *w, struct slice path, const struct migrate_shape *below)
{
    if (strcmp(below->name, "*") == 0) {
        add(&w->next, (struct query){ZOOKEEPER_GET_CHILDREN, path, below});
        return;
    }
    for (; below->name != NULL; below++) {
        visit(w, child_path(w, path, slice_str(below->name)), below);
    }
}

/* ---- responses ---- */

/* /consumers is only reported, so a tree in which it is closed can still be read. */
static enum err take_error(struct walk *w, const struct query *q, int32_t code)
{
    bool is_harmless = code == ZOOKEEPER_NO_NODE ||
                       (code == ZOOKEEPER_NO_AUTH && slice_eq_str(q->path, "/consumers"));
    return is_harmless ? ERR_NONE : zookeeper_refuse(w->z, q->path, code, w->why);
}

static enum err take_data(struct walk *w, const struct query *q, const struct zookeeper_data *got)
{
    if (got->code != ZOOKEEPER_OK) {
        return take_error(w, q, got->code);
    }
    struct migrate_znode *znode = migrate_tree_put(w->tree, q->path);
    znode->is_seen = true;
    znode->data = slice_is_null(got->data) ? SLICE_NULL : arena_dup(&w->tree->arena, got->data);
    znode->version = got->version;
    znode->czxid = got->czxid;
    znode->modified_ms = got->modified_ms;
    znode->owner = got->owner;
    if (q->shape->below != NULL) {
        visit_below(w, q->path, q->shape->below);
    }
    return ERR_NONE;
}

static enum err take_children(struct walk *w, const struct query *q, struct reader *body)
{
    struct zookeeper_names children = zookeeper_read_names(body, &w->arena);
    if (body->bad) {
        return ERR_MALFORMED;
    }
    /* A znode is noted even if nothing is below it: it may have to be removed. */
    (void)migrate_tree_put(w->tree, q->path);
    for (size_t i = 0; i < children.count; i++) {
        struct slice path = child_path(w, q->path, children.items[i]);
        if (!q->shape->has_data) {
            (void)migrate_tree_put(w->tree, path);
        }
        visit(w, path, q->shape);
    }
    return ERR_NONE;
}

/* ---- a request for each znode ---- */

static void put_query(const struct walk *w, const struct query *q, struct buf *out)
{
    zookeeper_put_path(w->z, q->path, out);
    buf_put_u8(out, 0); /* no watch */
}

static enum zookeeper_op put_one(void *arg, size_t at, struct buf *out)
{
    const struct walk *w = arg;
    const struct query *q = &w->running.items[w->done + at];
    put_query(w, q, out);
    return q->op;
}

static enum err take_one(void *arg, size_t at, int32_t code, struct reader *body)
{
    struct walk *w = arg;
    const struct query *q = &w->running.items[w->done + at];
    if (code != ZOOKEEPER_OK) {
        return take_error(w, q, code);
    }
    if (q->op == ZOOKEEPER_GET_CHILDREN) {
        return take_children(w, q, body);
    }
    struct zookeeper_data got = zookeeper_read_data(body);
    return body->bad ? ERR_MALFORMED : take_data(w, q, &got);
}

/* ---- many znodes with one request ---- */

static size_t end_of_many(const struct walk *w, size_t at)
{
    return min_size((at + 1) * MULTI_READ_ZNODES, w->running.count);
}

static enum zookeeper_op put_many(void *arg, size_t at, struct buf *out)
{
    const struct walk *w = arg;
    for (size_t i = at * MULTI_READ_ZNODES; i < end_of_many(w, at); i++) {
        zookeeper_put_multi_op(out, ZOOKEEPER_GET_DATA);
        put_query(w, &w->running.items[i], out);
    }
    zookeeper_put_multi_end(out);
    return ZOOKEEPER_MULTI_READ;
}

static enum err take_many(void *arg, size_t at, int32_t code, struct reader *body)
{
    struct walk *w = arg;
    if (code != ZOOKEEPER_OK) {
        return ERR_CLOSED; /* an older server says "unimplemented", and closes */
    }
    for (; w->done < end_of_many(w, at); w->done++) {
        struct zookeeper_data got = zookeeper_read_multi_data(body);
        TRY(body->bad ? ERR_MALFORMED : take_data(w, &w->running.items[w->done], &got));
    }
    return ERR_NONE;
}

/* Reads as many of the running queries as the server allows. */
static enum err run_many(struct walk *w)
{
    struct zookeeper_batch batch = {.count = (w->running.count + MULTI_READ_ZNODES - 1) /
                                             MULTI_READ_ZNODES,
                                    .put = put_many,
                                    .take = take_many,
                                    .arg = w,
                                    .is_multi_read = true};
    if (w->z->lacks_multi_read || w->running.count < MULTI_READ_MIN) {
        return ERR_NONE;
    }
    enum err e = zookeeper_run(w->z, &batch, w->why);
    w->z->lacks_multi_read = e == ERR_CLOSED;
    return e == ERR_CLOSED ? ERR_NONE : e;
}

/* ---- the whole ---- */

/* Runs and empties that list. */
static enum err run(struct walk *w, struct queries *list)
{
    mem_free(w->running.items);
    w->running = *list;
    w->done = 0;
    *list = (struct queries){.items = NULL};
    if (list == &w->leaves) {
        TRY(run_many(w));
    }
    struct zookeeper_batch batch = {
        .count = w->running.count - w->done, .put = put_one, .take = take_one, .arg = w};
    return zookeeper_run(w->z, &batch, w->why);
}

static enum err read_shape(struct migrate_zookeeper *z, const struct migrate_shape *shape,
                           struct migrate_tree *tree, struct buf *why)
{
    struct walk w = {.z = z, .tree = tree, .why = why};
    enum err e = ERR_NONE;
    visit_below(&w, slice_str(""), shape);
    while (e == ERR_NONE && w.next.count > 0) {
        e = run(&w, &w.next);
    }
    if (e == ERR_NONE) {
        e = run(&w, &w.leaves);
    }
    mem_free(w.running.items);
    mem_free(w.next.items);
    mem_free(w.leaves.items);
    arena_fini(&w.arena);
    return e;
}

enum err migrate_zookeeper_read(struct migrate_zookeeper *z, struct migrate_tree *tree,
                                struct buf *why)
{
    return read_shape(z, migrate_root_shape, tree, why);
}

enum err migrate_zookeeper_glance(struct migrate_zookeeper *z, struct migrate_tree *tree,
                                  struct buf *why)
{
    static const struct migrate_shape cluster[] = {{"id", true, NULL}, {0}};
    static const struct migrate_shape ids[] = {{"ids", false, data}, {0}};
    static const struct migrate_shape glance[] = {{"controller", true, NULL},
                                                  {"controller_epoch", true, NULL},
                                                  {MIGRATE_ROLLING_ZNODE, true, NULL},
                                                  {"cluster", false, cluster},
                                                  {"brokers", false, ids},
                                                  {0}};
    return read_shape(z, glance, tree, why);
}

enum err migrate_zookeeper_read_cutover(struct migrate_zookeeper *z, struct migrate_tree *tree,
                                        struct buf *why)
{
    static const struct migrate_shape cutover[] = {{MIGRATE_CUTOVER_ZNODE, true, NULL},
                                                   {"controller", true, NULL},
                                                   {"controller_epoch", true, NULL},
                                                   {0}};
    return read_shape(z, cutover, tree, why);
}

enum err migrate_zookeeper_read_heartbeats(struct migrate_zookeeper *z, struct migrate_tree *tree,
                                           struct buf *why)
{
    static const struct migrate_shape heartbeats[] = {{MIGRATE_CUTOVER_ZNODE, false, data}, {0}};
    return read_shape(z, heartbeats, tree, why);
}

enum err migrate_zookeeper_read_notifications(struct migrate_zookeeper *z,
                                              struct migrate_tree *tree, struct buf *why)
{
    return read_shape(z, migrate_notifications_shape, tree, why);
}
