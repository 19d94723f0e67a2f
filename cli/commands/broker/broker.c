/* craft broker: the brokers of a cluster, and whether they are well. */
#include "cli/client/cluster.h"
#include "cli/frame/times.h"
#include "metadata/metadata.h"

/* Values of DescribeBrokers' field State. */
enum { STATE_FENCED = 0, STATE_SERVING = 1, STATE_SHUTTING_DOWN = 2 };

/* A broker says every two seconds what it has applied. One that has lacked something for longer
 * than this acts on old metadata. */
enum { BEHIND_MS_MAX = 10000 };

/* What is known of a broker: from its own kind, and from the active controller. */
struct view {
    int32_t id;
    struct slice host;
    int32_t port;
    struct slice rack;
    bool fenced;
    const struct wire_describe_brokers_response_brokers *health; /* NULL: not told */
};

struct brokers {
    struct view *items;
    int32_t count;
    int64_t metadata_offset; /* of the active controller; -1: not told */
};

/* ---- asking ---- */

static struct view *begin(struct cli *cli, struct brokers *list, int32_t count)
{
    list->count = (int32_t)max_i64(count, 0);
    list->items = ARENA_ARRAY(&cli->arena, (size_t)list->count + 1, struct view);
    return list->items;
}

static enum err describe_cluster(struct cli *cli, struct brokers *list)
{
    const struct wire_describe_cluster_response *response;
    TRY(ask_nodes(cli, CLIENT_ANY, ASK_BROKERS_AND_FENCED, &response));
    struct view *view = begin(cli, list, response->brokers_count);
    for (int32_t i = 0; i < list->count; i++) {
        const struct wire_describe_cluster_response_brokers *broker = &response->brokers[i];
        view[i] = (struct view){broker->broker_id, broker->host,      broker->port,
                                broker->rack,      broker->is_fenced, NULL};
    }
    return ERR_NONE;
}

/* Servers before DescribeCluster version 2 (Kafka 4.0) tell only of brokers that are not fenced. */
static void describe_by_metadata(struct cli *cli, struct brokers *list)
{
    cluster_ask_brokers(cli);
    struct view *view = begin(cli, list, cli->metadata->brokers_count);
    for (int32_t i = 0; i < list->count; i++) {
        const struct wire_metadata_response_brokers *broker = &cli->metadata->brokers[i];
        view[i] =
            (struct view){broker->node_id, broker->host, broker->port, broker->rack, false, NULL};
    }
}

/* Only controllers were named: all is from the active one. */
static void take_registrations(struct cli *cli, struct brokers *list,
                               const struct wire_describe_brokers_response *response)
{
    struct view *view = begin(cli, list, response->brokers_count);
    for (int32_t i = 0; i < list->count; i++) {
        const struct wire_describe_brokers_response_brokers *broker = &response->brokers[i];
        view[i] = (struct view){.id = broker->broker_id, .rack = broker->rack};
        if (broker->endpoints_count > 0) {
            view[i].host = broker->endpoints[0].host;
            view[i].port = broker->endpoints[0].port;
        }
    }
}

static void add_health(struct brokers *list, const struct wire_describe_brokers_response *response)
{
    list->metadata_offset = response->metadata_offset;
    for (int32_t i = 0; i < list->count; i++) {
        for (int32_t k = 0; k < response->brokers_count; k++) {
            if (response->brokers[k].broker_id == list->items[i].id) {
                list->items[i].health = &response->brokers[k];
                list->items[i].fenced = response->brokers[k].state == STATE_FENCED;
            }
        }
    }
}

static enum err ask(struct cli *cli, struct brokers *list)
{
    bool of_controllers = client_asks_controllers(cli);
    enum err e = of_controllers ? ERR_NONE : describe_cluster(cli, list);
    if (e == ERR_UNSUPPORTED_VERSION) {
        describe_by_metadata(cli, list);
        e = ERR_NONE;
    }
    TRY(e);
    struct wire_describe_brokers_request request;
    wire_init(&wire_msg_describe_brokers_request, &request);
    const void *health;
    e = ask_try(cli, NULL, CLIENT_CALL(ASK_ACTIVE, DESCRIBE_BROKERS, 0, &request), &health);
    if (e == ERR_UNSUPPORTED_VERSION && !of_controllers) {
        return ERR_NONE; /* Apache Kafka does not tell */
    }
    TRY(e);
    if (of_controllers) {
        take_registrations(cli, list, health);
    }
    add_health(list, health);
    return ERR_NONE;
}

/* ---- printing ---- */

