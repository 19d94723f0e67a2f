/* What the commands of craft migrate share. */
#include "cli/commands/migrate/migration.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/frame/node_settings.h"
#include "metadata/metadata.h"
#include "metadata/settings/rows.h"
#include "migrate/rolling/claim.h"
#include "store/store.h"

enum { TREE_BYTES_MAX = 1 << 30, PRIVATE_MASK = S_IRWXG | S_IRWXO };

#define STATE_DIR "craft-migration"

bool migration_names_zookeeper(const struct cli *cli)
{
    return cli_has(cli, "broker") || cli_has(cli, "zookeeper") || cli_has(cli, "zookeeper-config");
}

const char *migration_ignored(struct migration *m)
{
    const char *list = "";
    for (const char **name = cli_texts(m->cli, "ignore"); *name != NULL; name++) {
        list = arena_printf(&m->cli->arena, "%s,%s", list, *name);
    }
    return list;
}

void migration_check_support(struct migration *m)
{
    migrate_check_tiers(&m->tree, migration_ignored(m), &m->findings);
    migrate_check_support(&m->tree, migration_ignored(m), &m->findings);
}

void migration_begin(struct cli *cli, struct migration *m)
{
    *m = (struct migration){.cli = cli, .dir = cli_text(cli, "state")};
    m->dir = m->dir == NULL ? STATE_DIR : m->dir;
    cli_must(cli, migrate_state_read(store_fs_posix(), m->dir, &cli->arena, &m->state, &cli->why));
    m->is_joining =
        (m->state.stage == MIGRATE_NOT_BEGUN || m->state.stage == MIGRATE_ROLLED_BACK) &&
        migration_names_zookeeper(cli);
}

void migration_join(struct cli *cli, struct migration *m)
{
    *m = (struct migration){.cli = cli, .dir = STATE_DIR, .is_joining = true};
}

static const char *tree_file(struct migration *m)
{
    return arena_printf(&m->cli->arena, "%s/" MIGRATE_TREE_FILE, m->dir);
}

void migration_enter(struct migration *m, enum migrate_stage stage)
{
    m->state.stage = stage;
    if (m->is_joining) {
        return;
    }
    mode_t before = umask(PRIVATE_MASK);
    cli_must(m->cli, migrate_state_write(store_fs_posix(), m->dir, &m->state, &m->cli->why));
    (void)umask(before);
    (void)chmod(tree_file(m), S_IRUSR | S_IWUSR); /* release cf807b4 left it readable */
}

void migration_need_stage(struct migration *m, enum migrate_stage stage)
{
    if (m->state.stage != stage && !m->is_joining) {
        cli_fail(m->cli, "the migration in %s is %s; `craft migrate status` says what comes next",
                 m->dir, migrate_stage_name(m->state.stage));
    }
}

void migration_end(struct migration *m)
{
    migrate_zookeeper_close(m->zookeeper);
    migrate_credentials_fini(&m->credentials);
    for (size_t i = 0; i < m->source_count; i++) {
        migrate_broker_fini(m->sources[i]);
    }
    migrate_tree_fini(&m->guard_tree);
    metadata_image_unref(m->image);
    migrate_tree_fini(&m->tree);
    migrate_findings_fini(&m->findings);
}

/* ---- the brokers ---- */

/* The state knows files by their whole paths. */
struct slice migration_path(struct cli *cli, const char *file)
{
    char path[PATH_MAX];
    return slice_str(realpath(file, path) == NULL ? file : arena_str(&cli->arena, slice_str(path)));
}

/* A state that was carried here names files of another machine. */
static const char *if_here(struct cli *cli, struct slice file)
{
    const char *path = arena_str(&cli->arena, file);
    return path != NULL && (access(path, F_OK) == 0 || errno != ENOENT) ? path : NULL;
}

const char *migration_file(struct migration *m, const char *option, struct slice *remembered)
{
    const char *given = cli_text(m->cli, option);
    if (given == NULL) {
        return if_here(m->cli, *remembered);
    }
    *remembered = migration_path(m->cli, given);
    return given;
}

