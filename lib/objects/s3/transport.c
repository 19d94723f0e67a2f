/* See transport.h. */
#include "objects/s3/transport.h"

#include <inttypes.h>
#include <pthread.h>

#include "base/mem.h"
#include "base/system.h"
#include "base/tcp.h"
#include "net/net.h"
#include "net/os/os.h"

enum {
    /* Less is no progress, so that a trickle cannot hold a call for ever. */
    PROGRESS_BYTES = 16 * 1024,
    BUFFER_BYTES = 256 * 1024,
    HEADERS_BYTES_MAX = 64 * 1024,
    CONNECTIONS_KEPT = 16,
    STATUS_REDIRECT = 300,
};

struct s3_transport {
    struct s3_transport_options options;
    const struct libcurl *curl;
    struct os_poll *poll;
    struct os_threads *thread;
    struct os_job job;
    bool is_started;

    pthread_mutex_t lock; /* protects the next two */
    struct list incoming;
    bool is_stopping;

    /* The thread's. */
    CURLM *multi;
    struct list active;
    struct list closed_sockets;
    int64_t timer_ms; /* libcurl's; INT64_MAX: not set */
};

/* A call while libcurl has it. */
struct s3_transfer {
    CURL *easy;
    struct curl_slist *headers;
    int64_t progress_ms;
    int64_t progress_bytes;
    char error[CURL_ERROR_SIZE];
};

struct watched_socket {
    struct s3_transport *transport;
    struct list node;
    int fd;
    struct os_watch read;
    struct os_watch write;
};

/* ---- libcurl's sockets and timer ---- */

static void act(struct s3_transport *t, int fd, int events)
{
    int running = 0;
    t->curl->multi_socket_action(t->multi, fd, events, &running);
}

static void on_readable(void *arg)
{
    const struct watched_socket *s = arg;
    act(s->transport, s->fd, CURL_CSELECT_IN);
}

static void on_writable(void *arg)
{
    const struct watched_socket *s = arg;
    act(s->transport, s->fd, CURL_CSELECT_OUT);
}

static int on_socket(CURL *easy, curl_socket_t fd, int what, void *arg, void *socket_arg)
{
    (void)easy;
    struct s3_transport *t = arg;
    struct watched_socket *s = socket_arg;
    if (s == NULL) {
        s = MEM_NEW(struct watched_socket);
        s->transport = t;
        s->fd = fd;
        os_watch_init(&s->read, t->poll, on_readable, s);
        os_watch_init(&s->write, t->poll, on_writable, s);
        t->curl->multi_assign(t->multi, fd, s);
    }
    os_watch_stop(&s->read);
    os_watch_stop(&s->write);
    if (what == CURL_POLL_IN || what == CURL_POLL_INOUT) {
        os_watch_start(&s->read, fd, OS_READ);
    }
    if (what == CURL_POLL_OUT || what == CURL_POLL_INOUT) {
        os_watch_start(&s->write, fd, OS_WRITE);
    }
    if (what == CURL_POLL_REMOVE) {
        list_add_tail(&t->closed_sockets, &s->node); /* one of its watches may be on the stack */
    }
    return 0;
}

static void free_closed_sockets(struct s3_transport *t)
{
    LIST_EACH(node, &t->closed_sockets)
    {
        mem_free(LIST_ENTRY(node, struct watched_socket, node));
    }
    list_init(&t->closed_sockets);
}

static int on_timer(CURLM *multi, long timeout_ms, void *arg)
{
    (void)multi;
    struct s3_transport *t = arg;
    t->timer_ms = timeout_ms < 0 ? INT64_MAX : os_now_ms(t->poll) + timeout_ms;
    return 0;
}

/* ---- the response ---- */

