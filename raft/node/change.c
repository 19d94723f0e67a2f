/* A change of the voters from the request to the answer, on the leader.
 *
 * Kafka's voters record has no field for a cause, so a NoOp record before it says who requested the
 * change. `craft log dump` shows it. */
#include "raft/node/change.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/grow.h"
#include "base/mem.h"
#include "proto/kafka/field.h"
#include "raft/node/codec.h"

enum { WHY_MAX = 512, TIMEOUT_MAX_MS = 10 * 60 * 1000 };

struct node_change_op {
    struct node *node;
    struct node_change_call call;
    struct raft_change change;
    struct wire_voters_record_voters entry; /* ADD, UPDATE: what the record will say */
    struct node_probe *probe;
    struct net_timer timer;
    bool waits;    /* is answered when it is committed */
    bool appended; /* by the core; node->change_record tells when the log has it */
};

static bool changes_voters(int16_t api_key)
{
    return api_key == WIRE_API_ADD_RAFT_VOTER || api_key == WIRE_API_REMOVE_RAFT_VOTER ||
           api_key == WIRE_API_UPDATE_RAFT_VOTER;
}

int16_t node_kraft_version(const struct node *node)
{
    int64_t offset;
    return raft_voters_offset(node->raft, &offset) ? NODE_KRAFT_VERSION_MAX : 0;
}

int node_live_observers(const struct node *node, struct arena *arena, const int32_t **out)
{
    struct raft_replica replica;
    bool voter;
    int32_t *ids = NULL;
    int count = 0;
    for (int i = 0; raft_replica_at(node->raft, i, &replica, &voter); i++) {
        if (!voter && !raft_is_silent(node->raft, replica.key, net_now_ms(node->options.loop))) {
            ids = GROW(arena, ids, count);
            ids[count++] = replica.key.id;
        }
    }
    *out = ids;
    return count;
}

/* ---- answers ---- */

static void *make_response(const struct node *node, const struct node_change_call *call, enum err e,
                           const char *why)
{
    const struct wire_message *form = wire_response(call->api_key);
    void *response = wire_new(form, call->arena);
    wire_field_set(form, response, "ErrorCode", err_wire(e));
    if (call->api_key != WIRE_API_UPDATE_RAFT_VOTER) {
        *(struct slice *)wire_field_at(form, response, "ErrorMessage") =
            why == NULL ? SLICE_NULL : slice_str(arena_str(call->arena, slice_str(why)));
    } else {
        struct wire_update_raft_voter_response *update = response;
        const struct node_address *address =
            node_address_find(&node->addresses, raft_leader(node->raft));
        update->current_leader.leader_id = raft_leader(node->raft);
        update->current_leader.leader_epoch = raft_epoch(node->raft);
        if (address != NULL) {
            update->current_leader.host =
                slice_str(arena_str(call->arena, slice_str(address->host)));
            update->current_leader.port = address->port;
        }
    }
    return response;
}

static const char *verb_of(int16_t api_key)
{
    switch (api_key) {
    case WIRE_API_ADD_RAFT_VOTER:
        return "added";
    case WIRE_API_REMOVE_RAFT_VOTER:
        return "removed";
    default:
        return "updated";
    }
}

/* Ends the operation. `fmt` NULL: done. */
static void finish(struct node_change_op *op, enum err e, const char *fmt, ...) PRINTF_LIKE(3, 4);

static void finish(struct node_change_op *op, enum err e, const char *fmt, ...)
{
    struct node *node = op->node;
    char text[WHY_MAX];
    const char *why = NULL;
    if (fmt != NULL) {
        int n =
            snprintf(text, sizeof text, "voter %d (directory %s) is not %s: ", op->change.voter.id,
                     uuid_text(op->change.voter.directory_id).text, verb_of(op->call.api_key));
        va_list args;
        va_start(args, fmt);
        vsnprintf(text + n, sizeof text - (size_t)n, fmt, args);
        va_end(args);
        why = text;
    }
    log_info(node->options.log, "raft", why == NULL ? "voters changed" : "voters do not change",
             "node=%d voter=%d error=%s reason=\"%s\"", node->options.node_id, op->change.voter.id,
             err_name(e), why == NULL ? "" : why);
    if (node->change == op) {
        node->change = NULL;
    }
    node_probe_cancel(op->probe);
    net_timer_stop(&op->timer);
    struct node_change_call call = op->call;
    mem_free(op);
    call.reply(call.arg, make_response(node, &call, e, why), e);
}

