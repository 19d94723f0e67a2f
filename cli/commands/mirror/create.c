/* craft mirror create, alter and reverse: a broker tries the source before anything is stored. */
#include "cli/commands/mirror/mirror.h"

#define PROBED struct wire_probe_mirror_response

#define MIRROR_OPTIONS \
    ARGS_TEXT("source", "HOST:PORT,…", "brokers of the cluster to copy from"), \
        ARGS_TEXT("source-config", "FILE", "a Kafka client's properties for them: TLS and SASL"), \
        ARGS_TEXT("topics", "REGEX", "the topics to copy, also future ones; default: .*"), \
        ARGS_TEXT("exclude-topics", "REGEX", "default: __.*"), \
        ARGS_TEXT("groups", "REGEX", "the groups whose offsets are copied; default: .*"), \
        ARGS_TEXT("exclude-groups", "REGEX", "default: none"), \
        ARGS_NUMBER("throttle", "BYTES", 0, INT64_MAX, \
                    "a second, for each broker; default: 0, no limit"), \
        ARGS_NUMBER("checkpoint-interval-ms", "MS", 100, 600000, "default: 10000"), \
        ARGS_NUMBER("replicas", "N", 1, METADATA_REPLICAS_MAX, \
                    "of new topics; default: one on each broker up to 3, and at least the " \
                    "cluster's default"), \
        ARGS_FLAG("no-acls", "copy no ACLs"), \
        ARGS_FLAG("own-retention", \
                  "apply retention here, instead of following the source's log start"), \
        MIRROR_DRY_RUN

/* Java's clients take "SASL_SSL://host:port" too, and ignore that prefix. */
static struct slice source_servers(struct cli *cli)
{
    struct slice given = slice_str(cli_text(cli, "source"));
    if (given.len == 0) {
        return given;
    }
    char *servers = arena_str(&cli->arena, given);
    for (char *mark; (mark = strstr(servers, "://")) != NULL;) {
        const char *rest = mark + strlen("://");
        while (mark > servers && mark[-1] != ',' && mark[-1] != ' ') {
            mark--;
        }
        memmove(mark, rest, strlen(rest) + 1);
    }
    return slice_str(servers);
}

static struct wire_mirror_options options_of(struct cli *cli)
{
    return (struct wire_mirror_options){
        .servers = source_servers(cli),
        .client_settings = mirror_client_settings(cli),
        .topics = slice_str(cli_joined(cli, "topics", ",")),
        .excluded_topics = slice_str(cli_joined(cli, "exclude-topics", ",")),
        .groups = slice_str(cli_joined(cli, "groups", ",")),
        .excluded_groups = slice_str(cli_joined(cli, "exclude-groups", ",")),
        .rate_bytes = cli_number(cli, "throttle", -1),
        .checkpoint_interval_ms = (int32_t)cli_number(cli, "checkpoint-interval-ms", -1),
        .replication_factor = (int32_t)cli_number(cli, "replicas", -1),
        .copies_acls = cli_has(cli, "no-acls") ? 0 : -1,
        .own_retention = cli_has(cli, "own-retention") ? 1 : -1};
}

/* Completes the request with what the broker has found. */
static const PROBED *probe(struct cli *cli, struct wire_alter_mirror_request *alter,
                           bool is_reverse)
{
    struct wire_probe_mirror_request request = {
        .name = alter->name, .is_reverse = is_reverse, .options = alter->options};
    const PROBED *probed = mirror_send_probe(cli, &request);
    alter->options = probed->options;
    alter->options.client_settings = request.options.client_settings;
    alter->source_cluster_id = probed->source_cluster_id;
    alter->adopted = probed->adopted;
    alter->adopted_count = probed->adopted_count;
    alter->adopted_acls = probed->adopted_acls;
    alter->adopted_acls_count = probed->adopted_acls_count;
    alter->probed_topics = probed->topics;
    alter->probed_topics_count = alter->action == WIRE_MIRROR_CREATE ? probed->topics_count : 0;
    return probed;
}

static struct wire_alter_mirror_request *request_of(struct cli *cli, enum wire_mirror_action action)
{
    struct wire_alter_mirror_request *request = mirror_request(cli, action);
    request->mirror_id = uuid_random();
    request->validate_only = cli_has(cli, "dry-run");
    request->options = options_of(cli);
    return request;
}

