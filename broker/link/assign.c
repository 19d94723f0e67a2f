/* Assignments batched into one request at a time. */
#include "broker/link/assign.h"

#include "base/mem.h"
#include "broker/link/channel.h"
#include "broker/replica/move/move.h"
#include "broker/replica/replica_place.h"
#include "broker/replica/replicas.h"
#include "proto/kafka/wire.h"

enum {
    ASSIGN_VERSION = 0,
    ASSIGN_TIMEOUT_MS = 5000,
    ASSIGN_RETRY_MS = 100,  /* after an error that time mends */
    ASSIGN_BATCH_MAX = 2000 /* replicas in a request */
};

#define DIRECTORY struct wire_assign_replicas_to_dirs_request_directories
#define TOPIC struct wire_assign_replicas_to_dirs_request_directories_topics
#define PARTITION struct wire_assign_replicas_to_dirs_request_directories_topics_partitions

/* A replica of the request in flight; looked up again when the answer comes. */
struct assign_sent {
    struct uuid topic_id;
    int32_t index;
};

struct broker_assign {
    struct broker *broker;
    struct list queue; /* struct replica.assign.node */
    bool flush_deferred;
    bool held;
    bool in_flight;
    struct assign_sent sent[ASSIGN_BATCH_MAX];
    int sent_count;
    struct net_timer retry_timer;
    net_fn *when_online; /* or NULL */
    void *when_online_arg;
};

static void flush(void *arg);

/* Is a queued replica in a directory that is offline, as far as the controller knows? */
static bool has_offline(const struct broker_assign *assign)
{
    const struct metadata_broker *self = metadata_broker(assign->broker->image, assign->broker->id);
    LIST_EACH(node, &assign->queue)
    {
        const struct replica *r = LIST_ENTRY(node, struct replica, assign.node);
        if (self != NULL && !metadata_broker_dir_online(self, replica_assigned_dir(r))) {
            return true;
        }
    }
    return false;
}

static void end_wait_if_online(struct broker_assign *assign)
{
    net_fn *done = assign->when_online;
    if (done != NULL && (assign->held || (!assign->in_flight && !has_offline(assign)))) {
        assign->when_online = NULL;
        done(assign->when_online_arg);
    }
}

void broker_assign_when_online(struct broker_assign *assign, net_fn *done, void *arg)
{
    assign->when_online = done;
    assign->when_online_arg = arg;
    end_wait_if_online(assign);
}

static void want_flush(struct broker_assign *assign)
{
    if (!assign->flush_deferred && !assign->in_flight && !net_timer_is_set(&assign->retry_timer) &&
        !list_empty(&assign->queue)) {
        assign->flush_deferred = true;
        net_defer(assign->broker->loop, flush, assign);
    }
}

void broker_assign_hold(struct broker_assign *assign, bool held)
{
    assign->held = held;
    want_flush(assign);
}

static void retry_now(void *arg)
{
    want_flush(arg);
    end_wait_if_online(arg);
}

/* Also of a replica on a failed disk: the controller counts on it as long as it believes it to be
 * on another, as near the end of a move. But of an only replica that copy is all that is left, and
 * at the next start it becomes the log if the metadata name it (replica_moves_find()). */
static bool is_to_be_told(const struct replica *r)
{
    bool has_failed = r->dir != NULL && !r->dir->online && r->part.state.replicas_count > 1;
    return (replica_is_online(r) || has_failed) &&
           !replica_is_assigned_to(r, replica_move_wanted_dir(r));
}

void broker_assign_check(struct replica *r)
{
    struct broker_assign *assign = r->broker->assign;
    if (!is_to_be_told(r)) {
        list_remove(&r->assign.node);
        return;
    }
    if (list_empty(&r->assign.node)) {
        list_add_tail(&assign->queue, &r->assign.node);
    }
    want_flush(assign);
}

void broker_assign_forget(struct replica *r)
{
    list_remove(&r->assign.node);
}

/* ---- the answer ---- */

static bool not_controller(const void *response)
{
    return ((const struct wire_assign_replicas_to_dirs_response *)response)->error_code ==
           ERR_NOT_CONTROLLER;
}

