/* Runs queries on the main loop or on a thread; see query.h. */
#include "daemon/front/query.h"

#include "net/server/response.h"
#include "proto/kafka/field.h"

/* Each has one whole response in memory, decoded and encoded. */
enum { THREADS = 2 };

/* A large query, in its request's arena. While it runs, only its thread uses the request's body. */
struct job {
    struct list link; /* in queries->waiting */
    struct daemon_queries *queries;
    const struct daemon_query_type *type;
    struct net_request *req;
    struct daemon_query query;
    struct acl_guard guard;
    struct buf denials; /* struct acl_denial; the names belong to the request or the image */
    struct buf response;
    size_t body_at;
    enum err error; /* of the encoding */
    int64_t us;
};

static struct daemon_query query_of(struct daemon_door *door, const struct daemon_query_type *type,
                                    const struct net_request *req)
{
    return (struct daemon_query){.node = door->arg,
                                 .request = daemon_door_asks(door, req),
                                 .guard = &door->guard,
                                 .listener = slice_str(net_conn_listener(req->conn)),
                                 .sampled = type->sample == NULL ? 0 : type->sample(door->arg),
                                 .correlation_id = req->header.correlation_id};
}

static const void *authorize_and_build(const struct daemon_query_type *type, struct daemon_query *q)
{
    struct acl_pass *pass;
    const void *refusal;
    enum acl_verdict verdict = acl_guard_enter(q->guard, &q->request, &pass, &refusal);
    if (verdict == ACL_ANSWER) {
        return refusal;
    }
    ASSERT(verdict == ACL_HANDLE); /* the others are for requests without a response */
    void *response = wire_new(wire_response(q->request.api), q->request.arena);
    type->build(q, response);
    return pass == NULL ? response : acl_guard_leave(q->guard, pass, q->request.image, response);
}

static void finish(const struct daemon_door *door, const struct daemon_query_type *type,
                   const struct net_request *req, struct daemon_query *q)
{
    if (type->finish != NULL && !net_request_cancelled(req) &&
        !type->finish(door->arg, req, buf_slice(&q->notes))) {
        net_conn_close(req->conn);
    }
    buf_fini(&q->notes);
}

/* ---- on a thread ---- */

static void keep_denial(void *arg, const struct acl_denial *denial)
{
    struct job *job = arg;
    struct acl_denial copy = *denial;
    copy.client = &job->query.request.client;
    buf_put(&job->denials, &copy, sizeof copy);
}

static void run(void *arg)
{
    struct job *job = arg;
    struct acl_request *request = &job->query.request;
    int64_t since_us = net_now_us(job->req->loop);
    struct arena arena = {0};
    request->arena = &arena;
    net_response_begin(job->req, &job->response);
    job->body_at = job->response.len;
    job->error = wire_encode(wire_response(request->api), request->version,
                             authorize_and_build(job->type, &job->query), &job->response);
    request->arena = NULL;
    arena_fini(&arena);
    acl_authorizer_free(job->guard.authorizer);
    job->us = net_now_us(job->req->loop) - since_us;
}

/* ---- on the main loop ---- */

static void maybe_start_next(struct daemon_queries *queries);

static void on_done(void *arg)
{
    struct job *job = arg;
    struct daemon_queries *queries = job->queries;
    struct daemon_door *door = queries->door;
    const struct acl_denial *denials = (const void *)job->denials.data;
    for (size_t i = 0; i < job->denials.len / sizeof *denials; i++) {
        door->guard.denied(door->guard.arg, &denials[i]);
    }
    buf_fini(&job->denials);
    finish(door, job->type, job->req, &job->query);
    const struct acl_request *request = &job->query.request;
    metadata_image_unref(request->image);
    int32_t delay_ms = daemon_door_charge(door, job->req, job->us);
    if (job->error == ERR_NONE &&
        wire_field_has(wire_response(request->api), "ThrottleTimeMs", request->version)) {
        buf_patch_i32(&job->response, job->body_at, delay_ms);
    }
    net_reply_frame(job->req, job->response, job->error); /* the job ends with its request */
    queries->running--;
    maybe_start_next(queries);
}

static void maybe_start_next(struct daemon_queries *queries)
{
    if (queries->running == THREADS || list_empty(&queries->waiting)) {
        return;
    }
    struct daemon_door *door = queries->door;
    struct job *job = LIST_ENTRY(queries->waiting.next, struct job, link);
    list_remove(&job->link);
    net_request_on_close(job->req, NULL, NULL);
    job->guard = door->guard;
    job->guard.authorizer = acl_authorizer_copy(door->guard.authorizer);
    job->guard.denied = keep_denial;
    job->guard.arg = job;
    job->query = query_of(door, job->type, job->req);
    job->query.guard = &job->guard;
    struct acl_request *request = &job->query.request;
    request->image = metadata_image_ref(request->image);
    /* The client may authenticate again meanwhile. */
    request->client.principal = arena_dup(&job->req->arena, request->client.principal);
    if (queries->threads == NULL) {
        queries->threads = net_work_queue_new(door->loop, "craft-query", THREADS);
    }
    queries->running++;
    net_work_on(queries->threads, run, on_done, job);
}

static void drop_waiting(void *arg)
{
    struct job *job = arg;
    list_remove(&job->link);
    net_request_close(job->req);
}

void daemon_queries_handle(struct daemon_queries *queries, const struct daemon_query_type *type,
                           struct net_request *req)
{
    if (type->plan(queries->door->arg, req) >= DAEMON_QUERY_LARGE_US) {
        struct job *job = ARENA_NEW(&req->arena, struct job);
        *job = (struct job){.queries = queries, .type = type, .req = req};
        list_add_tail(&queries->waiting, &job->link);
        net_request_on_close(req, drop_waiting, job);
        maybe_start_next(queries);
        return;
    }
    struct daemon_query query = query_of(queries->door, type, req);
    const void *response = authorize_and_build(type, &query);
    finish(queries->door, type, req, &query);
    net_reply(req, response);
}

void daemon_queries_init(struct daemon_queries *queries, struct daemon_door *door)
{
    *queries = (struct daemon_queries){.door = door};
    list_init(&queries->waiting);
}

void daemon_queries_stop(struct daemon_queries *queries)
{
    ASSERT(list_empty(&queries->waiting));
    net_work_queue_free(queries->threads);
    queries->threads = NULL;
}
