/* Who has the most, and what may be lost; see unclean.h.
 *
 * The former ELR ("formerElr" in `craft metadata show --format json`) has the replicas that lost
 * their eligibility while nothing could be committed. A log that has diverged from the best of
 * their logs shows that one to be incomplete by a committed record, or one of the last epoch that
 * was led. A replica reports its newest 16 epochs, and counts as diverged if they do not reach back
 * far enough, or if retention has emptied that best log.
 *
 * With min.insync.replicas=1 only the last leader is known to have had everything: the controller
 * fences dead brokers one by one, and cannot know that it committed nothing meanwhile.
 *
 * A reassignment does not end the wait of a recovery. No operator is needed if the target of a move
 * between log directories fails while the broker runs: the log is still in its old directory. */
#include "controller/decide/unclean.h"

#include "base/mem.h"
#include "controller/decide/full.h"

struct key {
    struct uuid topic_id;
    int64_t index;
};

/* A replica that was asked. */
struct asked {
    int32_t broker_id;
    int64_t broker_epoch;
    int64_t due_ms; /* it is waited for until then; 0: not any more */
    bool answered;
    struct decide_unclean_log log;
};

/* A partition in one leader epoch without a leader. */
struct partition {
    struct key key;
    int32_t leader_epoch;
    struct asked *asked;
    size_t count;
    /* Fenced replicas are waited for until then, however often they register. 0: none was missed
     * yet; WAIT_OVER: not any more. */
    int64_t fenced_due_ms;
};

enum { WAIT_OVER = -1 };

struct heard {
    int32_t id;
    int64_t epoch;
    int64_t old_image_epoch; /* -1: none */
    bool answers;
    bool offers_intact;
    bool has_unconfirmed;
};

/* ---- what is known ---- */

static struct partition *find(const struct decide_unclean *u, struct uuid topic_id, int32_t index)
{
    struct key key = {topic_id, index};
    return map_get(&u->partitions, MAP_KEY(key));
}

/* NULL: that incarnation of the broker was not asked in that epoch. */
static struct asked *find_asked(const struct decide_unclean *u,
                                const struct decide_unclean_wanted *w)
{
    struct partition *p = find(u, w->topic_id, w->index);
    for (size_t i = 0; p != NULL && p->leader_epoch == w->leader_epoch && i < p->count; i++) {
        if (p->asked[i].broker_id == w->broker_id) {
            return p->asked[i].broker_epoch == w->broker_epoch ? &p->asked[i] : NULL;
        }
    }
    return NULL;
}

/* One that was not heard yet may answer. */
static bool may_answer(const struct decide_unclean *u, int32_t broker_id, int64_t broker_epoch)
{
    const struct heard *heard = map_get(&u->brokers, MAP_KEY(broker_id));
    return heard == NULL || heard->epoch != broker_epoch || heard->answers;
}

static void drop(struct decide_unclean *u, struct partition *p)
{
    map_remove(&u->partitions, MAP_KEY(p->key));
    mem_free(p->asked);
    mem_free(p);
}

void decide_unclean_clear(struct decide_unclean *u)
{
    size_t at = 0;
    struct partition *p;
    struct heard *heard;
    while ((p = map_next(&u->partitions, &at)) != NULL) {
        drop(u, p);
    }
    at = 0;
    while ((heard = map_next(&u->brokers, &at)) != NULL) {
        mem_free(heard);
    }
    map_fini(&u->partitions);
    map_fini(&u->brokers);
    *u = (struct decide_unclean){.wait_ms = u->wait_ms, .fenced_wait_ms = u->fenced_wait_ms};
}

/* ---- events ---- */

/* The partition in that epoch; what was said in others is forgotten. */
static struct partition *begin(struct decide_unclean *u, const struct decide_unclean_wanted *w)
{
    struct partition *p = find(u, w->topic_id, w->index);
    if (p == NULL) {
        p = MEM_NEW(struct partition);
        p->key = (struct key){w->topic_id, w->index};
        map_put(&u->partitions, MAP_KEY(p->key), p);
    }
    if (p->leader_epoch != w->leader_epoch) {
        p->leader_epoch = w->leader_epoch;
        p->count = 0;
        p->fenced_due_ms = 0;
    }
    return p;
}

