/* While ZooKeeper has the truth, a request is checked and decided as always. Then its records are
 * diverted to ZooKeeper, and reach the log by being read back. */
#include "controller/api/rolling.h"

#include "controller/api/dispatch.h"
#include "controller/server_struct.h"

/* In the arena of its request. */
struct job {
    struct rolling_job base;
    struct rpc *rpc;
    void (*decide)(struct job *job, const struct decide_input *in, struct decision *out);
    struct migrate_bridge *bridge;
    struct migrate_step *step;
    const struct metadata_image *image; /* that the response borrows from, during the write */
    size_t diverted_count;
};

static void refuse(struct job *job, enum err e, struct decision *out)
{
    struct slice text = arena_dup(out->arena, slice_str(job->step->obstacle));
    decision_init(out, out->arena);
    out->response = controller_refuse_with(job->rpc, e, text);
}

/* Decides, and keeps only the response: the records may include elections. */
static struct decision decide_apart(struct job *job, const struct decide_input *in,
                                    struct decision *out)
{
    struct decision apart;
    decision_init(&apart, in->arena);
    controller_rpc_decide(&job->rpc->op, in, &apart);
    out->response = apart.response;
    return apart;
}

/* ---- the kinds of requests ---- */

/* Setting the same value makes a broker read its key store again. ZooKeeper would show no change.
 */
static bool is_set_again(const struct metadata_image *image, const struct metadata_record *record)
{
    const struct metadata_config_record *c = &record->config;
    return record->type == METADATA_RECORD_CONFIG && c->resource_type == METADATA_CONFIG_BROKER &&
           c->value.len > 0 &&
           slice_cmp(c->value,
                     metadata_config_get(image, c->resource_type, c->resource_name, c->name)) == 0;
}

/* The records for the log come first, and the diverted ones stay behind `count`. */
static void divert(struct job *job, const struct metadata_image *image, struct decision *out)
{
    size_t kept = 0;
    for (size_t i = 0; i < out->count; i++) {
        struct metadata_record record = out->records[i];
        if (is_set_again(image, &record)) {
            out->records[i] = out->records[kept];
            out->records[kept++] = record;
        }
    }
    job->diverted_count = out->count - kept;
    out->count = kept;
}

static void decide_change(struct job *job, const struct decide_input *in, struct decision *out)
{
    controller_rpc_decide(&job->rpc->op, in, out);
    enum err e = migrate_bridge_write(job->bridge, job->step, out->records, out->count);
    if (e == ERR_NONE) {
        divert(job, in->image, out);
    } else {
        refuse(job, e, out);
    }
}

/* A proposal that changes nothing withdraws an earlier one, and only needs a new epoch. */
static void divert_proposal(const struct decide_input *in, struct uuid topic_id,
                            const struct wire_alter_partition_request_topics_partitions *wanted,
                            struct decision *to_log, struct decision *to_zookeeper)
{
    const struct metadata_partition *p =
        metadata_partition(metadata_topic_by_id(in->image, topic_id), wanted->partition_index);
    struct metadata_partition_change change =
        METADATA_PARTITION_CHANGE(topic_id, wanted->partition_index);
    size_t count = (size_t)wanted->new_isr_with_epochs_count;
    int32_t *isr = ARENA_ARRAY(in->arena, count, int32_t);
    for (size_t i = 0; i < count; i++) {
        isr[i] = wanted->new_isr_with_epochs[i].broker_id;
    }
    change.isr = (struct metadata_ids){isr, count};
    change.has_isr = true;
    bool is_same = metadata_ids_equal(change.isr, metadata_isr(p));
    decision_add(is_same ? to_log : to_zookeeper, METADATA_RECORD_PARTITION_CHANGE)
        ->partition_change = change;
}

/* Kafka's controller may change the state again before it is read back, so the next partition
 * epoch is not known here. INVALID_UPDATE_VERSION makes the leader wait for the log. */
static void decide_isrs(struct job *job, const struct decide_input *in, struct decision *out)
{
    enum { WITH_BROKER_EPOCHS = 3 };
    const struct wire_alter_partition_request *request = job->rpc->body;
    struct decision writes;
    if (in->api_version < WITH_BROKER_EPOCHS) {
        refuse(job, ERR_UNSUPPORTED_VERSION, out);
        return;
    }
    struct wire_alter_partition_response *response = decide_apart(job, in, out).response;
    decision_init(&writes, in->arena);
    for (int32_t t = 0; t < response->topics_count; t++) {
        for (int32_t i = 0; i < response->topics[t].partitions_count; i++) {
            int16_t *code = &response->topics[t].partitions[i].error_code;
            if (*code != ERR_NONE && *code != ERR_NEW_LEADER_ELECTED) {
                continue;
            }
            if (migrate_bridge_is_broken(
                    job->bridge,
                    metadata_topic_by_id(in->image, request->topics[t].topic_id)->name)) {
                *code = ERR_REQUEST_TIMED_OUT; /* the leader keeps counting it, and retries */
            } else {
                *code = ERR_INVALID_UPDATE_VERSION;
                divert_proposal(in, request->topics[t].topic_id, &request->topics[t].partitions[i],
                                out, &writes);
            }
        }
    }
    enum err e = migrate_bridge_write(job->bridge, job->step, writes.records, writes.count);
    ASSERT(e == ERR_NONE);
}