/* ---- the last step: append, commit ---- */

static void tell_owner(const struct node_change_op *op)
{
    static const char *const verbs[] = {[RAFT_CHANGE_ADD] = "adds",
                                        [RAFT_CHANGE_REMOVE] = "removes",
                                        [RAFT_CHANGE_UPDATE] = "updates"};
    char what[128];
    snprintf(what, sizeof what, "%s voter %d (directory %s)", verbs[op->change.kind],
             op->change.voter.id, uuid_text(op->change.voter.directory_id).text);
    if (op->call.accepted != NULL) {
        op->call.accepted(op->call.arg, what);
    }
}

static void append(struct node_change_op *op)
{
    struct node *node = op->node;
    const char *why;
    enum err e = raft_check_change(node->raft, &op->change, net_now_ms(node->options.loop), &why);
    if (e != ERR_NONE) {
        finish(op, e, "%s", why);
        return;
    }
    tell_owner(op);
    struct raft_event event = {.type = RAFT_EVENT_CHANGE, .u.change = op->change};
    node->change_record = (struct raft_position){0};
    node->verdict = ERR_NOT_LEADER_OR_FOLLOWER; /* if there is no step any more */
    node->verdict_why = "this controller is stopping";
    node->change_entry = op->change.kind == RAFT_CHANGE_REMOVE ? NULL : &op->entry;
    node_step(node, &event, SLICE_NULL);
    node->change_entry = NULL;
    if (node->verdict != ERR_NONE) {
        finish(op, node->verdict, "%s", node->verdict_why);
        return;
    }
    if (!op->waits) {
        finish(op, ERR_NONE, NULL);
        return;
    }
    op->appended = true;
    node_notify(node);
}

void node_change_tell(struct node *node)
{
    struct node_change_op *op = node->change;
    struct raft_position record = node->change_record;
    if (op == NULL || !op->appended || (record.epoch == 0 && !node->broken)) {
        return; /* not in the log yet */
    }
    const struct node_view *view = &node->view;
    if (view->epoch == record.epoch && view->high_watermark > record.offset) {
        finish(op, ERR_NONE, NULL);
    } else if (view->epoch != record.epoch || view->role != RAFT_ROLE_LEADER || node->broken) {
        finish(op, ERR_NOT_LEADER_OR_FOLLOWER,
               "this controller has lost the lead before the change was committed; whether it will "
               "be, the next leader knows");
    }
}

static void on_timeout(void *arg)
{
    struct node_change_op *op = arg;
    finish(op, ERR_REQUEST_TIMED_OUT,
           op->appended ? "timed out waiting for a majority of the new voters; the change may "
                          "still be committed"
                        : "timed out waiting for its response");
}

/* ---- ADD, UPDATE: the voter is called ---- */

static void on_probed(void *arg, enum err e, const struct node_probe_result *result)
{
    struct node_change_op *op = arg;
    op->probe = NULL;
    if (e != ERR_NONE) {
        /* A voter of Apache Kafka exits on INVALID_REQUEST, and DNS may only be out of date. */
        finish(op, op->change.kind == RAFT_CHANGE_UPDATE ? ERR_REQUEST_TIMED_OUT : e, "%s",
               result->why);
        return;
    }
    if (op->change.kind == RAFT_CHANGE_ADD) {
        op->entry.kraft_version_feature.min_supported_version = result->kraft_version_min;
        op->entry.kraft_version_feature.max_supported_version = result->kraft_version_max;
    }
    append(op);
}

static void begin_probe(struct node_change_op *op)
{
    const struct wire_voters_record_voters_endpoints *at =
        node_voters_listener(&op->entry, op->node->options.listener_name);
    if (at == NULL) {
        finish(op, ERR_INVALID_REQUEST, "it has no address for the listener %s of the controllers",
               op->node->options.listener_name);
        return;
    }
    op->probe = node_probe_start(op->node, op->change.voter, at, on_probed, op);
}

