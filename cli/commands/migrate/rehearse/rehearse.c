/* craft migrate rehearse: a migration and its rollback on a sample, while Apache Kafka serves. */
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/system.h"
#include "cli/commands/migrate/access.h"
#include "cli/commands/migrate/controllers.h"
#include "cli/commands/migrate/new_settings.h"
#include "cli/commands/migrate/rehearse/sample.h"
#include "cli/commands/migrate/rehearse/sandbox.h"
#include "cli/commands/migrate/rehearse/steps.h"
#include "cli/commands/migrate/remote.h"
#include "cli/commands/migrate/running.h"
#include "daemon/settings/settings_load.h"
#include "store/store.h"

enum { SAMPLE_BYTES = 128 << 10, MIB = 1 << 20, METADATA_BYTES = 8 * MIB };

enum outcome { NOT_REACHED, PASSED, FAILED };

static const char *const outcome_names[] = {"skipped", "ok", "failed"};

/* ---- before the scratch cluster starts ---- */

/* Apache Kafka does not start with an unknown directory among its logs. */
static const char *scratch_parent(struct migration *m)
{
    struct cli *cli = m->cli;
    const char *usual = getenv("TMPDIR") == NULL ? "/var/tmp" : getenv("TMPDIR");
    const char *given = cli_has(cli, "scratch") ? cli_text(cli, "scratch") : usual;
    const char *path = arena_printf(&cli->arena, "%.*s/", SLICE_ARG(migration_path(cli, given)));
    for (char **dir = m->brokers[0].log_dirs; *dir != NULL; dir++) {
        const char *logs = arena_printf(&cli->arena, "%.*s/", SLICE_ARG(migration_path(cli, *dir)));
        cli_require(cli, strncmp(path, logs, strlen(logs)) != 0,
                    "%s is inside a log directory of the broker. Name another with --scratch",
                    given);
    }
    cli_require(cli, strchr(path, ',') == NULL,
                "%s has a comma, which log.dirs cannot have. Name another with --scratch", path);
    return arena_str(&cli->arena, migration_path(cli, given));
}

/* The checks of `craft migrate run` that need the file of `plan --write`. */
static void check_written(struct rehearsal *r)
{
    struct migration *m = &r->m;
    const char *file = remote_config_file(m);
    struct remote remote;
    if (m->findings.stops > 0) {
        return;
    }
    if (!cli_has(m->cli, "config") && access(file, R_OK) != 0) {
        migrate_find(&r->findings, MIGRATE_NOTE, slice_str(file),
                     "it cannot be read (%s), so craft's settings and the controllers were not "
                     "checked. Name the file with --config",
                     strerror(errno));
        running_compare(m, NULL, &r->retention_bytes);
        return;
    }
    running_compare(m, file, &r->retention_bytes);
    remote_open(m, file, &remote);
    enum err e = remote.voters.len > 0 ? remote_probe(&remote) : ERR_NONE;
    if (e != ERR_NONE && err_class(e) == ERR_CLASS_RETRY) {
        migrate_find(&r->findings, MIGRATE_NOTE, slice_str("the controllers"),
                     "the quorum was not checked, and `craft migrate run` requires it: %.*s",
                     SLICE_ARG(buf_slice(&m->cli->why)));
        buf_reset(&m->cli->why);
    } else if (e != ERR_NONE) {
        migration_find_why(m, "the controllers");
    }
    remote_close(&remote);
}

/* Those of `craft migrate plan`. Only what it stops on is repeated. */
static void check_plan(struct rehearsal *r)
{
    struct migration *m = &r->m;
    if (m->image != NULL) {
        controllers_need_unserved(m, &(struct local_controllers){NULL, 0});
        running_check_dirs(m, &m->brokers[0]);
        migration_check_support(m);
        (void)running_adopt(m, &m->brokers[0], remote_config_file(m));
        new_settings_check(m);
        check_written(r);
    }
    migrate_findings_add_stops(&r->findings, &m->findings);
}

/* The disk may be one that Apache Kafka writes to, so half of its free space is left alone. */
static void need_space(struct rehearsal *r, struct sample *sample)
{
    uint64_t bytes = METADATA_BYTES;
    struct store_space space;
    for (char **dir = r->m.brokers[0].log_dirs; *dir != NULL; dir++) {
        bytes += 2 * sample_size(sample, *dir); /* the follower has a copy too */
    }
    if (store_fs_space(store_fs_posix(), r->scratch.dir, &space) == ERR_NONE &&
        bytes > space.free_bytes / 2) {
        cli_fail(r->m.cli,
                 "the rehearsal needs about %" PRIu64 " MiB, more than half of the %" PRIu64
                 " MiB that are free in %s. Name another directory with --scratch, or lower "
                 "--sample-bytes",
                 bytes / MIB, space.free_bytes / MIB, r->scratch.dir);
    }
}

