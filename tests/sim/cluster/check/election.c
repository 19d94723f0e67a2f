/* Invariants of elections, and the partitions that may lose records. */
#include "tests/sim/cluster/check/state.h"

#include "metadata/defaults.h"

/* ---- who may lead next ---- */

/* A replica on a new disk is lossy until it has joined the ISR. */
static bool has_bad_disk(const struct check_partition *p, const struct sim_machine *m)
{
    return (m->unsound && !sim_must_repair(m)) ||
           p->replicas[m->index].joined_on_disk != m->disks_replaced;
}

bool check_is_recovering(const struct check_partition *p, const struct sim_machine *m)
{
    return m->tainted && p->replicas[m->index].recovered_from != m->losses;
}

/* What is synced is lost only with a bad disk. With flush.messages=1 that is all (G-DURABLE). */
bool check_is_lossy(const struct check_partition *p, const struct sim_machine *m)
{
    bool is_synced = p->flushes || p->replicas[m->index].spared_at == m->losses;
    return p->replicas[m->index].altered ||
           (check_is_recovering(p, m) && (!is_synced || has_bad_disk(p, m)));
}

/* Has it every committed record, unless it is lossy? */
static bool is_holder(const struct metadata_partition *state, int32_t id)
{
    return check_is_candidate(state, id) || metadata_ids_contain(metadata_former_elr(state), id);
}

static size_t count_holders(const struct sim_checks *checks, const struct check_partition *p,
                            const struct metadata_partition *state, bool lossy)
{
    struct metadata_ids replicas = metadata_replicas(state);
    size_t count = 0;
    for (size_t i = 0; i < replicas.count; i++) {
        int32_t id = replicas.items[i];
        count += is_holder(state, id) &&
                 check_is_lossy(p, sim_machine_of_node(checks->world, id)) == lossy;
    }
    return count;
}

static void end_blackout(struct sim_checks *checks, struct check_partition *p, bool all_lossy)
{
    if (p->blacked_out && all_lossy) {
        check_give_up(checks, p, CHECK_LOST, "X-ALL-LOSSY");
    }
    p->blacked_out = false;
}

static void note_all_lossy(struct sim_checks *checks, struct check_partition *p,
                           const struct metadata_partition *state)
{
    if (count_holders(checks, p, state, false) == 0) {
        end_blackout(checks, p, true);
    }
}

/* False also if there is none. */
static bool all_candidates(const struct sim_checks *checks, const struct check_partition *p,
                           bool (*are)(const struct check_partition *, const struct sim_machine *))
{
    const struct metadata_partition *state = check_state_of(checks, p);
    size_t count = state == NULL ? 0 : check_candidate_count(state);
    for (size_t i = 0; i < count; i++) {
        if (!are(p, sim_machine_of_node(checks->world, check_candidate(state, i)))) {
            return false;
        }
    }
    return count > 0;
}

static void note_joiners(const struct sim_checks *checks, struct check_partition *p,
                         const struct metadata_partition_diff *d)
{
    struct metadata_ids isr = metadata_isr(d->after);
    for (size_t i = 0; i < isr.count; i++) {
        const struct sim_machine *m = sim_machine_of_node(checks->world, isr.items[i]);
        const struct metadata_broker *broker = metadata_broker(checks->image, m->node_id);
        bool joins = d->before == NULL || !check_is_candidate(d->before, m->node_id);
        if (joins && broker != NULL && broker->epoch > m->replaced_at_offset) {
            p->replicas[m->index].joined_on_disk = m->disks_replaced;
        }
        /* X-ALL-LOSSY: it lost its power while the proposal was on its way, and has not registered
         * again, so the controller cannot know. */
        bool has_died = m->broker == NULL || broker_server_epoch(m->broker) < 0;
        p->blacked_out |= joins && has_died && check_is_lossy(p, m);
    }
}

static bool allows_unclean(const struct sim_checks *checks, const struct metadata_topic *topic)
{
    return slice_eq_str(check_topic_setting(checks, topic, "unclean.leader.election.enable"),
                        "true");
}

