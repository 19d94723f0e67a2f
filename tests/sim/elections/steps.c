/* What can happen next: the brokers' processes and disks, clients, time and the operator. Each
 * broker's part is played by the real state machine of broker/partition/. */
#include "tests/sim/elections/state.h"

enum { NOW_MS = 1000, LAG_MS = 100 };

/* In the order of steps_list(). */
enum step_kind {
    STEP_FENCE,
    STEP_START,
    STEP_UNFENCE,
    STEP_REPORT,
    STEP_ALTER_ISR,
    STEP_TAKEOVER,
    STEP_FETCH,
    STEP_WAIT_PASSES,
    STEP_ELECT_UNCLEAN,
    STEP_RECOVER,
    STEP_WRITE,
    STEP_STOP,
    STEP_KILL,
    STEP_LAG,
    STEP_SESSION_PASSES,
    STEP_FAILOVER,
    STEP_COPY,
    STEP_REASSIGN,
    STEP_CANCEL,
};

#define NOTE(m, ...) ((m)->notes == NULL ? (void)0 : buf_printf((m)->notes, __VA_ARGS__))

static bool runs(const struct state *s, int broker)
{
    return broker != NOBODY && s->replicas[broker].process == PROCESS_RUNNING;
}

static bool has(uint8_t mask, int broker)
{
    return (mask & BIT(broker)) != 0;
}

/* ---- a broker's state machine, built from a state and read back ---- */

static bool may_join(void *arg, int32_t id, int64_t *broker_epoch)
{
    *broker_epoch = BROKER_EPOCH;
    return !has(((const struct state *)arg)->control.fenced, id - 1);
}

static void fill_state(const struct control *k, int32_t epoch, struct partition_state *out)
{
    out->leader = k->leader == NOBODY ? PARTITION_NO_LEADER : k->leader + 1;
    out->leader_epoch = k->epoch;
    out->partition_epoch = epoch;
    out->recovering = k->recovering;
    out->replicas_count = out->isr_count = 0;
    for (int i = 0; i < BROKERS && k->order[i] != NOBODY; i++) {
        out->replicas[out->replicas_count++] = k->order[i] + 1;
        if (has(k->isr, k->order[i])) {
            out->isr[out->isr_count++] = k->order[i] + 1;
        }
    }
}

static void load_leader(const struct state *s, struct partition *p)
{
    p->epoch_start_offset = s->epoch_start;
    for (int i = 0; i < p->remotes_count; i++) {
        struct partition_remote *remote = &p->remotes[i];
        const struct replica *r = &s->replicas[remote->id - 1];
        remote->log_end_offset = r->seen - 1;
        remote->broker_epoch = r->seen == 0 ? -1 : BROKER_EPOCH - r->seen_before_restart;
        remote->last_fetch_ms = r->silent ? 0 : NOW_MS;
        remote->last_caught_up_ms = r->behind ? 0 : NOW_MS;
        remote->last_fetch_leader_leo = INT64_MAX;
    }
    p->proposal_in_flight = s->proposal != 0;
    p->proposal.partition_epoch = PARTITION_EPOCH;
    for (int b = 0; b < BROKERS; b++) {
        if (has(s->proposal, b)) {
            p->proposal.isr[p->proposal.isr_count++] = b + 1;
        }
    }
}

/* The broker knows the metadata `k`. */
static void load(const struct move *m, const struct control *k, int broker, struct partition *p)
{
    const struct replica *r = &m->s->replicas[broker];
    struct partition_state state;
    struct partition_effects effects;
    fill_state(k, PARTITION_EPOCH, &state);
    partition_init(p, broker + 1, &(struct partition_config){m->config->min_isr, LAG_MS});
    p->local_broker_epoch = BROKER_EPOCH;
    partition_apply(p, &state, NOW_MS, &effects);
    partition_set_log(p, 0, r->log.count, r->high_watermark);
    if (p->role == PARTITION_ROLE_LEADER) {
        load_leader(m->s, p);
    }
}

