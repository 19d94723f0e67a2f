/* What the brokers do with metadata, writes and fetches. Each broker's part is played by the real
 * state machine of broker/partition/. */
#include "tests/sim/elections/state.h"

enum { NOW_MS = 1000, LAG_MS = 100 };

#define NOTE(m, ...) ((m)->notes == NULL ? (void)0 : buf_printf((m)->notes, __VA_ARGS__))

static struct leadership *leadership_of(struct state *s, int broker)
{
    return has(s->stall.brokers, broker) ? &s->stall.leadership : &s->leadership;
}

static bool is_behind(const struct state *s, int broker)
{
    return has(s->stall.brokers, broker) && s->stall.is_behind;
}

/* ---- a broker's state machine, built from a state and read back ---- */

struct machine {
    struct partition part;
    struct partition_effects effects;
    struct partition_eligibility eligibility;
    uint8_t fenced;
};

static bool may_join(void *arg, int32_t id, int64_t *broker_epoch)
{
    *broker_epoch = BROKER_EPOCH;
    return !has(((const struct machine *)arg)->fenced, id - 1);
}

static void fill_state(const struct control *k, int32_t epoch, struct partition_state *out)
{
    out->leader = k->leader == NOBODY ? PARTITION_NO_LEADER : k->leader + 1;
    out->leader_epoch = k->epoch;
    out->partition_epoch = epoch;
    out->recovering = k->recovering;
    out->replicas_count = out->isr_count = 0;
    out->adding_count = __builtin_popcount(k->adding);
    for (int i = 0; i < BROKERS && k->order[i] != NOBODY; i++) {
        out->replicas[out->replicas_count++] = k->order[i] + 1;
        if (has(k->isr, k->order[i])) {
            out->isr[out->isr_count++] = k->order[i] + 1;
        }
    }
}

static void load_leader(const struct leadership *l, struct partition *p)
{
    p->epoch_start_offset = l->epoch_start;
    for (int i = 0; i < p->remotes_count; i++) {
        struct partition_remote *remote = &p->remotes[i];
        int b = remote->id - 1;
        remote->log_end_offset = l->seen[b] - 1;
        remote->broker_epoch = l->seen[b] == 0 ? -1 : BROKER_EPOCH - has(l->seen_before_restart, b);
        remote->last_fetch_ms = has(l->silent, b) ? 0 : NOW_MS;
        remote->last_caught_up_ms = has(l->behind, b) ? 0 : NOW_MS;
        remote->last_fetch_leader_leo = INT64_MAX;
    }
    p->proposal_in_flight = l->proposal != 0;
    p->proposal.partition_epoch = PARTITION_EPOCH;
    for (int b = 0; b < BROKERS; b++) {
        if (has(l->proposal, b)) {
            p->proposal.isr[p->proposal.isr_count++] = b + 1;
        }
    }
}

/* The broker knows the metadata `k`. */
static void load_with(const struct move *m, const struct control *k, int broker, struct machine *x)
{
    const struct replica *r = &m->s->replicas[broker];
    struct partition *p = &x->part;
    struct partition_state state;
    x->fenced = k->fenced;
    x->eligibility = (struct partition_eligibility){may_join, x};
    fill_state(k, PARTITION_EPOCH, &state);
    struct partition_config config = {m->config->min_isr, true, LAG_MS};
    partition_init(p, broker + 1, &config);
    p->local_broker_epoch = BROKER_EPOCH;
    partition_apply(p, &state, NOW_MS, &x->effects);
    partition_set_log(p, 0, r->log.count, r->high_watermark);
    if (p->role == PARTITION_ROLE_LEADER) {
        load_leader(leadership_of(m->s, broker), p);
    }
}

static void load(const struct move *m, int broker, struct machine *x)
{
    load_with(m, view_of(m->s, broker), broker, x);
}

