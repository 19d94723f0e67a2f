/* See give_back.h. */
#include "cli/commands/migrate/give_back.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/frame/node_user.h"
#include "daemon/settings/jvm_options.h"
#include "metadata/way_back.h"
#include "metadata/ways.h"
#include "store/cleaning/empty_batches.h"
#include "store/fs/cause.h"
#include "store/store.h"

#define METADATA_LOG "__cluster_metadata-0"

const char *give_back_ended_step(const struct metadata_image *quorum, bool is_finalized)
{
    if (!is_finalized) {
        return quorum == NULL || metadata_way_back_is_open(quorum)
                   ? NULL
                   : "craft migrate finalize. The way back has ended, because a feature was raised";
    }
    return quorum == NULL || metadata_feature_kept_back(quorum) != NULL
               ? "craft feature upgrade --latest, for the guarantees of a new cluster; then craft "
                 "doctor"
               : "nothing; ZooKeeper is not needed any more";
}

/* ---- ZooKeeper ---- */

struct write_back {
    struct migration *m;
    const struct metadata_image *quorum;
    struct migrate_changes written;
    struct migrate_changes skipped;
    struct migrate_findings findings;
};

/* A znode is skipped with all below it. */
static bool is_skipped(const struct migration *m, struct slice path)
{
    for (const char **at = m->skipped; at != NULL && *at != NULL; at++) {
        size_t len = strlen(*at);
        if (path.len >= len && memcmp(path.data, *at, len) == 0 &&
            (path.len == len || path.data[len] == '/')) {
            return true;
        }
    }
    return false;
}

static size_t jute_maxbuffer(struct arena *arena)
{
    const char *text =
        jvm_property(jvm_options_of_environment(JVM_OF_NODE, arena), "jute.maxbuffer", arena);
    long bytes = text == NULL ? 0 : strtol(text, NULL, 0);
    return bytes > 0 ? (size_t)bytes : MIGRATE_JUTE_MAXBUFFER;
}

/* Compares the quorum with the tree as it would be after those changes. */
static void compare_after(struct write_back *w, const struct migrate_changes *changes)
{
    struct migrate_tree changed = {.znodes = {0}};
    struct migrate_findings read = {.items = NULL};
    migrate_tree_change(&w->m->tree, changes, &changed);
    struct metadata_image *image = migration_image(w->m, &changed, &read);
    migrate_findings_add_stops(&w->findings, &read);
    if (image != NULL) {
        migrate_compare_back(image, w->quorum, &w->findings);
    }
    metadata_image_unref(image);
    migrate_findings_fini(&read);
    migrate_tree_fini(&changed);
}

static void write_back_init(struct write_back *w, struct migration *m,
                            const struct metadata_image *quorum)
{
    struct migrate_changes all = {.items = NULL};
    *w = (struct write_back){.m = m, .quorum = quorum};
    migrate_back(&m->tree, m->image, quorum, &all, &w->findings);
    migrate_check_limits(&all, jute_maxbuffer(&all.arena), &w->findings);
    compare_after(w, &all);
    for (size_t i = 0; i < all.count; i++) {
        const struct migrate_change *c = &all.items[i];
        migrate_changes_add(is_skipped(m, c->path) ? &w->skipped : &w->written, c->kind, c->path,
                            c->data);
    }
    migrate_changes_fini(&all);
}

static void write_back_fini(struct write_back *w)
{
    migrate_changes_fini(&w->written);
    migrate_changes_fini(&w->skipped);
    migrate_findings_fini(&w->findings);
}

static enum err check_findings(struct write_back *w)
{
    struct buf *why = &w->m->cli->why;
    for (size_t i = 0; i < w->findings.count; i++) {
        struct migrate_finding *f = &w->findings.items[i];
        if (f->severity == MIGRATE_STOP && is_skipped(w->m, f->about)) {
            f->severity = MIGRATE_LOSS;
            w->findings.stops--;
        }
    }
    if (w->findings.stops == 0) {
        return ERR_NONE;
    }
    buf_put_str(why, "ZooKeeper cannot take the metadata");
    (void)migration_print(&w->findings, MIGRATE_STOP, "Differences", why);
    buf_put_str(why, "Change that with craft, or leave ACLs, users or quotas as they are with "
                     "--skip ZNODE. An ACL that is left out no longer denies");
    return ERR_INVALID_REQUEST;
}