static bool has_elr(const struct sim_checks *checks)
{
    return metadata_feature_level(checks->image, slice_str(METADATA_ELR_FEATURE)) > 0;
}

/* Is the process the successor of one that stopped in order in that epoch? */
static bool has_restarted_cleanly(const struct sim_machine *m, int64_t epoch)
{
    return m->stopped_life > 0 && m->stopped_life + 1 == m->life && m->stopped_epoch == epoch;
}

/* Has the controller a reason to doubt the broker's log? It cannot tell a kill from a power cut.
 * A full disk may have had no space for the file that tells of a clean stop. */
static bool may_be_doubted(const struct sim_checks *checks, const struct metadata_image *before,
                           int32_t id)
{
    const struct metadata_broker *was = metadata_broker(before, id);
    const struct metadata_broker *is = metadata_broker(checks->image, id);
    const struct sim_machine *m = sim_machine_of_node(checks->world, id);
    return was == NULL || is == NULL ||
           (was->epoch != is->epoch && !has_restarted_cleanly(m, was->epoch)) || m->unsound ||
           sim_disk_faults(m) > checks->nodes[m->index].past_disk_faults;
}

static bool has_new_min_isr(const struct sim_checks *checks, const struct metadata_image *before,
                            const struct metadata_topic *topic)
{
    struct slice name = slice_str("min.insync.replicas");
    struct slice all = slice_str("");
    return metadata_has_safe_defaults(before) != metadata_has_safe_defaults(checks->image) ||
           !slice_eq(
               metadata_config_get(before, METADATA_CONFIG_TOPIC, topic->name, name),
               metadata_config_get(checks->image, METADATA_CONFIG_TOPIC, topic->name, name)) ||
           !slice_eq(metadata_config_get(before, METADATA_CONFIG_BROKER, all, name),
                     metadata_config_get(checks->image, METADATA_CONFIG_BROKER, all, name));
}

/* A follower has taken over from a leader that lacks records, or an operator has chosen a log. */
static bool resolves_conflict(const struct metadata_partition_diff *d)
{
    struct metadata_partition_record after = metadata_partition_unpack(d->after);
    return d->before->leader >= 0 && after.loss_epoch == d->before->leader_epoch + 1 &&
           after.loss != METADATA_LOSS_UNCLEAN && d->before->isr_count > 0;
}

bool check_is_forced(const struct check_partition *p, const struct metadata_partition_diff *d)
{
    return p->may_be_forced && d->before->leader < 0 &&
           metadata_partition_unpack(d->after).crash_epoch == -(d->before->leader_epoch + 1);
}

struct log_end {
    int32_t epoch;
    int64_t offset;
    int64_t high_watermark;
    const struct store_log *log;
};

/* Is the broker live, as the controller knows it, and has it a log that can be read? */
static bool find_end(const struct sim_checks *checks, int32_t id,
                     const struct metadata_partition_diff *d, struct log_end *out)
{
    struct broker_server_partition view;
    const struct sim_machine *m = sim_machine_of_node(checks->world, id);
    const struct metadata_broker *broker = metadata_broker(checks->image, id);
    if (m->broker == NULL || m->paused || !metadata_broker_is_active(broker) ||
        broker->epoch != broker_server_epoch(m->broker) ||
        !broker_server_partition_find(m->broker, d->topic->id, d->index, &view) ||
        view.log == NULL || store_log_is_offline(view.log)) {
        return false;
    }
    *out = (struct log_end){store_log_latest_epoch(view.log), view.state->log_end_offset,
                            view.state->high_watermark, view.log};
    return true;
}

/* The same, or else the epoch and offset that the registered process had before it died or was
 * paused: the controller may have elected it by them. */
static bool find_reported_end(const struct sim_checks *checks, const struct check_partition *p,
                              int32_t id, const struct metadata_partition_diff *d,
                              struct log_end *out)
{
    const struct metadata_broker *broker = metadata_broker(checks->image, id);
    struct check_report report = p->replicas[sim_machine_of_node(checks->world, id)->index].report;
    if (find_end(checks, id, d, out)) {
        return true;
    }
    *out = (struct log_end){.epoch = report.epoch, .offset = report.offset};
    return broker != NULL && broker->epoch == report.broker_epoch;
}