static void assign_dir(const struct decide_input *in, struct metadata_partition_change change,
                       int32_t broker_id, struct uuid dir, struct decision *out)
{
    const struct metadata_partition *p =
        metadata_partition(metadata_topic_by_id(in->image, change.topic_id), change.partition_id);
    struct uuid *dirs = ARENA_ARRAY(in->arena, p->replica_count, struct uuid);
    for (size_t i = 0; i < p->replica_count; i++) {
        dirs[i] =
            metadata_replicas(p).items[i] == broker_id ? dir : metadata_directory(in->image, p, i);
    }
    change.has_directories = true;
    change.directories = (struct metadata_dirs){dirs, p->replica_count};
    if (!uuid_eq(metadata_directory_of(in->image, p, broker_id), dir)) {
        decision_add(out, METADATA_RECORD_PARTITION_CHANGE)->partition_change = change;
    }
}

/* ZooKeeper knows no directories. This is a job all the same, since it raises partition epochs. */
static void decide_dirs(struct job *job, const struct decide_input *in, struct decision *out)
{
    const struct wire_assign_replicas_to_dirs_request *request = job->rpc->body;
    const struct wire_assign_replicas_to_dirs_response *response =
        decide_apart(job, in, out).response;
    for (int32_t d = 0; d < response->directories_count; d++) {
        for (int32_t t = 0; t < response->directories[d].topics_count; t++) {
            const struct wire_assign_replicas_to_dirs_response_directories_topics *topic =
                &response->directories[d].topics[t];
            for (int32_t i = 0; i < topic->partitions_count; i++) {
                if (topic->partitions[i].error_code == ERR_NONE) {
                    assign_dir(in,
                               METADATA_PARTITION_CHANGE(topic->topic_id,
                                                         topic->partitions[i].partition_index),
                               request->broker_id, response->directories[d].id, out);
                }
            }
        }
    }
}

static void decide_registration(struct job *job, const struct decide_input *in,
                                struct decision *out)
{
    const struct wire_broker_registration_request *request = job->rpc->body;
    const struct metadata_broker *known = metadata_broker(in->image, request->broker_id);
    bool is_new = known == NULL || !uuid_eq(known->incarnation_id, request->incarnation_id);
    if (is_new) {
        migrate_bridge_check_start(job->bridge, job->step, request->broker_id);
    }
    if (job->step->obstacle != NULL) {
        log_info(job->rpc->server->options.log, "zookeeper", "registration must wait",
                 "broker=%d reason=\"%s\"", request->broker_id, job->step->obstacle);
        refuse(job, ERR_DUPLICATE_BROKER_REGISTRATION, out);
        return;
    }
    struct decision apart = decide_apart(job, in, out);
    struct wire_broker_registration_response *response = out->response;
    if (response->error_code == ERR_NONE) {
        struct metadata_record *record = decision_add(out, METADATA_RECORD_REGISTER_BROKER);
        *record = apart.records[apart.count - 1];
        ASSERT(record->type == METADATA_RECORD_REGISTER_BROKER);
        response->broker_epoch = is_new ? in->next_offset : known->epoch;
        record->register_broker.broker_epoch = response->broker_epoch;
    }
}

static void decide_order(struct job *job, const struct decide_input *in, struct decision *out)
{
    (void)out;
    controller_decide_order(job->rpc, in->image, job->bridge, job->step);
}

/* An API that is not here is refused until the takeover. */
static const struct rule {
    int16_t api;
    enum err refusal;
    void (*decide)(struct job *job, const struct decide_input *in, struct decision *out);
} rules[] = {
    {.api = WIRE_API_BROKER_HEARTBEAT},
    {.api = WIRE_API_CONTROLLER_REGISTRATION},
    {.api = WIRE_API_LIST_PARTITION_REASSIGNMENTS},
    {WIRE_API_MIGRATE, .decide = decide_order},
    {WIRE_API_BROKER_REGISTRATION, .decide = decide_registration},
    {WIRE_API_ALTER_PARTITION, .decide = decide_isrs},
    {WIRE_API_ASSIGN_REPLICAS_TO_DIRS, .decide = decide_dirs},
    {WIRE_API_ALLOCATE_PRODUCER_IDS, .decide = decide_change},
    {WIRE_API_CREATE_TOPICS, .decide = decide_change},
    {WIRE_API_ALTER_CONFIGS, .decide = decide_change},
    {WIRE_API_INCREMENTAL_ALTER_CONFIGS, .decide = decide_change},
    {WIRE_API_CREATE_ACLS, .decide = decide_change},
    {WIRE_API_DELETE_ACLS, .decide = decide_change},
    {WIRE_API_ALTER_CLIENT_QUOTAS, .decide = decide_change},
    {WIRE_API_ALTER_USER_SCRAM_CREDENTIALS, .decide = decide_change},
    {WIRE_API_CREATE_DELEGATION_TOKEN, .decide = decide_change},
    {WIRE_API_RENEW_DELEGATION_TOKEN, .decide = decide_change},
    {WIRE_API_EXPIRE_DELEGATION_TOKEN, .decide = decide_change},
    /* Clients then look up Kafka's controller in Metadata, as after any other broker's refusal. */
    {WIRE_API_DELETE_TOPICS, .refusal = ERR_NOT_CONTROLLER},
    {WIRE_API_CREATE_PARTITIONS, .refusal = ERR_NOT_CONTROLLER},
    {WIRE_API_ELECT_LEADERS, .refusal = ERR_NOT_CONTROLLER},
    {WIRE_API_ALTER_PARTITION_REASSIGNMENTS, .refusal = ERR_NOT_CONTROLLER},
};