void decide_unclean_want(struct decide_unclean *u, const struct decide_unclean_wanted *wanted,
                         int64_t now_ms)
{
    struct partition *p = begin(u, wanted);
    if (wanted->fenced) {
        p->fenced_due_ms = p->fenced_due_ms == 0 ? now_ms + u->fenced_wait_ms : p->fenced_due_ms;
        return;
    }
    struct asked asked = {.broker_id = wanted->broker_id,
                          .broker_epoch = wanted->broker_epoch,
                          .due_ms = now_ms + u->wait_ms};
    for (size_t i = 0; i < p->count; i++) {
        if (p->asked[i].broker_id == wanted->broker_id) {
            if (p->asked[i].broker_epoch != wanted->broker_epoch) {
                p->asked[i] = asked;
            }
            return;
        }
    }
    p->asked = mem_realloc(p->asked, (p->count + 1) * sizeof asked);
    p->asked[p->count++] = asked;
}

static struct heard *heard_of(struct decide_unclean *u, int32_t broker_id)
{
    struct heard *heard = map_get(&u->brokers, MAP_KEY(broker_id));
    if (heard == NULL) {
        heard = MEM_NEW(struct heard);
        *heard = (struct heard){.id = broker_id, .epoch = -1, .old_image_epoch = -1};
        map_put(&u->brokers, MAP_KEY(heard->id), heard);
    }
    return heard;
}

void decide_unclean_note_old_image(struct decide_unclean *u, int32_t broker_id,
                                   int64_t broker_epoch)
{
    heard_of(u, broker_id)->old_image_epoch = broker_epoch;
}

void decide_unclean_heard(struct decide_unclean *u, int32_t broker_id, int64_t broker_epoch,
                          bool answers)
{
    struct heard *heard = heard_of(u, broker_id);
    heard->epoch = broker_epoch;
    heard->answers = answers;
}

bool decide_unclean_offers_intact(struct decide_unclean *u, int32_t broker_id, bool offers)
{
    struct heard *heard = map_get(&u->brokers, MAP_KEY(broker_id));
    bool is_news = offers && !heard->offers_intact;
    heard->offers_intact = offers;
    return is_news;
}

void decide_unclean_has_unconfirmed(struct decide_unclean *u, int32_t broker_id, bool has)
{
    struct heard *heard = map_get(&u->brokers, MAP_KEY(broker_id));
    heard->has_unconfirmed = has;
}

bool decide_unclean_told(struct decide_unclean *u, const struct decide_unclean_wanted *wanted,
                         const struct decide_unclean_log *log)
{
    struct asked *asked = find_asked(u, wanted);
    if (asked == NULL || asked->answered) {
        return false;
    }
    asked->answered = true;
    asked->due_ms = 0;
    asked->log = *log;
    return true;
}

bool decide_unclean_expire(struct decide_unclean *u, int64_t now_ms)
{
    bool some = false;
    size_t at = 0;
    struct partition *p;
    while ((p = map_next(&u->partitions, &at)) != NULL) {
        if (p->fenced_due_ms > 0 && p->fenced_due_ms <= now_ms) {
            p->fenced_due_ms = WAIT_OVER;
            some = true;
        }
        for (size_t i = 0; i < p->count; i++) {
            if (p->asked[i].due_ms != 0 && p->asked[i].due_ms <= now_ms) {
                p->asked[i].due_ms = 0;
                some = true;
            }
        }
    }
    return some;
}

/* ---- questions ---- */

int64_t decide_unclean_due_ms(const struct decide_unclean *u)
{
    int64_t due_ms = INT64_MAX;
    size_t at = 0;
    const struct partition *p;
    while ((p = map_next(&u->partitions, &at)) != NULL) {
        due_ms = p->fenced_due_ms > 0 ? min_i64(due_ms, p->fenced_due_ms) : due_ms;
        for (size_t i = 0; i < p->count; i++) {
            due_ms = p->asked[i].due_ms == 0 ? due_ms : min_i64(due_ms, p->asked[i].due_ms);
        }
    }
    return due_ms;
}

static bool is_over(const struct partition *p, const struct metadata_image *image)
{
    const struct metadata_topic *topic = metadata_topic_by_id(image, p->key.topic_id);
    const struct metadata_partition *now =
        topic == NULL ? NULL : metadata_partition(topic, (int32_t)p->key.index);
    return now == NULL || now->leader != METADATA_NO_LEADER || now->leader_epoch != p->leader_epoch;
}