/* Has no log directory of the broker a directory of the partition, as when a full disk had no
 * space to create it? */
static bool has_no_log(const struct sim_machine *m, const struct metadata_partition_diff *d)
{
    struct store_dir_text name = store_dir_format(d->topic->name, d->index);
    struct store_names roots = sim_list_dir(m, "/");
    struct arena arena = {0};
    bool found = false;
    sim_disk_observe(m->disk, true);
    for (size_t i = 0; i < roots.count && !found; i++) {
        found = store_fs_exists(sim_disk_store(m->disk),
                                arena_printf(&arena, "/%s/%s", roots.at[i], name.text));
    }
    sim_disk_observe(m->disk, false);
    arena_fini(&arena);
    store_names_fini(&roots);
    return !found;
}

/* Does the log lack a record below the leader's high watermark? */
static bool lacks_committed(struct log_end own, struct log_end leader)
{
    if (own.offset < leader.high_watermark) {
        return true;
    }
    int32_t epoch = store_log_epoch_at(own.log, leader.high_watermark - 1);
    int32_t committed = store_log_epoch_at(leader.log, leader.high_watermark - 1);
    return epoch >= 0 && committed >= 0 && epoch != committed;
}

/* G-ELECTION: no replica stays eligible if a conflict is resolved for a log outside the ISR. After
 * a comparison, only a live one that lacks committed records of the winner does not, or one that
 * has no log at all. */
static bool may_be_dropped(struct sim_checks *checks, const struct metadata_image *before,
                           const struct metadata_partition_diff *d, int32_t id)
{
    struct log_end own;
    struct log_end leader;
    if (resolves_conflict(d)) {
        return !metadata_ids_contain(metadata_isr(d->before), d->after->leader);
    }
    if (d->before->leader >= 0 || d->after->leader < 0 ||
        !(metadata_broker_is_active(metadata_broker(before, id)) ||
          metadata_broker_is_active(metadata_broker(checks->image, id)))) {
        return false;
    }
    if (find_end(checks, id, d, &own) && find_end(checks, d->after->leader, d, &leader)) {
        return lacks_committed(own, leader);
    }
    /* One of the two has no log, or has stopped since its report, so that it cannot be read. */
    const struct check_partition *p = check_partition_find(checks, d->topic->id, d->index);
    const struct sim_machine *m = sim_machine_of_node(checks->world, id);
    return p->standing != CHECK_KEPT || check_is_lossy(p, m) || has_no_log(m, d);
}

/* While the ISR is too small to acknowledge anything, no replica that has everything is forgotten
 * (KIP-966). Otherwise X-ALL-LOSSY would excuse a controller by its own mistake. */
static void check_eligible(struct sim_checks *checks, const struct metadata_image *before,
                           const struct metadata_partition_diff *d)
{
    struct metadata_ids replicas = metadata_replicas(d->after);
    bool is_safe = metadata_has_safe_defaults(checks->image);
    int64_t counted = (int64_t)replicas.count - (is_safe ? d->after->adding_count : 0);
    int64_t min_isr = check_topic_number(checks, d->topic, "min.insync.replicas",
                                         is_safe && counted >= 3 ? 2 : 1);
    if (!has_elr(checks) || d->after->isr_count >= min_i64(min_isr, counted)) {
        return;
    }
    if (d->after->isr_count > 0 && has_new_min_isr(checks, before, d->topic)) {
        return; /* KIP-966 clears the ELR then */
    }
    if (check_is_forced(check_partition_find(checks, d->topic->id, d->index), d)) {
        return;
    }
    /* A former ELR stays in the metadata when a lower minimum lets the ISR commit without it. */
    bool could_commit = d->before->isr_count >= min_i64(min_isr, d->before->replica_count);
    for (size_t i = 0; i < replicas.count; i++) {
        int32_t id = replicas.items[i];
        if (may_be_dropped(checks, before, d, id)) {
            continue;
        }
        if (check_is_candidate(d->before, id) && !check_is_candidate(d->after, id) &&
            !may_be_doubted(checks, before, id)) {
            sim_fail(checks->world, "EligibleStays: a replica that has everything may not lead",
                     "%.*s-%d: broker %d", SLICE_ARG(d->topic->name), d->index, id);
        }
        bool had_all = could_commit ? check_is_candidate(d->before, id) : is_holder(d->before, id);
        if (had_all && !is_holder(d->after, id)) {
            sim_fail(checks->world, "FormerElrStays: a replica that had everything is forgotten",
                     "%.*s-%d: broker %d", SLICE_ARG(d->topic->name), d->index, id);
        }
    }
}

