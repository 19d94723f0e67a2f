/* The history of a run; see ledger.h. */
#include "tests/sim/cluster/check/ledger.h"

#include "base/grow.h"

struct value {
    int64_t offset;     /* acknowledged there, or seen there; −1: not known */
    int64_t not_before; /* the end of its log when it was sent */
    int64_t after;
    int64_t first;      /* of the values that `after` leads back to */
    int64_t remains_at; /* its offset in the final log of a partition that is given up, or −1 */
    enum sim_outcome outcome; /* of its transaction there, if no loss can have changed that */
    int64_t newest; /* of a `first`: the last value behind it that was met in that log, or −1 */
    int64_t sent_us;
    int64_t stored_us;
    int64_t leader_offset; /* acknowledged there with acks=1 … */
    int32_t leader_epoch;  /* … by the leader of this epoch; −1: it was not */
    int32_t log;
    uint32_t clock;     /* of its producer */
    const char *txn_id; /* NULL: it is of no transaction */
    enum sim_fate fate;
    bool retried;
    bool repeated; /* it is stored twice, and may be */
    bool seen;
    bool seen_last; /* in the last reads */
};

struct ledger_log {
    struct uuid topic_id;
    int32_t index;
    const char *name;
    struct check_partition *partition;
    int64_t *values; /* by offset; −1: not known */
    int64_t end;
};

struct sim_ledger {
    struct sim_world *world;
    struct prng prng;
    struct value *values;
    int64_t value_count;
    struct ledger_log *logs;
    int log_count;
    uint64_t acked;
    uint64_t reads;
};

struct sim_ledger *sim_ledger_new(struct sim_world *world)
{
    struct sim_ledger *ledger = ARENA_NEW(&world->arena, struct sim_ledger);
    ledger->world = world;
    ledger->prng = sim_net_prng(world->net, "keys");
    return ledger;
}

/* ---- partitions ---- */

int sim_ledger_log(struct sim_ledger *ledger, struct uuid topic_id, const char *topic,
                   int32_t partition)
{
    struct arena *arena = &ledger->world->arena;
    for (int i = 0; i < ledger->log_count; i++) {
        if (ledger->logs[i].index == partition && uuid_eq(ledger->logs[i].topic_id, topic_id)) {
            return i;
        }
    }
    ledger->logs = GROW(arena, ledger->logs, ledger->log_count);
    ledger->logs[ledger->log_count] = (struct ledger_log){
        .topic_id = topic_id,
        .index = partition,
        .name = arena_printf(arena, "%s-%d", topic, partition),
        .partition = check_partition_find(ledger->world->checks, topic_id, partition)};
    return ledger->log_count++;
}

const char *sim_ledger_name(const struct sim_ledger *ledger, int log)
{
    return ledger->logs[log].name;
}

struct check_partition *sim_ledger_partition(const struct sim_ledger *ledger, int log)
{
    return ledger->logs[log].partition;
}

bool sim_ledger_is_lost(const struct sim_ledger *ledger, int log)
{
    return sim_check_is_lost(ledger->logs[log].partition);
}

int64_t sim_ledger_trimmed(const struct sim_ledger *ledger, int log)
{
    return sim_check_deleted_to(ledger->logs[log].partition);
}

int64_t sim_ledger_end(const struct sim_ledger *ledger, int log)
{
    return ledger->logs[log].end;
}

/* ---- values ---- */

static void fail(struct sim_ledger *ledger, const char *name, int log, int64_t offset,
                 int64_t value)
{
    if (!sim_ledger_is_lost(ledger, log)) {
        sim_fail(ledger->world, name, "%s offset %" PRId64 " value %" PRId64,
                 ledger->logs[log].name, offset, value);
    }
}

struct sim_record sim_ledger_send(struct sim_ledger *ledger, int log, int64_t after)
{
    struct sim_record record = {
        .value = ledger->value_count, .key = SIM_NO_KEY, .sent_us = sim_now_us(ledger->world)};
    uint32_t clock = sim_check_note_writer(ledger->world, ledger->logs[log].partition);
    if (sim_check_is_compacted(ledger->logs[log].partition)) {
        sim_record_draw_key(&record, &ledger->prng);
    }
    int64_t first = after < 0 ? record.value : ledger->values[after].first;
    ledger->values = GROW(&ledger->world->arena, ledger->values, ledger->value_count);
    ledger->values[ledger->value_count++] = (struct value){.offset = -1,
                                                           .not_before = ledger->logs[log].end,
                                                           .after = after,
                                                           .first = first,
                                                           .remains_at = -1,
                                                           .newest = -1,
                                                           .leader_epoch = -1,
                                                           .sent_us = record.sent_us,
                                                           .log = log,
                                                           .clock = clock};
    return record;
}