static void forget_follower(struct replica *r)
{
    r->seen = 0;
    r->seen_before_restart = r->silent = r->behind = false;
}

static void save_leader(struct move *m, const struct partition *p)
{
    struct state *s = m->s;
    partition_verify(p);
    s->replicas[p->local_id - 1].high_watermark = (uint8_t)p->high_watermark;
    s->epoch_start = (uint8_t)p->epoch_start_offset;
    if (!p->proposal_in_flight) {
        s->proposal = s->proposal_stale = 0;
    }
    for (int i = 0; i < p->remotes_count; i++) {
        const struct partition_remote *remote = &p->remotes[i];
        struct replica *r = &s->replicas[remote->id - 1];
        r->seen = (uint8_t)(remote->log_end_offset + 1);
        r->seen_before_restart = r->seen > 0 && remote->broker_epoch != BROKER_EPOCH;
        r->silent = NOW_MS - remote->last_fetch_ms > LAG_MS;
        r->behind = NOW_MS - remote->last_caught_up_ms > LAG_MS;
    }
    check_logs(m);
}

static void propose(struct move *m, struct partition *p)
{
    struct partition_proposal proposal;
    if (partition_propose_isr(p, NOW_MS, &(struct partition_eligibility){may_join, m->s},
                              &proposal)) {
        for (int i = 0; i < proposal.isr_count; i++) {
            int64_t epoch = proposal.broker_epochs[i];
            m->s->proposal |= BIT(proposal.isr[i] - 1);
            m->s->proposal_stale |=
                epoch >= 0 && epoch != BROKER_EPOCH ? BIT(proposal.isr[i] - 1) : 0;
        }
    }
}

/* ---- the controller's decisions reach the brokers ---- */

static void note_metadata(struct move *m)
{
    static const char *const losses[] = {"", ", loss possible", ", loss accepted", ", unclean"};
    const struct control *k = &m->s->control;
    const struct {
        const char *name;
        uint8_t mask;
    } lists[] = {{"leader", (uint8_t)(BIT(k->leader) & 15)},
                 {", ISR", k->isr},
                 {", eligible", k->elr},
                 {", formerly eligible", k->former_elr},
                 {", adding", k->adding}};
    buf_put_str(m->notes, "\n        -> ");
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        if (i < 2 || lists[i].mask != 0) {
            buf_printf(m->notes, "%s%s", lists[i].name, lists[i].mask == 0 ? " none" : "");
        }
        for (int b = 0; b < BROKERS; b++) {
            if (has(lists[i].mask, b)) {
                buf_printf(m->notes, " %d", b + 1);
            }
        }
    }
    buf_put_str(m->notes, k->loss_is_crash ? ", loss by a crash" : losses[k->loss]);
}

static void apply_to_leader(struct move *m, const struct control *before)
{
    struct state *s = m->s;
    struct partition p;
    struct partition_state state;
    struct partition_effects effects;
    bool is_led = runs(s, s->control.leader);
    if (is_led) {
        load(m, before, s->control.leader, &p);
        fill_state(&s->control, PARTITION_EPOCH + 1, &state);
        partition_apply(&p, &state, NOW_MS, &effects);
    }
    s->epoch_start = s->proposal = s->proposal_stale = 0;
    for (int b = 0; b < BROKERS; b++) {
        forget_follower(&s->replicas[b]);
    }
    if (is_led) {
        save_leader(m, &p);
    }
}

static void apply_to_replicas(struct move *m, const struct control *before)
{
    const struct control *k = &m->s->control;
    for (int b = 0; b < BROKERS; b++) {
        struct replica *r = &m->s->replicas[b];
        r->takeover = r->takeover == REQUEST_NONE ? REQUEST_NONE : REQUEST_STALE;
        r->holds &= k->epoch == before->epoch;
        if (!has(k->replicas, b)) {
            *r = (struct replica){.process = r->process};
        } else if (runs(m->s, b)) {
            r->unconfirmed &= k->leader == NOBODY || !has(k->isr, b);
            r->listed |= m->config->syncs && has(k->isr | k->elr, b);
            r->intact &= !has(k->isr | k->elr, b);
        }
    }
}