static struct mirror_report report_source(struct cli *cli, const PROBED *probed, bool is_accepted)
{
    struct mirror_report report = mirror_report_new(cli);
    MIRROR_FIELD(&report, "mirror", "name", cli->args.words[0]);
    MIRROR_FIELD(&report, "created", "created", (bool)(is_accepted && !cli_has(cli, "dry-run")));
    MIRROR_FIELD(&report, "source cluster", "sourceClusterId", probed->source_cluster_id);
    MIRROR_FIELD(&report, "brokers", "brokers", probed->brokers);
    MIRROR_FIELD(&report, "ACLs", "acls", probed->acls);
    MIRROR_FIELD(&report, "groups", "groups", mirror_texts(probed->groups, probed->groups_count));
    if (probed->groups_count == 0 && cli->format == TABLE_FOR_PEOPLE) {
        MIRROR_FIELD(&report, "groups", "groups", slice_str("none"));
    }
    MIRROR_FIELD(&report, "differs here", "differences",
                 mirror_texts(probed->differences, probed->differences_count));
    return report;
}

static void need_source(struct cli *cli)
{
    cli_require(cli, cli_has(cli, "source"), "give --source");
}

/* ---- create ---- */

static void create(struct cli *cli)
{
    static const struct table_column columns[] = {{"TOPIC", "topic", TABLE_TEXT},
                                                  {"PARTITIONS", "partitions", TABLE_NUMBER}};
    struct wire_alter_mirror_request *request = request_of(cli, WIRE_MIRROR_CREATE);
    const PROBED *probed = probe(cli, request, false);
    if (probed->topics_count == 0) {
        cli_fail(cli,
                 "the source shows no topic that matches %.*s; it hides those without DESCRIBE",
                 SLICE_ARG(request->options.topics));
    }
    if (!mirror_try(cli, request)) {
        cli_fail(cli, "nothing was changed. Remove the cause, or use --exclude-topics");
    }
    struct mirror_report report = report_source(cli, probed, true);
    struct table table;
    table_init(&table, columns, ARRAY_LEN(columns));
    for (int32_t i = 0; i < probed->topics_count; i++) {
        TABLE_ROW(&table, probed->topics[i].name, probed->topics[i].partitions);
    }
    table_sort(&table);
    mirror_report_table(&report, "", "topics", &table);
    mirror_report_print(&report);
}

const struct cli_verb cli_mirror_create = {
    .name = "mirror create",
    .words = "NAME",
    .uses = CLI_USES_FORMAT,
    .about = "Copies topics from another cluster, with their offsets, settings, ACLs and groups",
    .more =
        "The source is Apache Kafka 2.1 or later, or craft. Compare what this prints with what\n"
        "you expect: a source hides what the mirror's user may not describe. The topics are\n"
        "read-only here until craft mirror promote or failover. Needs ALTER on the cluster.",
    .examples = "craft mirror create dr --source old-1:9092 --topics 'orders.*' {B}",
    .options = (const struct args_option[]){MIRROR_OPTIONS, {0}},
    .check = need_source,
    .ask = create,
};

/* ---- alter ---- */

static void check_alter(struct cli *cli)
{
    cli_require(cli, cli_has(cli, "source") || !cli_has(cli, "source-config"), "give --source too");
    cli_allow_one(cli, (const char *const[]){"acls", "no-acls", NULL});
    cli_allow_one(cli, (const char *const[]){"own-retention", "source-retention", NULL});
}

static void alter(struct cli *cli)
{
    struct wire_alter_mirror_request *request = request_of(cli, WIRE_MIRROR_UPDATE);
    const MIRROR_STATUS *status = mirror_status(cli, request->name);
    request->accept_loss = cli_has(cli, "accept-loss");
    if (cli_has(cli, "acls")) {
        request->options.copies_acls = 1;
    }
    if (cli_has(cli, "source-retention")) {
        request->options.own_retention = 0;
    }
    if (cli_has(cli, "source")) {
        (void)probe(cli, request, false);
    }
    if (cli_has(cli, "own-retention")) {
        mirror_check_old_tails(cli, status);
    }
    if (mirror_try(cli, request) && request->accept_loss) {
        struct mirror_report report = mirror_report_new(cli);
        struct table tails = mirror_tails(status);
        mirror_report_table(&report, "Records that only this cluster has, and that this gives up",
                            "tails", &tails);
        mirror_report_print(&report);
    }
}

const struct cli_verb cli_mirror_alter = {
    .name = "mirror alter",
    .words = "NAME",
    .about = "Changes a mirror's options",
    .more = "What is not given stays, but --source also replaces the stored --source-config.\n"
            "A topic that is mirrored stays so until you delete it here.",
    .examples = "craft mirror alter dr --throttle 50000000 {B}",
    .options =
        (const struct args_option[]){
            MIRROR_OPTIONS,
            ARGS_FLAG("acls", "undo --no-acls"),
            ARGS_FLAG("source-retention", "undo --own-retention"),
            ARGS_FLAG("accept-loss",
                      "let it delete the unmirrored records that a reverse has kept"),
            {0}},
    .check = check_alter,
    .ask = alter,
};

/* ---- reverse ---- */