int64_t sim_ledger_sent_us(const struct sim_ledger *ledger, int64_t value)
{
    return ledger->values[value].sent_us;
}

void sim_ledger_in_transaction(struct sim_ledger *ledger, int64_t value, const char *id)
{
    ledger->values[value].txn_id = id;
}

/* X-LOST-COORDINATOR: its transaction may end either way, whatever the client was told. */
static bool has_lost_outcome(const struct sim_ledger *ledger, const struct value *v)
{
    return v->txn_id != NULL && sim_check_is_txn_lost(ledger->world->checks, v->txn_id);
}

static enum sim_fate fate_of(const struct sim_ledger *ledger, const struct value *v)
{
    return has_lost_outcome(ledger, v) ? SIM_FATE_UNKNOWN : v->fate;
}

void sim_ledger_retried(struct sim_ledger *ledger, int64_t value)
{
    ledger->values[value].retried = true;
}

static int64_t lowest_offset(const struct value *v)
{
    return v->offset >= 0 ? v->offset : v->not_before;
}

static bool is_deleted_by(const struct sim_ledger *ledger, const struct value *v, int64_t by_us)
{
    int64_t deleted_us = sim_check_deleted_us(ledger->logs[v->log].partition, lowest_offset(v));
    return deleted_us != INT64_MAX && deleted_us <= by_us;
}

/* Was its producer idle for long enough by then, if it wrote nothing after it? */
static bool is_expired_by(const struct sim_ledger *ledger, const struct value *v, int64_t by_us)
{
    struct sim_interval idle = sim_check_idle_since(ledger->logs[v->log].partition, v->sent_us);
    idle.stampers = v->clock;
    idle.to_us = by_us;
    return sim_readings_in(ledger->world, idle).age_ms >= ledger->world->producer_expiration_ms;
}

static bool may_be_forgotten_by(const struct sim_ledger *ledger, const struct value *v,
                                int64_t by_us)
{
    const struct check_partition *p = ledger->logs[v->log].partition;
    return (is_deleted_by(ledger, v, by_us) &&
            sim_check_may_have_forgotten(p, lowest_offset(v), v->sent_us)) ||
           is_expired_by(ledger, v, by_us);
}

bool sim_ledger_is_deleted_or_expired(const struct sim_ledger *ledger, int64_t value)
{
    const struct value *v = &ledger->values[value];
    return is_deleted_by(ledger, v, INT64_MAX) || is_expired_by(ledger, v, INT64_MAX);
}

bool sim_ledger_may_be_forgotten(const struct sim_ledger *ledger, int64_t value)
{
    return may_be_forgotten_by(ledger, &ledger->values[value], INT64_MAX);
}

/* X-FORGOTTEN-PRODUCER: the same, when the partition stored what is at that later offset. */
static bool may_be_forgotten_at(const struct sim_ledger *ledger, const struct value *v,
                                int64_t offset)
{
    return may_be_forgotten_by(ledger, v,
                               sim_check_stored_us(ledger->logs[v->log].partition, offset));
}

/* Somebody says that the value is at that offset. */
static void note_place(struct sim_ledger *ledger, int64_t id, int64_t offset)
{
    struct value *v = &ledger->values[id];
    struct ledger_log *l = &ledger->logs[v->log];
    while (l->end <= offset) {
        l->values = GROW(&ledger->world->arena, l->values, l->end);
        l->values[l->end++] = -1;
    }
    if (l->values[offset] >= 0 && l->values[offset] != id) {
        fail(ledger, "InconsistentOffsets: an offset has two values", v->log, offset, id);
    }
    l->values[offset] = id;
    if (v->offset >= 0 && v->offset != offset && !v->repeated) {
        int64_t last = max_i64(v->offset, offset);
        v->offset = min_i64(v->offset, offset);
        v->repeated = v->retried && may_be_forgotten_at(ledger, v, last);
        if (!v->repeated) {
            fail(ledger, "Duplicate: a value is at two offsets", v->log, last, id);
        }
        v->offset = last;
    }
    v->offset = max_i64(v->offset, offset);
}

void sim_ledger_stored(struct sim_ledger *ledger, int64_t value, int64_t offset)
{
    int log = ledger->values[value].log;
    if (offset < 0) {
        fail(ledger, "InconsistentOffsets: acknowledged without an offset", log, offset, value);
        return;
    }
    note_place(ledger, value, offset);
    ledger->values[value].stored_us = sim_now_us(ledger->world);
    sim_check_acked(ledger->world->checks, ledger->logs[log].partition, offset);
}

