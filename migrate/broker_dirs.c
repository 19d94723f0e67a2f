/* The log directories of a broker beside the metadata. */
#include "migrate/broker.h"

#include <stdio.h>

#include "metadata/metadata.h"
#include "migrate/census.h"
#include "migrate/tree/topic_ids.h"
#include "store/fs/cause.h"
#include "store/store.h"

#define METADATA_LOG "__cluster_metadata"
#define DEAD_DISK "If the disk is dead, remove it from log.dirs and restart Apache Kafka"

struct checking {
    const struct store_fs *fs;
    const struct migrate_broker *broker;
    const struct metadata_image *image;
    struct migrate_findings *findings;
    enum migrate_when when;
    struct arena arena;
    struct migrate_census census;
    struct map ids; /* of the log directories, to their paths */
    bool has_cluster_id;
    size_t good;
};

/* ---- whose they are ---- */

static void check_owner(struct checking *c, const char *dir)
{
    struct store_meta meta;
    struct store_error why = {""};
    struct slice cluster_id = metadata_image_cluster_id(c->image);
    enum err e = store_meta_read(c->fs, dir, &meta, &why);
    if (e == ERR_NOT_FOUND) {
        migrate_find(c->findings, MIGRATE_STOP, slice_str(dir),
                     "there is no " STORE_META_FILE ": the volume is not mounted, or it is a new "
                     "one and the data lie elsewhere. " DEAD_DISK
                     ". If this broker is on another machine, name "
                     "its file with --zookeeper-config in place of --broker");
        return;
    }
    if (e != ERR_NONE) {
        migrate_find(c->findings, MIGRATE_STOP, slice_str(dir), "%s", why.text);
        return;
    }
    if (meta.cluster_id[0] != '\0' && !slice_eq_str(cluster_id, meta.cluster_id)) {
        migrate_find(c->findings, MIGRATE_STOP, slice_str(dir),
                     "it belongs to cluster %s, but this is %.*s", meta.cluster_id,
                     SLICE_ARG(cluster_id));
    }
    if (meta.node_id != c->broker->id) {
        migrate_find(c->findings, MIGRATE_STOP, slice_str(dir),
                     "it belongs to broker %" PRId32 ", but %s says %" PRId32, meta.node_id,
                     c->broker->file, c->broker->id);
    }
    c->has_cluster_id |= meta.cluster_id[0] != '\0';
    const char *twin =
        uuid_is_zero(meta.directory_id)
            ? NULL
            : map_put(&c->ids, arena_dup(&c->arena, MAP_KEY(meta.directory_id)), (void *)dir);
    if (twin != NULL) {
        migrate_find(c->findings, MIGRATE_STOP, slice_str(dir),
                     "it has the directory.id of %s: remove that line from its " STORE_META_FILE,
                     twin);
    }
    store_meta_fini(&meta);
    const char *mark = arena_printf(&c->arena, "%s/" STORE_CLEAN_FILE, dir);
    if (c->when != MIGRATE_AFTER && !store_fs_exists(c->fs, mark)) {
        migrate_find(c->findings, MIGRATE_NOTE, slice_str(dir),
                     "the broker runs, or was not stopped in order: then its logs are checked at "
                     "the next start, which takes longer");
    }
}

/* ---- what is there ---- */

bool migrate_broker_has_metadata_log(const struct store_fs *fs, const struct migrate_broker *broker)
{
    struct arena arena = {0};
    bool is_found = false;
    for (char **dir = broker->log_dirs; *dir != NULL; dir++) {
        is_found |= store_fs_exists(fs, arena_printf(&arena, "%s/" METADATA_LOG "-0", *dir));
    }
    arena_fini(&arena);
    return is_found;
}

/* A log of controllers that is not of this migration. */
static void check_metadata_log(struct checking *c, const char *path)
{
    if (c->when != MIGRATE_AFTER) {
        migrate_find(c->findings, MIGRATE_STOP, slice_str(path),
                     "an earlier migration has left this metadata log. If the broker has run with "
                     "ZooKeeper since, remove the directory");
    }
}

