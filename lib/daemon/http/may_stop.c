/* The route /health/may-stop; see may_stop.h. */
#include "daemon/http/may_stop.h"

#include "base/mem.h"
#include "base/text.h"
#include "daemon/front/groups_file.h"
#include "daemon/front/secure.h"
#include "metadata/settings/rows.h"
#include "net/http/http_request.h"
#include "net/http/http_status.h"

enum {
    WAITING_MAX = 64,
    WAIT_MAX_S = 600, /* a request waits on after its client has left */
};

struct question {
    struct list node;
    struct health_waiter waiter;
    struct daemon_may_stop *route;
    struct net_http_request *req;
    int64_t deadline_ms;
    struct health_stop_request stop;
    bool is_denied_lease;
};

static void respond(struct net_http_request *req, int status, const char *reason)
{
    struct buf text = {0};
    buf_printf(&text, "%s%s%s\n", status == NET_HTTP_OK ? "may stop" : "may not stop",
               reason == NULL ? "" : ": ", reason == NULL ? "" : reason);
    net_http_reply(req, status, "text/plain; charset=utf-8", buf_slice(&text));
    buf_fini(&text);
}

static void finish(struct question *q, int status, const char *reason)
{
    respond(q->req, status, reason);
    list_remove(&q->waiter.node);
    list_remove(&q->node);
    q->route->waiting--;
    mem_free(q);
}

static const char *explain(struct health_stop stop, struct arena *arena)
{
    if (stop.unreserved == NULL) {
        return stop.reason;
    }
    return arena_printf(arena, "%s%snothing is reserved: %s",
                        stop.reason == NULL ? "" : stop.reason, stop.reason == NULL ? "" : "; ",
                        stop.unreserved);
}

static void on_facts(struct health_waiter *waiter, const struct health_facts *facts)
{
    struct question *q = container_of(waiter, struct question, waiter);
    struct arena arena = {0};
    struct health_stop stop = {.verdict = HEALTH_STOP_NOT_NOW, .reason = "it is shutting down"};
    if (facts != NULL) {
        stop = health_judge_stop(facts, &q->stop, &arena);
    }
    if (facts != NULL && stop.verdict == HEALTH_STOP_NOT_NOW &&
        net_now_ms(q->route->loop) < q->deadline_ms) {
        health_monitor_wait(q->route->monitor, waiter);
    } else {
        bool may = health_stop_is_allowed(stop, q->stop.accepts_outage);
        if (may && q->is_denied_lease) {
            stop.unreserved = "on a secured node, only a request from the loopback address takes "
                              "the lease; use craft may-stop";
        }
        finish(q, may ? NET_HTTP_OK : NET_HTTP_UNAVAILABLE, explain(stop, &arena));
    }
    arena_fini(&arena);
}

static bool is_entitled(const struct question *q)
{
    return net_http_is_from_loopback(q->req) ||
           (!q->route->has_authorizer && daemon_secure_is_plaintext(q->route->secure));
}

static bool read_parameters(struct question *q)
{
    struct buf wait = {0};
    struct buf outage = {0};
    int64_t wait_s = 0;
    bool is_valid = !net_http_parameter(q->req, "wait", &wait) ||
                    (wait.len > 0 && text_signed(buf_slice(&wait), &wait_s) && wait_s >= 0 &&
                     wait_s <= WAIT_MAX_S);
    q->stop.node = q->route->node_id;
    q->stop.wants_lease = wait_s > 0 && is_entitled(q);
    q->is_denied_lease = wait_s > 0 && !q->stop.wants_lease;
    q->stop.accepts_outage = net_http_parameter(q->req, "outage", &outage);
    is_valid &= !q->stop.accepts_outage || slice_eq_str(buf_slice(&outage), "accept");
    q->deadline_ms = is_valid ? net_now_ms(q->route->loop) + wait_s * 1000 : 0;
    buf_fini(&wait);
    buf_fini(&outage);
    return is_valid;
}

void daemon_may_stop_handle(struct daemon_may_stop *route, struct net_http_request *req)
{
    struct question asked = {.waiter.done = on_facts, .route = route, .req = req};
    if (!read_parameters(&asked)) {
        respond(req, NET_HTTP_BAD_REQUEST, "expected wait=SECONDS, at most 600, or outage=accept");
        return;
    }
    /* A controller's survey covers only the quorum. */
    if (daemon_groups_file_refusal(route->groups_file).len > 0) {
        respond(req, NET_HTTP_UNAVAILABLE, HEALTH_REFUSED_GROUPS);
        return;
    }
    if (!asked.stop.accepts_outage && daemon_secure_refusal(route->secure).len > 0) {
        respond(req, NET_HTTP_UNAVAILABLE, HEALTH_REFUSED_FILES);
        return;
    }
    if (route->waiting == WAITING_MAX) { /* the client of the oldest has most likely left */
        finish(LIST_ENTRY(route->questions.next, struct question, node), NET_HTTP_UNAVAILABLE,
               "too many requests are waiting");
    }
    struct question *q = MEM_NEW(struct question);
    *q = asked;
    q->waiter.stop = &q->stop;
    route->waiting++;
    list_add_tail(&route->questions, &q->node);
    health_monitor_wait(route->monitor, &q->waiter);
}
