/* Sizes and space, within the limits of metadata/disk_limits.h; see space.h. */
#include "cli/commands/rebalance/space.h"

#include <stdlib.h>

#include "cli/frame/hints.h"
#include "metadata/disk_limits.h"
#include "base/search.h"

/* Doctor fails one point later, which is the margin for indexes and for the records that arrive
 * meanwhile. */
enum { DRAIN_PERCENT_MAX = METADATA_DISK_CRITICAL_PERCENT - 1 };

static int compare_partitions(const void *a, const void *b)
{
    const struct move_partition *x = a;
    const struct move_partition *y = b;
    int order = slice_cmp(x->topic, y->topic);
    return order != 0 ? order : x->partition - y->partition;
}

static struct move_partition *find(const struct move_plan *plan, struct slice topic, int32_t index)
{
    struct move_partition key = {.topic = topic, .partition = index};
    return bsearch(&key, plan->partitions, (size_t)plan->partition_count, sizeof key,
                   compare_partitions);
}

/* The largest replica counts: others may not have all of it yet. */
static void add_sizes(struct move_plan *plan, const struct log_dir *dir)
{
    for (int32_t i = 0; i < dir->partition_count; i++) {
        const struct log_dir_partition *log = &dir->partitions[i];
        struct move_partition *part = find(plan, log->topic, log->partition);
        if (part != NULL && !log->is_future) {
            part->bytes = max_i64(part->bytes, log->size);
        }
    }
}

static int64_t fill_percent(const struct survey *survey)
{
    if (survey->disk_percent != METADATA_DISK_NO_LIMIT) {
        return survey->disk_percent - METADATA_DISK_FILL_POINTS;
    }
    return survey->drained == SURVEY_NOBODY ? METADATA_DISK_CRITICAL_PERCENT : DRAIN_PERCENT_MAX;
}

static int64_t bytes_until(const struct log_dir *dir, int64_t percent)
{
    return dir->usable_bytes - dir->total_bytes / 100 * (100 - percent);
}

static bool may_fill(const struct log_dir *dir)
{
    return dir->error == ERR_NONE && !dir->is_cordoned && dir->total_bytes > 0;
}

/* The broker chooses the directory of a new replica, so the fullest one counts for all. */
static int64_t free_bytes(const struct log_dirs *dirs, int64_t percent)
{
    int64_t least = INT64_MAX / 2; /* Kafka before 3.3 reports no capacity */
    int64_t count = 0;
    for (int32_t i = 0; i < dirs->count; i++) {
        const struct log_dir *dir = &dirs->items[i];
        if (may_fill(dir)) {
            least = min_i64(least, bytes_until(dir, percent));
            count++;
        }
    }
    return min_i64(least, INT64_MAX / 2 / max_i64(count, 1)) * max_i64(count, 1);
}

/* Marks the replicas on a disk that is over the limit, and returns the bytes that should leave. */
static int64_t mark_if_full(struct survey *survey, const struct log_dir *dir, int32_t id)
{
    if (dir->total_bytes <= 0 || bytes_until(dir, survey->disk_percent) >= 0) {
        return 0;
    }
    int64_t excess = -bytes_until(dir, survey->disk_percent - METADATA_DISK_RELIEF_POINTS);
    for (int32_t i = 0; i < dir->partition_count; i++) {
        const struct log_dir_partition *log = &dir->partitions[i];
        struct move_partition *part = find(&survey->plan, log->topic, log->partition);
        for (int32_t k = 0; part != NULL && k < min_i64(part->replica_count, 32); k++) {
            part->on_full_disk |= (uint32_t)(part->replicas[k] == id) << k;
        }
        if (part == NULL || !ids_contain(part->replicas, part->replica_count, id)) {
            excess -= log->size; /* it is leaving already */
        }
    }
    return max_i64(excess, 0);
}

/* Returns what the moves under way have yet to copy to a broker. */
static int64_t pending_bytes(const struct survey *survey, const struct log_dirs *dirs)
{
    int64_t bytes = 0;
    for (int32_t i = 0; i < survey->moving.count; i++) {
        const struct part *move = &survey->moving.items[i];
        const struct move_partition *part = find(&survey->plan, move->topic, move->partition);
        if (part != NULL && ids_contain(part->replicas, part->replica_count, dirs->broker)) {
            bytes += part->bytes - max_i64(log_dirs_replica_size(dirs, move), 0);
        }
    }
    return bytes;
}