static struct outcome decide(struct move *m, enum event_kind kind, int broker, int detail)
{
    struct event event = {(uint8_t)kind, (uint8_t)broker, (uint8_t)detail};
    struct control before = m->s->control;
    struct outcome outcome = controller_decide(m->controller, m->s, event);
    m->s->control = outcome.control;
    check_decision(m, &before, event);
    if (outcome.has_changed) {
        apply_to_replicas(m, &before);
        apply_to_leader(m, &before);
        check_logs(m);
    }
    if (outcome.has_changed && m->notes != NULL) {
        note_metadata(m);
    }
    return outcome;
}

/* ---- the steps ---- */

static void fence(struct move *m, struct step step)
{
    decide(m, EVENT_FENCE, step.broker, 0);
}

static void unfence(struct move *m, struct step step)
{
    decide(m, EVENT_UNFENCE, step.broker, 0);
}

static void report(struct move *m, struct step step)
{
    decide(m, EVENT_REPORT, step.broker, 0);
}

static void alter_isr(struct move *m, struct step step)
{
    (void)step;
    struct state *s = m->s;
    int leader = s->control.leader;
    struct outcome outcome =
        decide(m, EVENT_ALTER_ISR, leader, s->proposal | s->proposal_stale << BROKERS);
    if (!outcome.has_changed && runs(s, leader)) {
        struct partition p;
        struct partition_effects effects;
        load(m, &s->control, leader, &p);
        (void)partition_isr_answered(&p, (enum err)outcome.error, NULL, NOW_MS, &effects);
        save_leader(m, &p);
    } else {
        s->proposal = s->proposal_stale = 0;
    }
}

static void take_over(struct move *m, struct step step)
{
    struct replica *r = &m->s->replicas[step.broker];
    decide(m, EVENT_TAKEOVER, step.broker, r->takeover);
    r->takeover = REQUEST_NONE;
    r->raced = false;
}

static void look(struct move *m)
{
    if (m->s->control.leader == NOBODY) {
        decide(m, EVENT_LOOK, 0, 0);
    }
}

static enum mark find_disk(struct state *s, int broker, enum disk disk)
{
    struct replica *r = &s->replicas[broker];
    enum mark mark = r->process == PROCESS_STOPPED ? MARK_VALID : MARK_NONE;
    if (disk == DISK_IMAGE) {
        r->log = s->image.log;
        r->high_watermark = s->image.high_watermark;
        r->acknowledged = s->image.acknowledged;
        s->image = (struct image){.broker = NOBODY};
    } else if (disk != DISK_SAME) {
        int kept = disk == DISK_STALE_CHECKPOINT ? r->log.count
                   : disk == DISK_LOST_ONE       ? r->log.count - 1
                                                 : 0;
        log_truncate(&r->log, kept);
        r->high_watermark = (uint8_t)(disk == DISK_LOST_ONE ? min_i64(r->high_watermark, kept) : 0);
        r->acknowledged = (uint8_t)min_i64(r->acknowledged, kept);
    }
    if (disk > DISK_STALE_CHECKPOINT) {
        r->lossy = true;
        r->listed = false;
        s->losses++;
        s->swapped |= disk >= DISK_NEW;
        s->hidden |= disk == DISK_EMPTIED;
    }
    return disk == DISK_NEW ? MARK_NEW_DISK : disk == DISK_IMAGE ? MARK_OLD : mark;
}

static void start(struct move *m, struct step step)
{
    struct state *s = m->s;
    struct replica *r = &s->replicas[step.broker];
    enum mark mark = find_disk(s, step.broker, step.detail);
    r->unconfirmed = has(s->control.replicas, step.broker);
    r->intact = r->listed;
    r->listed = false;
    r->seen_before_restart = r->seen > 0;
    s->proposal_stale |= s->proposal & BIT(step.broker);
    decide(m, EVENT_REGISTER, step.broker, mark);
    r->process = PROCESS_RUNNING;
    r->listed = m->config->syncs && has(s->control.isr | s->control.elr, step.broker);
    r->intact &= !r->listed;
    if (!m->config->slow_elections) {
        look(m);
        unfence(m, step);
    }
}