void give_back_name_ignored(struct migration *m, const struct metadata_image *image)
{
    const struct metadata_config_resource *all =
        image == NULL ? NULL
                      : metadata_config_resource(image, METADATA_CONFIG_BROKER, slice_str(""));
    for (size_t i = 0; all != NULL && i < all->count; i++) {
        struct slice name = all->entries[i].name;
        enum metadata_class of = metadata_setting_class(all->key.type, all->key.name, name);
        if (metadata_fate(of, METADATA_WAY_ROLLBACK) == METADATA_NAMED) {
            cli_say(m->cli, "warning: Apache Kafka on ZooKeeper ignores %.*s", SLICE_ARG(name));
        }
    }
}

static void print_losses(const struct write_back *w)
{
    struct buf out = {0};
    (void)migration_print(
        &w->findings, MIGRATE_LOSS,
        "Changes that the rollback does not carry over; repeat them in Apache Kafka", &out);
    cli_print(w->m->cli, &out);
    give_back_name_ignored(w->m, w->quorum);
}

size_t give_back_rehearse(struct migration *m, const struct metadata_image *quorum,
                          struct migrate_findings *findings)
{
    struct write_back w;
    write_back_init(&w, m, quorum);
    migrate_findings_add_stops(findings, &w.findings);
    size_t count = w.written.count;
    write_back_fini(&w);
    return count;
}

enum err give_back_try(struct migration *m, const struct metadata_image *quorum)
{
    struct write_back w;
    TRY(migration_check_clear(m));
    write_back_init(&w, m, quorum);
    enum err e = check_findings(&w);
    print_losses(&w);
    write_back_fini(&w);
    return e;
}

/* ZooKeeper closes the connection on a request above its limit, which no client can query. */
static void name_largest(const struct migrate_changes *changes, struct buf *why)
{
    const struct migrate_change *largest = &changes->items[0];
    for (size_t i = 1; i < changes->count; i++) {
        largest = changes->items[i].data.len > largest->data.len ? &changes->items[i] : largest;
    }
    buf_printf(why, ". If it runs, its jute.maxbuffer may be below the %zu bytes of %.*s",
               largest->data.len, SLICE_ARG(largest->path));
}

static enum err write_and_compare(struct write_back *w, const struct migrate_znode *fence)
{
    struct migration *m = w->m;
    TRY(check_findings(w));
    enum err e = migrate_zookeeper_write_fenced(m->zookeeper, fence, &w->written, &m->cli->why);
    if (e == ERR_TIMED_OUT) {
        name_largest(&w->written, &m->cli->why);
    }
    TRY(e);
    printf("wrote %zu znodes\n", w->written.count);
    print_losses(w);
    TRY(migration_try_read(m));
    compare_after(w, &w->skipped);
    return check_findings(w);
}

enum err give_back_metadata(struct migration *m, const struct metadata_image *quorum,
                            const struct migrate_znode *fence)
{
    struct write_back w;
    TRY(migration_check_clear(m));
    write_back_init(&w, m, quorum);
    enum err e = write_and_compare(&w, fence);
    write_back_fini(&w);
    return e;
}

bool give_back_print_drift(struct migration *m, const struct metadata_image *quorum,
                           struct buf *out)
{
    struct migrate_findings drift = {.items = NULL};
    struct migrate_tree notifications = {.znodes = {0}};
    struct migrate_changes back = {.items = NULL};
    if (m->zookeeper == NULL || m->image == NULL || slice_is_null(m->guard.attempt)) {
        return false;
    }
    cli_must(m->cli,
             migrate_zookeeper_read_notifications(m->zookeeper, &notifications, &m->cli->why));
    migrate_back_settings(&m->tree, m->image, metadata_image_stable(quorum), &back);
    migrate_find_drift(&(struct migrate_drift){&notifications,
                                               migrate_drift_start(&m->tree, quorum), quorum, &back,
                                               .arena = &back.arena},
                       &drift);
    size_t count = migration_print(&drift, MIGRATE_STOP, "Changed in ZooKeeper only", out);
    migrate_findings_fini(&drift);
    migrate_changes_fini(&back);
    migrate_tree_fini(&notifications);
    return count > 0;
}

