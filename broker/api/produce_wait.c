/* See produce_wait.h. */
#include "broker/api/produce_wait.h"

#include "base/mem.h"
#include "broker/clients/client.h"
#include "broker/clients/window.h"
#include "broker/replica/replicas.h"
#include "net/server/pipeline.h"

/* From when the creation of a log began, so a slow disk holds up a connection only once. */
enum { NEW_LOG_WAIT_MS = 2000 };

/* The waiting requests of a connection, in broker->produce_queues. Only the first has been looked
 * at. */
struct produce_queue {
    struct broker *broker;
    struct net_conn *conn;   /* the key */
    struct list requests;    /* struct produce_wait */
    bool is_advancing;       /* advance() is at work on it */
    struct replica_wait log; /* if the first waits for one */
    int held;                /* if not 0, all of them wait for the rest of their window */
    struct net_timer timer;  /* ends either wait */
};

static void on_timer(void *arg);

static void on_log_woken(struct replica_wait *wait)
{
    net_timer_set(&container_of(wait, struct produce_queue, log)->timer, 0);
}

static void on_log_noted(struct replica_wait *wait)
{
    (void)wait;
}

static struct produce_queue *queue_of(struct produce_wait *wait)
{
    if (wait->queue == NULL) {
        struct produce_queue *queue = wait->queue = MEM_NEW(struct produce_queue);
        queue->broker = wait->broker;
        queue->conn = wait->req->conn;
        queue->log = (struct replica_wait){.wake = on_log_woken, .note = on_log_noted};
        list_init(&queue->log.node);
        list_init(&queue->requests);
        net_timer_init(&queue->timer, wait->broker->loop, on_timer, queue);
        map_put(&wait->broker->produce_queues, MAP_KEY(queue->conn), queue);
    }
    return wait->queue;
}

static void free_if_empty(struct produce_queue *queue)
{
    struct map *queues = &queue->broker->produce_queues;
    if (queue->is_advancing || !list_empty(&queue->requests)) {
        return;
    }
    list_remove(&queue->log.node);
    net_timer_stop(&queue->timer);
    map_remove(queues, MAP_KEY(queue->conn));
    mem_free(queue);
    if (queues->count == 0) {
        map_fini(queues);
    }
}

static struct produce_wait *first_of(const struct produce_queue *queue)
{
    return LIST_ENTRY(queue->requests.next, struct produce_wait, node);
}

/* How long a request still waits for this partition's log; at most 0: not at all. */
static int64_t wait_left_ms(const struct replica *r)
{
    int64_t since_ms = replica_log_created_since_ms(r);
    const struct metadata_partition *p = since_ms < 0 ? NULL : replica_in_image(r);
    bool will_lead = p != NULL && p->leader == r->broker->id;
    return will_lead ? since_ms + NEW_LOG_WAIT_MS - net_now_ms(r->broker->loop) : 0;
}

/* True: it has begun to wait for a log. */
static bool awaits_log(struct produce_wait *wait)
{
    const struct wire_produce_request *request = wait->req->body;
    if (!broker_replicas_create_logs(wait->broker)) {
        return false;
    }
    for (int32_t t = 0; t < request->topic_data_count; t++) {
        const struct wire_produce_request_topic_data *topic = &request->topic_data[t];
        for (int32_t i = 0; i < topic->partition_data_count; i++) {
            struct replica *r = NULL;
            enum err e = produce_find_replica(wait->broker, wait->req, topic,
                                              topic->partition_data[i].index, &r);
            int64_t left_ms = e == ERR_NONE || r == NULL ? 0 : wait_left_ms(r);
            if (left_ms > 0) {
                struct produce_queue *queue = queue_of(wait);
                replica_wait_data(r, &queue->log, false);
                net_timer_set(&queue->timer, left_ms);
                return true;
            }
        }
    }
    return false;
}

static bool must_wait(struct produce_wait *wait)
{
    return awaits_log(wait) || (wait->txn != NULL && produce_txn_ask(wait->txn));
}

/* Lets the first request go on, and those behind it up to one that must wait. Each may end its
 * request, and with that the connection and the others. */