/* ---- unclean elections ---- */

/* A log without an epoch is empty; all below its end was committed. */
static bool has_more(struct log_end a, struct log_end b, int64_t least)
{
    if ((a.offset < least) != (b.offset < least)) {
        return b.offset < least;
    }
    if (b.epoch < 0) {
        return a.offset > b.offset;
    }
    return a.epoch != b.epoch ? a.epoch > b.epoch : a.offset > b.offset;
}

/* G-ELECTION: a leader that died before it had recovered is a candidate like any other, unless it
 * has lost records since it was elected. Without KIP-966 it is one even then (X-ALL-LOSSY). */
static bool returns_whole(const struct sim_checks *checks, const struct check_partition *p,
                          const struct metadata_partition_diff *d)
{
    struct log_end end;
    int32_t id = d->after->leader;
    bool has_lost = check_is_recovering(p, sim_machine_of_node(checks->world, id)) &&
                    find_end(checks, id, d, &end) && end.offset < p->elected_with;
    return d->before->recovering && check_is_candidate(d->before, id) &&
           !(has_lost && has_elr(checks));
}

static bool is_unclean(const struct sim_checks *checks, const struct check_partition *p,
                       const struct metadata_partition_diff *d)
{
    return d->after->leader >= 0 && d->after->recovering &&
           d->after->leader_epoch > d->before->leader_epoch && !returns_whole(checks, p, d) &&
           !resolves_conflict(d);
}

/* G-LONGEST: the best log of the last leader and the former ELR. False: none of them is live. */
static bool find_trusted(const struct sim_checks *checks, const struct metadata_partition_diff *d,
                         int64_t least, struct log_end *out)
{
    struct metadata_ids replicas = metadata_replicas(d->before);
    bool found = false;
    for (size_t i = 0; i < replicas.count; i++) {
        struct log_end end;
        int32_t id = replicas.items[i];
        bool had_all = is_holder(d->before, id) ||
                       metadata_ids_contain(metadata_last_known_elr(d->before), id);
        if (had_all && find_end(checks, id, d, &end) && (!found || has_more(end, *out, least))) {
            *out = end;
            found = true;
        }
    }
    return found;
}

/* Has the log a newer epoch than `trusted`, without containing that? */
static bool has_diverged(struct log_end end, struct log_end trusted)
{
    if (trusted.epoch < 0) {
        return trusted.offset > 0 && end.epoch >= 0 && end.high_watermark < trusted.offset;
    }
    return end.epoch > trusted.epoch &&
           (end.offset < trusted.offset ||
            store_log_epoch_at(end.log, trusted.offset - 1) != trusted.epoch);
}

/* X-ALL-LOSSY: a replica of the former ELR counts only if it is back for the election. */
bool check_has_whole_holder(const struct sim_checks *checks, const struct check_partition *p,
                            const struct metadata_partition_diff *d)
{
    struct metadata_ids replicas = metadata_replicas(d->before);
    for (size_t i = 0; i < replicas.count; i++) {
        struct log_end end;
        int32_t id = replicas.items[i];
        if (is_holder(d->before, id) && find_end(checks, id, d, &end) &&
            !check_is_lossy(p, sim_machine_of_node(checks->world, id))) {
            return true;
        }
    }
    return false;
}