static const char **files_of(struct migration *m, const char *option, struct slice **remembered,
                             size_t *count)
{
    struct cli *cli = m->cli;
    size_t given = (size_t)args_times(&cli->args, option);
    if (given > 0) {
        const char **texts = cli_texts(cli, option);
        *remembered = ARENA_ARRAY(&cli->arena, given, struct slice);
        *count = given;
        for (size_t i = 0; i < given; i++) {
            (*remembered)[i] = migration_path(cli, texts[i]);
        }
    }
    const char **files = ARENA_ARRAY(&cli->arena, *count + 1, const char *);
    for (size_t i = 0, found = 0; i < *count; i++) {
        files[found] =
            given > 0 ? arena_str(&cli->arena, (*remembered)[i]) : if_here(cli, (*remembered)[i]);
        found += files[found] != NULL;
    }
    return files;
}

const char **migration_controller_files(struct migration *m)
{
    return files_of(m, "controller", &m->state.controllers, &m->state.controller_count);
}

bool migration_says_rolling(struct cli *cli, const char *file)
{
    struct settings_lines lines = {.arena = &cli->arena};
    struct slice text;
    bool is_read = file != NULL && cli_read_file(cli, file, &text) == ERR_NONE &&
                   settings_lines_parse(&lines, text, file, &cli->why) == ERR_NONE;
    const char *value = is_read ? settings_lines_get(&lines, "craft.migration.rolling") : NULL;
    buf_reset(&cli->why);
    return value != NULL && settings_list_has(slice_str(value), "true");
}

static void read_source(struct migration *m, const char *file, struct migrate_broker *out,
                        struct migrate_findings *findings)
{
    bool is_crafts = migration_says_rolling(m->cli, file);
    cli_must(m->cli, (is_crafts ? migrate_broker_read : migrate_broker_read_kafka)(
                         store_fs_posix(), file, out, findings, &m->cli->why));
    for (const char **pair = cli_texts(m->cli, "override"); *pair != NULL; pair++) {
        struct slice name;
        struct slice value;
        cli_require(m->cli, args_pair(*pair, &name, &value), "--override takes NAME=VALUE");
        migrate_broker_set(out, arena_str(&out->arena, name), arena_str(&out->arena, value),
                           findings);
        migrate_broker_locate(store_fs_posix(), out);
    }
    m->sources[m->source_count++] = out;
}

void migration_read_brokers(struct migration *m)
{
    struct arena *arena = &m->cli->arena;
    const char **files = files_of(m, "broker", &m->state.brokers, &m->state.broker_count);
    const char *config = migration_file(m, "zookeeper-config", &m->state.config);
    m->brokers = ARENA_ARRAY(arena, m->state.broker_count + 1, struct migrate_broker);
    m->sources = ARENA_ARRAY(arena, m->state.broker_count + 1, struct migrate_broker *);
    if (config != NULL) {
        struct migrate_findings ignored = {.items = NULL};
        read_source(m, config, &m->config, &ignored);
        migrate_findings_fini(&ignored);
    }
    for (; *files != NULL; files++) {
        read_source(m, *files, &m->brokers[m->broker_count++], &m->findings);
    }
}

struct settings *migration_controller(struct migration *m, const char *file)
{
    struct settings *settings = settings_new();
    node_settings_load(m->cli, file, settings);
    return settings;
}

int32_t migration_controller_id(struct migration *m, const char *file)
{
    struct settings *settings = migration_controller(m, file);
    int32_t id = settings_int(settings, "node.id");
    settings_free(settings);
    return id;
}

/* ---- saved trees ---- */

static enum err read_saved(struct cli *cli, const char *file, struct migrate_tree *out)
{
    struct store_error problem = {""};
    struct buf text = {0};
    enum err e = store_fs_read_file(store_fs_posix(), file, TREE_BYTES_MAX, &text);
    if (e != ERR_NONE) {
        (void)store_fail_errno(&problem, e, "read", file);
        buf_put_str(&cli->why, problem.text);
    } else {
        buf_printf(&cli->why, "%s: ", file);
        e = migrate_tree_parse(buf_slice(&text), out, &cli->why);
    }
    if (e == ERR_NONE) {
        buf_reset(&cli->why);
    }
    buf_fini(&text);
    return e;
}