static void check_partition(void *arg, const char *path, const struct store_dir_name *name)
{
    struct checking *c = arg;
    struct uuid id;
    if (name->kind != STORE_DIR_PARTITION || strcmp(name->topic, MIGRATE_STRAYS) == 0) {
        return;
    }
    if (strcmp(name->topic, METADATA_LOG) == 0) {
        check_metadata_log(c, path);
        return;
    }
    bool is_first = migrate_census_add(&c->census, name);
    const struct metadata_topic *topic = metadata_topic_by_name(c->image, slice_str(name->topic));
    const struct metadata_partition *p =
        topic == NULL ? NULL : metadata_partition(topic, name->partition);
    if (p == NULL || !metadata_ids_contain(metadata_replicas(p), c->broker->id)) {
        migrate_find(c->findings, MIGRATE_NOTE, slice_str(path),
                     "the metadata know no such replica of broker %" PRId32
                     ": it is set aside when the broker starts",
                     c->broker->id);
        return;
    }
    enum err e = store_partition_meta_read(c->fs, path, &id, NULL);
    if (e == ERR_NONE && !uuid_eq(id, topic->id)) {
        migrate_find(
            c->findings, MIGRATE_STOP, slice_str(path),
            "it has topic id %s, which its topic does not have. If a tool has dropped or changed "
            "the id, write \"topic_id\":\"%s\" into the znode /brokers/topics/%s. If the topic was "
            "created again, move this directory away while the broker is stopped",
            uuid_text(id).text, uuid_text(id).text, name->topic);
        return;
    }
    if (e != ERR_NONE && e != ERR_NOT_FOUND) {
        migrate_find(c->findings, MIGRATE_STOP, slice_str(path),
                     STORE_PARTITION_META_FILE " cannot be read; write it with topic_id: %s",
                     uuid_text(topic->id).text);
        return;
    }
    if (!is_first) {
        migrate_find(c->findings, MIGRATE_STOP, slice_str(path),
                     "another log directory has this partition, too");
        return;
    }
    c->good++;
}

/* ---- what should be ---- */

static void check_missing(struct checking *c)
{
    struct metadata_partition_iter it =
        metadata_partition_set(c->image, METADATA_SET_BROKER(c->broker->id));
    const struct metadata_partition *p;
    while ((p = metadata_partition_set_next(&it)) != NULL) {
        struct store_dir_text text = store_dir_format(it.topic->name, it.index);
        enum migrate_presence presence = migrate_census_judge(&c->census, it.topic, it.index);
        if (presence == MIGRATE_LOG_FOUND) {
            continue;
        }
        if (c->when == MIGRATE_RUNNING && p->leader_epoch == 0) {
            continue; /* it is being created: ZooKeeper has it before the broker does */
        }
        bool counts = presence == MIGRATE_LOG_MISSING;
        migrate_find(c->findings, counts ? MIGRATE_STOP : MIGRATE_NOTE, slice_str(text.text),
                     counts ? "broker %" PRId32 " is in sync, but has no directory of it: the "
                              "volume may be another one. Mount it; if the records are lost, "
                              "restart Apache Kafka"
                            : "broker %" PRId32 " has no directory of it, and will copy it",
                     c->broker->id);
    }
}

