/* See zookeeper_model.h. */
#include "tests/lib/zookeeper_model.h"

#include <stdarg.h>
#include <stdio.h>

#include "metadata/metadata.h"
#include "migrate/rolling/registration.h"

#define CLUSTER_ID "1Q5dovxRSKKneSW-mWyJbw"

static struct slice parent_of(struct slice path)
{
    return slice_of(path.data,
                    (size_t)((const uint8_t *)memrchr(path.data, '/', path.len) - path.data));
}

static struct model_znode *next_child(const struct map *znodes, struct slice path, size_t *at)
{
    struct model_znode *z;
    while ((z = map_next(znodes, at)) != NULL &&
           (z->path.len == 0 || !slice_eq(parent_of(z->path), path))) {
    }
    return z;
}

static void fire(struct zookeeper_model *zk, struct slice path, unsigned *watches)
{
    for (int i = 0; i < MODEL_CONNECTIONS; i++) {
        if ((*watches & 1U << i) != 0) {
            buf_printf(&zk->fired[i], "%.*s%c", SLICE_ARG(path), '\0');
        }
    }
    *watches = 0;
}

/* ---- writes ---- */

static bool create(struct zookeeper_model *zk, const struct migrate_op *op)
{
    struct model_znode *parent = map_get(&zk->znodes, parent_of(op->path));
    if (parent == NULL || map_get(&zk->znodes, op->path) != NULL) {
        return false;
    }
    if (op->kind == MIGRATE_OP_CREATE_SEQUENTIAL) {
        buf_printf(&zk->notifications, "%.*s %.*s\n", SLICE_ARG(op->path), SLICE_ARG(op->data));
        return true;
    }
    struct model_znode *z = ARENA_NEW(&zk->arena, struct model_znode);
    *z = (struct model_znode){arena_dup(&zk->arena, op->path), arena_dup(&zk->arena, op->data),
                              .czxid = ++zk->zxid};
    (void)map_put(&zk->znodes, z->path, z);
    fire(zk, parent->path, &parent->child_watches);
    return true;
}

static bool apply(struct zookeeper_model *zk, const struct migrate_op *op)
{
    struct model_znode *z = map_get(&zk->znodes, op->path);
    size_t at = 0;
    if (op->kind >= MIGRATE_OP_CREATE) {
        return create(zk, op);
    }
    if (z == NULL || (op->version != MIGRATE_ANY_VERSION && op->version != z->version) ||
        (op->kind == MIGRATE_OP_DELETE && next_child(&zk->znodes, z->path, &at) != NULL)) {
        return false;
    }
    if (op->kind != MIGRATE_OP_CHECK) {
        z->data = arena_dup(&zk->arena, op->data);
        z->version++;
        fire(zk, z->path, &z->data_watches);
    }
    if (op->kind == MIGRATE_OP_DELETE) {
        struct model_znode *parent = map_get(&zk->znodes, parent_of(z->path));
        (void)map_remove(&zk->znodes, z->path);
        fire(zk, z->path, &z->child_watches);
        fire(zk, parent->path, &parent->child_watches);
    }
    return true;
}

/* It is tried on a copy first. */
static bool transact(struct zookeeper_model *zk, const struct migrate_op *ops, size_t count)
{
    struct zookeeper_model trial = {.zxid = 0};
    size_t at = 0;
    bool succeeds = true;
    for (const struct model_znode *z; (z = map_next(&zk->znodes, &at)) != NULL;) {
        (void)map_put(&trial.znodes, z->path,
                      memcpy(arena_alloc(&trial.arena, sizeof *z), z, sizeof *z));
    }
    for (size_t i = 0; i < count && succeeds; i++) {
        succeeds = apply(&trial, &ops[i]);
    }
    for (size_t i = 0; i < count && succeeds; i++) {
        (void)apply(zk, &ops[i]);
    }
    zookeeper_model_fini(&trial);
    return succeeds;
}

static void put(struct zookeeper_model *zk, struct slice path, struct slice data)
{
    if (map_get(&zk->znodes, parent_of(path)) == NULL) {
        put(zk, parent_of(path), SLICE_NULL);
    }
    bool exists = map_get(&zk->znodes, path) != NULL;
    (void)apply(zk, &(struct migrate_op){exists ? MIGRATE_OP_SET : MIGRATE_OP_CREATE, path, data,
                                         MIGRATE_ANY_VERSION});
}

void model_put(struct zookeeper_model *zk, const char *path, const char *fmt, ...)
{
    char text[16 << 10];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    for (char *at = text; (at = strchr(at, '\'')) != NULL;) {
        *at = '"';
    }
    put(zk, slice_str(path), slice_str(text));
}

void model_remove(struct zookeeper_model *zk, const char *path)
{
    const struct model_znode *child;
    for (size_t at = 0; (child = next_child(&zk->znodes, slice_str(path), &at)) != NULL; at = 0) {
        model_remove(zk, (const char *)child->path.data);
    }
    (void)apply(zk, &(struct migrate_op){MIGRATE_OP_DELETE, slice_str(path), SLICE_NULL,
                                         MIGRATE_ANY_VERSION});
}

const char *model_broker_path(struct zookeeper_model *zk, int32_t id)
{
    return arena_printf(&zk->arena, "/brokers/ids/%" PRId32, id);
}