static void end_process(struct state *s, int broker, enum process process)
{
    struct replica *r = &s->replicas[broker];
    r->process = (uint8_t)process;
    r->takeover = REQUEST_NONE;
    r->holds = r->raced = false;
}

static void stop(struct move *m, struct step step)
{
    decide(m, EVENT_STOP, step.broker, 0);
    end_process(m->s, step.broker, PROCESS_STOPPED);
}

static void kill_broker(struct move *m, struct step step)
{
    end_process(m->s, step.broker, PROCESS_KILLED);
    if (!m->config->slow_elections) {
        fence(m, step);
    }
}

static void write_record(struct move *m, struct step step)
{
    struct state *s = m->s;
    struct log *log = &s->replicas[step.broker].log;
    struct partition p;
    struct partition_effects effects;
    load(m, &s->control, step.broker, &p);
    log->epochs[log->count++] = s->control.epoch;
    s->writes++;
    partition_appended(&p, log->count, NOW_MS, &(struct partition_eligibility){may_join, s},
                       &effects);
    save_leader(m, &p);
}

/* Returns the newest epoch of the log up to `*epoch` and its end, as store_log_epoch_end() does. */
static int64_t epoch_end(const struct log *log, int32_t *epoch)
{
    int end = log->count;
    while (end > 0 && log->epochs[end - 1] > *epoch) {
        end--;
    }
    *epoch = end > 0 ? log->epochs[end - 1] : *epoch;
    return end;
}

static void diverge(struct move *m, int follower, struct partition *p,
                    const struct divergence_leader *leader)
{
    static const char *const actions[] = {"keeps its log",      "truncates",
                                          "sets records aside", "sets records aside as lost",
                                          "holds its records",  "asks to take over"};
    const struct control *k = &m->s->control;
    struct replica *r = &m->s->replicas[follower];
    struct metadata_partition_record metadata = {.loss = (int8_t)k->loss,
                                                 .loss_epoch = k->loss_epoch,
                                                 .crash_epoch = k->loss_is_crash * k->loss_epoch};
    struct divergence_follower own = {.part = p,
                                      .metadata = &metadata,
                                      .loss_start =
                                          epoch_end(&r->log, &(int32_t){k->loss_epoch - 1}),
                                      .own_epoch = leader->epoch};
    own.own_end = epoch_end(&r->log, &own.own_epoch);
    struct divergence d = divergence_of_epochs(&own, leader);
    NOTE(m, "\n        -> it %s from offset %" PRId64 " (%s)", actions[d.action], d.offset,
         d.rule == NULL ? "no rule" : d.rule);
    check_divergence(m, follower, &d);
    r->holds = d.action == DIVERGENCE_HOLD;
    r->takeover = d.action == DIVERGENCE_TAKE_OVER ? REQUEST_CURRENT : REQUEST_NONE;
    r->raced = false;
    if (d.action != DIVERGENCE_HOLD && d.action != DIVERGENCE_TAKE_OVER) {
        log_truncate(&r->log, (int)d.offset);
        partition_truncated(p, 0, r->log.count);
        r->high_watermark = (uint8_t)p->high_watermark;
        r->acknowledged = (uint8_t)min_i64(r->acknowledged, r->log.count);
    }
}

