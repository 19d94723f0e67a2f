/* craft quorum add, remove, replace: who of the controllers votes (KIP-853).
 *
 * What the quorum refuses only for the moment (another change is under way, the new voter has not
 * caught up, the leader is new) is asked for again until the time of --timeout is over. An answer
 * that is lost does no harm: before each attempt the command looks at what the voters are. */
#include <stdio.h>

#include "base/text.h"
#include "cli/client/ask.h"
#include "cli/client/admin/quorum.h"
#include "metadata/metadata.h"

enum { CAUGHT_UP_MS = 5000 };

struct change {
    struct cli *cli;
    int32_t id;
    struct quorum quorum;                   /* as seen last */
    struct uuid directory_id;               /* --directory-id; zero: not given */
    const struct metadata_address *address; /* --address; NULL: not given */
    const char *listener;                   /* --listener, likewise */
    bool asked;                             /* something was sent that may have been done */
    const char *why;                        /* the last refusal that may pass */
};

/* ---- calls ---- */

/* Sends a change. Its error's sentence is kept, as it may pass. */
static enum err send(struct change *change, int16_t api, const void *request)
{
    change->asked = true;
    enum err e = quorum_call(change->cli, &change->quorum, api, request);
    if (e != ERR_NONE && client_why(change->cli)[0] == '\0') {
        const char *message = arena_str(&change->cli->arena, change->cli->message);
        change->why = message == NULL ? err_text(e) : message;
    }
    return e;
}

static enum err send_remove(struct change *change, struct uuid directory_id)
{
    struct wire_remove_raft_voter_request request = {.cluster_id = change->quorum.cluster_id,
                                                     .voter_id = change->id,
                                                     .voter_directory_id = directory_id};
    return send(change, WIRE_API_REMOVE_RAFT_VOTER, &request);
}

static enum err send_add(struct change *change, const struct quorum_replica *controller)
{
    struct wire_add_raft_voter_request_listeners listener = {controller->listener, controller->host,
                                                             (uint16_t)controller->port};
    struct wire_add_raft_voter_request request = {
        .ack_when_committed = true,
        .cluster_id = change->quorum.cluster_id,
        .timeout_ms = (int32_t)max_i64(client_left_ms(change->cli), 1),
        .voter_id = controller->id,
        .voter_directory_id = controller->directory_id,
        .listeners = &listener,
        .listeners_count = 1};
    return send(change, WIRE_API_ADD_RAFT_VOTER, &request);
}

/* ---- where the new voter is ---- */

/* What the controller has registered with the others. They are asked themselves: brokers do not
 * tell. */
static bool find_registered(struct change *change, struct quorum_replica *out)
{
    struct cli *cli = change->cli;
    const struct quorum_replica *leader = quorum_voter(&change->quorum, change->quorum.leader_id);
    int32_t node = CLIENT_ANY;
    if (!client_asks_controllers(cli) && leader != NULL && !slice_is_null(leader->host)) {
        client_set_node(cli, leader->id, leader->host, leader->port);
        node = leader->id;
    }
    const struct wire_describe_cluster_response *response;
    if (ask_nodes_once(cli, node, ASK_CONTROLLERS, &response) != ERR_NONE) {
        return false;
    }
    for (int32_t i = 0; i < response->brokers_count; i++) {
        if (response->brokers[i].broker_id == out->id) {
            out->host = response->brokers[i].host;
            out->port = response->brokers[i].port;
            return true;
        }
    }
    return false;
}

static enum err find_address(struct change *change, struct quorum_replica *out)
{
    const char *listener = change->listener;
    const struct quorum_replica *leader = quorum_voter(&change->quorum, change->quorum.leader_id);
    out->listener = listener != NULL                                     ? slice_str(listener)
                    : leader != NULL && !slice_is_null(leader->listener) ? leader->listener
                                                                         : slice_str("CONTROLLER");
    if (change->address != NULL) {
        out->host = slice_str(change->address->host);
        out->port = change->address->port;
        return ERR_NONE;
    }
    if (find_registered(change, out)) {
        return ERR_NONE;
    }
    change->why = "its address is not known; say --address HOST:PORT";
    return ERR_REQUEST_TIMED_OUT;
}

/* ---- one attempt each; REQUEST_TIMED_OUT and the like are tried again ---- */

