/* Assignments batched into one request at a time. */
#include "broker/link/assign.h"

#include "base/mem.h"
#include "broker/link/outbox.h"
#include "broker/replica/move/move.h"
#include "broker/replica/replica_place.h"
#include "broker/replica/replicas.h"
#include "proto/kafka/wire.h"

#define DIRECTORY struct wire_assign_replicas_to_dirs_request_directories
#define TOPIC struct wire_assign_replicas_to_dirs_request_directories_topics
#define PARTITION struct wire_assign_replicas_to_dirs_request_directories_topics_partitions

struct broker_assign {
    struct broker *broker;
    struct outbox *outbox; /* struct replica.assign.item */
    bool held;
    bool in_flight;
    net_fn *when_online; /* or NULL */
    void *when_online_arg;
    struct net_timer recheck; /* of that wait, when a replica has left the outbox unsent */
};

/* Is a queued replica in a directory that is offline, as far as the controller knows? */
static bool has_offline(const struct broker_assign *assign)
{
    const struct metadata_broker *self = metadata_broker(assign->broker->image, assign->broker->id);
    size_t at = 0;
    for (const struct replica *r; (r = broker_replicas_next(assign->broker, &at)) != NULL;) {
        if (self != NULL && !outbox_item_is_idle(&r->assign.item) &&
            !metadata_broker_dir_online(self, replica_assigned_dir(r))) {
            return true;
        }
    }
    return false;
}

static void end_wait_if_online(void *arg)
{
    struct broker_assign *assign = arg;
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

void broker_assign_hold(struct broker_assign *assign, bool held)
{
    assign->held = held;
    outbox_hold(assign->outbox, held);
}

/* Also of a replica on a failed disk: the controller counts on it as long as it believes it to be
 * on another, as near the end of a move. But of an only replica that copy is all that is left, and
 * at the next start it becomes the log if the metadata name it (broker/replica/copies.h). */
static bool is_to_be_told(const struct replica *r)
{
    bool has_failed = r->dir != NULL && !r->dir->online && r->part.state.replicas_count > 1;
    return (replica_is_online(r) || has_failed) &&
           !replica_is_assigned_to(r, replica_move_wanted_dir(r));
}

void broker_assign_check(struct replica *r)
{
    if (is_to_be_told(r)) {
        outbox_add(r->broker->assign->outbox, &r->assign.item);
    } else {
        broker_assign_forget(r);
    }
}

void broker_assign_forget(struct replica *r)
{
    if (!outbox_item_is_idle(&r->assign.item)) {
        outbox_remove(&r->assign.item);
        net_timer_set(&r->broker->assign->recheck, 0);
    }
}

/* ---- the answer ---- */

static void apply_to_replica(struct broker_assign *assign, const TOPIC *sent, enum err e)
{
    struct replica *r =
        broker_replica(assign->broker, sent->topic_id, sent->partitions[0].partition_index);
    if (r != NULL && e == ERR_NONE) {
        r->assign.answered = true;
        replica_move_changed(r);
    } else if (r != NULL) {
        outbox_retry(assign->outbox, &r->assign.item);
    }
}

/* The metadata tell what became of it; only what was not even looked at is asked again. */
static void apply(void *owner, struct outbox_batch *batch, enum err e, const void *response)
{
    struct broker_assign *assign = owner;
    const struct wire_assign_replicas_to_dirs_request *request = batch->request;
    const struct wire_assign_replicas_to_dirs_response *answer = response;
    assign->in_flight = false;
    if (e == ERR_NONE) {
        e = (enum err)answer->error_code;
    }
    for (int32_t d = 0; d < request->directories_count; d++) {
        for (int32_t t = 0; t < request->directories[d].topics_count; t++) {
            apply_to_replica(assign, &request->directories[d].topics[t], e);
        }
    }
    if (e != ERR_NONE) {
        log_debug(assign->broker->log, "assign", "not assigned", "replicas=%d error=%s",
                  batch->count, err_name(e));
    }
    end_wait_if_online(assign);
}

/* ---- the request ---- */

static DIRECTORY *directory_of(struct wire_assign_replicas_to_dirs_request *request, struct uuid id,
                               struct outbox_batch *batch)
{
    for (int32_t i = 0; i < request->directories_count; i++) {
        if (uuid_eq(request->directories[i].id, id)) {
            return &request->directories[i];
        }
    }
    DIRECTORY *directory = &request->directories[request->directories_count++];
    directory->id = id;
    directory->topics = ARENA_ARRAY(&batch->arena, (size_t)batch->capacity, TOPIC);
    return directory;
}

/* One `topics` entry a partition, which is what the protocol allows and what keeps this simple. */
static const void *build(void *owner, struct outbox_batch *batch)
{
    struct broker_assign *assign = owner;
    struct arena *arena = &batch->arena;
    struct wire_assign_replicas_to_dirs_request *request =
        wire_new(wire_request(batch->api), arena);
    request->broker_id = assign->broker->id;
    request->broker_epoch = assign->broker->epoch;
    request->directories = ARENA_ARRAY(arena, assign->broker->dirs->count, DIRECTORY);
    for (struct outbox_item *item; (item = outbox_next(batch)) != NULL;) {
        struct replica *r = container_of(item, struct replica, assign.item);
        if (!is_to_be_told(r)) {
            broker_assign_forget(r);
            continue;
        }
        outbox_take(batch, item);
        struct uuid wanted = r->assign.sent = replica_move_wanted_dir(r);
        r->assign.answered = false;
        DIRECTORY *directory = directory_of(request, wanted, batch);
        TOPIC *topic = &directory->topics[directory->topics_count++];
        topic->topic_id = r->topic_id;
        topic->partitions = ARENA_NEW(arena, PARTITION);
        topic->partitions_count = 1;
        topic->partitions[0].partition_index = r->index;
        topic->partitions[0].moved = r->assign.moved;
        log_debug(assign->broker->log, "assign", "telling", "partition=%s-%d dir=%s", r->topic,
                  r->index, uuid_text(wanted).text);
    }
    assign->in_flight = batch->count > 0;
    return request;
}

static const struct outbox_type assign_replicas = {
    .api = WIRE_API_ASSIGN_REPLICAS_TO_DIRS,
    .timeout_ms = 5000,
    .backoff_max_ms = 100,
    .batch_max = 2000,
    .in_flight_max = 1,
    .idle_in_flight = true,
    .build = build,
    .apply = apply,
};

/* ---- life ---- */

struct broker_assign *broker_assign_new(struct broker *broker)
{
    struct broker_assign *assign = MEM_NEW(struct broker_assign);
    assign->broker = broker;
    assign->outbox = outbox_new(broker, NULL, &assign_replicas, assign);
    net_timer_init(&assign->recheck, broker->loop, end_wait_if_online, assign);
    return assign;
}

void broker_assign_free(struct broker_assign *assign)
{
    if (assign == NULL) {
        return;
    }
    outbox_free(assign->outbox);
    net_timer_stop(&assign->recheck);
    mem_free(assign);
}