static void check_longest(struct sim_checks *checks, const struct metadata_partition_diff *d)
{
    struct log_end leader;
    struct log_end other;
    struct metadata_ids replicas = metadata_replicas(d->after);
    sim_tally(checks->world->report, "elections of the longest log", 1);
    if (!find_end(checks, d->after->leader, d, &leader)) {
        return;
    }
    int64_t least = 0;
    for (size_t i = 0; i < replicas.count; i++) {
        if (find_end(checks, replicas.items[i], d, &other) && other.epoch < 0) {
            least = max_i64(least, other.offset);
        }
    }
    struct log_end trusted = {0};
    bool has_trusted = find_trusted(checks, d, least, &trusted);
    /* After a loss, the end of an emptied log does not show what it contained. */
    bool had_loss = metadata_partition_unpack(d->before).loss != METADATA_LOSS_NONE;
    for (size_t i = 0; i < replicas.count; i++) {
        if (find_end(checks, replicas.items[i], d, &other) && has_more(other, leader, least) &&
            !(has_trusted && (has_diverged(other, trusted) || (had_loss && other.epoch < 0)))) {
            sim_fail(checks->world, "UncleanLeaderHasMost",
                     "%.*s-%d: broker %d (epoch %d, offset %" PRId64
                     ") leads, broker %d has more (epoch %d, offset %" PRId64 ")",
                     SLICE_ARG(d->topic->name), d->index, d->after->leader, leader.epoch,
                     leader.offset, replicas.items[i], other.epoch, other.offset);
        }
    }
}

/* X-ALL-LOSSY counts on a replica that is back in time, so the controller must give it that time.
 * The wait begins after the partition has lost its leader. */
static void check_waited(struct sim_checks *checks, const struct check_partition *p,
                         const struct metadata_partition_diff *d)
{
    enum { MILLION = 1000000 };
    struct sim_world *world = checks->world;
    int64_t wait_ms = INT32_MAX;
    for (int i = 0; i < world->count; i++) {
        const struct sim_machine *m = &world->machines[i];
        if (m->votes) {
            wait_ms =
                min_i64(wait_ms, settings_long(m->settings, "craft.unclean.recovery.wait.ms"));
        }
    }
    int64_t waited_ms = d->before->leader >= 0 ? 0 : (sim_now_us(world) - p->leaderless_us) / 1000;
    waited_ms += waited_ms * sim_drift_ppm(world, UINT32_MAX) / MILLION + 1;
    struct metadata_ids replicas = metadata_replicas(d->after);
    for (size_t i = 0; i < replicas.count && waited_ms < wait_ms; i++) {
        const struct metadata_broker *broker = metadata_broker(checks->image, replicas.items[i]);
        if (broker != NULL && !metadata_broker_is_active(broker) &&
            metadata_broker_dir_online(broker, metadata_directory(checks->image, d->after, i))) {
            sim_fail(world, "RecoveryWaits: an election does not wait for a replica that is down",
                     "%.*s-%d: broker %d, after %" PRId64 " ms", SLICE_ARG(d->topic->name),
                     d->index, broker->id, waited_ms);
        }
    }
}

/* The controller still uses the report of such a replica, but its log cannot be read here. */
static bool has_holder_died_unnoticed(const struct sim_checks *checks,
                                      const struct metadata_partition *state)
{
    struct metadata_ids replicas = metadata_replicas(state);
    for (size_t i = 0; i < replicas.count; i++) {
        int32_t id = replicas.items[i];
        const struct metadata_broker *broker = metadata_broker(checks->image, id);
        const struct sim_machine *m = sim_machine_of_node(checks->world, id);
        if (is_holder(state, id) && metadata_broker_is_active(broker) &&
            (m->broker == NULL || broker_server_epoch(m->broker) != broker->epoch)) {
            return true;
        }
    }
    return false;
}

/* G-ELECTION: has the new leader won a comparison with a replica that had every committed record?
 */
static bool has_as_much_as_a_holder(const struct sim_checks *checks,
                                    const struct check_partition *p,
                                    const struct metadata_partition_diff *d)
{
    struct log_end leader;
    struct log_end trusted;
    if (!find_reported_end(checks, p, d->after->leader, d, &leader)) {
        return false;
    }
    if (!find_trusted(checks, d, 0, &trusted)) {
        return has_holder_died_unnoticed(checks, d->before);
    }
    return leader.epoch > trusted.epoch || leader.offset > trusted.offset ||
           (leader.epoch == trusted.epoch && leader.offset == trusted.offset);
}