size_t decide_unclean_of_broker(struct decide_unclean *u, const struct metadata_image *image,
                                int32_t broker_id, size_t max, struct decide_unclean_wanted *out)
{
    const struct metadata_broker *broker = metadata_broker(image, broker_id);
    size_t count = 0;
    size_t at = 0;
    struct partition *p;
    while ((p = map_next(&u->partitions, &at)) != NULL) {
        if (is_over(p, image)) {
            drop(u, p);
            continue;
        }
        for (size_t i = 0; i < p->count && count < max; i++) {
            /* Also one that was waited for too long: its answer may still be the best. */
            if (p->asked[i].broker_id == broker_id && !p->asked[i].answered && broker != NULL &&
                p->asked[i].broker_epoch == broker->epoch) {
                out[count++] =
                    (struct decide_unclean_wanted){.topic_id = p->key.topic_id,
                                                   .index = (int32_t)p->key.index,
                                                   .leader_epoch = p->leader_epoch,
                                                   .broker_id = broker_id,
                                                   .broker_epoch = p->asked[i].broker_epoch};
            }
        }
    }
    return count;
}

/* ---- elections ---- */

/* Room for one more item at the end of a list of `count`. */
static void *grow(struct arena *arena, void *items, size_t count, size_t size)
{
    if ((count & (count - 1)) != 0) { /* no power of two: there is room */
        return items;
    }
    void *more = arena_array(arena, 2 * count + 1, size);
    return count == 0 ? more : memcpy(more, items, count * size);
}

static bool has_more(const struct decide_unclean_log *a, const struct decide_unclean_log *b)
{
    return a->last_epoch != b->last_epoch ? a->last_epoch > b->last_epoch
                                          : a->end_offset > b->end_offset;
}

/* Of the record at that offset, which is below the log's end. -1: not known. */
static int32_t epoch_at(const struct decide_unclean_log *log, int64_t offset)
{
    for (int i = log->epoch_count - 1; i >= 0; i--) {
        if (log->epochs[i].start_offset <= offset) {
            return log->epochs[i].epoch;
        }
    }
    return -1;
}

/* Has the log a newer epoch than `trusted`, without showing that it contains that? */
static bool has_diverged(const struct decide_unclean_log *log,
                         const struct decide_unclean_log *trusted)
{
    if (log->last_epoch <= trusted->last_epoch) {
        return false;
    }
    if (trusted->last_epoch < 0) { /* retention may have left no record to compare */
        return trusted->end_offset > 0;
    }
    return log->end_offset < trusted->end_offset ||
           (log->epoch_count > 0 && epoch_at(log, trusted->end_offset - 1) != trusted->last_epoch);
}

/* Has the log a record that `trusted` has lost: one of the last epoch that was led, or a committed
 * one? */
static bool refutes(const struct decide_unclean_log *log, const struct decide_unclean_log *trusted,
                    int32_t led_epoch)
{
    return log->last_epoch == led_epoch || log->high_watermark >= trusted->end_offset ||
           (trusted->last_epoch >= 0 &&
            epoch_at(log, log->high_watermark - 1) > trusted->last_epoch);
}

static bool is_superseded(const struct decide_unclean_log *log,
                          const struct decide_unclean_log *trusted, int32_t led_epoch)
{
    return trusted != NULL && has_diverged(log, trusted) && !refutes(log, trusted, led_epoch);
}

/* The partition as asked of one of its replicas. */
static struct decide_unclean_wanted of_replica(const struct decide_input *in,
                                               const struct decide_unclean_wanted *partition,
                                               int32_t broker_id)
{
    struct decide_unclean_wanted wanted = *partition;
    wanted.broker_id = broker_id;
    wanted.broker_epoch = metadata_broker(in->image, broker_id)->epoch;
    return wanted;
}

/* NULL: that replica has not answered. */
static const struct decide_unclean_log *answer_of(const struct decide_input *in,
                                                  const struct decide_unclean_wanted *partition,
                                                  int32_t broker_id)
{
    struct decide_unclean_wanted wanted = of_replica(in, partition, broker_id);
    const struct asked *asked = find_asked(in->unclean, &wanted);
    return asked != NULL && asked->answered ? &asked->log : NULL;
}

/* A log that retention has emptied has no leader epoch, but everything below its end was committed:
 * a replica that ends earlier is behind it, whatever its epoch. */