static size_t on_header(char *data, size_t size, size_t count, void *arg)
{
    struct s3_call *call = arg;
    size_t len = size * count;
    struct buf *headers = &call->response_headers;
    if (len >= strlen("HTTP/") && memcmp(data, "HTTP/", strlen("HTTP/")) == 0) {
        buf_reset(headers); /* those of 100 Continue, or of the proxy */
    }
    size_t kept = len;
    while (kept > 0 && (unsigned char)data[kept - 1] <= ' ') {
        kept--;
    }
    buf_put(headers, data, kept);
    buf_put_u8(headers, 0);
    return headers->len > HEADERS_BYTES_MAX ? 0 : len;
}

static size_t on_body(char *data, size_t size, size_t count, void *arg)
{
    struct s3_call *call = arg;
    size_t len = size * count;
    curl_off_t announced = -1;
    if (call->response.len == 0) {
        call->transport->curl->easy_getinfo(call->transfer->easy,
                                            CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &announced);
    }
    size_t needed = (size_t)max_i64(announced, (int64_t)len);
    if (needed > call->response_max - call->response.len) {
        objects_fail(call->outcome, ERR_IO, "the response is longer than the %zu bytes expected",
                     call->response_max);
        return 0;
    }
    (void)buf_room(&call->response, needed);
    buf_put(&call->response, data, len);
    return len;
}

static int on_progress(void *arg, curl_off_t down_total, curl_off_t down, curl_off_t up_total,
                       curl_off_t up)
{
    (void)down_total;
    (void)up_total;
    struct s3_call *call = arg;
    struct s3_transfer *transfer = call->transfer;
    if (down + up >= transfer->progress_bytes + PROGRESS_BYTES) {
        transfer->progress_bytes = down + up;
        transfer->progress_ms = os_now_ms(call->transport->poll);
        if (call->has_moved != NULL) {
            *call->has_moved = true;
        }
    }
    return 0;
}

/* ---- the end of a call ---- */

static void interpret(void *arg)
{
    struct s3_call *call = arg;
    if (call->outcome->error == ERR_NONE) {
        call->interpret(call);
    }
}

static void deliver(void *arg)
{
    struct s3_call *call = arg;
    call->done(call);
}

static void complete(struct s3_transport *t, struct s3_call *call)
{
    struct s3_transfer *transfer = call->transfer;
    if (transfer != NULL) {
        t->curl->multi_remove_handle(t->multi, transfer->easy);
        t->curl->easy_cleanup(transfer->easy);
        t->curl->slist_free_all(transfer->headers);
        mem_free(transfer);
        call->transfer = NULL;
    }
    list_remove(&call->node);
    net_work_on(t->options.completions, interpret, deliver, call);
}

static void note_result(const struct s3_transport *t, struct s3_call *call, CURLcode code)
{
    long status = 0;
    t->curl->easy_getinfo(call->transfer->easy, CURLINFO_RESPONSE_CODE, &status);
    call->status = (int)status;
    /* A server that refuses an upload may close the connection behind its response. */
    if (code == CURLE_OK || call->outcome->error != ERR_NONE ||
        (code == CURLE_SEND_ERROR && status >= STATUS_REDIRECT)) {
        return;
    }
    call->was_reset =
        code == CURLE_SEND_ERROR || code == CURLE_RECV_ERROR || code == CURLE_GOT_NOTHING;
    const char *text = libcurl_error_text(t->curl, code, call->transfer->error, call->proxy);
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE) {
        objects_fail(call->outcome, ERR_CONFIG,
                     "%s; check the endpoint's host name and craft.remote.s3.ca.file", text);
    } else {
        objects_fail(call->outcome, ERR_IO, "%s", text);
    }
}

static void complete_finished(struct s3_transport *t)
{
    int left = 0;
    for (const CURLMsg *message; (message = t->curl->multi_info_read(t->multi, &left)) != NULL;) {
        struct s3_call *call = NULL;
        t->curl->easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &call);
        note_result(t, call, message->data.result);
        complete(t, call);
    }
}

