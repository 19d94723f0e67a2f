/* Reading a cluster for a plan; see survey.h. */
#include "cli/commands/rebalance/survey.h"

#include "base/grow.h"
#include "base/text.h"
#include "cli/commands/rebalance/drained.h"
#include "cli/commands/rebalance/held.h"
#include "cli/commands/rebalance/space.h"
#include "base/search.h"

/* ---- brokers ---- */

/* Kafka before 4.0 lists only brokers that are not fenced, and before 2.8 only in Metadata. */
static const struct wire_describe_cluster_response *ask_brokers(struct cli *cli)
{
    const struct wire_describe_cluster_response *response;
    enum err e = ask_nodes(cli, CLIENT_ANY, ASK_BROKERS_AND_FENCED, &response);
    if (e != ERR_UNSUPPORTED_VERSION) {
        ask_need(cli, NULL, e);
        return response;
    }
    cluster_ask_brokers(cli);
    struct wire_describe_cluster_response *live =
        ARENA_NEW(&cli->arena, struct wire_describe_cluster_response);
    WIRE_ALLOC(live->brokers, describe_cluster_response_brokers, &cli->arena,
               cli->metadata->brokers_count);
    for (int32_t i = 0; i < live->brokers_count; i++) {
        live->brokers[i].broker_id = cli->metadata->brokers[i].node_id;
        live->brokers[i].rack = cli->metadata->brokers[i].rack;
    }
    return live;
}

static const struct wire_describe_cluster_response_brokers *
find_broker(const struct wire_describe_cluster_response *response, int64_t id)
{
    for (int32_t i = 0; i < response->brokers_count; i++) {
        if (response->brokers[i].broker_id == id) {
            return &response->brokers[i];
        }
    }
    return NULL;
}

static bool is_serving(const struct wire_describe_cluster_response *response, int64_t id)
{
    const struct wire_describe_cluster_response_brokers *broker = find_broker(response, id);
    return broker != NULL && !broker->is_fenced;
}

/* The ids of --brokers; all must serve. */
static int32_t *read_ids(struct cli *cli, const struct wire_describe_cluster_response *response,
                         const char *text, int32_t *count)
{
    struct slice rest = slice_str(text);
    struct slice item;
    int32_t *ids = ARENA_ARRAY(&cli->arena, rest.len + 1, int32_t);
    *count = 0;
    while (text_item(&rest, ',', &item)) {
        int64_t id;
        cli_require(cli, text_signed(item, &id), "--brokers takes ids of brokers, not \"%.*s\"",
                    SLICE_ARG(item));
        cli_require(cli, is_serving(response, id), "broker %" PRId64 " does not serve", id);
        ids[(*count)++] = (int32_t)id;
    }
    return ids;
}

/* A new plan for all brokers undoes a drain that is complete, and no other. */
static bool takes_none(struct cli *cli, const struct survey_choice *choice,
                       const struct wire_describe_brokers_response_brokers *broker)
{
    return broker != NULL &&
           (broker->is_cordoned ||
            (broker->is_drained && (choice->drained != SURVEY_NOBODY || choice->only_adds ||
                                    drained_has_replicas(cli, broker->broker_id))));
}

/* Else a cluster in which a drain was interrupted would be called even, without a reason. */
static void name_draining(struct cli *cli, const struct wire_describe_brokers_response *marks)
{
    for (int32_t i = 0; marks != NULL && i < marks->brokers_count; i++) {
        int32_t id = marks->brokers[i].broker_id;
        if (marks->brokers[i].is_drained && drained_has_replicas(cli, id)) {
            cli_say(cli,
                    "broker %" PRId32 " is being drained and gets no replicas; `craft broker drain "
                    "%" PRId32 " --undo` ends that",
                    id, id);
        }
    }
}