bool sim_ledger_view(const struct sim_ledger *ledger, int64_t value, struct sim_value_view *out)
{
    if (value >= ledger->value_count) {
        return false;
    }
    const struct value *v = &ledger->values[value];
    *out = (struct sim_value_view){ledger->logs[v->log].topic_id, ledger->logs[v->log].index,
                                   v->offset, v->stored_us, v->fate};
    return true;
}

void sim_ledger_stored_by_leader(struct sim_ledger *ledger, int64_t value, int64_t offset,
                                 int32_t epoch)
{
    ledger->values[value].leader_offset = offset;
    ledger->values[value].leader_epoch = epoch;
}

void sim_ledger_settle(struct sim_ledger *ledger, int64_t value, enum sim_fate fate)
{
    struct value *v = &ledger->values[value];
    v->fate = fate;
    ledger->acked += fate == SIM_FATE_ACKED;
    if (v->seen && fate_of(ledger, v) == SIM_FATE_REFUSED) {
        fail(ledger, "G1a: a value was read and then refused", v->log, v->offset, value);
    }
}

int64_t sim_ledger_value_at(const struct sim_ledger *ledger, int log, int64_t offset,
                            enum sim_fate *fate)
{
    int64_t value = ledger->logs[log].values[offset];
    *fate = value < 0 ? SIM_FATE_UNKNOWN : fate_of(ledger, &ledger->values[value]);
    return value;
}

void sim_ledger_read(struct sim_ledger *ledger, int log, const struct wire_record *record)
{
    struct sim_record found;
    ledger->reads++;
    if (sim_record_decode(record, &found) != ERR_NONE || found.value >= ledger->value_count) {
        fail(ledger, "Garbage: a value that nobody sent", log, record->offset, -1);
        return;
    }
    struct value *v = &ledger->values[found.value];
    if (v->log != log) {
        fail(ledger, "Garbage: a value of another partition", log, record->offset, found.value);
        return;
    }
    if (fate_of(ledger, v) == SIM_FATE_REFUSED) {
        fail(ledger, "G1a: a value that was refused or is not committed", log, record->offset,
             found.value);
    }
    note_place(ledger, found.value, record->offset);
    v->seen = true;
    v->seen_last = true;
}

/* ---- the last reads ---- */

void sim_ledger_read_all_again(struct sim_ledger *ledger)
{
    for (int64_t i = 0; i < ledger->value_count; i++) {
        ledger->values[i].seen_last = false;
    }
}

enum sim_presence sim_ledger_presence(const struct sim_ledger *ledger, int64_t value)
{
    const struct value *v = &ledger->values[value];
    const struct check_partition *p = ledger->logs[v->log].partition;
    if (v->outcome != SIM_OUTCOME_NONE) {
        return v->outcome == SIM_OUTCOME_COMMITTED ? SIM_PRESENT : SIM_ABSENT;
    }
    if (v->seen_last) {
        return SIM_PRESENT;
    }
    bool deleted = v->offset >= 0 && v->offset < sim_check_deleted_to(p);
    if (v->offset < 0 && v->fate == SIM_FATE_ACKED) { /* a later batch has acknowledged it */
        deleted = v->not_before < sim_check_deleted_to(p) || sim_check_is_compacted(p);
    }
    /* X-LOST-COORDINATOR. An outcome that a reader has seen is in the partition, and stays. */
    bool hidden = !v->seen && has_lost_outcome(ledger, v);
    return deleted || hidden || sim_check_need(p, v->offset) == CHECK_OBSOLETE ||
                   sim_check_is_lost(p)
               ? SIM_REMOVED
               : SIM_ABSENT;
}

static void check_order(struct sim_ledger *ledger, int64_t id)
{
    const struct value *v = &ledger->values[id];
    const struct value *before = v->after < 0 ? NULL : &ledger->values[v->after];
    if (before != NULL && v->offset >= 0 && before->offset > v->offset &&
        !(before->retried && may_be_forgotten_at(ledger, v, before->offset))) {
        fail(ledger, "Order: a value is in front of one that was sent before it", v->log, v->offset,
             id);
    }
}

static void settle_weak_ack(struct sim_ledger *ledger, int64_t id)
{
    struct value *v = &ledger->values[id];
    struct sim_world *world = ledger->world;
    if (v->leader_epoch < 0) {
        return;
    }
    if (sim_check_epoch_reaches(world->checks, ledger->logs[v->log].partition, v->leader_epoch,
                                v->leader_offset)) {
        note_place(ledger, id, v->leader_offset);
        v->fate = SIM_FATE_ACKED;
        sim_tally(world->report, "load acks=1 kept", 1);
    } else {
        sim_tally(world->report, "load acks=1 may be lost", 1);
    }
}