/* Access that an operator believes to be revoked must not stay open unnoticed. */
void give_back_need_no_drift(struct migration *m, const struct metadata_image *quorum)
{
    struct buf out = {0};
    if (give_back_print_drift(m, quorum, &out) && !cli_has(m->cli, "discard-zookeeper-changes")) {
        cli_fail(
            m->cli,
            "nothing was changed. If craft has what you want, say --discard-zookeeper-changes%.*s",
            SLICE_ARG(buf_slice(&out)));
    }
    buf_fini(&out);
}

/* ---- the brokers' directories ---- */

struct cleaning {
    struct migration *m;
    size_t removed;
    enum err error;
};

/* Topics without an id in ZooKeeper get one from Apache Kafka, which must not find ours. */
static void forget_id(void *arg, const char *path, const struct store_dir_name *name)
{
    struct cleaning *c = arg;
    const char *topic = arena_printf(&c->m->cli->arena, "/brokers/topics/%s", name->topic);
    const struct migrate_znode *znode = migrate_tree_at(&c->m->tree, topic);
    if (name->kind == STORE_DIR_PARTITION && znode != NULL && !migrate_has_topic_id(znode)) {
        const char *file = arena_printf(&c->m->cli->arena, "%s/" STORE_PARTITION_META_FILE, path);
        enum err e = store_fs_unlink(store_fs_posix(), file);
        c->removed += e == ERR_NONE;
        c->error = e == ERR_NONE || e == ERR_NOT_FOUND ? c->error : e;
    }
}

static void drop_empty_batches(void *arg, const char *path, const struct store_dir_name *name)
{
    struct cleaning *c = arg;
    if (c->error == ERR_NONE &&
        (name->kind == STORE_DIR_PARTITION || name->kind == STORE_DIR_FUTURE) &&
        strcmp(name->topic, "__transaction_state") == 0) {
        c->error = store_dir_drop_empty_batches(store_fs_posix(), path, INT64_MAX);
    }
}

/* Apache Kafka must read it whoever has written it, root too. It holds no secret. */
static enum err make_readable(const char *path, struct store_error *problem)
{
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    bool is_done = fd >= 0 && fchmod(fd, 0644) == 0 && fsync(fd) == 0;
    enum err e = is_done ? ERR_NONE : store_fail_errno(problem, ERR_IO, "change the mode of", path);
    if (fd >= 0) {
        (void)close(fd);
    }
    return e;
}

/* A disk that was formatted since the cutover has version 1, which ZooKeeper mode rejects.
 * Releases 2.8 to 3.6 also reject directories whose files differ, as they do in directory.id. */
static enum err write_old_meta(struct migration *m, const char *dir, struct store_error *problem)
{
    const char *path = arena_printf(&m->cli->arena, "%s/" STORE_META_FILE, dir);
    struct store_meta meta;
    enum err e = store_meta_read(store_fs_posix(), dir, &meta, problem);
    if (e != ERR_NONE) {
        return e == ERR_NOT_FOUND ? ERR_NONE : e;
    }
    if (meta.version != 0 || !uuid_is_zero(meta.directory_id)) {
        meta.version = 0;
        meta.directory_id = UUID_ZERO;
        e = store_meta_write(store_fs_posix(), dir, &meta, problem);
        e = e == ERR_NONE ? make_readable(path, problem) : e;
    }
    store_meta_fini(&meta);
    return e;
}

/* `revert` asks the quorum instead, which knows more than ZooKeeper. */
static enum err set_aside_old_logs(struct migration *m, const struct migrate_broker *broker,
                                   const char *dir)
{
    struct migrate_returning_dir returning = {store_fs_posix(), dir, broker->id, &m->tree,
                                              m->image};
    struct buf moved = {0};
    if (m->is_rolling || m->image == NULL || broker->id < 0) {
        return ERR_NONE;
    }
    enum err e = migrate_set_aside_old_logs(&returning, &moved);
    cli_print(m->cli, &moved);
    return e;
}