/* Those that may get something come first. */
static void add_brokers(struct cli *cli, const struct survey_choice *choice,
                        const struct wire_describe_cluster_response *response,
                        struct move_plan *plan)
{
    int32_t count;
    const int32_t *chosen = read_ids(cli, response, choice->brokers, &count);
    const struct wire_describe_brokers_response *marks = drained_ask(cli);
    if (choice->drained == SURVEY_NOBODY) {
        name_draining(cli, marks);
    }
    struct move_broker *brokers =
        ARENA_ARRAY(&cli->arena, (size_t)response->brokers_count + 1, struct move_broker);
    plan->brokers = brokers;
    for (int closed = 0; closed <= 1; closed++) {
        for (int32_t i = 0; i < response->brokers_count; i++) {
            const struct wire_describe_cluster_response_brokers *broker = &response->brokers[i];
            bool is_chosen =
                choice->brokers == NULL || ids_contain(chosen, count, broker->broker_id);
            bool is_closed = broker->is_fenced || !is_chosen ||
                             takes_none(cli, choice, drained_find(marks, broker->broker_id));
            if (broker->broker_id != choice->drained && is_closed == (closed == 1)) {
                brokers[plan->broker_count++] =
                    (struct move_broker){broker->broker_id, broker->rack};
                plan->closed_count += closed;
            }
        }
    }
}

/* ---- partitions ---- */

static bool is_named(const char **topics, struct slice topic)
{
    if (topics == NULL || *topics == NULL) {
        return true;
    }
    while (*topics != NULL && !slice_eq_str(topic, *topics)) {
        topics++;
    }
    return *topics != NULL;
}

/* Where a partition that moves will be: those that leave it are not counted. */
static void end_move(struct cli *cli,
                     const struct wire_list_partition_reassignments_response *moves,
                     struct move_partition *part)
{
    struct reassignment_move move;
    if (!reassignments_find(moves, part->topic, part->partition, &move)) {
        return;
    }
    int32_t *replicas = ARENA_ARRAY(&cli->arena, (size_t)move.replicas.count + 1, int32_t);
    part->replica_count = 0;
    for (int32_t i = 0; i < move.replicas.count; i++) {
        if (!ids_contain(move.removing.ids, move.removing.count, move.replicas.ids[i])) {
            replicas[part->replica_count++] = move.replicas.ids[i];
        }
    }
    part->replicas = replicas;
}

/* What need not move stays while it moves already, or while one of its brokers is away, which may
 * come back. */
static bool must_stay(struct survey *survey, const struct survey_choice *choice,
                      const struct wire_describe_cluster_response *brokers,
                      const struct move_partition *part)
{
    bool is_whole = true;
    for (int32_t i = 0; i < part->replica_count; i++) {
        is_whole = is_whole && is_serving(brokers, part->replicas[i]);
    }
    return !is_whole || !is_named(choice->topics, part->topic) ||
           parts_find(&survey->moving, part->topic, part->partition) != NULL;
}

/* Names each broker whose absence keeps partitions out of the plan. */
static void name_absent(struct cli *cli, const struct wire_describe_cluster_response *brokers,
                        const struct move_plan *plan)
{
    int32_t *named = NULL;
    int32_t count = 0;
    for (int32_t i = 0; i < plan->partition_count; i++) {
        for (int32_t k = 0; k < plan->partitions[i].replica_count; k++) {
            int32_t id = plan->partitions[i].replicas[k];
            if (!is_serving(brokers, id) && !ids_contain(named, count, id)) {
                named = GROW(&cli->arena, named, count);
                named[count++] = id;
                cli_say(cli,
                        "broker %" PRId32 " is down, so the plan leaves out its partitions. If it "
                        "is gone for good, run `craft broker drain %" PRId32 " --wait`",
                        id, id);
            }
        }
    }
}

/* A drain moves the broker's replicas, and no others. */
static void limit_to_drain(struct survey *survey)
{
    for (int32_t i = 0; i < survey->plan.partition_count; i++) {
        struct move_partition *part = &survey->plan.partitions[i];
        part->is_fixed = !ids_contain(part->replicas, part->replica_count, survey->drained);
    }
    survey->plan.only_needed = true;
}

static void keep_held(struct cli *cli, struct survey *survey)
{
    struct parts movable = {0};
    for (int32_t i = 0; i < survey->plan.partition_count; i++) {
        const struct move_partition *part = &survey->plan.partitions[i];
        if (!part->is_fixed) {
            (void)parts_add(&movable, &cli->arena, part->topic, part->partition);
        }
    }
    survey->held = held_among(cli, &movable);
    for (int32_t i = 0, next = 0; next < survey->held.count; i++) {
        struct move_partition *part = &survey->plan.partitions[i];
        const struct part *held = &survey->held.items[next];
        if (held->partition == part->partition && slice_eq(held->topic, part->topic)) {
            part->is_fixed = true;
            next++;
        }
    }
}