static int64_t least_end(const struct decide_input *in,
                         const struct decide_unclean_wanted *partition, struct metadata_ids alive)
{
    int64_t end = 0;
    for (size_t i = 0; i < alive.count; i++) {
        const struct decide_unclean_log *log = answer_of(in, partition, alive.items[i]);
        if (log != NULL && log->last_epoch < 0) {
            end = max_i64(end, log->end_offset);
        }
    }
    return end;
}

static bool once_had_all(const struct decide_unclean_candidates *among, int32_t id)
{
    return id == among->last_leader || metadata_ids_contain(among->former_elr, id) ||
           metadata_ids_contain(among->eligible, id);
}

/* The best log of the replicas that once had all committed records. NULL: none has answered. */
static const struct decide_unclean_log *trusted_log(const struct decide_input *in,
                                                    const struct decide_unclean_wanted *partition,
                                                    const struct decide_unclean_candidates *among,
                                                    int64_t least)
{
    const struct decide_unclean_log *best = NULL;
    for (size_t i = 0; i < among->alive.count; i++) {
        int32_t id = among->alive.items[i];
        const struct decide_unclean_log *log = answer_of(in, partition, id);
        if (once_had_all(among, id) && log != NULL && log->end_offset >= least &&
            (best == NULL || has_more(log, best))) {
            best = log;
        }
    }
    return best;
}

static bool waits_for_fenced(const struct decide_unclean *u,
                             const struct decide_unclean_wanted *partition)
{
    const struct partition *p = find(u, partition->topic_id, partition->index);
    return u->fenced_wait_ms > 0 && (p == NULL || p->leader_epoch != partition->leader_epoch ||
                                     p->fenced_due_ms != WAIT_OVER);
}

struct decide_unclean_choice decide_unclean_choose(const struct decide_input *in,
                                                   const struct decide_unclean_wanted *partition,
                                                   const struct decide_unclean_candidates *among)
{
    const struct decide_unclean_choice not_yet = {METADATA_NO_LEADER, NULL};
    int32_t last = among->last_leader;
    bool has_last = last != METADATA_NO_LEADER;
    struct decide_unclean_choice best = {has_last ? last : among->alive.items[0], NULL};
    if (in->unclean == NULL) {
        return best;
    }
    if (among->recovery &&
        !may_answer(in->unclean, last, metadata_broker(in->image, last)->epoch)) {
        return best;
    }
    if (among->fenced.count > 0 && waits_for_fenced(in->unclean, partition)) {
        return not_yet;
    }
    int64_t least = least_end(in, partition, among->alive);
    const struct decide_unclean_log *trusted = trusted_log(in, partition, among, least);
    for (size_t i = 0; i < among->alive.count; i++) {
        struct decide_unclean_wanted wanted = of_replica(in, partition, among->alive.items[i]);
        const struct asked *asked = find_asked(in->unclean, &wanted);
        if (asked != NULL && asked->answered) {
            /* One that a full disk had no space for ends at -1. */
            if (asked->log.end_offset >= least &&
                !is_superseded(&asked->log, trusted, partition->leader_epoch - 1) &&
                (best.log == NULL || has_more(&asked->log, best.log))) {
                best = (struct decide_unclean_choice){wanted.broker_id, &asked->log};
            }
        } else if ((among->recovery || asked == NULL || asked->due_ms != 0) &&
                   may_answer(in->unclean, wanted.broker_id, wanted.broker_epoch)) {
            return not_yet;
        }
    }
    return best;
}

bool decide_unclean_is_old_image(const struct decide_input *in, int32_t broker_id)
{
    const struct heard *heard =
        in->unclean == NULL ? NULL : map_get(&in->unclean->brokers, MAP_KEY(broker_id));
    return heard != NULL && heard->old_image_epoch == metadata_broker(in->image, broker_id)->epoch;
}

bool decide_unclean_has_conflict(const struct decide_input *in,
                                 const struct decide_unclean_wanted *partition,
                                 struct metadata_ids alive, const struct decide_unclean_log *log,
                                 int32_t epoch)
{
    for (size_t i = 0; i < alive.count; i++) {
        const struct decide_unclean_log *other = answer_of(in, partition, alive.items[i]);
        if (other != NULL && other->last_epoch >= 0 && other->last_epoch < epoch &&
            epoch_at(log, other->high_watermark - 1) > other->last_epoch) {
            return true;
        }
    }
    return false;
}

