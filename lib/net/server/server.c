/* The dispatch of requests. */
#include "net/server/server.h"

#include "base/mem.h"
#include "net/server/conn_struct.h"
#include "net/server/login.h"
#include "net/server/server_struct.h"
#include "net/server/slot.h"
#include "net/stream/stream.h"
#include "proto/kafka/one_way.h"

enum {
    REQUEST_BYTES_MAX = 100 << 20,
    IN_FLIGHT_MAX = 8,
    OUTPUT_BYTES_MAX = 4 << 20,
    FRAME_TIMEOUT_MS = 30 * 1000,
    STALL_TIMEOUT_MS = 30 * 1000
};

struct net_server *net_server_new(const struct net_server_options *options)
{
    struct net_server *server = MEM_NEW(struct net_server);
    server->options = *options;
    server->crowd = crowd_new();
    struct net_server_options *o = &server->options;
    o->request_bytes_max = o->request_bytes_max > 0 ? o->request_bytes_max : REQUEST_BYTES_MAX;
    o->in_flight_max = o->in_flight_max > 0 ? o->in_flight_max : IN_FLIGHT_MAX;
    o->output_bytes_max = o->output_bytes_max > 0 ? o->output_bytes_max : OUTPUT_BYTES_MAX;
    o->frame_timeout_ms = o->frame_timeout_ms > 0 ? o->frame_timeout_ms : FRAME_TIMEOUT_MS;
    o->stall_timeout_ms = o->stall_timeout_ms > 0 ? o->stall_timeout_ms : STALL_TIMEOUT_MS;
    for (int i = 0; i < o->api_count; i++) {
        const struct net_api *api = &o->apis[i];
        const struct wire_api_info *info = wire_api(api->key);
        ASSERT(info != NULL);
        ASSERT(api->min_version >= info->version_min);
        ASSERT(api->max_version <= info->version_max);
        const struct net_api **slot = &server->by_slot[wire_api_slot(api->key)];
        ASSERT(*slot == NULL);
        *slot = api;
    }
    return server;
}

static void pass(void *crowd)
{
    crowd_tell(crowd, true);
    crowd_unref(crowd);
}

static struct net_loop *far_loop(const struct net_server_options *o, int i)
{
    return i < o->loop_count ? o->loops[i] : o->bulk->loops[i - o->loop_count];
}

/* Sockets on other loops may still be about to end, and tasks for them on their way. Their threads
 * go on by themselves; loops without one, as simulations have them, are turned here. */
static void wait_for_others(struct net_server *server)
{
    struct crowd *crowd = server->crowd;
    const struct net_server_options *o = &server->options;
    int count = o->loop_count + server_bulk_count(server);
    bool threads = true;
    LIST_EACH(node, &crowd->conns)
    {
        slots_give_up(LIST_ENTRY(node, struct net_conn, at_home));
    }
    for (int i = 0; i < count; i++) {
        crowd_send_far(crowd);
        loop_post_duty(far_loop(o, i), pass, crowd_ref(crowd));
        threads = threads && far_loop(o, i)->has_thread;
    }
    do {
        for (int i = 0; i < count && !threads; i++) {
            net_loop_step(far_loop(o, i), 0);
        }
        mailbox_run(&crowd->home->mailbox);
        while (mailbox_run_next(&crowd->home->mailbox)) {
        }
        conns_release(crowd);
    } while (crowd_has_far(crowd, threads));
    mailbox_run(&crowd->home->mailbox); /* files of the last answers */
}

void net_server_free(struct net_server *server)
{
    if (server == NULL) {
        return;
    }
    ASSERT(list_empty(&server->crowd->listeners));
    if (server->options.loop_count > 0 && server->crowd->home != NULL) {
        wait_for_others(server);
    }
    crowd_unref(server->crowd);
    mem_free(server);
}