static const char *strays_in(struct migration *m, const char *dir, int number)
{
    return arena_printf(&m->cli->arena, "%s/" MIGRATE_STRAYS "-%d", dir, number);
}

static bool has_strays(struct migration *m, const struct migrate_broker *broker, int number,
                       const char *but_in)
{
    bool has = false;
    for (char **dir = broker->log_dirs; *dir != NULL; dir++) {
        has |= (but_in == NULL || strcmp(*dir, but_in) != 0) &&
               store_fs_exists(store_fs_posix(), strays_in(m, *dir, number));
    }
    return has;
}

/* Apache Kafka does not start if two of its directories have the same partition. */
static enum err number_strays(struct migration *m, const struct migrate_broker *broker,
                              const char *dir)
{
    const struct store_fs *fs = store_fs_posix();
    int number = 1;
    if (!store_fs_exists(fs, strays_in(m, dir, 0)) || !has_strays(m, broker, 0, dir)) {
        return ERR_NONE;
    }
    while (has_strays(m, broker, number, NULL)) {
        number++;
    }
    printf("%s is now %s\n", strays_in(m, dir, 0), strays_in(m, dir, number));
    return store_fs_rename(fs, strays_in(m, dir, 0), strays_in(m, dir, number));
}

static void give_back_dir(struct migration *m, const struct migrate_broker *broker, const char *dir)
{
    const struct store_fs *fs = store_fs_posix();
    struct cleaning c = {m, 0, ERR_NONE};
    struct store_replay replay = {.skip_damage = false};
    struct store_error problem = {""};
    if (store_journal_replay(fs, dir, &replay, &problem) != ERR_NONE) {
        cli_complain(m->cli, "%s", problem.text);
        return;
    }
    enum err e = set_aside_old_logs(m, broker, dir);
    e = e == ERR_NONE ? number_strays(m, broker, dir) : e;
    e = e == ERR_NONE ? store_dir_scan(fs, dir, forget_id, &c) : e;
    e = e == ERR_NONE ? store_dir_scan(fs, dir, drop_empty_batches, &c) : e;
    e = e == ERR_NONE ? c.error : e;
    if (e == ERR_NONE) {
        e = store_fs_unlink(fs, arena_printf(&m->cli->arena, "%s/" STORE_METADATA_MARK_FILE, dir));
        e = e == ERR_NOT_FOUND ? ERR_NONE : e;
    }
    if (e == ERR_NONE) {
        e = store_fs_remove_tree(fs, arena_printf(&m->cli->arena, "%s/" METADATA_LOG, dir));
    }
    if (e != ERR_NONE) {
        cli_complain(m->cli, "%s: %s", dir, store_cause(e));
        return;
    }
    if (write_old_meta(m, dir, &problem) != ERR_NONE) { /* last, since it lets Apache Kafka in */
        cli_complain(m->cli, "%s", problem.text);
        return;
    }
    printf("%s: without the log of craft's controllers%s\n", dir,
           c.removed > 0 ? ", and without the ids of topics that have none in ZooKeeper" : "");
}

void give_back_unlocked_dir(struct migration *m, const char *dir)
{
    struct store_error problem = {""};
    int lock;
    if (store_lock(store_fs_posix(), dir, &lock, &problem) != ERR_NONE) {
        cli_complain(m->cli, "%s", problem.text);
        return;
    }
    give_back_dir(m, &m->brokers[0], dir);
    store_fs_close(store_fs_posix(), lock);
}

void give_back_dirs(struct migration *m)
{
    for (size_t i = 0; i < m->broker_count; i++) {
        for (char **dir = m->brokers[i].log_dirs; *dir != NULL; dir++) {
            node_user_act_in(m->cli, *dir);
            give_back_dir(m, &m->brokers[i], *dir);
        }
    }
    node_user_act_in(m->cli, NULL);
}