static bool offers_intact(const struct decide_unclean *u, const struct decide_unclean_wanted *w)
{
    const struct heard *heard = map_get(&u->brokers, MAP_KEY(w->broker_id));
    return heard != NULL && heard->epoch == w->broker_epoch && heard->offers_intact;
}

int32_t decide_unclean_find_intact(const struct decide_input *in,
                                   const struct decide_unclean_wanted *partition,
                                   const struct decide_unclean_candidates *among, bool *waits)
{
    struct decide_unclean_choice best = {METADATA_NO_LEADER, NULL};
    int64_t committed = 0;
    bool is_pending = false;
    bool is_offered = false;
    for (size_t i = 0; i < among->alive.count; i++) {
        struct decide_unclean_wanted wanted = of_replica(in, partition, among->alive.items[i]);
        const struct asked *asked = find_asked(in->unclean, &wanted);
        bool had_all = metadata_ids_contain(among->former_elr, wanted.broker_id);
        if (asked == NULL || !asked->answered) {
            is_offered |= had_all && offers_intact(in->unclean, &wanted);
            is_pending |= (asked == NULL || asked->due_ms != 0) &&
                          may_answer(in->unclean, wanted.broker_id, wanted.broker_epoch);
            continue;
        }
        committed = max_i64(committed, asked->log.high_watermark);
        if (had_all && asked->log.intact && (best.log == NULL || has_more(&asked->log, best.log))) {
            best = (struct decide_unclean_choice){wanted.broker_id, &asked->log};
        }
    }
    bool is_found = best.log != NULL && best.log->end_offset >= committed;
    *waits = is_pending && (is_found || is_offered);
    return is_found && !is_pending ? best.leader : METADATA_NO_LEADER;
}

/* ---- the first election of a replica after its broker has started ---- */

/* A broker that this controller has not heard yet may have. */
static bool may_be_unconfirmed(const struct decide_input *in, int32_t id)
{
    const struct heard *heard = map_get(&in->unclean->brokers, MAP_KEY(id));
    return heard == NULL || heard->epoch != metadata_broker(in->image, id)->epoch ||
           heard->has_unconfirmed;
}

struct tally {
    size_t reported_complete; /* "complete": by once_had_all() */
    size_t missing_complete;
    size_t missing;
    bool is_awaited;   /* a missing report, by a wait that has not ended */
    int64_t committed; /* the highest high watermark */
};

/* NULL also for records that an accepted loss has given up. */
static const struct decide_unclean_log *valid_log(const struct decide_input *in,
                                                  const struct decide_unclean_wanted *partition,
                                                  const struct decide_unclean_candidates *among,
                                                  int32_t id)
{
    const struct decide_unclean_log *log = answer_of(in, partition, id);
    return log != NULL && (once_had_all(among, id) || log->last_epoch >= among->given_up_epoch)
               ? log
               : NULL;
}

static struct tally count_reports(const struct decide_input *in,
                                  const struct decide_unclean_wanted *partition,
                                  const struct decide_unclean_candidates *among)
{
    struct tally t = {.missing = among->fenced.count};
    bool waits = among->recovery && waits_for_fenced(in->unclean, partition);
    for (size_t i = 0; i < among->fenced.count; i++) {
        t.missing_complete += once_had_all(among, among->fenced.items[i]);
        t.is_awaited |= waits;
    }
    for (size_t i = 0; i < among->alive.count; i++) {
        int32_t id = among->alive.items[i];
        struct decide_unclean_wanted wanted = of_replica(in, partition, id);
        const struct asked *asked = find_asked(in->unclean, &wanted);
        if (asked != NULL && asked->answered) {
            t.reported_complete += once_had_all(among, id);
            if (valid_log(in, partition, among, id) != NULL) {
                t.committed = max_i64(t.committed, asked->log.high_watermark);
            }
        } else {
            bool answers = may_answer(in->unclean, id, wanted.broker_epoch);
            t.missing++;
            t.missing_complete += answers && once_had_all(among, id);
            t.is_awaited |= answers && (waits || asked == NULL || asked->due_ms != 0);
        }
    }
    return t;
}

/* has_more(), but a log that retention has emptied is compared by its end alone. */
static bool is_ahead(const struct decide_unclean_log *a, const struct decide_unclean_log *b)
{
    return a->last_epoch >= 0 && b->last_epoch >= 0 ? has_more(a, b)
                                                    : a->end_offset > b->end_offset;
}