/* G-ELECTION: a replica that is elected as intact has every committed record, even if all others
 * are lossy. */
static void check_intact(struct sim_checks *checks, struct check_partition *p,
                         const struct metadata_partition_diff *d)
{
    struct log_end end;
    int32_t id = d->after->leader;
    sim_tally(checks->world->report, "elections of an intact replica", 1);
    /* X-ALL-LOSSY: it takes the place of altered replicas, which alone had the last records. */
    p->may_have_lost |= p->was_altered && !is_holder(d->before, id) &&
                        count_holders(checks, p, d->before, false) == 0;
    bool is_known = !p->may_have_lost && p->standing != CHECK_ABANDONED &&
                    !sim_machine_of_node(checks->world, id)->unsound &&
                    find_reported_end(checks, p, id, d, &end);
    if (!(is_holder(d->before, id) || has_as_much_as_a_holder(checks, p, d)) ||
        (is_known && end.offset < p->log.end)) {
        sim_fail(checks->world,
                 "IntactHasAll: a cleanly elected replica may lack committed records",
                 "%.*s-%d: broker %d", SLICE_ARG(d->topic->name), d->index, id);
    }
}

static void check_new_leader(struct sim_checks *checks, struct check_partition *p,
                             const struct metadata_partition_diff *d, bool unclean)
{
    int32_t id = d->after->leader;
    p->may_have_lost |= unclean || !has_elr(checks);
    p->is_leaderless = id < 0;
    if (id < 0 && d->before->leader >= 0) {
        p->leaderless_us = sim_now_us(checks->world);
    }
    if (id < 0 || check_is_candidate(d->before, id)) {
        return;
    }
    if (unclean && !allows_unclean(checks, d->topic) && !check_is_forced(p, d)) {
        check_waited(checks, p, d);
    } else if (!unclean && d->before->leader < 0) {
        check_intact(checks, p, d);
    }
}

/* With no eligible replica left, the election waits for the last leader, whose log may be gone. The
 * metadata does not name a last leader that has come back with a new disk. */
static bool awaits_damaged_leader(const struct check_partition *p,
                                  const struct metadata_partition *state)
{
    return check_candidate_count(state) == 0 && p->last_leader != NULL &&
           has_bad_disk(p, p->last_leader);
}

/* ---- events ---- */

void check_note_reports(struct sim_checks *checks, const struct sim_machine *m)
{
    for (int i = 0; i < checks->partition_count; i++) {
        struct check_partition *p = checks->partitions[i];
        struct broker_server_partition view;
        if (p->is_leaderless &&
            broker_server_partition_find(m->broker, p->topic_id, p->index, &view) &&
            view.log != NULL) {
            p->replicas[m->index].report =
                (struct check_report){broker_server_epoch(m->broker),
                                      store_log_latest_epoch(view.log), view.state->log_end_offset};
        }
    }
}

void sim_check_note_forced(struct sim_checks *checks, struct uuid topic_id, int32_t index)
{
    check_partition_find(checks, topic_id, index)->may_be_forced = true;
}