void migration_keep_tree(struct migration *m)
{
    struct buf text = {0};
    migrate_tree_print(&m->tree, &text);
    mode_t before = umask(PRIVATE_MASK);
    cli_must(m->cli,
             migrate_state_keep_tree(store_fs_posix(), m->dir, buf_slice(&text), &m->cli->why));
    (void)umask(before);
    buf_fini(&text);
}

bool migration_kafka_has_run(struct migration *m)
{
    struct migrate_tree saved = {.znodes = {0}};
    bool has_run = m->is_joining || read_saved(m->cli, tree_file(m), &saved) != ERR_NONE ||
                   !migrate_has_same_controller_epoch(&saved, &m->tree);
    buf_reset(&m->cli->why);
    migrate_tree_fini(&saved);
    return has_run;
}

/* ---- the guard ---- */

bool migration_rolling_has_begun(const struct migration *m)
{
    return m->zookeeper != NULL && m->image != NULL &&
           migrate_tree_at(&m->tree, MIGRATE_CLAIM_PATH) != NULL;
}

void migration_need_no_rolling(const struct migration *m)
{
    if (migration_rolling_has_begun(m)) {
        cli_fail(m->cli, "a rolling migration of this cluster has begun, which has `replace` and "
                         "`revert` instead: see `craft migrate status`");
    }
}

void migration_need_own(struct migration *m)
{
    struct migration others = {.cli = m->cli}; /* the findings so far do not block this */
    if (m->image == NULL) {
        migration_need_clear(m);
        UNREACHABLE();
    }
    struct slice cluster_id = metadata_image_cluster_id(m->image);
    if (!m->is_joining && !slice_eq(cluster_id, m->state.cluster_id)) {
        cli_fail(m->cli, "the migration in %s belongs to cluster %.*s, but ZooKeeper has %.*s",
                 m->dir, SLICE_ARG(m->state.cluster_id), SLICE_ARG(cluster_id));
    }
    migrate_check_holder(&m->tree, m->state.attempt, &others.findings);
    migration_need_clear(&others);
    migrate_findings_fini(&others.findings);
}

void migration_need_guard(struct migration *m)
{
    if (slice_is_null(m->guard.attempt) || !slice_eq(m->guard.attempt, m->state.attempt)) {
        cli_fail(m->cli, "/controller in ZooKeeper is not this migration's: it was rolled back, or "
                         "has not begun");
    }
}

void migration_read_guard(struct migration *m)
{
    migrate_tree_fini(&m->guard_tree);
    m->guard_tree = (struct migrate_tree){.znodes = {0}};
    cli_must(m->cli, migrate_zookeeper_glance(m->zookeeper, &m->guard_tree, &m->cli->why));
    m->guard = migrate_guard_read(&m->guard_tree, &m->cli->arena);
    migration_need_guard(m);
}

bool migration_update_guard(struct migration *m)
{
    bool is_reread = migrate_tree_at(&m->guard_tree, "/controller") != NULL;
    enum err e = migrate_guard_update(m->zookeeper, is_reread ? &m->guard_tree : &m->tree,
                                      &m->guard, &m->cli->why);
    if (e != ERR_NONE && e != ERR_BUSY) {
        cli_fail_why(m->cli);
    }
    migration_read_guard(m);
    return e == ERR_NONE;
}

/* ---- what it becomes ---- */

static enum err decrypt(void *arg, struct slice text, struct buf *out, struct buf *why)
{
    const struct migration *m = arg;
    enum err e = ERR_CONFIG;
    for (size_t i = 0; i < m->source_count && e != ERR_NONE; i++) {
        enum err tried = migrate_decrypt(m->sources[i]->settings, text, out, why);
        e = tried == ERR_CONFIG ? e : tried;
    }
    if (e == ERR_CONFIG) {
        buf_put_str(why, "give --broker or --zookeeper-config with a server.properties that has "
                         "password.encoder.secret");
    }
    return e;
}

static struct migrate_levels levels(struct migration *m)
{
    struct migrate_levels levels;
    struct settings *settings = settings_new();
    cli_must(m->cli, migrate_levels_read(settings, &levels, &m->cli->why));
    settings_free(settings);
    return levels;
}