static const struct table_column columns[] = {{"ID", "id", TABLE_NUMBER},
                                              {"HOST", "host", TABLE_TEXT},
                                              {"PORT", "port", TABLE_NUMBER},
                                              {"RACK", "rack", TABLE_TEXT},
                                              {"FENCED", "fenced", TABLE_BOOL},
                                              {"STATE", "state", TABLE_TEXT},
                                              {"SINCE", "since", TABLE_TEXT},
                                              {"LAG", "metadataLag", TABLE_NUMBER},
                                              {"BEHIND MS", "behindMs", TABLE_NUMBER},
                                              {"HEARTBEAT MS", "heartbeatAgeMs", TABLE_NUMBER},
                                              {"WHY", "why", TABLE_TEXT},
                                              {0}};

static const char *state_name(const struct view *view)
{
    if (view->health != NULL && view->health->state == STATE_SHUTTING_DOWN) {
        return "shutting down";
    }
    return view->fenced ? "fenced" : "serving";
}

static struct slice why_of(const struct view *view, struct arena *arena)
{
    struct metadata_cause cause;
    struct buf text = {0};
    struct slice copy = SLICE_NULL;
    if (view->health != NULL && !slice_is_null(view->health->cause) &&
        metadata_cause_decode(view->health->cause, arena, &cause) == ERR_NONE) {
        metadata_cause_print(&cause, &text);
        copy = arena_dup(arena, buf_slice(&text));
    }
    buf_fini(&text);
    return copy;
}

static int64_t lag_of(const struct brokers *list, const struct view *view)
{
    if (view->health == NULL || view->health->metadata_offset < 0) {
        return -1;
    }
    return max_i64(list->metadata_offset - view->health->metadata_offset, 0);
}

static bool is_serving(const struct view *view)
{
    return !view->fenced && (view->health == NULL || view->health->state == STATE_SERVING);
}

/* People are told why only of those that do not serve. */
static void add_row(struct cli *cli, const struct brokers *list, const struct view *view)
{
    const struct wire_describe_brokers_response_brokers *health = view->health;
    bool is_well = cli->format == TABLE_FOR_PEOPLE && is_serving(view);
    char since[TIMES_DATE_BYTES];
    if (health != NULL && health->since_ms >= 0) {
        times_put_date(health->since_ms, since);
    }
    TABLE_ROW(&cli->out, view->id, view->host, view->port, view->rack, view->fenced,
              state_name(view), health == NULL || health->since_ms < 0 ? NULL : since,
              table_cell_known(lag_of(list, view)),
              table_cell_known(health == NULL ? -1 : health->behind_ms),
              table_cell_known(health == NULL ? -1 : health->heartbeat_age_ms),
              is_well ? SLICE_NULL : why_of(view, &cli->arena));
}

/* What is wrong, one sentence a broker. */
static void judge(struct cli *cli, const struct view *view)
{
    const struct wire_describe_brokers_response_brokers *health = view->health;
    if (!is_serving(view)) {
        struct slice why = why_of(view, &cli->arena);
        cli_complain(cli, "broker %" PRId32 " is %s%s%s", view->id, state_name(view),
                     slice_is_null(why) ? "" : ": ",
                     slice_is_null(why) ? "" : (const char *)why.data);
    } else if (health != NULL && health->behind_ms > BEHIND_MS_MAX) {
        cli_complain(cli, "broker %" PRId32 " is behind in the metadata for %" PRId64 " ms",
                     view->id, health->behind_ms);
    }
    if (health != NULL && health->is_demoted) {
        cli_say(cli, "broker %" PRId32 " is demoted", view->id);
    }
    if (health != NULL && health->held_down_ms > 0) {
        cli_say(cli,
                "broker %" PRId32
                " has failed repeatedly, and is not a preferred leader for another %" PRId64 " s",
                view->id, health->held_down_ms / 1000 + 1);
    }
}

static void list(struct cli *cli)
{
    struct brokers all = {.metadata_offset = -1};
    enum err e = ask(cli, &all);
    for (int32_t i = 0; i < all.count; i++) {
        add_row(cli, &all, &all.items[i]);
    }
    table_sort(&cli->out);
    if (all.count > 0 || e == ERR_NONE) {
        cli_print_rows(cli);
    }
    if (e != ERR_NONE) {
        ask_complain(cli, NULL, e);
    }
    for (int32_t i = 0; i < all.count; i++) {
        judge(cli, &all.items[i]);
    }
}

const struct cli_verb cli_broker_list = {
    .name = "broker list",
    .uses = CLI_USES_CONTROLLERS,
    .about = "Lists the brokers with their state, its reason and their metadata lag",
    .more = "The data comes from the active controller, after it has confirmed its leadership. LAG "
            "is the\n"
            "number of metadata records that a broker has not applied, and BEHIND MS the time "
            "since it\n"
            "was last caught up. The exit code is 1 if a broker is fenced, is shutting down or has "
            "lagged\n"
            "for 10 s.",
    .examples = "craft broker list {B}\n"
                "craft broker list {C} --format json",
    .columns = columns,
    .ask = list,
};