/* ---- requests ---- */

static bool same_entry(const struct wire_voters_record_voters *a,
                       const struct wire_voters_record_voters *b)
{
    bool same = a->endpoints_count == b->endpoints_count &&
                a->kraft_version_feature.min_supported_version ==
                    b->kraft_version_feature.min_supported_version &&
                a->kraft_version_feature.max_supported_version ==
                    b->kraft_version_feature.max_supported_version;
    for (int i = 0; i < a->endpoints_count && same; i++) {
        same = slice_eq(a->endpoints[i].name, b->endpoints[i].name) &&
               slice_eq(a->endpoints[i].host, b->endpoints[i].host) &&
               a->endpoints[i].port == b->endpoints[i].port;
    }
    return same;
}

bool node_change_is_news(const struct node *node, const struct wire_voters_record_voters *entry)
{
    struct arena arena = {0};
    const struct wire_voters_record *record = node_voters_newest(&node->voter_records, &arena);
    struct raft_key key = {entry->voter_id, entry->voter_directory_id};
    const struct wire_voters_record_voters *known = node_voters_entry(record, key);
    bool news = known != NULL && !same_entry(known, entry);
    arena_fini(&arena);
    return news;
}

/* The request does not say everything that the record will. */
static int64_t read_add(struct node_change_op *op)
{
    const struct wire_add_raft_voter_request *wire = op->call.body;
    struct raft_key key = {wire->voter_id, wire->voter_directory_id};
    op->change = (struct raft_change){RAFT_CHANGE_ADD, key};
    op->entry = (struct wire_voters_record_voters){.voter_id = key.id,
                                                   .voter_directory_id = key.directory_id};
    CODEC_COPY_LISTENERS(op->entry.endpoints, wire->listeners, op->call.arena);
    op->waits = wire->ack_when_committed; /* a voter that adds itself has to fetch meanwhile */
    return wire->timeout_ms;
}

static struct wire_voters_record_voters update_entry(const struct node_change_call *call)
{
    const struct wire_update_raft_voter_request *wire = call->body;
    struct wire_voters_record_voters entry = {
        .voter_id = wire->voter_id,
        .voter_directory_id = wire->voter_directory_id,
        .kraft_version_feature = {wire->kraft_version_feature.min_supported_version,
                                  wire->kraft_version_feature.max_supported_version},
    };
    CODEC_COPY_LISTENERS(entry.endpoints, wire->listeners, call->arena);
    return entry;
}

static int64_t read_update(struct node_change_op *op)
{
    op->entry = update_entry(&op->call);
    op->change = (struct raft_change){RAFT_CHANGE_UPDATE,
                                      {op->entry.voter_id, op->entry.voter_directory_id}};
    return op->node->options.timers.request_timeout_ms;
}

static int64_t read_remove(struct node_change_op *op)
{
    const struct wire_remove_raft_voter_request *wire = op->call.body;
    op->change =
        (struct raft_change){RAFT_CHANGE_REMOVE, {wire->voter_id, wire->voter_directory_id}};
    op->waits = true;
    return op->node->options.timers.request_timeout_ms;
}

/* UpdateRaftVoter comes from a voter that believes in an epoch. */
static enum err check_epoch(const struct node *node, const struct node_change_call *call)
{
    if (call->api_key != WIRE_API_UPDATE_RAFT_VOTER) {
        return ERR_NONE;
    }
    const struct wire_update_raft_voter_request *wire = call->body;
    int32_t epoch = raft_epoch(node->raft);
    if (wire->current_leader_epoch != epoch) {
        return wire->current_leader_epoch < epoch ? ERR_FENCED_LEADER_EPOCH
                                                  : ERR_UNKNOWN_LEADER_EPOCH;
    }
    const struct wire_update_raft_voter_request_kraft_version_feature *range =
        &wire->kraft_version_feature;
    int16_t version = node_kraft_version(node);
    bool fits = range->min_supported_version <= version && range->max_supported_version >= version;
    return fits ? ERR_NONE : ERR_INVALID_REQUEST;
}

