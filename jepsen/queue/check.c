/* The rules of a queue, record by record; see history.h. */
#include <stdlib.h>

#include "base/grow.h"
#include "jepsen/queue/lost.h"

/* Brokers count whole milliseconds, at both ends of a duration. */
enum { ROUNDING_US = 2000, MILLION = 1000000 };

struct check {
    const struct queue_rules *rules;
    queue_report_fn *report;
    void *arg;
    struct queue_event *terms; /* the last QUEUE_ALIVE of each, sorted by term */
    size_t term_count;
    /* Of the partition: */
    struct queue_lost lost;
    const struct queue_event *start; /* the first start offset above the record */
    const struct queue_event *starts_end;
    bool has_begun;                 /* an offset up to this one was delivered */
    const struct queue_event *last; /* behind the history's events */
    /* Of the record, in the order of their sending: */
    const struct queue_event *first;
    const struct queue_event *end;
};

#define EACH_EVENT(e, c) for (const struct queue_event *e = (c)->first; (e) < (c)->end; (e)++)

static void report(const struct check *c, const char *type, const char *meaning,
                   const struct queue_event *event, const struct queue_event *other)
{
    c->report(c->arg, &(struct queue_anomaly){type, meaning, event, other});
}

static int compare(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

static int by_term(const void *a, const void *b)
{
    return compare(((const struct queue_event *)a)->term, ((const struct queue_event *)b)->term);
}

/* ---- what the history proves ---- */

/* The term lasted at least until then; INT64_MIN: nothing is known of it. */
static int64_t alive_until(const struct check *c, const struct queue_event *e)
{
    const struct queue_event *alive =
        c->term_count == 0 ? NULL : bsearch(e, c->terms, c->term_count, sizeof *e, by_term);
    return alive == NULL ? INT64_MIN : alive->sent_us;
}

/* Was the request handled in `e->epoch`? Otherwise it may have been in a later one. */
static bool has_sure_epoch(const struct check *c, const struct queue_event *e)
{
    return alive_until(c, e) >= e->sent_us;
}

static bool in_same_epoch(const struct check *c, const struct queue_event *a,
                          const struct queue_event *b)
{
    return a->epoch == b->epoch && has_sure_epoch(c, a) && has_sure_epoch(c, b);
}

/* The shortest time in which a broker's clock may count so much. */
static int64_t at_least(const struct check *c, int64_t us)
{
    return us - us * c->rules->drift_ppm / MILLION - ROUNDING_US;
}

static bool ends_lock(const struct queue_event *e)
{
    return e->kind == QUEUE_ACCEPTED || e->kind == QUEUE_RELEASED || e->kind == QUEUE_REJECTED;
}

/* The first event of that kind which took effect or may have (X-UNKNOWN). */
static const struct queue_event *find(const struct check *c, enum queue_kind kind)
{
    EACH_EVENT(e, c)
    {
        if (e->kind == kind && e->outcome != QUEUE_REFUSED) {
            return e;
        }
    }
    return NULL;
}

static int64_t expires_at(const struct check *c, const struct queue_event *delivery)
{
    int64_t at_us = delivery->sent_us + at_least(c, delivery->lock_us);
    EACH_EVENT(e, c)
    {
        if (e->kind == QUEUE_RENEWED && e->outcome == QUEUE_CONFIRMED &&
            e->term == delivery->term && e->sent_us > delivery->sent_us && e->answered_us < at_us) {
            at_us = e->sent_us + at_least(c, e->lock_us);
        }
    }
    return at_us;
}

/* The member's first acknowledgement that may have ended the lock. One without a response may take
 * effect on a later delivery (X-UNKNOWN). */
static const struct queue_event *ended_by(const struct check *c, const struct queue_event *delivery)
{
    EACH_EVENT(e, c)
    {
        if (ends_lock(e) && e->member == delivery->member && e->broker == delivery->broker &&
            (e->outcome == QUEUE_UNKNOWN ||
             (e->outcome == QUEUE_CONFIRMED && e->sent_us > delivery->sent_us))) {
            return e;
        }
    }
    return NULL;
}

/* The consumer held the record at least until then. X-SHARE-LOCK-LOST: no longer than its term. */
static int64_t held_until(const struct check *c, const struct queue_event *delivery)
{
    const struct queue_event *ack = ended_by(c, delivery);
    int64_t until_us = min_i64(expires_at(c, delivery), alive_until(c, delivery));
    return ack == NULL ? until_us : min_i64(until_us, ack->sent_us);
}

/* The delivery whose lock a confirmed acknowledgement has surely ended. NULL: it may have been
 * confirmed without any effect (X-SHARE-LATE-ACK). */
static const struct queue_event *delivery_of(const struct check *c, const struct queue_event *ack)
{
    if (ack->outcome != QUEUE_CONFIRMED || !has_sure_epoch(c, ack)) {
        return NULL;
    }
    EACH_EVENT(e, c)
    {
        if (e->kind == QUEUE_DELIVERED && e->term == ack->term && ended_by(c, e) == ack &&
            ack->answered_us < expires_at(c, e)) {
            return e;
        }
    }
    return NULL;
}

/* Was the record acquired after the acknowledgement had taken effect, by a broker that must know
 * of it? X-SHARE-OLD-LEADER: a leader need not know what its successors have confirmed. */
static bool comes_after(const struct check *c, const struct queue_event *delivery,
                        const struct queue_event *ack)
{
    bool may_be_deposed = delivery->broker != ack->broker &&
                          (delivery->epoch < ack->epoch || !has_sure_epoch(c, ack));
    return ack->outcome == QUEUE_CONFIRMED && !may_be_deposed &&
           (delivery->sent_us >= ack->answered_us ||
            (delivery->term == ack->term && delivery->sent_us == ack->sent_us));
}

/* Did a delivery follow another in the same leader epoch, as their counts show? */
static bool follows(const struct check *c, const struct queue_event *delivery,
                    const struct queue_event *earlier)
{
    return delivery->count > earlier->count && delivery->answered_us > earlier->sent_us &&
           in_same_epoch(c, delivery, earlier);
}

/* The events of that kind that were sent by then. */
struct tally {
    int64_t events;
    int64_t count_max;
};

static struct tally tally_of(const struct check *c, enum queue_kind kind, int64_t until_us)
{
    struct tally tally = {0};
    EACH_EVENT(e, c)
    {
        if (e->kind == kind && e->sent_us <= until_us) {
            tally.events++;
            tally.count_max = max_i64(tally.count_max, e->count);
        }
    }
    return tally;
}

/* The highest delivery count that those events explain. A new leader may repeat a count. */
static int64_t explained(struct tally tally)
{
    return min_i64(tally.events, tally.count_max);
}

/* The record had that count by then, of which consumers saw `seen` deliveries. It is an anomaly
 * unless lost fetches made the others (X-SHARE-UNSEEN). */
struct claim {
    int64_t count;
    int64_t seen;
    int64_t by_us;
};

static void check_claim(struct check *c, struct claim claim, struct queue_anomaly anomaly)
{
    const struct queue_event *sent = find(c, QUEUE_SENT);
    if (c->rules->has_acquisitions &&
        claim.count > explained(tally_of(c, QUEUE_ACQUIRED, claim.by_us))) {
        c->report(c->arg, &anomaly);
    } else if (claim.count > claim.seen) {
        queue_lost_need(&c->lost, &(struct queue_need){.fetches = claim.count - claim.seen,
                                                       .from_us = sent == NULL ? 0 : sent->sent_us,
                                                       .to_us = claim.by_us,
                                                       .anomaly = anomaly});
    }
}

/* The record was given up, so it has used up its deliveries, before the start offset passed it. */
static void check_used_up(struct check *c, struct queue_anomaly anomaly)
{
    struct claim claim = {.count = c->rules->delivery_limit,
                          .seen = explained(tally_of(c, QUEUE_DELIVERED, INT64_MAX)),
                          .by_us = c->start < c->starts_end ? c->start->answered_us : INT64_MAX};
    check_claim(c, claim, anomaly);
}

/* ---- deliveries ---- */

/* G-READ and G-ISOLATED. */
static void check_record(const struct check *c, const struct queue_event *delivery)
{
    const struct queue_event *sent = NULL;
    const struct queue_event *other = NULL; /* a send of another value to this offset */
    EACH_EVENT(e, c)
    {
        if (e->kind == QUEUE_SENT && e->value == delivery->value) {
            sent = e;
        } else if (e->kind == QUEUE_SENT) {
            other = e;
        }
    }
    if (delivery->value == QUEUE_NO_VALUE) {
        if (other != NULL && other->outcome == QUEUE_CONFIRMED && find(c, QUEUE_REMOVED) == NULL) {
            report(c, "acquired-without-record", "an offset was acquired without its record",
                   delivery, other);
        }
    } else if (sent == NULL) {
        report(c, "no-writer-of-value", "a record that was never sent to this offset", delivery,
               other);
    } else if (sent->outcome == QUEUE_REFUSED) {
        report(c, "G1a", "a record of an aborted transaction was delivered", delivery, sent);
    } else if (other != NULL) {
        report(c, "inconsistent-offsets", "one offset held several values", delivery, other);
    }
}

/* G-SHARE-COUNT. */
static void check_count(struct check *c, const struct queue_event *delivery)
{
    const struct queue_anomaly wrong = {
        "wrong-count", "a delivery count that the fetches do not explain", delivery, NULL};
    int64_t by_us = delivery->answered_us;
    if (delivery->count > c->rules->delivery_limit) {
        report(c, "past-limit", "a record was delivered beyond the limit", delivery, NULL);
    } else if (delivery->count < 1) {
        c->report(c->arg, &wrong);
    } else {
        int64_t seen = tally_of(c, QUEUE_DELIVERED, by_us - 1).events;
        check_claim(c, (struct claim){delivery->count, seen, by_us}, wrong);
    }
}

/* G-SHARE-LOCK. Whichever of two deliveries came first was still held at the other. */
static void check_lock(const struct check *c, const struct queue_event *delivery)
{
    int64_t until_us = held_until(c, delivery);
    bool is_removed = find(c, QUEUE_REMOVED) != NULL; /* X-DELETED, then X-SHARE-LATE-ACK */
    EACH_EVENT(e, c)
    {
        if (e == delivery || e->answered_us >= until_us || !in_same_epoch(c, e, delivery)) {
            continue;
        }
        if (e->kind == QUEUE_DELIVERED && delivery->answered_us <= held_until(c, e)) {
            report(c, "held-twice", "a record was delivered while a consumer held it", e, delivery);
        } else if ((ends_lock(e) || e->kind == QUEUE_RENEWED) && e->outcome == QUEUE_CONFIRMED &&
                   e->member != delivery->member && e->sent_us > delivery->answered_us &&
                   !is_removed) {
            report(c, "foreign-ack", "a consumer acknowledged a record that another held", e,
                   delivery);
        }
    }
}

/* ---- acknowledgements ---- */

/* G-SHARE-FINAL. */
static void check_final(const struct check *c, const struct queue_event *ack)
{
    const struct queue_event *held = delivery_of(c, ack);
    if (held == NULL && find(c, QUEUE_REMOVED) != NULL) {
        return; /* X-SHARE-LATE-ACK: the next leader's log may still have the record */
    }
    EACH_EVENT(e, c)
    {
        if (e->kind == QUEUE_DELIVERED &&
            (comes_after(c, e, ack) || (held != NULL && follows(c, e, held)))) {
            report(c, "redelivered", "a record was delivered after it was accepted or rejected", e,
                   ack);
        }
    }
}

static int64_t backoff_us(const struct queue_rules *rules, int64_t count)
{
    int64_t us = rules->backoff_us;
    for (int64_t i = 1; i < count && us < rules->backoff_max_us; i++) {
        us *= 2;
    }
    return min_i64(us, rules->backoff_max_us);
}

/* G-SHARE-COUNT and G-SHARE-BACKOFF. */
static void check_release(const struct check *c, const struct queue_event *release)
{
    const struct queue_event *held = delivery_of(c, release);
    if (held == NULL) {
        return;
    }
    int64_t until_us = min_i64(release->sent_us + at_least(c, backoff_us(c->rules, held->count)),
                               alive_until(c, release));
    EACH_EVENT(e, c)
    {
        if (e->kind != QUEUE_DELIVERED) {
            continue;
        }
        if (e->count <= held->count && comes_after(c, e, release)) {
            report(c, "count-forgotten", "a released record came again without a higher count", e,
                   release);
        }
        if (c->rules->backoff_us > 0 && follows(c, e, held) && e->answered_us < until_us) {
            report(c, "early-redelivery", "a released record came again within its back-off", e,
                   release);
        }
    }
}

/* ---- how a record ends ---- */

/* The acknowledgement of that kind which has surely finished the record. */
static const struct queue_event *finished_by(const struct check *c, enum queue_kind kind)
{
    EACH_EVENT(e, c)
    {
        if (e->kind == kind && delivery_of(c, e) != NULL) {
            return e;
        }
    }
    return NULL;
}

/* G-SHARE-LETTER. */
static void check_letter(struct check *c, const struct queue_event *letter)
{
    const struct queue_event *sent = find(c, QUEUE_SENT);
    const struct queue_anomaly needless = {"needless-letter",
                                           "a dead letter of a record that was not given up",
                                           letter, finished_by(c, QUEUE_ACCEPTED)};
    bool lacks_copy = letter->value == QUEUE_NO_VALUE;
    if (needless.other != NULL) {
        c->report(c->arg, &needless);
    } else if (find(c, QUEUE_REJECTED) == NULL) {
        check_used_up(c, needless);
    }
    if (c->rules->copies && sent != NULL && sent->outcome == QUEUE_CONFIRMED &&
        letter->value != sent->value && !(lacks_copy && find(c, QUEUE_REMOVED) != NULL)) {
        report(c, "wrong-letter", "a dead letter does not have the record's value", letter, sent);
    }
}

/* When a lost fetch can first have acquired the record (X-SHARE-UNSEEN). */
static int64_t first_unseen_us(const struct check *c)
{
    const struct queue_event *first = c->rules->has_acquisitions ? find(c, QUEUE_ACQUIRED)
                                      : c->lost.count > 0        ? c->lost.fetches
                                                                 : NULL;
    return first == NULL ? INT64_MAX : first->sent_us;
}

/* Records are first acquired in the order of their offsets. So a record that reached nobody was
 * skipped if a later one was delivered before it was removed, and before a lost fetch can have
 * acquired it. Returns that delivery. */
static const struct queue_event *skipped_by(const struct check *c)
{
    const struct queue_event *removed = find(c, QUEUE_REMOVED);
    if (removed == NULL || find(c, QUEUE_DELIVERED) != NULL) {
        return NULL;
    }
    int64_t before_us = min_i64(removed->sent_us, first_unseen_us(c));
    for (const struct queue_event *e = c->end; e < c->last && e->key == removed->key; e++) {
        if (e->kind == QUEUE_DELIVERED && e->answered_us < before_us) {
            return e;
        }
    }
    return NULL;
}

/* The log has used the offset twice, and no consumer got this record. */
static bool is_displaced(const struct check *c, const struct queue_event *sent)
{
    bool has_other = false;
    EACH_EVENT(e, c)
    {
        if (e->kind == QUEUE_DELIVERED && e->value == sent->value) {
            return false;
        }
        has_other |=
            e->kind == QUEUE_SENT && e->outcome == QUEUE_CONFIRMED && e->value != sent->value;
    }
    return has_other;
}

/* G-SHARE-DELIVER and G-SHARE-LETTER. A record with a dead letter is left to check_letter(). */
static void check_end(struct check *c, const struct queue_event *sent)
{
    bool lacks_letter = c->rules->letters && find(c, QUEUE_LETTER) == NULL;
    const struct queue_event *rejected = finished_by(c, QUEUE_REJECTED);
    bool is_covered = c->has_begun || !c->rules->latest;
    bool is_owed = is_covered && find(c, QUEUE_ACCEPTED) == NULL &&
                   find(c, QUEUE_REMOVED) == NULL; /* X-DELETED, X-COMPACTED */
    const struct queue_event *later = is_covered ? skipped_by(c) : NULL;
    const struct queue_anomaly undelivered = {
        "undelivered", "a record was given up before it was finished or at its limit", sent,
        find(c, QUEUE_DELIVERED)};
    if (later != NULL) {
        report(c, "skipped", "a record was passed over before it was removed", sent, later);
    } else if (is_covered && is_displaced(c, sent)) {
        c->report(c->arg, &undelivered);
    } else if (is_owed && find(c, QUEUE_REJECTED) == NULL && find(c, QUEUE_LETTER) == NULL) {
        check_used_up(c, undelivered);
    }
    if (lacks_letter && (is_owed || rejected != NULL)) {
        report(c, "letter-dropped", "a record was given up without a dead letter", sent, rejected);
    }
}

static void check_offset(struct check *c)
{
    c->has_begun = c->has_begun || find(c, QUEUE_DELIVERED) != NULL;
    EACH_EVENT(e, c)
    {
        if (e->kind == QUEUE_DELIVERED) {
            check_record(c, e);
            check_count(c, e);
            check_lock(c, e);
        } else if (e->kind == QUEUE_ACCEPTED || e->kind == QUEUE_REJECTED) {
            check_final(c, e);
        } else if (e->kind == QUEUE_RELEASED) {
            check_release(c, e);
        } else if (e->kind == QUEUE_LETTER) {
            check_letter(c, e);
        } else if (e->kind == QUEUE_SENT && e->outcome == QUEUE_CONFIRMED) {
            check_end(c, e);
        }
    }
}

/* ---- the whole history ---- */

/* Terms first; then for each partition its lost fetches, its start offsets, and its records. */
static int by_subject(const void *left, const void *right)
{
    const struct queue_event *a = left;
    const struct queue_event *b = right;
    const int order[] = {
        compare(b->kind == QUEUE_ALIVE, a->kind == QUEUE_ALIVE),
        a->kind == QUEUE_ALIVE ? compare(a->term, b->term) : compare(a->key, b->key),
        compare(b->kind == QUEUE_LOST_FETCH, a->kind == QUEUE_LOST_FETCH),
        compare(b->kind == QUEUE_STARTS, a->kind == QUEUE_STARTS),
        compare(a->offset, b->offset),
        compare(a->sent_us, b->sent_us),
        compare(a->line, b->line),
    };
    for (size_t i = 0; i < ARRAY_LEN(order); i++) {
        if (order[i] != 0) {
            return order[i];
        }
    }
    return 0;
}

/* Behind the events of that kind with which the partition's events go on at `e`. */
static const struct queue_event *skip(const struct check *c, const struct queue_event *e,
                                      int64_t key, enum queue_kind kind)
{
    while (e < c->last && e->key == key && e->kind == kind) {
        e++;
    }
    return e;
}

/* `e` is its first event. Returns that of the next partition. */
static const struct queue_event *check_partition(struct check *c, const struct queue_event *e)
{
    int64_t key = e->key;
    c->has_begun = false;
    c->start = skip(c, e, key, QUEUE_LOST_FETCH);
    c->starts_end = skip(c, c->start, key, QUEUE_STARTS);
    c->lost = (struct queue_lost){.fetches = e, .count = c->start - e};
    for (e = c->starts_end; e < c->last && e->key == key;) {
        while (c->start < c->starts_end && c->start->offset <= e->offset) {
            c->start++;
        }
        for (c->first = e; e < c->last && e->key == key && e->offset == c->first->offset;) {
            c->end = ++e;
        }
        check_offset(c);
    }
    queue_lost_check(&c->lost, c->report, c->arg);
    return e;
}

void queue_history_check(struct queue_history *history, const struct queue_rules *rules,
                         queue_report_fn *report_fn, void *arg)
{
    if (history->count == 0) {
        return;
    }
    struct check c = {.rules = rules, .report = report_fn, .arg = arg};
    const struct queue_event *e = history->events;
    const struct queue_event *end = e + history->count;
    c.last = end;
    qsort(history->events, history->count, sizeof *e, by_subject);
    for (; e < end && e->kind == QUEUE_ALIVE; e++) {
        if (c.term_count == 0 || c.terms[c.term_count - 1].term != e->term) {
            c.terms = GROW(&history->arena, c.terms, c.term_count);
            c.term_count++;
        }
        c.terms[c.term_count - 1] = *e;
    }
    while (e < end) {
        e = check_partition(&c, e);
    }
}
