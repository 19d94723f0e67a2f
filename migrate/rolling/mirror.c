/* See mirror.h. A child with a fixed name is assumed to exist, which saves a listing for each
 * partition. If it is missing, its parent is listed and watched instead. */
#include "migrate/rolling/mirror.h"

#include "base/mem.h"

/* In a batch, so that applying it does not stall the main loop. A listing adds many nodes. */
enum { READS_MAX = 20000, LISTINGS_MAX = 100 };

struct node {
    struct migrate_znode znode;
    struct node *parent;
    const struct migrate_shape *shape;
    struct list stale;
    struct list denied;
    bool is_listed;  /* its children are watched */
    bool is_missing; /* the next listing of its parent replaces or removes it */
    bool is_named;   /* by the listing that is being applied */
    char path[];
};

static struct node *node_of(struct migrate_znode *znode)
{
    return znode == NULL ? NULL : container_of(znode, struct node, znode);
}

static struct node *find(const struct mirror *m, struct slice path)
{
    return node_of(map_get(&m->tree.znodes, path));
}

static void mark_stale(struct mirror *m, struct node *n)
{
    if (list_empty(&n->stale)) {
        list_add_tail(&m->stale, &n->stale);
    }
}

/* ---- nodes ---- */

static bool is_wildcard(const struct migrate_shape *shape)
{
    return strcmp(shape->name, "*") == 0;
}

/* NULL: the child does not matter. /consumers is only for `plan`, and may be unreadable. */
static const struct migrate_shape *shape_of_child(const struct node *parent, struct slice name)
{
    if (parent->parent == NULL && slice_eq_str(name, "consumers")) {
        return NULL;
    }
    const struct migrate_shape *shape = parent->shape->below;
    while (shape->name != NULL && !is_wildcard(shape) && !slice_eq_str(name, shape->name)) {
        shape++;
    }
    return shape->name == NULL ? NULL : shape;
}

static void link_child(struct node *n)
{
    struct migrate_znode *parent = &n->parent->znode;
    *(parent->last_child == NULL ? &parent->first_child : &parent->last_child->next) = &n->znode;
    parent->last_child = &n->znode;
    n->znode.next = NULL;
}

static void add(struct mirror *m, struct node *parent, struct slice name,
                const struct migrate_shape *shape)
{
    size_t start = parent == NULL ? 0 : parent->znode.path.len + 1;
    struct node *n = mem_zalloc(1, sizeof *n + start + name.len + 1);
    n->parent = parent;
    n->shape = shape;
    n->is_listed = parent == NULL || (shape->below != NULL && is_wildcard(shape->below));
    n->znode = (struct migrate_znode){.path = slice_of(n->path, start + name.len),
                                      .name = slice_of(n->path + start, name.len),
                                      .is_seen = true};
    if (parent != NULL) {
        memcpy(n->path, parent->path, start - 1);
        n->path[start - 1] = '/';
        memcpy(n->path + start, name.data, name.len);
        link_child(n);
    }
    (void)map_put(&m->tree.znodes, n->znode.path, &n->znode);
    list_init(&n->stale);
    list_init(&n->denied);
    mark_stale(m, n);
    for (const struct migrate_shape *s = shape->below;
         !n->is_listed && s != NULL && s->name != NULL; s++) {
        add(m, n, slice_str(s->name), s);
    }
}

/* The caller unlinks it. */
static void remove_subtree(struct mirror *m, struct node *n)
{
    for (struct node *child = node_of(n->znode.first_child), *next; child != NULL; child = next) {
        next = node_of(child->znode.next);
        remove_subtree(m, child);
    }
    m->changed(m->arg, n->znode.path);
    (void)map_remove(&m->tree.znodes, n->znode.path);
    list_remove(&n->stale);
    list_remove(&n->denied);
    mem_free((void *)n->znode.data.data);
    mem_free(n);
}

/* ---- results ---- */

static struct node *find_child(const struct mirror *m, const struct node *n, struct slice name,
                               struct buf *path)
{
    buf_reset(path);
    buf_printf(path, "%s/%.*s", n->path, SLICE_ARG(name));
    return find(m, buf_slice(path));
}

