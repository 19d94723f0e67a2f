/* craft doctor: connects as a client does, step by step, then looks at the cluster
 * (subjects.h), and says what to mend. */
#include <stdio.h>

#include "cli/client/cluster.h"
#include "cli/client/admin/configs.h"
#include "cli/commands/doctor/subjects.h"
#include "cli/client/admin/quorum.h"
#include "metadata/metadata.h"

enum {
    METADATA_VERSION = 12,
    CONFIGS_VERSION = 4,
    /* Ids that the addresses of the command line have; brokers have none below 0. */
    FIRST_SERVER = -2,
    SERVERS_MAX = 64,
};

struct server {
    int32_t node; /* for calls */
    struct metadata_address address;
    const struct wire_metadata_response *metadata; /* NULL: it did not answer */
};

/* The way to a cluster. */
struct way {
    struct doctor doctor;
    struct cli *cli;
    struct server servers[SERVERS_MAX];
    int server_count;
    const struct server *first; /* that answered */
};

/* ---- findings ---- */

static const struct table_column columns[] = {{"CHECK", "check", TABLE_TEXT},
                                              {"TARGET", "target", TABLE_TEXT},
                                              {"RESULT", "result", TABLE_TEXT},
                                              {"MS", "milliseconds", TABLE_NUMBER},
                                              {"FINDING", "finding", TABLE_TEXT},
                                              {"WHAT TO DO", "advice", TABLE_TEXT},
                                              {0}};

/* ---- addresses ---- */

static bool is_loopback(const char *host)
{
    return strcmp(host, "localhost") == 0 || strcmp(host, "::1") == 0 ||
           strncmp(host, "127.", 4) == 0;
}

static bool is_any(const char *host)
{
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0 || host[0] == '\0';
}

/* What the broker should tell its clients, as far as can be seen from here. */
static const char *advise_address(struct way *d, int32_t broker, int32_t port)
{
    return arena_printf(&d->cli->arena,
                        "broker %" PRId32 " tells its clients an address that does not work for "
                        "them. Set advertised.listeners=PLAINTEXT://%s there, or another address "
                        "under which clients reach it",
                        broker,
                        client_address(&d->cli->arena, slice_str(d->first->address.host), port));
}

/* ---- the addresses of the command line ---- */

static enum err ask_metadata(struct way *d, int32_t node, const struct wire_metadata_response **out)
{
    struct wire_metadata_request request;
    wire_init(&wire_msg_metadata_request, &request);
    request.allow_auto_topic_creation = false;
    const void *answer = NULL;
    struct client_call call = {node, WIRE_API_METADATA, METADATA_VERSION, &request, 0};
    enum err e = client_call_once(d->cli, &call, &answer);
    *out = answer;
    return e;
}

static const char *advise_server(const char *why, enum err e)
{
    if (e == ERR_UNSUPPORTED_VERSION) {
        return "this looks like a controller: give the address of a broker, or use "
               "--bootstrap-controller with the commands that have it";
    }
    if (e == ERR_MALFORMED || strstr(why, "plain text") != NULL) {
        return "give the port of a PLAINTEXT listener, or say by --command-config how to log in";
    }
    if (strstr(why, "refused") != NULL) {
        return "nothing listens there: is the broker running, and is this the port of its "
               "`listeners`? In a container: is the port published?";
    }
    if (e == ERR_TIMED_OUT) {
        return "packets get lost: a firewall, a wrong address, or a process that hangs";
    }
    return "check the name and the network";
}

static void examine_server(struct way *d, struct server *server)
{
    struct finding f = {
        .check = "connect", .start_ms = doctor_begin(&d->doctor), .verdict = DOCTOR_GOOD};
    f.target = client_node_address(d->cli, server->node);
    enum err e = ask_metadata(d, server->node, &server->metadata);
    if (e != ERR_NONE) {
        f.verdict = DOCTOR_BAD;
        f.text = doctor_why(&d->doctor);
        f.advice = advise_server(f.text, e);
    } else {
        f.text =
            arena_printf(&d->cli->arena, "cluster %.*s with %" PRId32 " brokers",
                         SLICE_ARG(server->metadata->cluster_id), server->metadata->brokers_count);
        if (d->first == NULL) {
            d->first = server;
        } else if (!slice_eq(d->first->metadata->cluster_id, server->metadata->cluster_id)) {
            f.verdict = DOCTOR_BAD;
            f.advice = "the addresses lead to different clusters: name those of one only";
        }
    }
    doctor_add(&d->doctor, &f);
}

/* ---- the addresses that brokers tell ---- */

/* A broker answers questions about its own settings only: it says so if it is another one. */
static enum err ask_itself(struct way *d, int32_t id)
{
    struct wire_describe_configs_request_resources resource = {
        .resource_type = METADATA_CONFIG_BROKER, .configuration_keys_count = -1};
    resource.resource_name = slice_str(arena_printf(&d->cli->arena, "%" PRId32, id));
    struct wire_describe_configs_request request = {.resources = &resource, .resources_count = 1};
    const void *answer;
    struct client_call call = {id, WIRE_API_DESCRIBE_CONFIGS, CONFIGS_VERSION, &request, 0};
    TRY(client_call_once(d->cli, &call, &answer));
    return wire_error(wire_response(call.api), answer, true, &d->cli->message);
}