/* Does that replica take the place of the best one so far? An equal log does if it is undamaged. */
static bool is_better(const struct decide_input *in, const struct decide_unclean_wanted *partition,
                      struct decide_unclean_choice other, struct decide_unclean_choice best)
{
    if (has_more(other.log, best.log) || has_more(best.log, other.log)) {
        return is_ahead(other.log, best.log);
    }
    return decide_is_damaged(in, best.leader, partition->topic_id, partition->index) &&
           !decide_is_damaged(in, other.leader, partition->topic_id, partition->index);
}

/* A tie goes to a log without damage, then to the candidate, then to one that once had all. */
static int32_t best_beside(const struct decide_input *in,
                           const struct decide_unclean_wanted *partition,
                           const struct decide_unclean_candidates *among, int32_t candidate)
{
    struct decide_unclean_choice best = {candidate, answer_of(in, partition, candidate)};
    int64_t least = least_end(in, partition, among->alive);
    const struct decide_unclean_log *trusted = trusted_log(in, partition, among, least);
    for (size_t i = 0; i < among->alive.count; i++) {
        int32_t id = among->alive.items[i];
        const struct decide_unclean_log *log = valid_log(in, partition, among, id);
        if (log == NULL || is_superseded(log, trusted, partition->leader_epoch - 1)) {
            continue;
        }
        struct decide_unclean_choice other = {id, log};
        bool is_tie = !is_ahead(log, best.log);
        if (is_better(in, partition, other, best) &&
            (is_tie || trusted == NULL || once_had_all(among, id) || is_ahead(log, trusted))) {
            best = other;
        }
    }
    return best.leader;
}

int32_t decide_unclean_confirm(const struct decide_input *in,
                               const struct decide_unclean_wanted *partition,
                               const struct decide_unclean_candidates *among, int32_t candidate,
                               bool *is_confirmed)
{
    const struct decide_unclean_log *own = answer_of(in, partition, candidate);
    *is_confirmed = own != NULL ? !own->unconfirmed : !may_be_unconfirmed(in, candidate);
    if (*is_confirmed) {
        return candidate;
    }
    struct tally t = count_reports(in, partition, among);
    *is_confirmed = own != NULL && (t.missing == 0 || t.reported_complete >= 2);
    if (!*is_confirmed) {
        bool is_refuted = own != NULL && own->end_offset < t.committed;
        if (t.is_awaited || (among->recovery && is_refuted && t.missing_complete > 0)) {
            return METADATA_NO_LEADER;
        }
    }
    return own == NULL ? candidate : best_beside(in, partition, among, candidate);
}

/* ---- effects ---- */

static void add_wanted(const struct decide_unclean_wanted *wanted, struct decision *out)
{
    out->wanted = grow(out->arena, out->wanted, out->wanted_count, sizeof *wanted);
    out->wanted[out->wanted_count++] = *wanted;
}

void decide_unclean_ask(const struct decide_input *in,
                        const struct decide_unclean_wanted *partition,
                        const struct decide_unclean_candidates *among, struct decision *out)
{
    for (size_t i = 0; i < among->alive.count; i++) {
        struct decide_unclean_wanted wanted = of_replica(in, partition, among->alive.items[i]);
        if (may_answer(in->unclean, wanted.broker_id, wanted.broker_epoch)) {
            add_wanted(&wanted, out);
        }
    }
    for (size_t i = 0; i < among->fenced.count; i++) {
        struct decide_unclean_wanted wanted = of_replica(in, partition, among->fenced.items[i]);
        wanted.fenced = true;
        add_wanted(&wanted, out);
    }
}

void decide_unclean_lose(const struct decide_unclean_loss *loss, struct decision *out)
{
    out->losses = grow(out->arena, out->losses, out->losses_count, sizeof *loss);
    out->losses[out->losses_count++] = *loss;
    struct slice text = decide_unclean_text(out->arena, loss);
    out->reason = out->losses_count == 1
                      ? decide_text(out->arena, "%.*s: %.*s-%" PRId32, SLICE_ARG(text),
                                    SLICE_ARG(loss->topic), loss->index)
                      : decide_text(out->arena, "%zu unclean elections, records may be lost",
                                    out->losses_count);
}

struct slice decide_unclean_text(struct arena *arena, const struct decide_unclean_loss *loss)
{
    if (!loss->known) {
        return slice_str("records may be lost, the new leader did not say how many it has");
    }
    return decide_text(arena, "records from offset %" PRId64 " on may be lost", loss->offset);
}