static void advance(struct produce_queue *queue)
{
    queue->is_advancing = true;
    do {
        struct produce_wait *wait = first_of(queue);
        list_remove(&wait->node);
        net_request_on_close(wait->req, NULL, NULL);
        wait->ready(wait);
    } while (!list_empty(&queue->requests) && !must_wait(first_of(queue)));
    queue->is_advancing = false;
    free_if_empty(queue);
}

static void end_wait(struct produce_queue *queue)
{
    queue->held = 0;
    net_timer_stop(&queue->timer);
    list_remove(&queue->log.node);
    if (!must_wait(first_of(queue))) {
        advance(queue);
    }
}

static void on_timer(void *arg)
{
    struct produce_queue *queue = arg;
    if (queue->held > 0) {
        producer_window_note_miss(broker_client_window(queue->broker, queue->conn, true),
                                  net_now_ms(queue->broker->loop));
    }
    end_wait(queue);
}

static void on_coordinator_response(void *wait)
{
    advance(((struct produce_wait *)wait)->queue);
}

/* Called for the whole queue, in its order. With acks=0 a producer may close right after sending,
 * so batches outside a transaction still go to the logs that are there. */
static void on_gone(void *arg)
{
    struct produce_wait *wait = arg;
    list_remove(&wait->node);
    free_if_empty(wait->queue);
    if (wait->txn == NULL) {
        wait->ready(wait);
    } else {
        produce_txn_cancel(wait->txn);
        net_request_close(wait->req);
    }
}

static int open_requests(const struct net_conn *conn)
{
    return net_conn_open_requests(conn, PRODUCER_WINDOW_MAX + 1);
}

/* True: the new request is held, and so are those in its queue. */
static bool maybe_hold(struct produce_wait *wait)
{
    struct net_conn *conn = wait->req->conn;
    int held = wait->queue == NULL ? 1 : wait->queue->held + 1;
    struct producer_window *window = broker_client_window(wait->broker, conn, false);
    if (window == NULL || (wait->queue != NULL && wait->queue->held == 0)) {
        return false;
    }
    int open = open_requests(conn);
    if (!producer_window_holds(window, open, held, net_now_ms(wait->broker->loop))) {
        return false;
    }
    queue_of(wait)->held = held;
    if (held == 1) {
        log_debug(wait->broker->log, "produce", "requests are held", "window=%d transactional=%d",
                  window->size, wait->txn != NULL);
        net_timer_set(&wait->queue->timer, producer_window_hold_ms(window, open, held));
    }
    return true;
}

void produce_wait_begin(struct produce_wait *wait)
{
    struct net_request *req = wait->req;
    wait->bytes = req->frame.len;
    wait->txn = produce_txn_new(wait->broker, req, on_coordinator_response, wait);
    wait->queue = map_get(&wait->broker->produce_queues, MAP_KEY(req->conn));
    bool is_held = maybe_hold(wait);
    if (wait->queue == NULL && !must_wait(wait)) {
        wait->ready(wait);
        return;
    }
    list_add_tail(&queue_of(wait)->requests, &wait->node);
    net_request_on_close(req, on_gone, wait);
    if (!is_held && wait->queue->held > 0) {
        end_wait(wait->queue);
    }
}

void produce_wait_end(const struct produce_wait *wait, int64_t sync_ms)
{
    struct broker *broker = wait->broker;
    struct net_conn *conn = wait->req->conn;
    if (net_request_cancelled(wait->req)) {
        return;
    }
    int open = open_requests(conn);
    sync_ms = wait->bytes > PRODUCER_WINDOW_REQUEST_BYTES_MAX ? 0 : sync_ms;
    struct producer_window *window = broker_client_window(broker, conn, sync_ms > 0 && open > 1);
    if (window == NULL) {
        return;
    }
    producer_window_note_response(window, open, sync_ms, net_now_ms(broker->loop));
    struct produce_queue *queue = map_get(&broker->produce_queues, MAP_KEY(conn));
    if (queue != NULL && queue->held > 0 && queue->held == open - 1) {
        net_timer_set(&queue->timer, producer_window_hold_ms(window, open - 1, queue->held));
    }
}
