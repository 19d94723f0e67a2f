/* See remote.h. */
#include "broker/link/remote.h"

#include "base/mem.h"
#include "broker/link/channel.h"
#include "proto/kafka/messages.h"

enum {
    REQUEST_TIMEOUT_MS = 5000,
    RETRY_MS = 100,
    BATCH_MAX = 1000, /* partitions in a request: bounds it and the controller's operation */
};

struct broker_remote {
    struct broker *broker;
    struct list queued; /* struct broker_remote_commit.node */
    struct list sent;
    int64_t copied_up_to_ms;
    int64_t metadata_offset; /* of the image when that was reported */
    bool report_pending;
    bool in_flight;
    enum err last_error; /* of a whole request; each kind is logged once in a row */
    struct net_timer timer;
};

static void send_after(struct broker_remote *remote, int64_t delay_ms)
{
    bool has_work = remote->report_pending || !list_empty(&remote->queued);
    if (has_work && !remote->in_flight && !net_timer_is_set(&remote->timer)) {
        net_timer_set(&remote->timer, delay_ms);
    }
}

static struct broker_remote_commit *take_first(struct list *list)
{
    struct broker_remote_commit *commit = LIST_ENTRY(list->next, struct broker_remote_commit, node);
    list_remove(&commit->node);
    return commit;
}

/* ---- the response ---- */

static void retry(struct broker_remote *remote, enum err e)
{
    if (e != remote->last_error) {
        log_warn(remote->broker->log, "tiered", "cannot commit to the controller; retrying",
                 "error=%s", err_name(e));
    }
    while (!list_empty(&remote->sent)) {
        list_add_tail(&remote->queued, &take_first(&remote->sent)->node);
    }
    remote->report_pending = true;
}

static void finish(struct broker_remote *remote, const struct wire_commit_remote_response *response)
{
    while (!list_empty(&remote->sent)) {
        struct broker_remote_commit *commit = take_first(&remote->sent);
        if (commit->position >= response->partitions_count) {
            commit->done(commit, ERR_UNKNOWN_SERVER_ERROR);
            continue;
        }
        const struct wire_commit_remote_response_partitions *result =
            &response->partitions[commit->position];
        if (result->error_code == ERR_INVALID_REQUEST) {
            log_warn(remote->broker->log, "tiered", "the controller refused a pointer",
                     "topic_id=%s partition=%d reason=\"%.*s\"", uuid_text(commit->topic_id).text,
                     commit->index, SLICE_ARG(result->error_message));
        }
        commit->done(commit, (enum err)result->error_code);
    }
}

static void on_response(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct broker_remote *remote = arg;
    const struct wire_commit_remote_response *response = body;
    e = e == ERR_NONE ? (enum err)response->error_code : e;
    if (e == ERR_NONE) {
        finish(remote, response);
    } else {
        retry(remote, e);
    }
    remote->last_error = e;
    remote->in_flight = false;
    send_after(remote, e == ERR_NONE ? 0 : RETRY_MS);
}

static bool not_controller(const void *response)
{
    return ((const struct wire_commit_remote_response *)response)->error_code == ERR_NOT_CONTROLLER;
}

/* ---- the request ---- */

static struct wire_commit_remote_request_partitions
partition_of(const struct broker_remote_commit *commit)
{
    const struct metadata_remote *pointer = &commit->pointer;
    return (struct wire_commit_remote_request_partitions){
        .topic_id = commit->topic_id,
        .partition_index = commit->index,
        .leader_epoch = commit->leader_epoch,
        .version = pointer->version,
        .manifest_generation = pointer->manifest.generation,
        .manifest_leader_epoch = pointer->manifest.leader_epoch,
        .manifest_random = (int64_t)pointer->manifest.random,
        .start_offset = pointer->start_offset,
        .end_offset = pointer->end_offset,
        .end_epoch = pointer->end_epoch,
        .cleaned_offset = pointer->cleaned_offset,
        .bytes = pointer->bytes,
        .segments = pointer->segments,
    };
}

static void send_request(void *arg)
{
    struct broker_remote *remote = arg;
    struct broker *broker = remote->broker;
    if (broker->epoch < 0) {
        send_after(remote, RETRY_MS);
        return;
    }
    struct wire_commit_remote_request request = {
        .broker_id = broker->id,
        .broker_epoch = broker->epoch,
        .copied_up_to_ms = remote->copied_up_to_ms,
        .metadata_offset = remote->metadata_offset,
        .partitions = mem_zalloc(BATCH_MAX, sizeof request.partitions[0]),
    };
    while (!list_empty(&remote->queued) && request.partitions_count < BATCH_MAX) {
        struct broker_remote_commit *commit = take_first(&remote->queued);
        commit->position = request.partitions_count++;
        request.partitions[commit->position] = partition_of(commit);
        list_add_tail(&remote->sent, &commit->node);
    }
    remote->report_pending = false;
    remote->in_flight = true;
    broker_channel_send(broker->channel,
                        &(struct broker_channel_call){.line = BROKER_CHANNEL_REQUESTS,
                                                      .api = WIRE_API_COMMIT_REMOTE,
                                                      .request = &request,
                                                      .timeout_ms = REQUEST_TIMEOUT_MS,
                                                      .not_controller = not_controller,
                                                      .done = on_response,
                                                      .arg = remote});
    mem_free(request.partitions);
}

/* ---- the interface ---- */

struct broker_remote *broker_remote_new(struct broker *broker)
{
    struct broker_remote *remote = MEM_NEW(struct broker_remote);
    remote->broker = broker;
    remote->copied_up_to_ms = -1;
    remote->metadata_offset = -1;
    list_init(&remote->queued);
    list_init(&remote->sent);
    net_timer_init(&remote->timer, broker->loop, send_request, remote);
    return remote;
}

void broker_remote_free(struct broker_remote *remote)
{
    if (remote == NULL) {
        return;
    }
    if (remote->in_flight) {
        broker_channel_cancel(remote->broker->channel, remote);
    }
    while (!list_empty(&remote->queued)) {
        list_remove(remote->queued.next);
    }
    while (!list_empty(&remote->sent)) {
        list_remove(remote->sent.next);
    }
    net_timer_stop(&remote->timer);
    mem_free(remote);
}

void broker_remote_commit(struct broker_remote *remote, struct broker_remote_commit *commit)
{
    ASSERT(list_empty(&commit->node));
    list_add_tail(&remote->queued, &commit->node);
    send_after(remote, 0);
}

void broker_remote_cancel(struct broker_remote_commit *commit)
{
    list_remove(&commit->node);
}

void broker_remote_report(struct broker_remote *remote, int64_t copied_up_to_ms)
{
    remote->copied_up_to_ms = copied_up_to_ms;
    remote->metadata_offset = metadata_image_offset(remote->broker->image);
    remote->report_pending = true;
    send_after(remote, 0);
}