struct net_server_stats net_server_stats(const struct net_server *server)
{
    return (struct net_server_stats){
        .connections = server->connections,
        .connections_total = server->connections_total,
        .requests = server->requests,
        .bytes_in = server->counters.bytes_in,
        .bytes_out = server->counters.bytes_out,
        .closed_malformed = server->closed_malformed,
        .closed_idle = server->closed_idle,
        .closed_stalled = server->closed_stalled,
    };
}

struct net_server_loops net_server_loops(const struct net_server *server)
{
    struct net_server_loops all = {.count = server->options.loop_count};
    for (int i = 0; i < all.count; i++) {
        all.busy_us += server->options.loops[i]->busy_us;
    }
    return all;
}

void net_request_api_versions(struct net_request *req, enum err error,
                              struct wire_api_versions_response *out)
{
    const struct net_server_options *o = &req->server->options;
    wire_init(&wire_msg_api_versions_response, out);
    out->error_code = err_wire(error);
    out->api_keys =
        wire_new_array(&wire_msg_api_versions_response_api_keys, &req->arena, o->api_count);
    out->api_keys_count = o->api_count;
    for (int i = 0; i < o->api_count; i++) {
        out->api_keys[i].api_key = o->apis[i].key;
        out->api_keys[i].min_version = o->apis[i].min_version;
        out->api_keys[i].max_version = o->apis[i].max_version;
    }
}

/* ---- what cannot be handled ---- */

/* Closes the connection of a request that makes no sense. */
static void give_up(struct net_request *req, const char *problem)
{
    const struct wire_api_info *api = wire_api(req->header.api_key);
    log_warn(req->server->options.log, "net", "bad request",
             "listener=%s peer=%s api=%s key=%d version=%d bytes=%zu reason=\"%s\"",
             net_conn_listener(req->conn), net_conn_peer(req->conn),
             api == NULL ? "unknown" : api->name, req->header.api_key, req->header.api_version,
             req->frame.len, problem);
    req->server->closed_malformed++;
    conn_close_for(req->conn, problem);
    slot_complete(slot_of(req), true);
}

/* A body in the form of version 0 of ApiVersions, which any client can tell from an answer. */
static void reply_with_ranges(struct net_request *req)
{
    struct wire_api_versions_response response;
    net_request_api_versions(req, ERR_UNSUPPORTED_VERSION, &response);
    struct buf body = {0};
    enum err e = wire_encode(&wire_msg_api_versions_response, 0, &response, &body);
    ASSERT(e == ERR_NONE);
    net_reply_raw(req, buf_slice(&body));
    buf_fini(&body);
}

static void reply_unsupported(struct net_request *req, const struct net_api *api)
{
    log_debug(req->server->options.log, "net", "unsupported version", "peer=%s api=%s version=%d",
              net_conn_peer(req->conn), wire_api(api->key)->name, req->header.api_version);
    if (api->key == WIRE_API_API_VERSIONS || api->error_response == NULL) {
        reply_with_ranges(req);
        return;
    }
    const struct wire_message *m = wire_response(api->key);
    req->header.api_version = (int16_t)max_i64(
        wire_version_min(m), min_i64(wire_version_max(m), req->header.api_version));
    api->error_response(req, ERR_UNSUPPORTED_VERSION);
}

/* ---- dispatch ---- */

static void take_frame(struct slot *slot, struct slice frame, struct frame_buf *buf)
{
    if (frame.len <= SLOT_COPY_BYTES_MAX) {
        slot->req.frame = arena_dup(&slot->req.arena, frame);
    } else {
        slot->frame = frame_buf_ref(buf);
        slot->req.frame = frame;
    }
}

/* What a login leaves of the request: its way, and a closed connection for the way out. */
static enum sasl_way ask_login(struct net_request *req, bool supported)
{
    if (req->conn->login == NULL) {
        return SASL_WAY_ON;
    }
    enum sasl_way way = login_way(req->conn, req, supported);
    if (way == SASL_WAY_OUT) {
        give_up(req, login_problem(req->conn));
    }
    return way;
}

