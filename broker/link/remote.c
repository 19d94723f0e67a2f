/* See remote.h. */
#include "broker/link/remote.h"

#include "base/mem.h"
#include "broker/link/outbox.h"
#include "metadata/retention.h"
#include "proto/kafka/messages.h"

struct broker_remote {
    struct broker *broker;
    struct outbox *outbox;     /* struct broker_remote_commit.item, and `report` */
    struct outbox_item report; /* causes a request; every request carries the three fields below */
    int64_t copied_up_to_ms;
    int64_t metadata_offset; /* of the image when that was reported */
    int64_t offsets_taken_ms;
    enum err last_error; /* of a whole request; each kind is logged once in a row */
};

/* ---- the response ---- */

static void finish(struct broker_remote *remote, struct outbox_batch *batch,
                   const struct wire_commit_remote_response *response)
{
    for (struct outbox_item *item; (item = outbox_pop(batch)) != NULL;) {
        struct broker_remote_commit *commit = container_of(item, struct broker_remote_commit, item);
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

static void apply(void *owner, struct outbox_batch *batch, enum err e, const void *body)
{
    struct broker_remote *remote = owner;
    const struct wire_commit_remote_response *response = body;
    e = e == ERR_NONE ? (enum err)response->error_code : e;
    if (e != ERR_NONE && e != remote->last_error) {
        log_warn(remote->broker->log, "tiered", "cannot commit to the controller; retrying",
                 "error=%s", err_name(e));
    }
    remote->last_error = e;
    if (e == ERR_NONE) {
        finish(remote, batch, response);
    } else {
        outbox_retry(remote->outbox, &remote->report);
    }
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
        .damage_from = pointer->damage.from,
        .damage_to = pointer->damage.to,
        .damage_corrupt = pointer->damage.corrupt,
        .repairs = pointer->repairs,
    };
}

static void add_retention(const struct broker *broker, struct arena *arena,
                          struct wire_commit_remote_request *request)
{
    struct settings_view view = broker_settings_view(broker);
    request->retention =
        arena_array(arena, METADATA_RETENTION_SETTINGS, sizeof *request->retention);
    request->retention_count = METADATA_RETENTION_SETTINGS;
    for (int i = 0; i < METADATA_RETENTION_SETTINGS; i++) {
        const char *name = METADATA_RETENTION_NAMES[i].of_topic;
        request->retention[i].name = slice_str(name);
        request->retention[i].value =
            slice_str(settings_topic_effective(&view, slice_str(""), name, arena).value);
    }
}

static const void *build(void *owner, struct outbox_batch *batch)
{
    struct broker_remote *remote = owner;
    struct wire_commit_remote_request *request = wire_new(wire_request(batch->api), &batch->arena);
    request->broker_id = remote->broker->id;
    request->broker_epoch = remote->broker->epoch;
    request->copied_up_to_ms = remote->copied_up_to_ms;
    request->metadata_offset = remote->metadata_offset;
    request->offsets_taken_ms = remote->offsets_taken_ms;
    add_retention(remote->broker, &batch->arena, request);
    request->partitions =
        arena_array(&batch->arena, (size_t)batch->capacity, sizeof request->partitions[0]);
    for (struct outbox_item *item; (item = outbox_next(batch)) != NULL;) {
        outbox_take(batch, item);
        if (item == &remote->report) {
            outbox_remove(item); /* so that a newer report causes another request */
            continue;
        }
        struct broker_remote_commit *commit = container_of(item, struct broker_remote_commit, item);
        commit->position = request->partitions_count++;
        request->partitions[commit->position] = partition_of(commit);
    }
    return request;
}

static const struct outbox_type commit_remote = {
    .api = WIRE_API_COMMIT_REMOTE,
    .timeout_ms = 5000,
    .backoff_max_ms = 100,
    .batch_max = 1000, /* bounds the controller's operation */
    .in_flight_max = 1,
    .build = build,
    .apply = apply,
};

/* ---- the interface ---- */

struct broker_remote *broker_remote_new(struct broker *broker)
{
    struct broker_remote *remote = MEM_NEW(struct broker_remote);
    remote->broker = broker;
    remote->copied_up_to_ms = -1;
    remote->metadata_offset = -1;
    remote->offsets_taken_ms = -1;
    remote->outbox = outbox_new(broker, NULL, &commit_remote, remote);
    return remote;
}

void broker_remote_free(struct broker_remote *remote)
{
    if (remote == NULL) {
        return;
    }
    outbox_free(remote->outbox);
    mem_free(remote);
}

void broker_remote_commit(struct broker_remote *remote, struct broker_remote_commit *commit)
{
    ASSERT(outbox_item_is_idle(&commit->item));
    outbox_add(remote->outbox, &commit->item);
}

void broker_remote_cancel(struct broker_remote_commit *commit)
{
    outbox_remove(&commit->item);
}

void broker_remote_report(struct broker_remote *remote, int64_t copied_up_to_ms)
{
    remote->copied_up_to_ms = copied_up_to_ms;
    remote->metadata_offset = metadata_image_offset(remote->broker->image);
    outbox_add(remote->outbox, &remote->report);
}

void broker_remote_report_offsets(struct broker_remote *remote, int64_t taken_ms)
{
    remote->offsets_taken_ms = taken_ms;
    outbox_add(remote->outbox, &remote->report);
}