void space_read(struct cli *cli, struct survey *survey)
{
    struct move_plan *plan = &survey->plan;
    struct move_space *spaces =
        ARENA_ARRAY(&cli->arena, (size_t)plan->broker_count + 1, struct move_space);
    plan->spaces = survey->spaces = spaces;
    survey->disks = ARENA_ARRAY(&cli->arena, (size_t)plan->broker_count + 1, struct survey_disks);
    plan->frees_no_space = true;
    for (int32_t i = 0; i < cli->metadata->brokers_count && plan->partition_count > 0; i++) {
        int32_t id = cli->metadata->brokers[i].node_id;
        struct log_dirs dirs = {0};
        ask_need(cli, "sizes of logs", log_dirs_describe(cli, id, &dirs));
        survey->disk_percent = i == 0 ? log_dirs_ask_limit(cli, id) : survey->disk_percent;
        struct move_space space = {.free_bytes = free_bytes(&dirs, fill_percent(survey))};
        space.spare_bytes = free_bytes(&dirs, METADATA_DISK_CRITICAL_PERCENT) - space.free_bytes;
        for (int32_t k = 0; k < dirs.count; k++) {
            add_sizes(plan, &dirs.items[k]);
            space.excess_bytes +=
                survey->drained == SURVEY_NOBODY ? mark_if_full(survey, &dirs.items[k], id) : 0;
        }
        for (int32_t k = 0; k < plan->broker_count - plan->closed_count; k++) {
            if (plan->brokers[k].id == id) {
                spaces[k] = space;
                survey->disks[k].dirs = dirs;
            }
        }
    }
    for (int32_t k = 0; k < plan->broker_count - plan->closed_count; k++) {
        survey->disks[k].pending_bytes = pending_bytes(survey, &survey->disks[k].dirs);
        spaces[k].free_bytes -= survey->disks[k].pending_bytes;
    }
}

/* What a plan moves to and from a broker, in bytes. */
struct flow {
    int64_t arriving; /* -1: no replica, not even an empty one */
    int64_t leaving;
    int64_t largest; /* of all partitions */
    int64_t largest_arrival;
    int32_t arrivals; /* in replicas */
};

static struct flow flow_of(const struct move_plan *plan, int32_t id)
{
    struct flow flow = {.arriving = -1};
    for (int32_t i = 0; i < plan->partition_count; i++) {
        const struct move_partition *part = &plan->partitions[i];
        bool had = ids_contain(part->replicas, part->replica_count, id);
        bool has = ids_contain(part->target, part->target_count, id);
        flow.largest = max_i64(flow.largest, part->bytes);
        if (has && !had) {
            flow.arriving = max_i64(flow.arriving, 0) + part->bytes;
            flow.largest_arrival = max_i64(flow.largest_arrival, part->bytes);
            flow.arrivals++;
        }
        flow.leaving += had && !has ? part->bytes : 0;
    }
    return flow;
}

/* Returns how many of these new replicas each directory gets: a broker takes the one with the
 * fewest logs. */
static const int32_t *place(struct arena *arena, const struct log_dirs *dirs, int32_t replicas)
{
    int32_t *gains = ARENA_ARRAY(arena, (size_t)dirs->count + 1, int32_t);
    for (; replicas > 0; replicas--) {
        int32_t best = dirs->count; /* none */
        int32_t fewest = INT32_MAX;
        for (int32_t i = 0; i < dirs->count; i++) {
            int32_t logs = dirs->items[i].partition_count + gains[i];
            if (may_fill(&dirs->items[i]) && logs < fewest) {
                best = i;
                fewest = logs;
            }
        }
        gains[best]++;
    }
    return gains;
}

/* Of the fullest directory that gets a replica, rounded up as doctor's is. The order of arrival is
 * not known, so any of them may get the largest. */
static int percent_after(struct arena *arena, const struct survey_disks *disks, struct flow flow)
{
    enum { PERCENT_MAX = 999 };
    const int32_t *gains = place(arena, &disks->dirs, flow.arrivals);
    int percent = 0;
    for (int32_t i = 0; flow.arrivals > 0 && i < disks->dirs.count; i++) {
        int64_t share = (flow.arriving + disks->pending_bytes) / flow.arrivals * gains[i];
        while (gains[i] > 0 && percent < PERCENT_MAX &&
               bytes_until(&disks->dirs.items[i], percent) < max_i64(share, flow.largest_arrival)) {
            percent++;
        }
    }
    return percent;
}