static enum err check_request(const struct node *node, const struct node_change_call *call,
                              const char **why)
{
    const struct slice *cluster_id =
        wire_field_at(wire_request(call->api_key), call->body, "ClusterId");
    if (codec_check(node, *cluster_id, true) != ERR_NONE) {
        *why = "the request is for another cluster";
        return ERR_INCONSISTENT_CLUSTER_ID;
    }
    if (!node->started || node->broken) {
        *why = "this controller is starting or stopping";
        return ERR_BROKER_NOT_AVAILABLE;
    }
    if (raft_role(node->raft) != RAFT_ROLE_LEADER) {
        *why = "this controller does not lead the quorum";
        return ERR_NOT_LEADER_OR_FOLLOWER;
    }
    *why = "the epoch or the range of kraft.version does not fit";
    return check_epoch(node, call);
}

/* Auto-join takes the voter with its id for a lost disk. Two running controllers with one id would
 * remove each other without end. Only the client id shows that a controller asks. */
static bool evicts_live_voter(const struct node_change_op *op)
{
    const struct node *node = op->node;
    struct slice id = op->call.client_id;
    struct slice of_kafka = slice_str("raft-client-"); /* and its node id */
    bool is_auto_join = slice_eq_str(id, "craft-raft") ||
                        slice_eq(slice_of(id.data, min_size(id.len, of_kafka.len)), of_kafka);
    return op->change.kind == RAFT_CHANGE_REMOVE && is_auto_join &&
           !raft_is_silent(node->raft, op->change.voter, net_now_ms(node->options.loop));
}

static void begin(struct node_change_op *op, int64_t timeout_ms)
{
    struct node *node = op->node;
    const char *why;
    enum err e = raft_check_change(node->raft, &op->change, net_now_ms(node->options.loop), &why);
    if (e != ERR_NONE) {
        finish(op, e, "%s", why);
        return;
    }
    if (evicts_live_voter(op)) {
        finish(op, ERR_REQUEST_TIMED_OUT,
               "it may still run; if two controllers have this node.id, stop one of them");
        return;
    }
    if (op->change.kind == RAFT_CHANGE_UPDATE && !node_change_is_news(node, &op->entry)) {
        finish(op, ERR_NONE, NULL);
        return;
    }
    node->change = op;
    net_timer_set(&op->timer, max_i64(1, min_i64(timeout_ms, TIMEOUT_MAX_MS)));
    if (op->change.kind == RAFT_CHANGE_REMOVE) {
        append(op);
    } else {
        begin_probe(op);
    }
}

void node_change(struct node *node, const struct node_change_call *call)
{
    ASSERT(changes_voters(call->api_key));
    const char *why;
    enum err e = check_request(node, call, &why);
    if (e != ERR_NONE) {
        call->reply(call->arg, make_response(node, call, e, why), e);
        return;
    }
    if (call->api_key == WIRE_API_UPDATE_RAFT_VOTER && node_kraft_version(node) == 0) {
        struct wire_voters_record_voters entry = update_entry(call);
        e = node_report_take(node, &entry);
        call->reply(call->arg, make_response(node, call, e, NULL), e);
        return;
    }
    struct node_change_op *op = MEM_NEW(struct node_change_op);
    op->node = node;
    op->call = *call;
    net_timer_init(&op->timer, node->options.loop, on_timeout, op);
    int64_t timeout_ms = call->api_key == WIRE_API_ADD_RAFT_VOTER      ? read_add(op)
                         : call->api_key == WIRE_API_REMOVE_RAFT_VOTER ? read_remove(op)
                                                                       : read_update(op);
    if (node->change != NULL) {
        finish(op, ERR_REQUEST_TIMED_OUT,
               "another change of the voters is under way, of voter %d; try again",
               node->change->change.voter.id);
        return;
    }
    begin(op, timeout_ms);
}

void node_change_fini(struct node *node)
{
    if (node->change != NULL) {
        finish(node->change, ERR_BROKER_NOT_AVAILABLE, "this controller is stopping");
    }
}