/* The response has at most one record. `step.detail`: it gets lost. */
static void fetch_once(struct move *m, struct step step)
{
    struct state *s = m->s;
    struct replica *r = &s->replicas[step.broker];
    const struct log *source = &s->replicas[s->control.leader].log;
    struct partition leader;
    struct partition follower;
    struct partition_effects effects;
    load(m, &s->control, s->control.leader, &leader);
    load(m, &s->control, step.broker, &follower);
    struct divergence_leader response = {.epoch = log_last_epoch(&r->log),
                                         .high_watermark = leader.high_watermark,
                                         .elected_end = leader.epoch_start_offset,
                                         .end = leader.log_end_offset};
    response.epoch_end = epoch_end(source, &response.epoch);
    if (response.epoch != log_last_epoch(&r->log) || response.epoch_end < r->log.count) {
        diverge(m, step.broker, &follower, &response);
        return;
    }
    struct partition_fetch request = {
        .replica_id = step.broker + 1, .broker_epoch = BROKER_EPOCH, .fetch_offset = r->log.count};
    enum err e = partition_fetched(&leader, &request, NOW_MS,
                                   &(struct partition_eligibility){may_join, s}, &effects);
    ASSERT(e == ERR_NONE);
    if (effects.isr_wanted) {
        propose(m, &leader);
    }
    save_leader(m, &leader);
    if (step.detail) {
        return;
    }
    if (r->log.count < source->count) {
        r->log.epochs[r->log.count] = source->epochs[r->log.count];
        r->log.count++;
    }
    partition_follower_appended(&follower, r->log.count, leader.high_watermark, &effects);
    r->high_watermark = (uint8_t)follower.high_watermark;
    r->takeover = REQUEST_NONE;
    r->holds = r->raced = false;
    check_logs(m);
}

static void fetch(struct move *m, struct step step)
{
    const struct replica *r = &m->s->replicas[step.broker];
    struct log before;
    do {
        before = r->log;
        fetch_once(m, step);
    } while (m->config->catches_up && memcmp(&before, &r->log, sizeof before) != 0);
}

static void lag(struct move *m, struct step step)
{
    struct state *s = m->s;
    struct partition p;
    struct partition_effects effects;
    s->replicas[step.broker].silent = s->replicas[step.broker].behind = true;
    load(m, &s->control, s->control.leader, &p);
    partition_check_lag(&p, NOW_MS, &(struct partition_eligibility){may_join, s}, &effects);
    if (effects.isr_wanted) {
        propose(m, &p);
    }
    save_leader(m, &p);
}

static void fail_over(struct move *m, struct step step)
{
    (void)step;
    struct control *k = &m->s->control;
    memset(k->reports, REPORT_UNASKED, sizeof k->reports);
    k->other_disk = k->wait_eligible = 0;
    k->wait = WAIT_NONE;
    k->wait_candidate = NOBODY;
}

static void copy_disk(struct move *m, struct step step)
{
    const struct replica *r = &m->s->replicas[step.broker];
    m->s->image = (struct image){step.broker, r->log, r->high_watermark, r->acknowledged};
}

static void reassign(struct move *m, struct step step)
{
    (void)step;
    m->s->reassigned = true;
    decide(m, EVENT_REASSIGN, 0, 0);
}

/* A step without a function is only its event. The text has the broker's id. */
static const struct {
    void (*take)(struct move *m, struct step step);
    enum event_kind event;
    const char *text;
} kinds[] = {
    [STEP_FENCE] = {fence, 0, "the controller fences broker %d"},
    [STEP_START] = {start, 0, "start broker %d"},
    [STEP_UNFENCE] = {unfence, 0, "the controller unfences broker %d"},
    [STEP_REPORT] = {report, 0, "broker %d reports its log"},
    [STEP_ALTER_ISR] = {alter_isr, 0, "the new ISR of broker %d reaches the controller"},
    [STEP_TAKEOVER] = {take_over, 0, "the request of broker %d to take over arrives"},
    [STEP_FETCH] = {fetch, 0, "broker %d fetches"},
    [STEP_WAIT_PASSES] = {NULL, EVENT_WAIT_PASSES, "craft.unclean.recovery.wait.ms passes"},
    [STEP_ELECT_UNCLEAN] = {NULL, EVENT_ELECT_UNCLEAN, "craft partition elect --unclean"},
    [STEP_RECOVER] = {NULL, EVENT_DESIGNATE, "craft partition recover keeps the log of broker %d"},
    [STEP_WRITE] = {write_record, 0, "write a record to broker %d"},
    [STEP_STOP] = {stop, 0, "stop broker %d"},
    [STEP_KILL] = {kill_broker, 0, "kill broker %d"},
    [STEP_LAG] = {lag, 0, "broker %d does not fetch for replica.lag.time.max.ms"},
    [STEP_SESSION_PASSES] = {NULL, EVENT_SESSION_PASSES, "broker.session.timeout.ms passes"},
    [STEP_FAILOVER] = {fail_over, 0, "another controller becomes active"},
    [STEP_COPY] = {copy_disk, 0, "copy the disk of broker %d"},
    [STEP_REASSIGN] = {reassign, 0, "reassign the partition"},
    [STEP_CANCEL] = {NULL, EVENT_CANCEL, "cancel the reassignment"},
};