struct remains {
    struct sim_ledger *ledger;
    int log;
};

/* X-FORGOTTEN-PRODUCER. A loss may have changed its offset. */
static bool may_be_forgotten_before(const struct sim_ledger *ledger, struct value v,
                                    const struct sim_remaining *later)
{
    v.offset = v.remains_at;
    return may_be_forgotten_by(ledger, &v, later->stored_us);
}

/* Was a later transaction with its id meant to write to its partition? */
static bool has_next_transaction(const struct sim_ledger *ledger, const struct value *v)
{
    for (const struct value *next = v; next < ledger->values + ledger->value_count; next++) {
        if (next->log == v->log && next->sent_us > v->sent_us && next->txn_id != NULL &&
            strcmp(next->txn_id, v->txn_id) == 0) {
            return true;
        }
    }
    return false;
}

/* X-UNCLEAN, X-ALL-LOSSY: if its marker is lost, a transaction is aborted, or the marker of the
 * producer's next one ends it. */
static const char *judge_outcome(struct sim_ledger *ledger, struct value *v,
                                 const struct sim_remaining *found)
{
    if (found->outcome == SIM_OUTCOME_NONE || has_lost_outcome(ledger, v) ||
        (!found->ended_before_loss &&
         (found->outcome != SIM_OUTCOME_COMMITTED || has_next_transaction(ledger, v)))) {
        return NULL;
    }
    sim_tally(ledger->world->report, "outcomes checked after a loss", 1);
    v->outcome = found->outcome;
    bool is_wrong = v->outcome == SIM_OUTCOME_COMMITTED ? v->fate == SIM_FATE_REFUSED
                                                        : v->fate == SIM_FATE_ACKED || v->seen;
    return is_wrong ? "Atomicity: a loss has left a transaction with the other outcome" : NULL;
}

/* X-UNCLEAN and X-ALL-LOSSY allow gaps, and other offsets than were acknowledged. */
static const char *judge_remaining(const struct remains *r, const struct sim_remaining *found,
                                   int64_t id)
{
    struct sim_ledger *ledger = r->ledger;
    if (id < 0 || id >= ledger->value_count || ledger->values[id].log != r->log) {
        return "Garbage: a loss has left a value that nobody sent there";
    }
    struct value *v = &ledger->values[id];
    int64_t *newest = &ledger->values[v->first].newest;
    if (v->remains_at >= 0 && !(v->retried && may_be_forgotten_before(ledger, *v, found))) {
        return "Duplicate: a loss has left a value at two offsets";
    }
    if (v->remains_at < 0 && *newest > id &&
        !may_be_forgotten_before(ledger, ledger->values[*newest], found)) {
        return "Order: a loss has left a value behind one that was sent after it";
    }
    v->remains_at = v->remains_at < 0 ? found->record.offset : v->remains_at;
    *newest = id;
    return v->txn_id == NULL ? NULL : judge_outcome(ledger, v, found);
}

static void check_remaining(void *arg, const struct sim_remaining *found)
{
    const struct remains *r = arg;
    struct sim_record record;
    int64_t id = sim_record_decode(&found->record, &record) == ERR_NONE ? record.value : -1;
    const char *wrong = judge_remaining(r, found, id);
    sim_tally(r->ledger->world->report, "records checked after a loss", 1);
    if (wrong != NULL) {
        sim_fail(r->ledger->world, wrong, "%s offset %" PRId64 " value %" PRId64,
                 r->ledger->logs[r->log].name, found->record.offset, id);
    }
}

void sim_ledger_check_end(struct sim_ledger *ledger)
{
    for (int i = 0; i < ledger->log_count; i++) {
        sim_check_each_remaining(ledger->world->checks, ledger->logs[i].partition, check_remaining,
                                 &(struct remains){ledger, i});
    }
    for (int64_t i = 0; i < ledger->value_count && !ledger->world->failed; i++) {
        const struct value *v = &ledger->values[i];
        settle_weak_ack(ledger, i);
        if ((v->fate == SIM_FATE_ACKED || v->seen) &&
            sim_ledger_presence(ledger, i) == SIM_ABSENT) {
            fail(ledger, "LostWrite: a value that was acknowledged or read is not there", v->log,
                 v->offset, i);
        }
        check_order(ledger, i);
    }
}

void sim_ledger_tally(const struct sim_ledger *ledger)
{
    sim_tally(ledger->world->report, "load records sent", (uint64_t)ledger->value_count);
    sim_tally(ledger->world->report, "load records acknowledged", ledger->acked);
    sim_tally(ledger->world->report, "load records read", ledger->reads);
}