static void save_leader(struct move *m, const struct partition *p)
{
    struct leadership *l = leadership_of(m->s, p->local_id - 1);
    partition_verify(p);
    m->s->replicas[p->local_id - 1].high_watermark = (uint8_t)p->high_watermark;
    *l = (struct leadership){.epoch_start = (uint8_t)p->epoch_start_offset,
                             .proposal = p->proposal_in_flight ? l->proposal : 0,
                             .proposal_stale = p->proposal_in_flight ? l->proposal_stale : 0};
    for (int i = 0; i < p->remotes_count; i++) {
        const struct partition_remote *remote = &p->remotes[i];
        int b = remote->id - 1;
        l->seen[b] = (uint8_t)(remote->log_end_offset + 1);
        l->seen_before_restart |=
            l->seen[b] > 0 && remote->broker_epoch != BROKER_EPOCH ? BIT(b) : 0;
        l->silent |= NOW_MS - remote->last_fetch_ms > LAG_MS ? BIT(b) : 0;
        l->behind |= NOW_MS - remote->last_caught_up_ms > LAG_MS ? BIT(b) : 0;
    }
    check_logs(m);
}

static void maybe_propose(struct move *m, struct machine *x)
{
    struct leadership *l = leadership_of(m->s, x->part.local_id - 1);
    struct partition_proposal proposal;
    if (x->effects.isr_wanted &&
        partition_propose_isr(&x->part, NOW_MS, &x->eligibility, &proposal)) {
        for (int i = 0; i < proposal.isr_count; i++) {
            int64_t epoch = proposal.broker_epochs[i];
            l->proposal |= BIT(proposal.isr[i] - 1);
            l->proposal_stale |= epoch >= 0 && epoch != BROKER_EPOCH ? BIT(proposal.isr[i] - 1) : 0;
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
    bool by_crash = k->loss == METADATA_LOSS_ACCEPTED && k->loss_is_crash;
    buf_put_str(m->notes, by_crash ? ", loss by a crash" : losses[k->loss]);
}

static void apply_to_leader(struct move *m, const struct control *before)
{
    struct machine x;
    struct partition_state state;
    load_with(m, before, m->s->control.leader, &x);
    fill_state(&m->s->control, PARTITION_EPOCH + 1, &state);
    partition_apply(&x.part, &state, NOW_MS, &x.effects);
    save_leader(m, &x.part);
}

static void apply_to_replica(struct move *m, const struct control *before, int b)
{
    struct state *s = m->s;
    const struct control *k = &s->control;
    struct replica *r = &s->replicas[b];
    r->holds &= k->epoch == before->epoch;
    if (has(s->response.to, b)) {
        s->response.is_stale = true;
        s->response.to = k->epoch == before->epoch ? BIT(b) : 0;
    }
    if (!has(k->replicas, b)) {
        *r = (struct replica){.process = r->process};
    } else if (runs(s, b)) {
        r->unconfirmed &= k->leader == NOBODY || !has(k->isr, b);
        r->listed |= m->config->syncs && has(k->isr | k->elr, b);
        r->intact &= !has(k->isr | k->elr, b);
    }
}

struct outcome brokers_decide(struct move *m, enum event_kind kind, int broker, int detail)
{
    struct state *s = m->s;
    struct event event = {(uint8_t)kind, (uint8_t)broker, (uint8_t)detail};
    struct control before = s->control;
    struct outcome outcome = controller_decide(m->controller, s, event);
    s->control = outcome.control;
    check_decision(m, &before, event);
    if (!outcome.has_changed) {
        return outcome;
    }
    s->stall.is_behind = true;
    for (int b = 0; b < BROKERS; b++) {
        struct replica *r = &s->replicas[b];
        r->takeover = r->takeover == REQUEST_NONE ? REQUEST_NONE : REQUEST_STALE;
        r->raced = false;
        if (!has(s->stall.brokers, b)) {
            apply_to_replica(m, &before, b);
        }
    }
    if (runs(s, s->control.leader) && !has(s->stall.brokers, s->control.leader)) {
        apply_to_leader(m, &before);
    } else {
        s->leadership = (struct leadership){0};
        check_logs(m);
    }
    if (m->notes != NULL) {
        note_metadata(m);
    }
    return outcome;
}

void brokers_stall(struct move *m, struct step step)
{
    struct state *s = m->s;
    const struct control *k = &s->control;
    s->stall = (struct stall){
        .brokers = step.detail,
        .forced = s->forced,
        .control = {.leader = k->leader, .epoch = k->epoch, .replicas = k->replicas}};
    struct control *view = &s->stall.control;
    memcpy(view->order, k->order, sizeof k->order);
    if (k->leader != NOBODY) {
        view->isr = k->isr;
        view->loss = k->loss;
        view->loss_epoch = k->loss_epoch;
        view->loss_is_crash = k->loss_is_crash;
        view->operator_epoch = k->operator_epoch;
        view->elr = s->forced > 0 ? k->elr | k->former_elr : 0;
    }
    if (has(step.detail, k->leader)) {
        view->fenced = k->fenced;
        s->stall.leadership = s->leadership;
        s->leadership = (struct leadership){0};
    }
}

void brokers_catch_up(struct move *m, struct step step)
{
    struct state *s = m->s;
    bool is_leader = s->control.leader == step.broker;
    s->stall.brokers &= (uint8_t)~BIT(step.broker);
    if (is_leader) {
        s->leadership = s->stall.leadership;
    }
    if (s->stall.is_behind) {
        apply_to_replica(m, &s->stall.control, step.broker);
    }
    if (s->stall.is_behind && is_leader) {
        apply_to_leader(m, &s->stall.control);
    }
    check_logs(m);
}

/* ---- a leader ---- */

void brokers_alter_isr(struct move *m, struct step step)
{
    struct state *s = m->s;
    struct leadership *l = leadership_of(s, step.broker);
    struct outcome outcome =
        brokers_decide(m, is_behind(s, step.broker) ? EVENT_OLD_ALTER_ISR : EVENT_ALTER_ISR,
                       step.broker, l->proposal | l->proposal_stale << BROKERS);
    if (!runs(s, step.broker)) {
        l->proposal = l->proposal_stale = 0;
    } else if (!outcome.has_changed) {
        struct machine x;
        load(m, step.broker, &x);
        (void)partition_isr_answered(&x.part, (enum err)outcome.error, NULL, NOW_MS, &x.effects);
        save_leader(m, &x.part);
    }
}

void brokers_write(struct move *m, struct step step)
{
    struct log *log = &m->s->replicas[step.broker].log;
    struct machine x;
    load(m, step.broker, &x);
    log->epochs[log->count++] = view_of(m->s, step.broker)->epoch;
    m->s->writes++;
    partition_appended(&x.part, log->count, NOW_MS, &x.eligibility, &x.effects);
    save_leader(m, &x.part);
}

void brokers_lag(struct move *m, struct step step)
{
    int leader = m->s->control.leader;
    struct machine x;
    leadership_of(m->s, leader)->silent |= BIT(step.broker);
    leadership_of(m->s, leader)->behind |= BIT(step.broker);
    load(m, leader, &x);
    partition_check_lag(&x.part, NOW_MS, &x.eligibility, &x.effects);
    maybe_propose(m, &x);
    save_leader(m, &x.part);
}

/* ---- a follower ---- */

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

static struct divergence compare(const struct state *s, const struct partition *p,
                                 const struct response *response)
{
    const struct control *k = view_of(s, p->local_id - 1);
    const struct log *log = &s->replicas[p->local_id - 1].log;
    struct divergence_leader leader = {.epoch = log_last_epoch(log),
                                       .high_watermark = response->high_watermark,
                                       .elected_end = response->epoch_start,
                                       .end = response->log.count};
    leader.epoch_end = epoch_end(&response->log, &leader.epoch);
    struct metadata_partition_record metadata = {
        .loss = (int8_t)k->loss, .loss_epoch = k->loss_epoch, .crash_epoch = crash_epoch_of(k)};
    struct divergence_follower own = {.part = p,
                                      .metadata = &metadata,
                                      .loss_start = epoch_end(log, &(int32_t){k->loss_epoch - 1}),
                                      .last_epoch = log_last_epoch(log),
                                      .own_epoch = leader.epoch,
                                      .once_had_all =
                                          has(k->isr | k->elr | k->former_elr, p->local_id - 1),
                                      .has_newer_metadata = response->is_stale};
    own.own_end = epoch_end(log, &own.own_epoch);
    return divergence_of_epochs(&own, &leader);
}

/* A request to take over that was sent earlier stays on its way, whatever is decided now. */
static void diverge(struct move *m, int follower, const struct response *response)
{
    static const char *const actions[] = {"keeps its log",      "truncates",
                                          "sets records aside", "sets records aside as lost",
                                          "holds its records",  "asks to take over"};
    struct replica *r = &m->s->replicas[follower];
    struct machine x;
    load(m, follower, &x);
    struct divergence d = compare(m->s, &x.part, response);
    NOTE(m, "\n        -> it %s from offset %" PRId64 " (%s)", actions[d.action], d.offset,
         d.rule == NULL ? "no rule" : d.rule);
    if (d.action == DIVERGENCE_NONE) {
        return;
    }
    check_divergence(m, follower, &response->log, &d);
    r->holds = d.action == DIVERGENCE_HOLD;
    if (d.action == DIVERGENCE_TAKE_OVER) {
        r->takeover = is_behind(m->s, follower) ? REQUEST_STALE : REQUEST_CURRENT;
        r->raced = response->raced && !response->is_stale;
    } else if (d.action != DIVERGENCE_HOLD) {
        log_truncate(&r->log, (int)d.offset);
        partition_truncated(&x.part, 0, r->log.count);
        r->high_watermark = (uint8_t)x.part.high_watermark;
        r->acknowledged = (uint8_t)min_i64(r->acknowledged, r->log.count);
        check_logs(m);
    }
}

void brokers_receive(struct move *m, struct step step)
{
    m->s->response.to = 0;
    diverge(m, step.broker, &m->s->response);
}

/* The response has at most one record. */
static void replicate(struct move *m, int leader, struct step step)
{
    struct replica *r = &m->s->replicas[step.broker];
    const struct replica *source = &m->s->replicas[leader];
    struct machine x;
    load(m, leader, &x);
    struct partition_fetch request = {
        .replica_id = step.broker + 1, .broker_epoch = BROKER_EPOCH, .fetch_offset = r->log.count};
    enum err e = partition_fetched(&x.part, &request, NOW_MS, &x.eligibility, &x.effects);
    if (e == ERR_NOT_LEADER_OR_FOLLOWER) { /* the leader has not heard of this new replica yet */
        return;
    }
    ASSERT(e == ERR_NONE);
    maybe_propose(m, &x);
    save_leader(m, &x.part);
    if (step.detail == DELIVERY_LOST) {
        return;
    }
    load(m, step.broker, &x);
    if (r->log.count < source->log.count) {
        r->log.epochs[r->log.count] = source->log.epochs[r->log.count];
        r->log.count++;
    }
    partition_follower_appended(&x.part, r->log.count, source->high_watermark, &x.effects);
    r->high_watermark = (uint8_t)x.part.high_watermark;
    r->holds = false;
    check_logs(m);
}

static void fetch_once(struct move *m, struct step step)
{
    struct state *s = m->s;
    int leader = view_of(s, step.broker)->leader;
    const struct log *log = &s->replicas[step.broker].log;
    struct response response = {.to = BIT(step.broker),
                                .log = s->replicas[leader].log,
                                .high_watermark = s->replicas[leader].high_watermark,
                                .epoch_start = leadership_of(s, leader)->epoch_start};
    int32_t epoch = log_last_epoch(log);
    bool diverges = epoch_end(&response.log, &epoch) < log->count || epoch != log_last_epoch(log);
    if (diverges && step.detail == DELIVERY_LATE) {
        s->response = response;
    } else if (diverges && step.detail == DELIVERY_AT_ONCE) {
        diverge(m, step.broker, &response);
    } else if (!diverges && step.detail != DELIVERY_LATE) {
        replicate(m, leader, step);
    }
}

void brokers_fetch(struct move *m, struct step step)
{
    const struct replica *r = &m->s->replicas[step.broker];
    struct log before;
    do {
        before = r->log;
        fetch_once(m, step);
    } while (m->config->catches_up && memcmp(&before, &r->log, sizeof before) != 0);
}