size_t migrate_broker_check(const struct store_fs *fs, const struct migrate_broker *broker,
                            const struct metadata_image *image, enum migrate_when when,
                            struct migrate_findings *findings)
{
    struct checking c = {.fs = fs,
                         .broker = broker,
                         .image = image,
                         .findings = findings,
                         .when = when,
                         .census = {.image = image, .broker_id = broker->id}};
    for (char **dir = broker->log_dirs; *dir != NULL; dir++) {
        check_owner(&c, *dir);
        enum err e = store_dir_scan(fs, *dir, check_partition, &c);
        if (e != ERR_NONE) {
            migrate_find(findings, MIGRATE_STOP, slice_str(*dir),
                         "it cannot be read: %s. " DEAD_DISK, store_cause(e));
        }
    }
    const char *apart = settings_str(broker->settings, "metadata.log.dir");
    const char *old_log = apart == NULL || metadata_names_contain(broker->log_dirs, apart)
                              ? NULL
                              : arena_printf(&c.arena, "%s/" METADATA_LOG "-0", apart);
    if (old_log != NULL && store_fs_exists(fs, old_log)) {
        check_metadata_log(&c, old_log);
    }
    check_missing(&c);
    if (!c.has_cluster_id && migrate_census_is_unrelated(&c.census)) {
        migrate_find(findings, MIGRATE_STOP, slice_str(broker->log_dirs[0]),
                     "the cluster knows none of this broker's logs, and " STORE_META_FILE
                     " does not name the cluster. If it is the right one, add the line "
                     "cluster.id=%.*s there",
                     SLICE_ARG(metadata_image_cluster_id(image)));
    }
    migrate_census_fini(&c.census);
    map_fini(&c.ids);
    arena_fini(&c.arena);
    return c.good;
}

/* ---- on the way back ---- */

struct returning {
    const struct migrate_returning_dir *dir;
    struct buf *moved;
    struct arena arena;
    enum err error;
};

/* A log whose id nothing confirms stays only if it is in sync; otherwise it can be copied again. */
static bool is_old_log(struct returning *r, const char *path, const struct store_dir_name *name)
{
    const struct migrate_returning_dir *dir = r->dir;
    const struct migrate_znode *znode =
        migrate_tree_at(dir->tree, arena_printf(&r->arena, "/brokers/topics/%s", name->topic));
    const struct metadata_topic *topic = metadata_topic_by_name(dir->image, slice_str(name->topic));
    if (topic == NULL) {
        return znode == NULL; /* else Kafka's controller is to delete it, or it cannot be read */
    }
    const struct metadata_partition *p = metadata_partition(topic, name->partition);
    struct uuid id;
    if (p == NULL || !metadata_ids_contain(metadata_replicas(p), dir->broker_id)) {
        return true;
    }
    if (store_partition_meta_read(dir->fs, path, &id, NULL) != ERR_NONE) {
        return false;
    }
    enum migrate_id_verdict verdict = migrate_topic_id_verdict(id, znode);
    return verdict == MIGRATE_ID_OTHER || (verdict == MIGRATE_ID_UNKNOWN &&
                                           !metadata_ids_contain(metadata_isr(p), dir->broker_id));
}

static void maybe_set_aside(void *arg, const char *path, const struct store_dir_name *name)
{
    struct returning *r = arg;
    bool is_log = (name->kind == STORE_DIR_PARTITION || name->kind == STORE_DIR_FUTURE) &&
                  strcmp(name->topic, MIGRATE_STRAYS) != 0 &&
                  strcmp(name->topic, METADATA_LOG) != 0;
    if (r->error != ERR_NONE || !is_log || !is_old_log(r, path, name)) {
        return;
    }
    const char *strays = arena_printf(&r->arena, "%s/" MIGRATE_STRAYS "-0", r->dir->path);
    const char *to = arena_printf(&r->arena, "%s/%s", strays,
                                  store_dir_format_as(name, STORE_DIR_STRAY, uuid_random()).text);
    enum err e = store_fs_mkdir(r->dir->fs, strays);
    e = e == ERR_NONE || e == ERR_EXISTS ? store_fs_rename(r->dir->fs, path, to) : e;
    r->error = e == ERR_NONE ? store_fs_sync_dir(r->dir->fs, r->dir->path) : e;
    if (e == ERR_NONE) {
        buf_printf(r->moved, "%s is not a replica of a present topic, and is now %s\n", path, to);
    }
}

enum err migrate_set_aside_old_logs(const struct migrate_returning_dir *dir, struct buf *moved)
{
    struct returning r = {.dir = dir, .moved = moved};
    enum err e = store_dir_scan(dir->fs, dir->path, maybe_set_aside, &r);
    arena_fini(&r.arena);
    return e == ERR_NONE ? r.error : e;
}