static struct slice unchecked(struct cli *cli, const MIRROR_STATUS *status)
{
    const struct wire_alter_mirror_request *request = cli->state;
    for (int32_t t = 0; t < status->topics_count; t++) {
        for (int32_t i = 0; i < status->topics[t].partitions_count; i++) {
            const struct wire_mirror_partition *p = &status->topics[t].partitions[i];
            if (p->fork_offset >= 0 && p->tail_end_offset < 0 &&
                p->failure == METADATA_MIRROR_NO_FAILURE) {
                struct slice why =
                    p->problem.len > 0 ? p->problem : slice_str("it is being compared");
                return slice_str(arena_printf(&cli->arena, "%.*s-%d: %.*s",
                                              SLICE_ARG(status->topics[t].name), i,
                                              SLICE_ARG(why)));
            }
        }
    }
    return uuid_eq(status->mirror_id, request->mirror_id)
               ? SLICE_NULL
               : slice_str("the broker has old metadata");
}

static void await_tails(struct cli *cli, struct table *tails)
{
    const MIRROR_STATUS *status = mirror_wait(cli, unchecked);
    if (status == NULL) {
        cli_complain(cli,
                     "the mirror goes on, and its tails may still grow: see craft mirror status");
        return;
    }
    table_fini(tails);
    *tails = mirror_tails(status);
    for (int32_t t = 0; t < status->topics_count; t++) {
        for (int32_t i = 0; i < status->topics[t].partitions_count; i++) {
            const struct wire_mirror_partition *p = &status->topics[t].partitions[i];
            if (p->failure != METADATA_MIRROR_NO_FAILURE) {
                cli_complain(cli, "%.*s-%d has failed, and keeps its records: %s",
                             SLICE_ARG(status->topics[t].name), i,
                             metadata_mirror_failure_text(p->failure));
            }
        }
    }
}

static void check_reverse(struct cli *cli)
{
    need_source(cli);
    cli_allow_one(cli, (const char *const[]){"own-retention", "source-retention", NULL});
}

/* If the topics are mirrored already, what has been copied would be reported as a tail. */
static void need_adoptable_topics(struct cli *cli, struct wire_alter_mirror_request request)
{
    request.validate_only = true;
    request.probed_topics_count = 0; /* their problems are listed with the others */
    mirror_send(cli, &request);
}

static void reverse(struct cli *cli)
{
    struct wire_alter_mirror_request *request = request_of(cli, WIRE_MIRROR_CREATE);
    if (cli_has(cli, "source-retention")) {
        request->options.own_retention = 0;
    }
    const PROBED *probed = probe(cli, request, true);
    mirror_inherit_acls(cli, request);
    need_adoptable_topics(cli, *request);
    struct mirror_reverse_check *check = ARENA_NEW(&cli->arena, struct mirror_reverse_check);
    mirror_check_reverse(cli, &request->options, probed, check);
    bool is_accepted = mirror_try(cli, request);
    if (is_accepted && !request->validate_only) {
        cli->state = request;
        await_tails(cli, &check->tails);
    }
    struct mirror_report report = report_source(cli, probed, is_accepted);
    MIRROR_FIELD(&report, "own retention", "ownRetention",
                 (bool)(probed->options.own_retention > 0));
    MIRROR_FIELD(&report, "less retention", "lessRetention", check->shortened);
    MIRROR_FIELD(&report, "copied whole", "copiedWhole", check->copied_whole);
    mirror_report_tails(&report, check->tails);
    mirror_report_table(&report,
                        "Records that the source no longer has, and that a reverse deletes here",
                        "deleted", &check->deleted);
    mirror_report_print(&report);
    if (!is_accepted) {
        cli_fail(cli, "nothing was changed%s",
                 check->has_obstacle ? ". Save those records and delete their topics here, which "
                                       "are then copied whole; or use --exclude-topics"
                                     : "");
    }
}

const struct cli_verb cli_mirror_reverse = {
    .name = "mirror reverse",
    .words = "NAME",
    .uses = CLI_USES_FORMAT,
    .about = "Makes a former source the mirror of the craft cluster that took over from it",
    .more =
        "Run it on the old cluster; --source is the new one, whose mirror NAME has stopped and\n"
        "gives the default options. The topics become read-only here, and nothing is truncated.\n"
        "craft mirror promote then completes the way back.",
    .examples = "craft mirror reverse dr --source standby-1:9092 --dry-run {B}",
    .options =
        (const struct args_option[]){
            MIRROR_OPTIONS,
            ARGS_FLAG("source-retention", "do not inherit --own-retention"),
            ARGS_FLAG("accept-loss", "also if that deletes records that the source no longer has"),
            MIRROR_WAIT,
            {0}},
    .check = check_reverse,
    .ask = reverse,
};