void model_register(struct zookeeper_model *zk, int32_t id, struct uuid process)
{
    struct buf data = {0};
    if (uuid_is_zero(process)) {
        model_put(zk, model_broker_path(zk, id),
                  "{'version':4,'endpoints':['IN://"
                  "[::1]:9092'],'listener_security_protocol_map':{'IN':'SSL'},'rack':'r'}");
        return;
    }
    migrate_registration_encode(&(struct metadata_register_broker){.incarnation_id = process}, 0,
                                &data);
    put(zk, slice_str(model_broker_path(zk, id)), buf_slice(&data));
    buf_fini(&data);
}

/* ---- reads ---- */

const struct model_znode *model_get(const struct zookeeper_model *zk, const char *path)
{
    return map_get(&zk->znodes, slice_str(path));
}

void model_call(struct zookeeper_model *zk, int connection, struct migrate_calls *calls, size_t at)
{
    struct migrate_call *call = &calls->items[at];
    struct model_znode *z = map_get(&zk->znodes, call->path);
    call->has_failed = call->kind == MIGRATE_CALL_MULTI
                           ? !transact(zk, calls->ops + call->first_op, call->op_count)
                           : z == NULL;
    if (z != NULL && z->is_denied && call->kind != MIGRATE_CALL_MULTI) {
        call->is_denied = true;
    } else if (z != NULL && call->kind == MIGRATE_CALL_GET) {
        z->data_watches |= 1U << connection;
        call->data = z->data;
        call->version = z->version;
        call->czxid = z->czxid;
        call->created_ms = z->created_ms;
    } else if (z != NULL && call->kind == MIGRATE_CALL_LIST) {
        size_t place = 0;
        z->child_watches |= 1U << connection;
        call->names = ARENA_ARRAY(&calls->arena, zk->znodes.count, struct slice);
        for (const struct model_znode *child;
             (child = next_child(&zk->znodes, z->path, &place)) != NULL;) {
            call->names[call->name_count++] =
                slice_str((const char *)child->path.data + z->path.len + 1);
        }
    }
    model_take_fired(zk, connection, calls);
}

void model_take_fired(struct zookeeper_model *zk, int connection, struct migrate_calls *calls)
{
    buf_put_slice(&calls->fired, buf_slice(&zk->fired[connection]));
    buf_reset(&zk->fired[connection]);
}

void model_drop_watches(struct zookeeper_model *zk, int connection)
{
    size_t at = 0;
    for (struct model_znode *z; (z = map_next(&zk->znodes, &at)) != NULL;) {
        z->data_watches &= ~(1U << connection);
        z->child_watches &= ~(1U << connection);
    }
    buf_reset(&zk->fired[connection]);
}

/* ---- life ---- */

void zookeeper_model_init(struct zookeeper_model *zk)
{
    static const char *const parents[] = {"/brokers/ids",
                                          "/brokers/topics",
                                          "/config/topics",
                                          "/config/changes",
                                          "/isr_change_notification",
                                          "/kafka-acl-changes",
                                          "/kafka-acl-extended-changes",
                                          "/latest_producer_id_block"};
    *zk = (struct zookeeper_model){.zxid = 0};
    struct model_znode *root = ARENA_NEW(&zk->arena, struct model_znode);
    root->path = slice_str("");
    (void)map_put(&zk->znodes, root->path, root);
    for (size_t i = 0; i < ARRAY_LEN(parents); i++) {
        put(zk, slice_str(parents[i]), SLICE_NULL);
    }
    model_put(zk, "/cluster/id", "{'version':'1','id':'" CLUSTER_ID "'}");
    model_put(zk, "/controller_epoch", "1");
}

void zookeeper_model_fini(struct zookeeper_model *zk)
{
    for (int i = 0; i < MODEL_CONNECTIONS; i++) {
        buf_fini(&zk->fired[i]);
    }
    buf_fini(&zk->notifications);
    map_fini(&zk->znodes);
    arena_fini(&zk->arena);
}

/* ---- the log ---- */

struct metadata_image *model_replay(const struct metadata_image *image,
                                    const struct metadata_record *records, size_t count)
{
    struct metadata_delta *delta = metadata_delta_begin(image);
    for (size_t i = 0; i < count; i++) {
        if (metadata_delta_replay(delta, metadata_image_offset(image) + 1 + (int64_t)i,
                                  &records[i]) != ERR_NONE) {
            fprintf(stderr, "%s\n", metadata_delta_error(delta));
            metadata_delta_drop(delta);
            return NULL;
        }
    }
    return metadata_delta_finish(delta);
}

struct metadata_image *model_first_image(void)
{
    const struct metadata_record records[] = {
        {.type = METADATA_RECORD_FEATURE_LEVEL,
         .feature_level = {slice_str(METADATA_VERSION_FEATURE), METADATA_LEVEL_NEWEST}},
        metadata_stage_record(METADATA_STAGE_FOLLOWING)};
    struct metadata_image *empty = metadata_image_new(slice_str(CLUSTER_ID));
    struct metadata_image *first = model_replay(empty, records, ARRAY_LEN(records));
    metadata_image_unref(empty);
    return first;
}