static void explain_unreachable(struct way *d, const struct wire_metadata_response_brokers *broker,
                                struct finding *f)
{
    f->verdict = DOCTOR_BAD;
    f->text = doctor_why(&d->doctor);
    if (is_loopback(arena_str(&d->cli->arena, broker->host)) &&
        !is_loopback(d->first->address.host)) {
        f->text = arena_printf(
            &d->cli->arena, "%s; that address means the client's own machine, everywhere", f->text);
    }
    f->advice = advise_address(d, broker->node_id, broker->port);
}

/* The address leads to somebody: to the right one? */
static void check_identity(struct way *d, const struct wire_metadata_response_brokers *broker,
                           struct finding *f)
{
    const struct wire_metadata_response *metadata;
    if (ask_metadata(d, broker->node_id, &metadata) != ERR_NONE) {
        explain_unreachable(d, broker, f);
    } else if (!slice_eq(metadata->cluster_id, d->first->metadata->cluster_id)) {
        f->verdict = DOCTOR_BAD;
        f->text = arena_printf(&d->cli->arena, "a broker of another cluster answers, %.*s",
                               SLICE_ARG(metadata->cluster_id));
        f->advice = advise_address(d, broker->node_id, broker->port);
    } else if (ask_itself(d, broker->node_id) == ERR_INVALID_REQUEST) {
        struct slice message = d->cli->message;
        f->verdict = DOCTOR_BAD;
        f->text =
            slice_is_null(message)
                ? "another broker answers"
                : arena_printf(&d->cli->arena, "another broker answers: %.*s", SLICE_ARG(message));
        f->advice = "each broker needs an address of its own: ports that are forwarded must lead "
                    "each to its own broker";
    } else {
        f->text = "it is reached, and it is the right one";
    }
}

static void examine_broker(struct way *d, const struct wire_metadata_response_brokers *broker)
{
    struct finding f = {.check = "advertised address",
                        .verdict = DOCTOR_GOOD,
                        .start_ms = doctor_begin(&d->doctor)};
    const char *host = arena_str(&d->cli->arena, broker->host);
    f.target = arena_printf(&d->cli->arena, "broker %" PRId32 ", %s", broker->node_id,
                            client_node_address(d->cli, broker->node_id));
    if (is_any(host)) {
        f.verdict = DOCTOR_BAD;
        f.text = "no client can connect to \"every address\"";
        f.advice = advise_address(d, broker->node_id, broker->port);
    } else {
        check_identity(d, broker, &f);
    }
    if (f.verdict == DOCTOR_GOOD && is_loopback(host) && !is_loopback(d->first->address.host)) {
        f.verdict = DOCTOR_DOUBTFUL;
        f.text = "it is reached, but only by clients on this machine";
        f.advice = advise_address(d, broker->node_id, broker->port);
    }
    doctor_add(&d->doctor, &f);
}

static void examine_brokers(struct way *d)
{
    const struct wire_metadata_response *metadata = d->first->metadata;
    for (int32_t i = 0; i < metadata->brokers_count; i++) {
        client_set_node(d->cli, metadata->brokers[i].node_id, metadata->brokers[i].host,
                        metadata->brokers[i].port);
    }
    for (int32_t i = 0; i < metadata->brokers_count; i++) {
        examine_broker(d, &metadata->brokers[i]);
    }
}

/* ---- the cluster behind them ---- */

static void examine_quorum(struct way *d)
{
    struct finding f = {
        .check = "controller", .target = "quorum", .start_ms = doctor_begin(&d->doctor)};
    struct quorum quorum;
    enum err e = quorum_ask(d->cli, &quorum);
    if (e == ERR_UNSUPPORTED_VERSION) {
        return; /* nothing to be known */
    }
    if (e == ERR_NONE) {
        f.text = arena_printf(&d->cli->arena, "controller %" PRId32 " leads in epoch %" PRId32,
                              quorum.leader_id, quorum.epoch);
    } else {
        f.verdict = DOCTOR_BAD;
        f.text = e == ERR_NOT_LEADER_OR_FOLLOWER ? quorum_leaderless(&quorum, &d->cli->arena)
                                                 : doctor_why(&d->doctor);
        f.advice = "topics cannot be created and leaders not elected: is a majority of the "
                   "controllers running? See craft quorum status";
    }
    doctor_add(&d->doctor, &f);
}