void check_election(struct sim_checks *checks, const struct metadata_image *before,
                    const struct metadata_partition_diff *d)
{
    struct check_partition *p = check_partition_find(checks, d->topic->id, d->index);
    note_joiners(checks, p, d);
    check_note_roles(checks, p);
    if (d->after->leader >= 0) {
        p->last_leader = sim_machine_of_node(checks->world, d->after->leader);
    }
    if (d->before == NULL) {
        return;
    }
    if (d->after->leader_epoch != d->before->leader_epoch) {
        p->new_epoch_us = sim_now_us(checks->world);
    }
    /* X-UNCLEAN: a reassignment that drops the last replica in sync does not ask the others. */
    bool dropped = metadata_replicas(d->after).count < metadata_replicas(d->before).count;
    bool unclean = is_unclean(checks, p, d);
    check_new_leader(checks, p, d, unclean);
    struct metadata_partition_record after = metadata_partition_unpack(d->after);
    if (resolves_conflict(d) && (after.loss == METADATA_LOSS_POSSIBLE ||
                                 after.crash_epoch == after.loss_epoch || after.crash_epoch < 0)) {
        sim_tally(checks->world->report, "takeovers", 1);
    }
    if (unclean) {
        struct log_end end;
        p->elected_with = find_end(checks, d->after->leader, d, &end) ? end.offset : 0;
    }
    if (unclean && !(dropped && allows_unclean(checks, d->topic))) {
        check_longest(checks, d);
    }
    if (unclean && allows_unclean(checks, d->topic)) {
        check_give_up(checks, p, CHECK_LOST, "X-UNCLEAN");
    } else {
        check_eligible(checks, before, d);
    }
    if (unclean) {
        end_blackout(checks, p, !check_has_whole_holder(checks, p, d));
    } else {
        note_all_lossy(checks, p, d->after);
    }
    /* X-OPERATOR: nobody but an operator may take such a partition further. */
    if (all_candidates(checks, p, has_bad_disk)) {
        check_give_up(checks, p, CHECK_ABANDONED, "X-ALL-LOSSY");
    } else if (awaits_damaged_leader(p, d->after)) {
        check_give_up(checks, p, CHECK_ABANDONED, "X-OPERATOR");
    }
    if (check_is_forced(p, d)) { /* one request explains one election */
        p->may_be_forced = false;
    }
}

/* A former leader that was alone in its ISR acknowledges records until it learns of its successor.
 */
void check_note_recovery(const struct sim_checks *checks, struct check_partition *p)
{
    bool any_lossy = false;
    for (int i = 0; p->blacked_out && i < checks->world->count; i++) {
        any_lossy = any_lossy || check_is_lossy(p, &checks->world->machines[i]);
    }
    p->blacked_out = any_lossy;
    if (p->standing != CHECK_LOST || p->loses_until_us != INT64_MAX) {
        return;
    }
    const struct metadata_partition *state = check_state_of(checks, p);
    bool is_whole = state != NULL && state->isr_count == metadata_replicas(state).count;
    for (int i = 0; is_whole && i < checks->world->count; i++) {
        const struct sim_machine *m = &checks->world->machines[i];
        struct broker_server_partition view;
        bool is_behind = m->broker != NULL &&
                         broker_server_partition_find(m->broker, p->topic_id, p->index, &view) &&
                         view.state->state.leader_epoch < state->leader_epoch;
        is_whole = !is_behind && !(check_is_candidate(state, m->node_id) && check_is_lossy(p, m));
    }
    p->loses_until_us = is_whole ? sim_now_us(checks->world) : INT64_MAX;
}

void sim_check_unsynced_loss(struct sim_checks *checks, const struct sim_machine *m,
                             const char *dir)
{
    for (int i = 0; i < checks->partition_count; i++) {
        struct check_partition *p = checks->partitions[i];
        const struct metadata_topic *topic = metadata_topic_by_id(checks->image, p->topic_id);
        struct check_replica *replica = &p->replicas[m->index];
        if (topic != NULL && !replica->is_journaled &&
            sim_is_log_unsynced(m, dir, topic->name, p->index)) {
            replica->lossy_life = m->life;
            replica->kept_batches = 0;
            if (replica->life != m->life && !p->flushes) { /* recovery is still to come */
                replica->checked_to = 0;
            }
        } else if (!check_is_lossy(p, m)) {
            replica->spared_at = m->losses + 1;
        }
    }
}

void sim_check_blackout(struct sim_checks *checks)
{
    for (int i = 0; i < checks->partition_count; i++) {
        struct check_partition *p = checks->partitions[i];
        const struct metadata_partition *state = check_state_of(checks, p);
        if (state != NULL && count_holders(checks, p, state, true) > 0) {
            p->blacked_out = true;
            note_all_lossy(checks, p, state);
        }
    }
}