/* Returns how full the plan makes its broker at `index`, or 0 if that is within a drain's limit. */
static int overfill_percent(struct cli *cli, const struct survey *survey, int32_t index)
{
    struct flow flow = flow_of(&survey->plan, survey->plan.brokers[index].id);
    int percent = percent_after(&cli->arena, &survey->disks[index], flow);
    return flow.arriving > 0 && percent > DRAIN_PERCENT_MAX ? percent : 0;
}

bool space_overfills(struct cli *cli, const struct survey *survey)
{
    for (int32_t i = 0; i < survey->plan.broker_count - survey->plan.closed_count; i++) {
        if (overfill_percent(cli, survey, i) > 0) {
            return true;
        }
    }
    return false;
}

void space_refuse_overfill(struct cli *cli, const struct survey *survey)
{
    const struct move_plan *plan = &survey->plan;
    if (!space_overfills(cli, survey)) {
        return;
    }
    for (int32_t i = 0; i < plan->broker_count - plan->closed_count; i++) {
        int percent = overfill_percent(cli, survey, i);
        if (percent > 0) {
            cli_complain(cli, "a disk of broker %" PRId32 " would be %d %% full",
                         plan->brokers[i].id, percent);
        }
    }
    const char *id = arena_printf(&cli->arena, "%" PRId32, survey->drained);
    cli_fail(cli,
             "the drain is refused. Add a broker (in the same rack, if there are racks), grow "
             "the disks, or keep less. This plan ignores space, and overfills the disks unless you "
             "edit it: `%s`",
             hints_text(cli, HINT("partition reassign plan",
                                  .options = {"--drain", id, "--format", "json"})));
}

static void explain_broker(struct cli *cli, const struct survey *survey, int32_t index)
{
    int32_t id = survey->plan.brokers[index].id;
    const struct move_space *space = &survey->plan.spaces[index];
    struct flow flow = flow_of(&survey->plan, id);
    int percent = percent_after(&cli->arena, &survey->disks[index], flow);
    if (percent > fill_percent(survey)) {
        cli_say(cli, "broker %" PRId32 " is short of space: a disk will be %d %% full", id,
                percent);
    } else if (survey->drained == SURVEY_NOBODY && flow.largest > space->free_bytes) {
        cli_say(cli,
                "broker %" PRId32 " may get less than its share: a plan fills no disk beyond "
                "%" PRId64 " %%",
                id, fill_percent(survey));
    }
    if (flow.leaving < space->excess_bytes) {
        cli_say(cli,
                "the plan cannot free enough space on broker %" PRId32
                ": grow its disk, add a broker, or keep less",
                id);
    }
}

static int32_t count_in_rack(const struct move_plan *plan, const struct move_partition *part,
                             struct slice rack)
{
    int32_t count = 0;
    for (int32_t i = 0; i < plan->broker_count; i++) {
        count += ids_contain(part->target, part->target_count, plan->brokers[i].id) &&
                 slice_eq(plan->brokers[i].rack, rack);
    }
    return count;
}

bool space_misses_a_rack(const struct move_plan *plan, const struct move_partition *part)
{
    int32_t open = plan->broker_count - plan->closed_count;
    bool shares = false;
    for (int32_t i = 0; i < open && !shares; i++) {
        const struct move_broker *broker = &plan->brokers[i];
        shares = ids_contain(part->target, part->target_count, broker->id) &&
                 !ids_contain(part->replicas, part->replica_count, broker->id) &&
                 count_in_rack(plan, part, broker->rack) > 1;
    }
    for (int32_t i = 0; i < open && shares; i++) {
        if (count_in_rack(plan, part, plan->brokers[i].rack) == 0) {
            return true;
        }
    }
    return false;
}

void space_explain(struct cli *cli, const struct survey *survey)
{
    const struct move_plan *plan = &survey->plan;
    for (int32_t i = 0; i < plan->broker_count - plan->closed_count; i++) {
        explain_broker(cli, survey, i);
    }
    int32_t count = 0;
    for (int32_t i = 0; i < plan->partition_count; i++) {
        count += space_misses_a_rack(plan, &plan->partitions[i]);
    }
    if (count > 0) {
        cli_say(cli,
                "another rack is short of space, so %" PRId32 " of the partitions will have "
                "two replicas in one rack",
                count);
    }
}
