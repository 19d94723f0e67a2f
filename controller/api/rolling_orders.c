/* The actions of Migrate in a rolling migration; see daemon/migration.h. All can be repeated. */
#include "controller/api/rolling.h"
#include "controller/server_struct.h"
#include "daemon/migration.h"
#include "migrate/rolling/progress.h"

struct order {
    struct rpc *rpc;
    struct arena *arena;
    const struct migrate_bridge *bridge;
    struct migrate_step *step;
    struct wire_migrate_response *progress;
    enum metadata_stage stage; /* the present one, until an action changes it */
};

/* Each action returns why it is refused, or NULL. */

static const char *report(struct order *o)
{
    (void)o;
    return NULL;
}

static const char *reserve(struct order *o)
{
    int32_t id = ((const struct wire_migrate_request *)o->rpc->body)->broker_id;
    const char *obstacle = migrate_progress_obstacle(o->progress, id, o->arena);
    if (obstacle == NULL && o->stage == METADATA_STAGE_TAKEN_OVER) {
        const struct wire_migrate_response_brokers *own = migrate_progress_of(o->progress, id);
        if (id < 0 ||
            (own != NULL && own->is_up)) { /* it goes back, so the cluster must be able to */
            migrate_bridge_check_hand_back(o->bridge, o->step);
            obstacle = o->step->obstacle;
        }
    }
    if (obstacle != NULL) {
        return obstacle;
    }
    int32_t holder = controller_rolling_reserve(o->rpc->server->rolling, id);
    return holder == id ? NULL
                        : arena_printf(o->arena, "broker %" PRId32 " is being restarted", holder);
}

static const char *take_over(struct order *o)
{
    if (o->stage == METADATA_STAGE_HANDING_BACK || o->stage == METADATA_STAGE_TAKEN_OVER) {
        o->stage = METADATA_STAGE_TAKEN_OVER; /* the guard is still there */
        return NULL;
    }
    o->stage = METADATA_STAGE_TAKING_OVER;
    migrate_bridge_check_take_over(o->bridge, o->step);
    return o->step->obstacle;
}

static const char *hand_back(struct order *o)
{
    if (o->stage == METADATA_STAGE_TAKEN_OVER) {
        o->stage = METADATA_STAGE_HANDING_BACK;
        migrate_bridge_check_hand_back(o->bridge, o->step);
    }
    return o->step->obstacle;
}

/* The way back must stay while a broker may need it (KAFKA-20960). */
static const char *finalize(struct order *o)
{
    for (int32_t i = 0; i < o->progress->brokers_count; i++) {
        const struct wire_migrate_response_brokers *broker = &o->progress->brokers[i];
        if (broker->is_kafka || (!broker->is_up && broker->replicas > 0)) {
            return arena_printf(o->arena, "broker %" PRId32 " does not serve with craft%s%s",
                                broker->broker_id, broker->is_up ? "" : ". ",
                                broker->is_up ? "" : migrate_progress_if_gone(broker, o->arena));
        }
    }
    bool has_taken_over = o->stage == METADATA_STAGE_TAKEN_OVER;
    o->stage = METADATA_STAGE_FINALIZED;
    return has_taken_over ? NULL : "the quorum has not taken over";
}

static const char *act(struct order *o, int8_t action)
{
    static const char *(*const actions[])(struct order *) = {
        [DAEMON_MIGRATE_FINALIZE] = finalize,   [DAEMON_MIGRATE_PROGRESS] = report,
        [DAEMON_MIGRATE_SYNC] = report,         [DAEMON_MIGRATE_RESERVE] = reserve,
        [DAEMON_MIGRATE_TAKE_OVER] = take_over, [DAEMON_MIGRATE_HAND_BACK] = hand_back};
    if (o->stage < METADATA_STAGE_FOLLOWING && action != DAEMON_MIGRATE_PROGRESS) {
        return o->stage == METADATA_STAGE_FINALIZED
                   ? "the migration is finalized"
                   : "its log does not belong to a rolling migration";
    }
    bool is_known = action >= 0 && (size_t)action < ARRAY_LEN(actions) && actions[action] != NULL;
    return is_known ? actions[action](o) : "a rolling migration has no such action";
}

bool controller_order_needs_bridge(const struct rpc *rpc, const struct metadata_image *image)
{
    int8_t action = ((const struct wire_migrate_request *)rpc->body)->action;
    enum metadata_stage stage = metadata_migration_stage(image);
    if (action == DAEMON_MIGRATE_TAKE_OVER) {
        return stage != METADATA_STAGE_HANDING_BACK && stage != METADATA_STAGE_TAKEN_OVER;
    }
    return action > DAEMON_MIGRATE_PROGRESS;
}

void controller_decide_order(struct rpc *rpc, const struct metadata_image *image,
                             const struct migrate_bridge *bridge, struct migrate_step *step)
{
    struct decision *out = &rpc->op.decision;
    struct wire_migrate_response *response = wire_new(&wire_msg_migrate_response, out->arena);
    enum metadata_stage stage = metadata_migration_stage(image);
    struct order order = {rpc, out->arena, bridge, step, response, stage};
    migrate_progress(image, out->arena, response);
    if (metadata_is_rolling(image) && rpc->server->rolling != NULL) {
        struct metadata_texts problems =
            controller_rolling_problems(rpc->server->rolling, out->arena);
        response->problems = (struct slice *)problems.items;
        response->problems_count = (int32_t)problems.count;
    }
    const char *refusal = act(&order, ((const struct wire_migrate_request *)rpc->body)->action);
    if (refusal == NULL && order.stage != stage) {
        if (stage == METADATA_STAGE_HANDING_BACK) {
            *decision_add(out, METADATA_RECORD_PRODUCER_IDS) = migrate_skip_producer_ids(image);
        }
        rpc->op.is_of_bridge = true;
        stage = order.stage;
        *decision_add(out, METADATA_RECORD_CONFIG) = metadata_stage_record(stage);
    }
    response->error_code = refusal == NULL ? ERR_NONE : ERR_INVALID_REQUEST;
    response->error_message = arena_dup(out->arena, slice_str(refusal));
    response->node_id = rpc->server->config.node_id;
    response->stage = (int8_t)stage;
    response->offset = metadata_image_offset(image);
    out->response = response;
}