/* ---- what follows a step by itself ---- */

static bool may_report(const struct state *s, int broker)
{
    uint8_t state = s->control.reports[broker];
    return runs(s, broker) && (state == REPORT_AWAITED || state == REPORT_OVERDUE);
}

/* A request that is no step of its own in this configuration is decided at once. */
static void settle(struct move *m)
{
    struct state *s = m->s;
    look(m);
    if (s->proposal != 0 && !m->config->slow_fetches) {
        alter_isr(m, (struct step){0});
    }
    for (int b = 0; b < BROKERS; b++) {
        if (s->replicas[b].takeover != REQUEST_NONE && !m->config->slow_fetches) {
            take_over(m, (struct step){.broker = (uint8_t)b});
        }
        if (may_report(s, b) && !m->config->slow_elections) {
            report(m, (struct step){.broker = (uint8_t)b});
            look(m);
            b = -1; /* the look may have asked others */
        }
    }
}

/* Drops what no later step can read, so that more states are equal. */
static void forget_irrelevant(const struct config *config, struct state *s)
{
    struct control *k = &s->control;
    bool needs_mark = s->losses < config->losses && config->disks >= BIT(DISK_IMAGE);
    s->epoch_start = runs(s, k->leader) ? s->epoch_start : 0;
    if (s->losses == config->losses) {
        s->image = (struct image){.broker = NOBODY};
    }
    for (int b = 0; b < BROKERS; b++) {
        struct replica *r = &s->replicas[b];
        if (!runs(s, b) && has(k->fenced, b)) {
            r->unconfirmed = r->intact = false;
            k->reports[b] = REPORT_UNASKED;
        }
        if (!runs(s, b) && config->kills && !needs_mark && !has(k->isr | k->elr, b)) {
            r->process = PROCESS_KILLED;
        }
        k->other_disk &= r->unconfirmed ? 0xff : (uint8_t)~BIT(b);
        if (!runs(s, k->leader) || (!config->slow_fetches && !has(k->isr, b))) {
            forget_follower(r);
        }
    }
}

/* Only the order of leader epochs matters, so any number of elections leaves finitely many states.
 */
static void rank_epochs(struct state *s)
{
    struct control *k = &s->control;
    struct log *logs[BROKERS + 2] = {&s->committed, &s->image.log};
    uint64_t used = UINT64_C(1) << k->epoch | 1;
    for (int b = 0; b < BROKERS; b++) {
        logs[2 + b] = &s->replicas[b].log;
    }
    for (size_t i = 0; i < ARRAY_LEN(logs); i++) {
        for (int at = 0; at < logs[i]->count; at++) {
            used |= UINT64_C(1) << logs[i]->epochs[at];
        }
    }
    /* A loss only matters by the records that are older. */
    k->loss_epoch = (uint8_t)(k->loss_epoch + __builtin_ctzll(used >> k->loss_epoch));
    if (k->loss == METADATA_LOSS_POSSIBLE && k->loss_epoch == __builtin_ctzll(used - 1)) {
        k->loss = k->loss_epoch = 0;
    }
    uint8_t ranks[64];
    uint8_t rank = 0;
    for (; used != 0; used &= used - 1) {
        ranks[__builtin_ctzll(used)] = rank++;
    }
    k->epoch = ranks[k->epoch];
    k->loss_epoch = ranks[k->loss_epoch];
    for (size_t i = 0; i < ARRAY_LEN(logs); i++) {
        for (int at = 0; at < logs[i]->count; at++) {
            logs[i]->epochs[at] = ranks[logs[i]->epochs[at]];
        }
    }
}