/* Returns when the next call will have stalled. */
static int64_t abort_unwanted(struct s3_transport *t, bool all)
{
    int64_t next_ms = INT64_MAX;
    LIST_EACH(node, &t->active)
    {
        struct s3_call *call = LIST_ENTRY(node, struct s3_call, node);
        int64_t stalled_ms = call->transfer->progress_ms + t->options.stall_ms;
        if (all || call->is_cancelled) {
            objects_fail(call->outcome, ERR_IO, "cancelled");
            complete(t, call);
        } else if (os_now_ms(t->poll) >= stalled_ms) {
            objects_fail(call->outcome, ERR_IO,
                         "no progress for %" PRId64 " ms (half of craft.remote.timeout.ms)",
                         t->options.stall_ms);
            complete(t, call);
        } else {
            next_ms = min_i64(next_ms, stalled_ms);
        }
    }
    return next_ms;
}

/* ---- the start of a call ---- */

#define SET(option, value) (void)t->curl->easy_setopt(call->transfer->easy, CURLOPT_##option, value)

static int on_new_socket(void *arg, curl_socket_t fd, curlsocktype purpose)
{
    (void)arg;
    (void)purpose;
    tcp_keep_alive(fd);
    return CURL_SOCKOPT_OK;
}

static void set_connection(const struct s3_transport *t, struct s3_call *call)
{
    SET(PROXY, call->proxy == NULL ? "" : call->proxy);
    SET(NOPROXY, "");
    SET(HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    SET(SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    if (t->options.ca_file != NULL) {
        SET(CAINFO, t->options.ca_file);
        SET(CAPATH, (const char *)NULL);
    }
    SET(NOSIGNAL, 1L);
    SET(SOCKOPTFUNCTION, on_new_socket);
    SET(BUFFERSIZE, (long)BUFFER_BYTES);
    SET(UPLOAD_BUFFERSIZE, (long)BUFFER_BYTES);
#if CURL_AT_LEAST_VERSION(7, 87, 0)
    SET(QUICK_EXIT, 1L); /* an aborted call does not wait for its name lookup */
#endif
}

static void set_request(const struct s3_transport *t, struct s3_call *call)
{
    struct s3_transfer *transfer = call->transfer;
    for (const char *const *header = call->headers; *header != NULL; header++) {
        transfer->headers = t->curl->slist_append(transfer->headers, *header);
        ASSERT(transfer->headers != NULL);
    }
    SET(URL, call->url);
    SET(CUSTOMREQUEST, call->method);
    SET(HTTPHEADER, transfer->headers);
    SET(USERAGENT, "craft");
    if (!slice_is_null(call->body)) {
        SET(POSTFIELDSIZE_LARGE, (curl_off_t)call->body.len);
        SET(POSTFIELDS, call->body.data);
    }
    SET(PRIVATE, call);
    SET(ERRORBUFFER, transfer->error);
    SET(HEADERFUNCTION, on_header);
    SET(HEADERDATA, call);
    SET(WRITEFUNCTION, on_body);
    SET(WRITEDATA, call);
    SET(XFERINFOFUNCTION, on_progress);
    SET(XFERINFODATA, call);
    SET(NOPROGRESS, 0L);
}

static void begin(struct s3_transport *t, struct s3_call *call, bool is_stopping)
{
    if (is_stopping || call->is_cancelled) {
        objects_fail(call->outcome, ERR_IO, "cancelled");
    } else if (call->outcome->error == ERR_NONE) {
        call->prepare(call);
    }
    if (call->outcome->error != ERR_NONE) {
        complete(t, call);
        return;
    }
    call->transfer = MEM_NEW(struct s3_transfer);
    call->transfer->easy = t->curl->easy_init();
    ASSERT(call->transfer->easy != NULL);
    call->transfer->progress_ms = os_now_ms(t->poll);
    set_connection(t, call);
    set_request(t, call);
    list_add_tail(&t->active, &call->node);
    CURLMcode code = t->curl->multi_add_handle(t->multi, call->transfer->easy);
    ASSERT(code == CURLM_OK);
}

/* One at a time, as preparing an upload takes long enough to hold up the others. */
static struct s3_call *take_incoming(struct s3_transport *t, bool *is_stopping)
{
    struct s3_call *call = NULL;
    pthread_mutex_lock(&t->lock);
    if (!list_empty(&t->incoming)) {
        call = LIST_ENTRY(t->incoming.next, struct s3_call, node);
        list_remove(&call->node);
    }
    *is_stopping = t->is_stopping;
    pthread_mutex_unlock(&t->lock);
    return call;
}

/* ---- the thread ---- */

static void run(void *arg)
{
    struct s3_transport *t = arg;
    if (t->options.is_background) {
        system_lower_thread_priority();
    }
    t->multi = t->curl->multi_init();
    ASSERT(t->multi != NULL);
    t->curl->multi_setopt(t->multi, CURLMOPT_SOCKETFUNCTION, on_socket);
    t->curl->multi_setopt(t->multi, CURLMOPT_SOCKETDATA, t);
    t->curl->multi_setopt(t->multi, CURLMOPT_TIMERFUNCTION, on_timer);
    t->curl->multi_setopt(t->multi, CURLMOPT_TIMERDATA, t);
    t->curl->multi_setopt(t->multi, CURLMOPT_MAXCONNECTS, (long)CONNECTIONS_KEPT);
    for (;;) {
        if (os_now_ms(t->poll) >= t->timer_ms) {
            t->timer_ms = INT64_MAX;
            act(t, CURL_SOCKET_TIMEOUT, 0);
        }
        complete_finished(t);
        bool is_stopping = false;
        struct s3_call *call = take_incoming(t, &is_stopping);
        int64_t stall_ms = abort_unwanted(t, is_stopping);
        if (call != NULL) {
            begin(t, call, is_stopping);
        } else if (is_stopping) {
            break;
        }
        free_closed_sockets(t);
        os_poll_alarm(t->poll, min_i64(stall_ms, t->timer_ms));
        os_poll_wait(t->poll, call == NULL);
    }
    t->curl->multi_cleanup(t->multi);
    free_closed_sockets(t);
}

/* ---- the main loop's side ---- */

struct s3_transport *s3_transport_new(const struct s3_transport_options *options)
{
    struct s3_transport *t = MEM_NEW(struct s3_transport);
    t->options = *options;
    t->curl = options->curl;
    t->poll = os_poll_new(NULL, NULL);
    t->thread = os_threads_new(t->poll, "s3", 1);
    t->job = (struct os_job){.fn = run, .arg = t};
    t->timer_ms = INT64_MAX;
    pthread_mutex_init(&t->lock, NULL);
    list_init(&t->incoming);
    list_init(&t->active);
    list_init(&t->closed_sockets);
    return t;
}

void s3_transport_free(struct s3_transport *t)
{
    pthread_mutex_lock(&t->lock);
    t->is_stopping = true;
    pthread_mutex_unlock(&t->lock);
    os_poll_wake(t->poll);
    os_threads_free(t->thread);
    os_poll_free(t->poll);
    pthread_mutex_destroy(&t->lock);
    mem_free(t);
}

void s3_transport_send(struct s3_transport *t, struct s3_call *call)
{
    call->transport = t;
    int refused = 0;
    t->is_started = t->is_started || os_threads_run(t->thread, &t->job, &refused);
    if (!t->is_started) {
        objects_fail(call->outcome, ERR_IO, "cannot start a thread: %s", strerror(refused));
        net_work_on(t->options.completions, interpret, deliver, call);
        return;
    }
    pthread_mutex_lock(&t->lock);
    list_add_tail(&t->incoming, &call->node);
    pthread_mutex_unlock(&t->lock);
    os_poll_wake(t->poll);
}

void s3_transport_cancel(struct s3_call *call)
{
    call->is_cancelled = true;
    os_poll_wake(call->transport->poll);
}