static void examine_coordinator(struct way *d)
{
    struct finding f = {.check = "group coordinator",
                        .target = "__consumer_offsets",
                        .start_ms = doctor_begin(&d->doctor)};
    int32_t node;
    enum err e = ask_coordinator(d->cli, "craft-doctor", &node);
    if (e == ERR_NONE) {
        f.text = arena_printf(&d->cli->arena, "broker %" PRId32 ", %s", node,
                              client_node_address(d->cli, node));
    } else {
        f.verdict = DOCTOR_BAD;
        f.text = client_why(d->cli)[0] == '\0' ? err_text(e) : doctor_why(&d->doctor);
        f.advice = "consumer groups do not work: can __consumer_offsets be created with "
                   "offsets.topic.replication.factor, and has each of its partitions a leader?";
    }
    doctor_add(&d->doctor, &f);
}

static void examine_topics(struct way *d)
{
    struct finding f = {
        .check = "partitions", .target = "all topics", .start_ms = doctor_begin(&d->doctor)};
    struct cluster_health health = {0};
    if (cluster_refresh(d->cli, NULL, 0) != ERR_NONE) {
        f.verdict = DOCTOR_BAD;
        f.text = doctor_why(&d->doctor);
        doctor_add(&d->doctor, &f);
        return;
    }
    health = cluster_health(d->cli);
    f.text = arena_printf(&d->cli->arena,
                          "%" PRId64 " partitions, %" PRId64 " without a leader, %" PRId64
                          " under-replicated",
                          health.partitions, health.without_leader, health.under_replicated);
    if (health.without_leader > 0) {
        f.verdict = DOCTOR_BAD;
        f.advice = "see craft topic describe --unavailable, and craft broker list";
    } else if (health.under_replicated > 0) {
        f.verdict = DOCTOR_DOUBTFUL;
        f.advice = "see craft topic describe --under-replicated, and craft broker list";
    }
    doctor_add(&d->doctor, &f);
}

/* Once it can be reached. */
static void examine_cluster(struct doctor *d)
{
    static void (*const subjects[])(struct doctor *) = {
        doctor_brokers, doctor_topics,       doctor_disks,    doctor_damage, doctor_store,
        doctor_groups,  doctor_transactions, doctor_settings, doctor_clock,
    };
    for (size_t i = 0; i < ARRAY_LEN(subjects) && d->cli->metadata != NULL; i++) {
        subjects[i](d);
    }
}

/* ---- printing ---- */

/* A table with sentences is too wide for people. */
static void print_for_people(struct cli *cli)
{
    json_t *rows = table_json(&cli->out);
    struct buf out = {0};
    size_t i;
    json_t *row;
    json_array_foreach(rows, i, row)
    {
        const char *check;
        const char *target;
        const char *result;
        const char *finding;
        const char *advice = NULL;
        json_unpack(row, "{s:s, s:s, s:s, s:s, s?s}", "check", &check, "target", &target, "result",
                    &result, "finding", &finding, "advice", &advice);
        buf_printf(&out, "%-8s  %s %s: %s\n", result, check, target, finding);
        if (advice != NULL) {
            buf_printf(&out, "          -> %s\n", advice);
        }
    }
    json_decref(rows);
    cli->has_printed = true;
    cli_print(cli, &out);
}

/* ---- the command ---- */

static void read_servers(struct way *d)
{
    struct slice rest = slice_str(cli_text(d->cli, "bootstrap-server"));
    struct slice item;
    while (args_item(&rest, ',', &item) && d->server_count < SERVERS_MAX) {
        struct server *server = &d->servers[d->server_count];
        if (metadata_address_parse(&d->cli->arena, item, &server->address)) {
            server->node = FIRST_SERVER - d->server_count++;
            client_set_node(d->cli, server->node, slice_str(server->address.host),
                            server->address.port);
        }
    }
}

static void examine(struct cli *cli)
{
    struct way d = {.doctor = {.cli = cli}, .cli = cli};
    read_servers(&d);
    for (int i = 0; i < d.server_count; i++) {
        examine_server(&d, &d.servers[i]);
    }
    if (d.first != NULL) {
        examine_brokers(&d);
        examine_quorum(&d);
        examine_coordinator(&d);
        examine_topics(&d);
        examine_cluster(&d.doctor);
    }
    if (cli->format == TABLE_FOR_PEOPLE) {
        print_for_people(cli);
    } else {
        cli_print_rows(cli);
    }
    if (d.doctor.bad > 0) {
        cli_complain(cli, "%d checks failed", d.doctor.bad);
    }
}

const struct cli_verb cli_doctor = {
    .name = "doctor",
    .about = "Diagnoses the connection to a cluster and the cluster's health",
    .more =
        "Run it on the client's machine. It bootstraps as a client does and connects to every\n"
        "advertised address. --timeout applies to each check. It looks up a group coordinator, "
        "which\n"
        "may create __consumer_offsets. It then checks brokers, disks, the object store, groups,\n"
        "transactions, settings and the clock, and suggests a fix for each problem.",
    .examples = "craft doctor --bootstrap-server kafka.example.org:9092\n"
                "craft doctor --timeout 3 {B} --format json",
    .columns = columns,
    .ask = examine,
};