struct metadata_image *migration_image(struct migration *m, const struct migrate_tree *tree,
                                       struct migrate_findings *findings)
{
    struct migrate_levels first = levels(m);
    struct migrate_image_options options = {
        .features = first.records,
        .feature_count = first.count,
        .decrypt = decrypt,
        .arg = m,
        .is_unmarked = !slice_is_null(m->guard.attempt) && slice_is_null(m->guard.quorum),
        .plans_rolling = m->plans_rolling,
        .keeps_time_difference = m->guard.keeps_time_difference,
        .attempt = m->guard.is_run ? m->guard.attempt : SLICE_NULL};
    return migrate_image(tree, &options, findings);
}

enum err migration_try_read(struct migration *m)
{
    struct cli *cli = m->cli;
    migrate_tree_fini(&m->tree);
    m->tree = (struct migrate_tree){.znodes = {0}};
    metadata_image_unref(m->image);
    m->image = NULL;
    TRY(m->zookeeper == NULL ? read_saved(cli, cli_text(cli, "tree"), &m->tree)
                             : migrate_zookeeper_read(m->zookeeper, &m->tree, &cli->why));
    m->guard = migrate_guard_read(&m->tree, &cli->arena);
    if (m->is_joining) {
        m->state.attempt = m->guard.attempt;
    }
    m->image = migration_image(m, &m->tree, &m->findings);
    if (migration_rolling_has_begun(m) && !slice_is_null(m->guard.attempt)) {
        /* After the takeover nobody would finish what tools have requested. */
        migrate_check_holder(&m->tree, m->state.attempt, &m->findings);
    } else {
        migrate_check(&m->tree, m->state.attempt, &m->findings);
    }
    return ERR_NONE;
}

void migration_read(struct migration *m)
{
    cli_must(m->cli, migration_try_read(m));
}

/* ---- what there is to say ---- */

size_t migration_print(const struct migrate_findings *findings, enum migrate_severity severity,
                       const char *title, struct buf *out)
{
    size_t count = 0;
    for (size_t i = 0; i < findings->count; i++) {
        const struct migrate_finding *f = &findings->items[i];
        if (f->severity == severity) {
            buf_printf(out, "%s%s%s  %.*s\n      %.*s\n", count == 0 ? "\n" : "",
                       count == 0 ? title : "", count == 0 ? "\n" : "", SLICE_ARG(f->about),
                       SLICE_ARG(f->text));
            count++;
        }
    }
    return count;
}

json_t *migration_findings_json(const struct migrate_findings *findings)
{
    static const char *const severities[] = {[MIGRATE_STOP] = "stop",
                                             [MIGRATE_CHANGE] = "change",
                                             [MIGRATE_LOSS] = "loss",
                                             [MIGRATE_NOTE] = "note"};
    json_t *json = json_array();
    for (size_t i = 0; i < findings->count; i++) {
        const struct migrate_finding *f = &findings->items[i];
        json_array_append_new(
            json, json_pack("{s:s, s:o, s:o}", "severity", severities[f->severity], "about",
                            table_json_text(f->about), "text", table_json_text(f->text)));
    }
    return json;
}

void migration_need_clear(struct migration *m)
{
    if (m->findings.stops == 0) {
        return;
    }
    struct buf out = {0};
    (void)migration_print(&m->findings, MIGRATE_STOP, "Must be fixed first", &out);
    cli_fail(m->cli, "nothing was changed%.*s", SLICE_ARG(buf_slice(&out)));
}

enum err migration_check_clear(struct migration *m)
{
    struct buf *why = &m->cli->why;
    if (m->findings.stops == 0) {
        return ERR_NONE;
    }
    buf_put_str(why, "a check has failed");
    (void)migration_print(&m->findings, MIGRATE_STOP, "Must be fixed first", why);
    why->len--; /* the last newline */
    return ERR_INVALID_REQUEST;
}

void migration_find_why(struct migration *m, const char *about)
{
    migrate_find(&m->findings, MIGRATE_STOP, slice_str(about), "%.*s",
                 SLICE_ARG(buf_slice(&m->cli->why)));
    buf_reset(&m->cli->why);
}

const char *migration_ids(struct migration *m, const int32_t *ids, size_t count)
{
    return migrate_ids_text(&(struct migrate_ids){(int32_t *)ids, count}, &m->cli->arena);
}