static void apply_names(struct mirror *m, struct node *n, const struct migrate_call *call)
{
    struct buf path = {0};
    for (size_t i = 0; i < call->name_count; i++) {
        struct node *child = find_child(m, n, call->names[i], &path);
        if (child != NULL) {
            child->is_named = true;
        }
    }
    struct node *first = node_of(n->znode.first_child);
    n->znode.first_child = n->znode.last_child = NULL;
    for (struct node *child = first, *next; child != NULL; child = next) {
        next = node_of(child->znode.next);
        if (child->is_named && !child->is_missing) {
            child->is_named = false;
            link_child(child);
        } else {
            remove_subtree(m, child);
        }
    }
    for (size_t i = 0; i < call->name_count; i++) {
        const struct migrate_shape *shape = shape_of_child(n, call->names[i]);
        if (shape != NULL && find_child(m, n, call->names[i], &path) == NULL) {
            add(m, n, call->names[i], shape);
            m->changed(m->arg, buf_slice(&path)); /* it may have no data that would be read */
        }
    }
    buf_fini(&path);
}

static void apply_read(struct mirror *m, struct node *n, const struct migrate_call *call)
{
    if (call->is_denied || !list_empty(&n->denied)) {
        list_remove(&n->denied);
        m->changed(m->arg, n->znode.path);
    }
    if (call->is_denied) {
        list_add_tail(&m->denied, &n->denied);
    }
    if (call->has_failed && n->parent != NULL) {
        n->is_missing = true;
        n->parent->is_listed = true;
        mark_stale(m, n->parent);
    } else if (call->kind == MIGRATE_CALL_LIST) {
        if (!call->is_denied) {
            apply_names(m, n, call);
        }
    } else {
        mem_free((void *)n->znode.data.data);
        n->znode.data = slice_of(slice_dup_str(call->data), call->data.len);
        n->znode.version = call->version;
        n->znode.is_denied = call->is_denied;
        n->znode.czxid = call->czxid;
        n->znode.created_ms = call->created_ms;
        m->changed(m->arg, n->znode.path);
    }
}

/* The watches come last, since one may have fired after its znode was read in this batch. */
void mirror_apply(struct mirror *m, const struct migrate_calls *calls)
{
    for (size_t i = 0; i < calls->count; i++) {
        const struct migrate_call *call = &calls->items[i];
        struct node *n = find(m, call->path);
        if (n != NULL && (call->kind == MIGRATE_CALL_GET || call->kind == MIGRATE_CALL_LIST)) {
            apply_read(m, n, call);
        }
    }
    for (size_t at = 0; at < calls->fired.len;) {
        struct slice path = slice_str((const char *)calls->fired.data + at);
        struct node *n = find(m, path);
        if (n != NULL) {
            mark_stale(m, n);
        }
        at += path.len + 1;
    }
}

void mirror_read(struct mirror *m, struct migrate_calls *calls)
{
    size_t listings = 0;
    while (!list_empty(&m->stale) && calls->count < READS_MAX && listings < LISTINGS_MAX) {
        struct node *n = LIST_ENTRY(m->stale.next, struct node, stale);
        list_remove(&n->stale);
        if (n->shape->has_data) {
            migrate_calls_add(calls, MIGRATE_CALL_GET, n->znode.path);
        }
        if (n->is_listed) {
            migrate_calls_add(calls, MIGRATE_CALL_LIST, n->znode.path);
            listings++;
        }
    }
}

void mirror_retry_denied(struct mirror *m)
{
    LIST_EACH(link, &m->denied)
    {
        mark_stale(m, LIST_ENTRY(link, struct node, denied));
    }
}

void mirror_each_unlisted(const struct mirror *m, void (*each)(void *arg, struct slice path),
                          void *arg)
{
    LIST_EACH(link, &m->denied)
    {
        const struct node *n = LIST_ENTRY(link, struct node, denied);
        if (n->is_listed) {
            each(arg, n->znode.path);
        }
    }
}

void mirror_init(struct mirror *m, const struct migrate_shape *shape,
                 void (*changed)(void *arg, struct slice path), void *arg)
{
    *m = (struct mirror){.root = {"", false, shape}, .changed = changed, .arg = arg};
    list_init(&m->stale);
    list_init(&m->denied);
    add(m, NULL, slice_str(""), &m->root);
}

void mirror_fini(struct mirror *m)
{
    size_t at = 0;
    for (struct migrate_znode *znode; (znode = map_next(&m->tree.znodes, &at)) != NULL;) {
        mem_free((void *)znode->data.data);
        mem_free(node_of(znode));
    }
    migrate_tree_fini(&m->tree);
}