void steps_take(struct move *m, struct step step)
{
    if (kinds[step.kind].take != NULL) {
        kinds[step.kind].take(m, step);
    } else {
        decide(m, kinds[step.kind].event, step.broker, 0);
    }
    settle(m);
    forget_irrelevant(m->config, m->s);
    rank_epochs(m->s);
}

/* ---- which steps there are ---- */

struct listing {
    const struct config *config;
    const struct state *s;
    uint8_t brokers; /* that the configuration has */
    struct step *steps;
    int count;
};

static void add(struct listing *l, bool is_possible, enum step_kind kind, int broker, int detail)
{
    if (is_possible && has(l->brokers, broker)) {
        ASSERT(l->count < STEPS_MAX);
        l->steps[l->count++] = (struct step){(uint8_t)kind, (uint8_t)broker, (uint8_t)detail};
    }
}

static bool may_fetch(const struct state *s, int b)
{
    const struct control *k = &s->control;
    return runs(s, b) && runs(s, k->leader) && b != k->leader && has(k->replicas, b);
}

static void list_benign(struct listing *l)
{
    const struct state *s = l->s;
    const struct control *k = &s->control;
    bool is_held = false;
    add(l, s->proposal != 0, STEP_ALTER_ISR, k->leader, 0);
    for (int b = 0; b < BROKERS; b++) {
        add(l, !runs(s, b), STEP_START, b, DISK_SAME);
        add(l, runs(s, b) && has(k->fenced, b), STEP_UNFENCE, b, 0);
        add(l, may_report(s, b), STEP_REPORT, b, 0);
        add(l, s->replicas[b].takeover != REQUEST_NONE && !has(k->fenced, b), STEP_TAKEOVER, b, 0);
    }
    for (int b = 0; b < BROKERS; b++) {
        add(l, may_fetch(s, b), STEP_FETCH, b, false);
    }
    add(l, k->leader == NOBODY, STEP_WAIT_PASSES, 0, 0);
    /* X-OPERATOR */
    add(l, s->swapped && k->leader == NOBODY && (k->replicas & k->fenced) == 0, STEP_ELECT_UNCLEAN,
        0, 0);
    for (int b = 0; b < BROKERS; b++) {
        add(l, s->swapped && s->replicas[b].holds, STEP_RECOVER, b, 0);
        is_held |= s->replicas[b].holds;
    }
    add(l, s->swapped && is_held, STEP_RECOVER, k->leader, 0);
}

static void list_starts(struct listing *l, int b)
{
    const struct state *s = l->s;
    const struct replica *r = &s->replicas[b];
    bool has_crashed = r->process == PROCESS_KILLED;
    const bool is_possible[DISKS] = {[DISK_LOST_ONE] = has_crashed && r->log.count > 0,
                                     [DISK_LOST_ALL] =
                                         has_crashed && (r->log.count > 1 || r->high_watermark > 0),
                                     [DISK_NEW] = has(s->control.replicas, b),
                                     [DISK_IMAGE] = s->image.broker == b,
                                     [DISK_EMPTIED] = !has_crashed && r->log.count > 0};
    add(l, has_crashed && r->high_watermark > 0, STEP_START, b, DISK_STALE_CHECKPOINT);
    for (int disk = 0; disk < DISKS && s->losses < l->config->losses; disk++) {
        add(l, is_possible[disk] && (l->config->disks & BIT(disk)) != 0, STEP_START, b, disk);
    }
    add(l,
        (l->config->disks & BIT(DISK_IMAGE)) != 0 && s->losses < l->config->losses &&
            s->image.broker == NOBODY && !has_crashed && b == 0,
        STEP_COPY, b, 0);
}