/* Dynamic voters concern only the quorum, and let a controller that lost its disk be replaced. */
static bool only_updates_voters(const struct wire_update_features_request *request)
{
    return request->feature_updates_count == 1 &&
           slice_cmp(request->feature_updates[0].feature, slice_str(METADATA_KRAFT_FEATURE)) == 0;
}

static struct rule rule_of(const struct rpc *rpc)
{
    int16_t api = rpc->api->key;
    if (api == WIRE_API_UPDATE_FEATURES && only_updates_voters(rpc->body)) {
        return (struct rule){.api = api};
    }
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        if (rules[i].api == api) {
            return rules[i];
        }
    }
    return (struct rule){api, .refusal = ERR_POLICY_VIOLATION};
}

/* ---- the life of a job ---- */

static struct job *job_of(struct controller_op *op)
{
    return container_of(op, struct rpc, op)->rolling_job;
}

static void decide(struct controller_op *op, const struct decide_input *in, struct decision *out)
{
    job_of(op)->decide(job_of(op), in, out);
}

static void on_decided(struct controller_op *op, enum err e)
{
    struct job *job = job_of(op);
    bool writes = e == ERR_NONE && job->step->calls.count > 0;
    job->image = writes ? metadata_image_ref(op->image) : NULL;
    controller_rolling_resume(job->rpc->server->rolling, writes);
    if (!writes) {
        controller_rpc_done(op, e);
    }
}

static bool needs_bridge(const struct rpc *rpc, const struct metadata_image *image)
{
    return rpc->api->key == WIRE_API_MIGRATE ? controller_order_needs_bridge(rpc, image)
                                             : metadata_follows_zookeeper(image);
}

static void run(struct rolling_job *base, struct migrate_bridge *bridge, struct migrate_step *step)
{
    struct job *job = container_of(base, struct job, base);
    struct rpc *rpc = job->rpc;
    metadata_image_unref(job->image);
    job->image = NULL;
    job->bridge = bridge;
    job->step = step;
    rpc->op.is_of_bridge = needs_bridge(rpc, step->image);
    if (rpc->op.is_of_bridge) {
        controller_rpc_submit(rpc, decide, on_decided);
    } else { /* the quorum has taken over meanwhile */
        controller_rolling_resume(rpc->server->rolling, false);
        controller_rpc_submit(rpc, controller_rpc_decide, controller_rpc_done);
    }
}

/* The audit log and the wait for brokers see the records as if they had been appended. */
static void on_done(struct rolling_job *base, enum err e)
{
    struct job *job = container_of(base, struct job, base);
    struct rpc *rpc = job->rpc;
    const struct metadata_image *image = job->image;
    if (e == ERR_NONE) {
        rpc->op.decision.count += job->diverted_count;
        rpc->op.offset = metadata_image_offset(controller_committed(rpc->server->controller));
    }
    controller_rpc_done(&rpc->op, e);
    metadata_image_unref(image);
}

bool controller_rolling_takes(struct rpc *rpc)
{
    const struct metadata_image *image = controller_latest(rpc->server->controller);
    if (image == NULL || !metadata_is_rolling(image) || !needs_bridge(rpc, image)) {
        return false;
    }
    struct rule rule = rule_of(rpc);
    if (rule.refusal != ERR_NONE) {
        struct slice text =
            slice_str("Apache Kafka's controller is in charge until its last broker is replaced.");
        controller_rpc_reply(rpc, controller_refuse_with(rpc, rule.refusal, text));
    } else if (rule.decide != NULL && rpc->server->rolling == NULL) {
        controller_rpc_refuse(rpc, ERR_NOT_CONTROLLER); /* the process is about to exit */
    } else if (rule.decide != NULL) {
        struct job *job = ARENA_NEW(controller_rpc_arena(rpc), struct job);
        *job =
            (struct job){.base = {.run = run, .done = on_done}, .rpc = rpc, .decide = rule.decide};
        rpc->rolling_job = job;
        controller_rolling_add(rpc->server->rolling, &job->base);
    }
    return rule.refusal != ERR_NONE || rule.decide != NULL;
}