static void add_partitions(struct cli *cli, const struct survey_choice *choice,
                           const struct wire_describe_cluster_response *brokers,
                           const struct wire_list_partition_reassignments_response *moves,
                           struct survey *survey)
{
    survey->moving = reassignments_parts(moves, &cli->arena);
    struct move_plan *plan = &survey->plan;
    for (const struct wire_metadata_response_topics **topic = cluster_topics(cli); *topic != NULL;
         topic++) {
        reassignments_plan(cli, plan, *topic);
    }
    survey->now = arena_array(&cli->arena, (size_t)plan->partition_count + 1, sizeof *survey->now);
    for (int32_t i = 0; i < plan->partition_count; i++) {
        struct move_partition *part = &plan->partitions[i];
        survey->now[i] = cluster_find_partition(cli, part->topic, part->partition);
        if (parts_find(&survey->moving, part->topic, part->partition) != NULL) {
            end_move(cli, moves, part);
        }
        part->is_fixed = must_stay(survey, choice, brokers, part);
    }
}

/* ---- the survey ---- */

static void check_names(struct cli *cli, const struct survey_choice *choice)
{
    for (const char **name = choice->topics; name != NULL && *name != NULL; name++) {
        if (cluster_find(cli, slice_str(*name)) == NULL) {
            cli_fail(cli, "%s: %s", *name, err_text(ERR_UNKNOWN_TOPIC_OR_PARTITION));
        }
    }
}

void survey_take(struct cli *cli, const struct survey_choice *choice, struct survey *out)
{
    *out = (struct survey){.drained = choice->drained};
    const struct wire_describe_cluster_response *brokers = ask_brokers(cli);
    /* In this order: the metadata of a moving partition name the replicas of before and after
     * together, so its move must be in the list, even if it ends between the two questions. */
    const struct wire_list_partition_reassignments_response *moves = reassignments_need(cli);
    cluster_ask(cli, NULL, 0);
    check_names(cli, choice);
    add_brokers(cli, choice, brokers, &out->plan);
    add_partitions(cli, choice, brokers, moves, out);
    space_read(cli, out);
    if (choice->drained != SURVEY_NOBODY) {
        limit_to_drain(out);
    } else {
        name_absent(cli, brokers, &out->plan);
    }
    /* As for the balancer, a lost replica is replaced also during a hold. */
    if (!choice->only_adds &&
        (choice->drained == SURVEY_NOBODY || is_serving(brokers, choice->drained))) {
        keep_held(cli, out);
    }
}

static bool lacks_replicas(const struct move_plan *plan)
{
    for (int32_t i = 0; i < plan->partition_count; i++) {
        if (plan->partitions[i].target_count < plan->partitions[i].replica_count) {
            return true;
        }
    }
    return false;
}

void survey_plan(struct cli *cli, struct survey *survey)
{
    struct move_plan *plan = &survey->plan;
    enum err e = move_plan_make(plan, &cli->arena, &cli->why);
    if (e == ERR_NONE && (lacks_replicas(plan) ||
                          (survey->drained != SURVEY_NOBODY && space_overfills(cli, survey)))) {
        /* A refusal must name what all replicas need in their racks, not the planner's limit. */
        for (int32_t i = 0; i < plan->broker_count; i++) {
            survey->spaces[i].spare_bytes = INT64_MAX;
        }
        e = move_plan_make(plan, &cli->arena, &cli->why);
    }
    cli_must(cli, e);
}

bool survey_needs_election(const struct survey *survey, int32_t partition)
{
    const struct move_partition *part = &survey->plan.partitions[partition];
    const struct wire_metadata_response_topics_partitions *now = survey->now[partition];
    return !part->is_fixed && part->target_count > 0 && now->leader_id >= 0 &&
           now->leader_id != part->target[0] &&
           ids_contain(now->isr_nodes, now->isr_nodes_count, part->target[0]);
}

struct parts survey_moves(struct cli *cli, const struct survey *survey)
{
    struct parts moves = {0};
    struct parts moving = survey->moving;
    for (int32_t i = 0; i < survey->plan.partition_count; i++) {
        const struct move_partition *from = &survey->plan.partitions[i];
        if (move_plan_changes(from) || survey_needs_election(survey, i) ||
            parts_find(&moving, from->topic, from->partition) != NULL) {
            struct part *part = parts_add(&moves, &cli->arena, from->topic, from->partition);
            part->replicas = from->target;
            part->replica_count = from->target_count;
        }
    }
    return moves;
}