static void take_sample(struct rehearsal *r)
{
    struct cli *cli = r->m.cli;
    char **dirs = r->m.brokers[0].log_dirs;
    const char *list = "";
    struct sample sample = {.cli = cli,
                            .findings = &r->findings,
                            .segment_bytes =
                                (uint64_t)cli_number(cli, "sample-bytes", SAMPLE_BYTES)};
    need_space(r, &sample);
    for (int i = 0; dirs[i] != NULL; i++) {
        const char *to = arena_printf(&cli->arena, "%s/broker.%d", r->scratch.dir, i + 1);
        sample_copy(&sample, dirs[i], to);
        list = arena_printf(&cli->arena, "%s%s%s", list, i == 0 ? "" : ",", to);
    }
    r->scratch.nodes[SCRATCH_BROKER].log_dirs = list;
    r->partitions = sample.partitions;
    r->sample_bytes = sample.bytes;
}

/* The scratch cluster has no authentication. */
static void isolate(struct rehearsal *r)
{
    struct cli *cli = r->m.cli;
    migrate_zookeeper_close(r->m.zookeeper);
    r->m.zookeeper = NULL;
    if (!cli_has(cli, "host-network") && !sandbox_leave_network(cli)) {
        cli_fail(cli, "this user may not create a network namespace, so other users of this "
                      "machine could read the sample from the scratch cluster. Run it as root, or "
                      "accept that with --host-network");
    }
}

/* The tree is read again after the sample, so that no log has a later leader epoch. */
static void prepare(struct rehearsal *r)
{
    struct migration *m = &r->m;
    take_sample(r);
    int64_t begin_ms = system_now_ms();
    migration_read(m);
    r->read_ms = system_now_ms() - begin_ms;
    migration_need_clear(m);
    isolate(r);
    begin_ms = system_now_ms();
    scratch_format(&r->scratch, m->image, &r->partitions);
    r->copy_ms = system_now_ms() - begin_ms;
}

/* ---- the report ---- */

static int64_t pause_ms(const struct rehearsal *r)
{
    return r->read_ms + r->copy_ms + r->start_ms;
}

static void print_results(const struct rehearsal *r, struct buf *out)
{
    buf_printf(out,
               "\nRehearsed\n  %10" PRId32 "  replicas\n  %10" PRIu64 "  bytes of their logs\n"
               "  %10" PRId32 "  groups\n  %10" PRId32 "  transactional ids\n"
               "  %10zu  znodes written back\n",
               r->partitions.count, r->sample_bytes, r->groups, r->transactions, r->znodes);
    buf_printf(out, "\nThe first retention pass would delete %" PRIu64 " bytes on this broker\n",
               r->retention_bytes);
    buf_printf(out,
               "\nExpected pause: %.1f s, plus the time that Apache Kafka takes to shut down\n"
               "  %8.1f s  to read ZooKeeper and write the metadata log\n"
               "  %8.1f s  to start the broker and load its groups\n",
               (double)pause_ms(r) / 1000, (double)(r->read_ms + r->copy_ms) / 1000,
               (double)r->start_ms / 1000);
}

static void print_page(const struct rehearsal *r, const enum outcome *outcomes, struct buf *out)
{
    buf_printf(out, "Broker %" PRId32 "\n", r->m.brokers[0].id);
    for (size_t i = 0; i < REHEARSAL_STEPS; i++) {
        buf_printf(out, "  %-8s %s\n", outcome_names[outcomes[i]], rehearsal_steps[i].about);
    }
    if (outcomes[REHEARSAL_STEPS - 1] == PASSED) {
        print_results(r, out);
    }
    (void)migration_print(&r->findings, MIGRATE_STOP, "Would go wrong", out);
    (void)migration_print(&r->findings, MIGRATE_NOTE, "Good to know", out);
    buf_printf(out, "\nNext: %s\n",
               r->findings.stops == 0
                   ? "rehearse on the machine of each other broker, then: craft migrate run"
                   : "fix that, and rehearse again; --keep keeps the scratch cluster's logs");
}