static enum err try_add_observer(struct change *change, struct uuid but)
{
    const struct quorum_replica *found = quorum_observer(&change->quorum, change->id, but);
    bool wrong = found != NULL && !uuid_is_zero(change->directory_id) &&
                 !uuid_eq(found->directory_id, change->directory_id);
    if (found == NULL || wrong) {
        change->why = "it does not follow the metadata log; does it run, formatted with "
                      "--no-initial-controllers for this cluster?";
        return ERR_REQUEST_TIMED_OUT;
    }
    struct quorum_replica controller = *found;
    TRY(find_address(change, &controller));
    return send_add(change, &controller);
}

/* Another replica of the same id that works now; the leader remembers old ones for a while. */
static const struct quorum_replica *find_other(const struct change *change,
                                               const struct quorum_replica *voter)
{
    const struct quorum_replica *other =
        quorum_observer(&change->quorum, change->id, voter->directory_id);
    int64_t now_ms = quorum_now_ms(change->cli, &change->quorum);
    bool works = other != NULL && other->last_caught_up_ms >= now_ms - CAUGHT_UP_MS;
    return works ? other : NULL;
}

static enum err try_add(struct change *change)
{
    const struct quorum_replica *voter = quorum_voter(&change->quorum, change->id);
    if (voter != NULL && change->asked) {
        return ERR_NONE; /* an answer was lost */
    }
    if (voter != NULL && find_other(change, voter) != NULL) {
        change->why = "the voter of this id has another disk: craft quorum replace";
        return ERR_DUPLICATE_VOTER;
    }
    if (voter != NULL) {
        change->why = "it is a voter already";
        return ERR_DUPLICATE_VOTER;
    }
    return try_add_observer(change, UUID_ZERO);
}

static enum err try_remove(struct change *change)
{
    const struct quorum_replica *voter = quorum_voter(&change->quorum, change->id);
    if (voter == NULL && change->asked) {
        return ERR_NONE;
    }
    if (voter == NULL) {
        change->why = "it is not a voter";
        return ERR_VOTER_NOT_FOUND;
    }
    bool given = !uuid_is_zero(change->directory_id);
    return send_remove(change, given ? change->directory_id : voter->directory_id);
}

/* The old one goes only when the new one is ready to come: in between there is a voter less. */
static enum err try_replace(struct change *change)
{
    const struct quorum_replica *voter = quorum_voter(&change->quorum, change->id);
    if (voter == NULL) {
        return try_add_observer(change, UUID_ZERO);
    }
    const struct quorum_replica *other = find_other(change, voter);
    if (other == NULL && change->asked) {
        return ERR_NONE;
    }
    if (other == NULL) {
        bool works =
            voter->id == change->quorum.leader_id ||
            quorum_state(change->cli, &change->quorum, voter, CAUGHT_UP_MS) == HEALTH_VOTER_FOLLOWS;
        change->why = arena_printf(
            &change->cli->arena,
            "no caught-up observer has this node id and a new directory id; %s",
            works ? "the voter works on its present disk, so there is nothing to replace"
                  : "format the empty disk with --no-initial-controllers and start it");
        return ERR_REQUEST_TIMED_OUT;
    }
    struct quorum_replica controller = *other;
    TRY(find_address(change, &controller)); /* before it is too late */
    TRY(send_remove(change, voter->directory_id));
    change->why = "the voter with the old disk is removed, the new one is not added yet";
    return ERR_REQUEST_TIMED_OUT; /* the next attempt adds it */
}

/* ---- the commands ---- */

static bool may_pass(enum err e)
{
    return e == ERR_REQUEST_TIMED_OUT || e == ERR_NOT_LEADER_OR_FOLLOWER ||
           e == ERR_NOT_CONTROLLER || e == ERR_BROKER_NOT_AVAILABLE;
}

/* The value of an option, if the command has it. */
static const char *text_of(const struct cli *cli, const char *name)
{
    for (const struct args_option *row = cli->verb->options; row->name != NULL; row++) {
        if (strcmp(row->name, name) == 0) {
            return cli_text(cli, name);
        }
    }
    return NULL;
}

static void read_arguments(struct cli *cli)
{
    struct change *out = cli->state = ARENA_NEW(&cli->arena, struct change);
    const char *directory = text_of(cli, "directory-id");
    const char *text = text_of(cli, "address");
    int64_t id;
    cli_require(cli, text_signed(slice_str(cli->args.words[0]), &id) && id >= 0 && id <= INT32_MAX,
                "invalid node id \"%s\"", cli->args.words[0]);
    cli_require(cli,
                directory == NULL || (uuid_parse(slice_str(directory), &out->directory_id) &&
                                      !uuid_is_zero(out->directory_id)),
                "--directory-id \"%s\" is not a valid directory id", directory);
    if (text != NULL) {
        struct metadata_address *address = ARENA_NEW(&cli->arena, struct metadata_address);
        cli_require(cli,
                    metadata_address_parse(&cli->arena, slice_str(text), address) &&
                        address->port != 0 && address->host[0] != '\0',
                    "--address: \"%s\" is not HOST:PORT", text);
        out->address = address;
    }
    out->cli = cli;
    out->id = (int32_t)id;
    out->listener = text_of(cli, "listener");
}