/* Finds out which API it is for. */
static void read_header(struct slot *slot)
{
    struct net_request *req = &slot->req;
    struct reader r = reader_of(req->frame);
    enum err e = wire_header_decode(&r, &req->header);
    if (e != ERR_NONE) {
        slot->problem = e == ERR_MALFORMED ? "malformed header" : "unknown API";
        return;
    }
    req->raw = reader_bytes(&r, reader_left(&r));
    slot->api = req->server->by_slot[wire_api_slot(req->header.api_key)];
    if (slot->api == NULL) {
        slot->problem = "API not served here";
    }
}

static bool is_supported(const struct slot *slot)
{
    int16_t version = slot->req.header.api_version;
    return version >= slot->api->min_version && version <= slot->api->max_version;
}

static void read_body(struct slot *slot)
{
    struct net_request *req = &slot->req;
    const struct wire_message *m = wire_request(slot->api->key);
    struct wire_input input = net_input_of(req->raw, req->header.api_version);
    req->body = arena_alloc(&req->arena, wire_size(m));
    enum err e = wire_decode_within(m, &input, &req->arena, req->body);
    if (e != ERR_NONE) {
        slot->problem = e == ERR_MESSAGE_TOO_LARGE ? "arrays too large" : "malformed body";
    } else if (req->server->options.prepare != NULL) {
        req->server->options.prepare(req->server->options.arg, req);
    }
    slot_charge(slot);
}

/* Behind a Produce with acks=0 a client may close at once, and means all that it has sent. Behind
 * what may wait for long its end must be noticed. Producers ask for metadata in between. */
static void note_if_one_way(const struct slot *slot)
{
    const struct net_request *req = &slot->req;
    if (slot->problem == NULL && req->header.api_key != WIRE_API_METADATA) {
        req->conn->stream.reads_to_end = wire_is_one_way(req->header.api_key, req->body);
    }
}

/* On the requests' side, where it is decided what becomes of it. */
static void take_request(void *arg)
{
    struct slot *slot = arg;
    struct net_request *req = &slot->req;
    struct net_conn *conn = req->conn;
    struct net_server *server = conn->server;
    struct net_door *door = server->options.door;
    conn_arrive(conn);
    list_add_tail(&conn->open, &slot->open_link);
    if (conn->closed || conn->takes_no_more || conn->branch->listener->fd < 0) {
        slot_complete(slot, true); /* it was under way */
        return;
    }
    if (conn->login != NULL && login_takes_bare(conn)) {
        login_take_bare(req);
        return;
    }
    if (slot->api == NULL && slot->problem == NULL) {
        read_header(slot);
    }
    if (slot->api == NULL) {
        give_up(req, slot->problem);
        return;
    }
    bool supported = is_supported(slot);
    enum sasl_way way = ask_login(req, supported);
    if (way == SASL_WAY_OUT) {
        return;
    }
    if (!supported) {
        reply_unsupported(req, slot->api);
        return;
    }
    if (req->body == NULL) {
        read_body(slot);
    }
    if (slot->problem != NULL) {
        give_up(req, slot->problem);
        return;
    }
    if (way != SASL_WAY_ON) {
        login_take(req, way);
        return;
    }
    if (door == NULL) {
        slot->api->handle(server->options.arg, req);
        return;
    }
    slot->entered = true;
    door->enter(door, slot->api, server->options.arg, req);
}

void server_dispatch(struct net_conn *conn, struct slice frame, struct frame_buf *buf)
{
    struct net_server *server = conn->server;
    struct slot *slot = slot_new(conn);
    atomic_fetch_add_explicit(&server->requests, 1, memory_order_relaxed);
    take_frame(slot, frame, buf);
    slot->req.since_us = server->options.door == NULL ? 0 : net_now_us(conn->stream.loop);
    if (conn->is_known) {
        read_header(slot);
        if (slot->api != NULL && is_supported(slot)) {
            read_body(slot);
            note_if_one_way(slot);
        }
    }
    conn_tell_home(conn, take_request, slot);
}