static void print_json(const struct rehearsal *r, const enum outcome *outcomes, struct buf *out)
{
    json_t *steps = json_object();
    for (size_t i = 0; i < REHEARSAL_STEPS; i++) {
        json_object_set_new(steps, rehearsal_steps[i].name,
                            json_string(outcome_names[outcomes[i]]));
    }
    json_t *pause =
        outcomes[REHEARSAL_STEPS - 1] == PASSED ? json_integer(pause_ms(r)) : json_null();
    table_put_json(json_pack("{s:i, s:o, s:i, s:I, s:i, s:i, s:I, s:I, s:o, s:o}", "broker",
                             r->m.brokers[0].id, "steps", steps, "replicas", r->partitions.count,
                             "sampleBytes", (json_int_t)r->sample_bytes, "groups", r->groups,
                             "transactionalIds", r->transactions, "znodes", (json_int_t)r->znodes,
                             "retentionBytes", (json_int_t)r->retention_bytes, "pauseMs", pause,
                             "findings", migration_findings_json(&r->findings)),
                   out);
}

/* ---- the command ---- */

static void take_steps(struct rehearsal *r, enum outcome *outcomes)
{
    bool goes_on = true;
    for (size_t i = 0; i < REHEARSAL_STEPS && goes_on; i++) {
        size_t stops = r->findings.stops;
        goes_on = rehearsal_steps[i].take(r);
        outcomes[i] = goes_on && r->findings.stops == stops ? PASSED : FAILED;
    }
}

static void run_rehearse(struct cli *cli)
{
    struct rehearsal *r = ARENA_NEW(&cli->arena, struct rehearsal);
    struct migration *m = &r->m;
    enum outcome outcomes[REHEARSAL_STEPS] = {NOT_REACHED};
    struct buf out = {0};
    cli_require(cli, args_times(&cli->args, "broker") == 1,
                "give one --broker, with the server.properties of a broker on this machine");
    cli_require(cli, cli->format != TABLE_TSV,
                "--format tsv is not possible here, as the output is not a table; use json");
    *m = (struct migration){.cli = cli, .is_joining = true}; /* it has no state */
    migration_read_brokers(m);
    r->scratch =
        (struct scratch){.cli = cli,
                         .dir = sandbox_enter(cli, scratch_parent(m), cli_has(cli, "keep")),
                         .original = &m->brokers[0],
                         .findings = &r->findings};
    migration_connect(m);
    migration_read(m);
    migration_need_no_rolling(m);
    check_plan(r);
    if (r->findings.stops == 0) {
        prepare(r);
        take_steps(r, outcomes);
    }
    (cli->format == TABLE_JSON ? print_json : print_page)(r, outcomes, &out);
    cli_print(cli, &out);
    cli->has_failed = r->findings.stops > 0;
    migrate_findings_fini(&r->findings);
    migration_end(m);
}

static const struct args_option options[] = {
    ARGS_TEXT("scratch", "DIR",
              "where the scratch directory is created;\n"
              "default: $TMPDIR, or else /var/tmp"),
    ARGS_NUMBER("sample-bytes", "N", 1, INT32_MAX,
                "how much of a partition's first and last segment is copied;\ndefault: 131072"),
    ARGS_NUMBER("wait", "SECONDS", 1, 86400,
                "how long to wait for the scratch cluster at each step; default: 600"),
    ARGS_FLAG("keep", "keep the scratch directory, with the logs of its nodes"),
    ARGS_FLAG("host-network", "use this machine's 127.0.0.1, not a network namespace"),
    REMOTE_CONFIG_OPTION,
    MIGRATION_IGNORE_OPTION,
    MIGRATION_SOURCE_OPTIONS,
    MIGRATION_TIMEOUT_OPTION,
    {0}};

const struct cli_verb cli_migrate_rehearse = {
    .name = "migrate rehearse",
    .uses = CLI_USES_FORMAT,
    .about = "Tries the migration and its rollback on a sample, while Apache Kafka serves",
    .more = "ZooKeeper and the broker's directories are only read. A scratch cluster starts on a\n"
            "copy of the metadata, of the groups and transactions, and of a sample of each log.\n"
            "It says what would go wrong and how long clients would wait. Run it on each\n"
            "broker's machine.\n\n"
            "The exit code is 1 if something would go wrong.",
    .examples = "craft migrate rehearse --broker /etc/kafka/server.properties",
    .options = options,
    .run = run_rehearse,
};