/* Until it is done, refused for good, or the time is up; `*asked`: the last error is that of the
 * change, not of looking at the quorum. */
static enum err attempt_again(struct change *change, enum err (*attempt)(struct change *),
                              bool *asked)
{
    enum err e;
    do {
        change->why = NULL;
        e = quorum_ask_once(change->cli, &change->quorum);
        *asked = e == ERR_NONE;
        e = *asked ? attempt(change) : e;
    } while ((may_pass(e) || err_class(e) == ERR_CLASS_RETRY) &&
             client_retry(change->cli, ERR_REQUEST_TIMED_OUT));
    return e;
}

static void carry_out(struct cli *cli, enum err (*attempt)(struct change *), const char *done)
{
    struct change *change = cli->state;
    bool asked;
    enum err e = attempt_again(change, attempt, &asked);
    if (e != ERR_NONE && !asked) {
        quorum_fail(cli, &change->quorum, e);
    }
    if (e != ERR_NONE && change->why != NULL) {
        cli_fail(cli, "controller %" PRId32 ": %s", change->id, change->why);
    }
    ask_need(cli, NULL, e);
    /* What the voters are now, if that can be had. */
    bool is_known = quorum_ask(cli, &change->quorum) == ERR_NONE;
    printf("%s controller %" PRId32 "%s%s\n", done, change->id, is_known ? "; the voters are " : "",
           is_known ? quorum_voters_text(&change->quorum, &cli->arena) : "");
}

static void add_voter(struct cli *cli)
{
    carry_out(cli, try_add, "added");
}

static void remove_voter(struct cli *cli)
{
    carry_out(cli, try_remove, "removed");
}

static void replace_voter(struct cli *cli)
{
    carry_out(cli, try_replace, "replaced");
}

#define NEW_VOTER \
    ARGS_TEXT("address", "HOST:PORT", "its address; default: the one that it registered"), \
        ARGS_TEXT("listener", "NAME", "the listener of that address; default: the leader's"), \
        ARGS_TEXT("directory-id", "ID", \
                  "its directory id; default: the one that it is running on")

static const struct args_option add_options[] = {NEW_VOTER, {0}};

static const struct args_option remove_options[] = {
    ARGS_TEXT("directory-id", "ID",
              "the voter's directory id; default: that of the voter with\n"
              "this id"),
    {0}};

const struct cli_verb cli_quorum_add = {
    .name = "quorum add",
    .words = "ID",
    .uses = CLI_USES_CONTROLLERS,
    .about = "Adds a running controller as a voter",
    .more = "The controller must be running, formatted with --no-initial-controllers, and "
            "following the\n"
            "metadata log. The leader probes its address first.",
    .examples = "craft quorum add 3004 {C}\n"
                "craft quorum add 3004 {B} --address 10.0.0.4:10095",
    .options = add_options,
    .check = read_arguments,
    .ask = add_voter,
};

const struct cli_verb cli_quorum_remove = {
    .name = "quorum remove",
    .words = "ID",
    .uses = CLI_USES_CONTROLLERS | CLI_DESTROYS,
    .about = "Removes a controller from the voters",
    .more =
        "It need not be running. The change is rejected if the remaining voters would have no "
        "live\n"
        "majority. Stop a controller with controller.quorum.auto.join.enable=true first, or it\n"
        "rejoins.",
    .examples = "craft quorum remove 3003 {C}",
    .options = remove_options,
    .check = read_arguments,
    .ask = remove_voter,
};

const struct cli_verb cli_quorum_replace = {
    .name = "quorum replace",
    .words = "ID",
    .uses = CLI_USES_CONTROLLERS | CLI_DESTROYS,
    .about = "Replaces a voter that has lost its disk",
    .more =
        "The controller must be running on the new disk, formatted with --no-initial-controllers.\n"
        "When it has caught up, the old voter is removed and the new one is added.",
    .examples = "craft quorum replace 3002 {C}",
    .options = add_options,
    .check = read_arguments,
    .ask = replace_voter,
};