/* The metadata tell what became of it; only what was not even looked at is asked again. */
static void on_answer(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct broker_assign *assign = arg;
    const struct wire_assign_replicas_to_dirs_response *answer = response;
    assign->in_flight = false;
    if (e == ERR_NONE) {
        e = (enum err)answer->error_code;
    }
    for (int i = 0; i < assign->sent_count; i++) {
        struct replica *r =
            broker_replica(assign->broker, assign->sent[i].topic_id, assign->sent[i].index);
        if (r != NULL && e == ERR_NONE) {
            r->assign.answered = true;
            replica_move_changed(r);
        } else if (r != NULL && list_empty(&r->assign.node)) {
            list_add_tail(&assign->queue, &r->assign.node);
        }
    }
    if (e != ERR_NONE) {
        log_debug(assign->broker->log, "assign", "not assigned", "replicas=%d error=%s",
                  assign->sent_count, err_name(e));
        net_timer_set(&assign->retry_timer, ASSIGN_RETRY_MS);
    }
    assign->sent_count = 0;
    want_flush(assign);
    end_wait_if_online(assign);
}

/* ---- the request ---- */

static DIRECTORY *directory_of(struct wire_assign_replicas_to_dirs_request *request, struct uuid id,
                               struct arena *arena)
{
    for (int32_t i = 0; i < request->directories_count; i++) {
        if (uuid_eq(request->directories[i].id, id)) {
            return &request->directories[i];
        }
    }
    DIRECTORY *directory = &request->directories[request->directories_count++];
    directory->id = id;
    directory->topics = ARENA_ARRAY(arena, ASSIGN_BATCH_MAX, TOPIC);
    return directory;
}

/* One `topics` entry a partition, which is what the protocol allows and what keeps this simple. */
static void fill_request(struct broker_assign *assign, struct arena *arena,
                         struct wire_assign_replicas_to_dirs_request *request)
{
    wire_init(wire_request(WIRE_API_ASSIGN_REPLICAS_TO_DIRS), request);
    request->broker_id = assign->broker->id;
    request->broker_epoch = assign->broker->epoch;
    request->directories = ARENA_ARRAY(arena, assign->broker->dirs->count, DIRECTORY);
    while (!list_empty(&assign->queue) && assign->sent_count < ASSIGN_BATCH_MAX) {
        struct replica *r = LIST_ENTRY(assign->queue.next, struct replica, assign.node);
        list_remove(&r->assign.node);
        if (!is_to_be_told(r)) {
            continue;
        }
        struct uuid wanted = r->assign.sent = replica_move_wanted_dir(r);
        r->assign.answered = false;
        DIRECTORY *directory = directory_of(request, wanted, arena);
        TOPIC *topic = &directory->topics[directory->topics_count++];
        topic->topic_id = r->topic_id;
        topic->partitions = ARENA_NEW(arena, PARTITION);
        topic->partitions_count = 1;
        topic->partitions[0].partition_index = r->index;
        topic->partitions[0].moved = r->assign.moved;
        assign->sent[assign->sent_count++] = (struct assign_sent){r->topic_id, r->index};
        log_debug(assign->broker->log, "assign", "telling", "partition=%s-%d dir=%s", r->topic,
                  r->index, uuid_text(wanted).text);
    }
}

static void flush(void *arg)
{
    struct broker_assign *assign = arg;
    assign->flush_deferred = false;
    if (assign->held || assign->in_flight || assign->broker->epoch < 0) {
        return;
    }
    ASSERT(assign->sent_count == 0);
    struct arena arena = {0};
    struct wire_assign_replicas_to_dirs_request request;
    fill_request(assign, &arena, &request);
    if (assign->sent_count > 0) {
        assign->in_flight = true;
        struct broker_channel_call call = {.line = BROKER_CHANNEL_REQUESTS,
                                           .api = WIRE_API_ASSIGN_REPLICAS_TO_DIRS,
                                           .version = ASSIGN_VERSION,
                                           .request = &request,
                                           .timeout_ms = ASSIGN_TIMEOUT_MS,
                                           .not_controller = not_controller,
                                           .done = on_answer,
                                           .arg = assign};
        broker_channel_send(assign->broker->channel, &call);
    }
    arena_fini(&arena);
    end_wait_if_online(assign);
}

/* ---- life ---- */

struct broker_assign *broker_assign_new(struct broker *broker)
{
    struct broker_assign *assign = MEM_NEW(struct broker_assign);
    assign->broker = broker;
    list_init(&assign->queue);
    net_timer_init(&assign->retry_timer, broker->loop, retry_now, assign);
    return assign;
}

void broker_assign_free(struct broker_assign *assign)
{
    if (assign == NULL) {
        return;
    }
    if (assign->in_flight) {
        broker_channel_cancel(assign->broker->channel, assign);
    }
    while (!list_empty(&assign->queue)) {
        list_remove(assign->queue.next);
    }
    net_timer_stop(&assign->retry_timer);
    net_undefer(assign->broker->loop, flush, assign);
    mem_free(assign);
}