static void list_faults(struct listing *l)
{
    const struct config *c = l->config;
    const struct state *s = l->s;
    const struct control *k = &s->control;
    add(l, runs(s, k->leader) && s->writes < c->writes, STEP_WRITE, k->leader, 0);
    for (int b = 0; b < BROKERS; b++) {
        add(l, runs(s, b), STEP_STOP, b, 0);
        add(l, runs(s, b) && c->kills, STEP_KILL, b, 0);
        add(l, !has(k->fenced, b) && (c->slow_fetches || !runs(s, b)), STEP_FENCE, b, 0);
        add(l, c->slow_fetches && may_fetch(s, b), STEP_FETCH, b, true);
        add(l, c->slow_fetches && runs(s, k->leader) && b != k->leader && has(k->isr, b), STEP_LAG,
            b, 0);
        if (!runs(s, b)) {
            list_starts(l, b);
        }
    }
    add(l, c->slow_elections && c->unclean && k->leader == NOBODY, STEP_SESSION_PASSES, 0, 0);
    add(l, c->slow_elections, STEP_FAILOVER, 0, 0);
    add(l, c->unclean && k->leader == NOBODY, STEP_ELECT_UNCLEAN, 0, 0);
    add(l, c->target != NULL && !s->reassigned, STEP_REASSIGN, 0, 0);
    add(l, (k->adding | k->removing) != 0, STEP_CANCEL, 0, 0);
}

static uint8_t mask_of(const char *ids)
{
    uint8_t mask = 0;
    for (; ids != NULL && *ids != '\0'; ids++) {
        mask |= BIT(*ids - '1');
    }
    return mask;
}

int steps_list(const struct config *config, const struct state *s, struct step *out, int *benign)
{
    struct listing l = {config, s, mask_of(config->replicas) | mask_of(config->target), out, 0};
    list_benign(&l);
    *benign = l.count;
    list_faults(&l);
    return l.count;
}

struct state steps_first_state(const struct config *config)
{
    uint8_t all = mask_of(config->replicas);
    struct state s = {
        .control = {.epoch = 1, .replicas = all, .isr = all, .wait_candidate = NOBODY},
        .image.broker = NOBODY};
    ASSERT(config->writes <= RECORDS_MAX && config->replicas[0] == '1');
    for (size_t i = 0; i < BROKERS; i++) {
        bool is_replica = i < strlen(config->replicas);
        s.control.order[i] = is_replica ? (uint8_t)(config->replicas[i] - '1') : NOBODY;
        s.replicas[i].listed = config->syncs && is_replica;
    }
    return s;
}

bool steps_is_whole(const struct state *s)
{
    const struct control *k = &s->control;
    return k->leader != NOBODY && k->isr == k->replicas && (k->adding | k->removing) == 0;
}

void steps_print(const struct config *config, struct step step, struct buf *out)
{
    static const char *const disks[DISKS] = {
        [DISK_SAME] = "",
        [DISK_STALE_CHECKPOINT] = ", whose checkpoint of the high watermark is stale",
        [DISK_LOST_ONE] = " after a power cut that took its last record",
        [DISK_LOST_ALL] = " after a power cut that took all its records",
        [DISK_NEW] = " on a new disk",
        [DISK_IMAGE] = " from the copy of its disk",
        [DISK_EMPTIED] = " without the partition's directory"};
    buf_printf(out, kinds[step.kind].text, step.broker + 1);
    if (step.kind == STEP_START) {
        buf_put_str(out, disks[step.detail]);
    } else if (step.kind == STEP_FETCH && step.detail) {
        buf_put_str(out, ", but the response is lost");
    } else if (step.kind == STEP_REASSIGN) {
        for (const char *at = config->target; *at != '\0'; at++) {
            buf_printf(out, "%s%c", at == config->target ? " to brokers " : ", ", *at);
        }
    }
}
