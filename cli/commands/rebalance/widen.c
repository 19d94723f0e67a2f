/* See widen.h. */
#include "cli/commands/rebalance/widen.h"

#include "base/search.h"
#include "cli/commands/rebalance/carry.h"
#include "cli/commands/rebalance/space.h"
#include "health/exposure.h"

/* Returns why a partition with too few replicas cannot get more now, or NULL. */
static const char *obstacle_of(const struct survey *survey, int32_t index, bool is_moving)
{
    const struct move_partition *part = &survey->plan.partitions[index];
    if (survey->now[index]->leader_id < 0) {
        return "it has no leader";
    }
    if (is_moving) { /* the metadata list the replicas that leave, and the plan does not */
        return survey->now[index]->replica_nodes_count > part->replica_count
                   ? "it is being reassigned"
                   : NULL;
    }
    return part->is_fixed ? "one of its brokers is down" : NULL;
}

/* Leaves only those partitions movable that are to get replicas, or are getting them. */
static void choose(struct cli *cli, const struct map *topics, struct survey *survey,
                   struct widening *out)
{
    for (int32_t i = 0; i < survey->plan.partition_count; i++) {
        struct move_partition *part = &survey->plan.partitions[i];
        bool is_moving = parts_find(&survey->moving, part->topic, part->partition) != NULL;
        bool is_short = part->replica_count < HEALTH_SAFE_REPLICAS;
        bool is_wanted = map_get(topics, part->topic) != NULL && (is_short || is_moving);
        const char *obstacle = is_wanted ? obstacle_of(survey, i, is_moving) : NULL;
        if (obstacle != NULL) {
            parts_add(&out->skipped, &cli->arena, part->topic, part->partition)->message =
                slice_str(obstacle);
        } else if (is_wanted) {
            struct part *move = parts_add(&out->moves, &cli->arena, part->topic, part->partition);
            move->replicas = part->replicas;
            move->replica_count = part->replica_count;
            out->is_partial |= is_moving && is_short;
        }
        part->is_fixed = !is_wanted || obstacle != NULL || !is_short;
    }
}

/* The present replicas keep their order, and so the preferred leader stays. */
static void add_targets(struct cli *cli, const struct move_partition *part, struct part *move)
{
    int32_t *ids = ARENA_ARRAY(&cli->arena, HEALTH_SAFE_REPLICAS, int32_t);
    memcpy(ids, part->replicas, (size_t)part->replica_count * sizeof *ids);
    for (int32_t i = 0; i < part->target_count && move->replica_count < HEALTH_SAFE_REPLICAS; i++) {
        if (!ids_contain(part->replicas, part->replica_count, part->target[i])) {
            ids[move->replica_count++] = part->target[i];
        }
    }
    move->replicas = ids;
}

struct widening widen_plan(struct cli *cli, const struct map *topics)
{
    struct widening out = {0};
    struct survey survey;
    struct move_plan *plan = &survey.plan;
    client_restart_clock(cli);
    survey_take(cli, &(struct survey_choice){.drained = SURVEY_NOBODY, .only_adds = true}, &survey);
    int32_t open = plan->broker_count - plan->closed_count;
    if (open < HEALTH_SAFE_REPLICAS) {
        cli_fail(cli,
                 "three replicas need three brokers that are unfenced, and neither drained nor "
                 "cordoned; there are %" PRId32 ". See craft broker list",
                 open);
    }
    choose(cli, topics, &survey, &out);
    out.bytes = out.moves.count == 0 ? 0 : carry_count_missing(cli, &out.moves); /* under way */
    plan->replication_factor = HEALTH_SAFE_REPLICAS;
    plan->only_needed = true;
    for (int32_t i = 0; i < open; i++) {
        survey.spaces[i].spare_bytes = survey.spaces[i].excess_bytes = 0;
    }
    cli_must(cli, move_plan_make(plan, &cli->arena, &cli->why));
    for (int32_t i = 0; i < plan->partition_count; i++) {
        const struct move_partition *part = &plan->partitions[i];
        if (part->is_fixed) {
            continue;
        }
        if (part->target_count < HEALTH_SAFE_REPLICAS || space_misses_a_rack(plan, part)) {
            cli_fail(cli,
                     "too little space: %.*s-%" PRId32 " finds no broker%s whose disks stay within "
                     "their limit. Grow the disks, add a broker, or keep less",
                     SLICE_ARG(part->topic), part->partition,
                     part->target_count < HEALTH_SAFE_REPLICAS ? "" : " in another rack");
        }
        out.bytes += move_plan_copies(part) * part->bytes;
        if (parts_find(&survey.moving, part->topic, part->partition) == NULL) {
            add_targets(cli, part, parts_find(&out.moves, part->topic, part->partition));
        }
    }
    return out;
}

void widen_carry_out(struct cli *cli, const struct widening *plan, int64_t rate)
{
    struct parts ordered = {0};
    for (int is_internal = 1; is_internal >= 0; is_internal--) {
        for (int32_t i = 0; i < plan->moves.count; i++) {
            const struct part *move = &plan->moves.items[i];
            if (cluster_is_internal(move->topic) == (is_internal == 1)) {
                *parts_add(&ordered, &cli->arena, move->topic, move->partition) = *move;
            }
        }
    }
    (void)carry_out(cli, &ordered,
                    (struct carry_options){REASSIGNMENTS_MAY_RESIZE, rate, .only_adds = true});
}
