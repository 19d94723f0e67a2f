/* What the active controller remembers of its questions and of the reports; see unclean.h. */
#include "base/mem.h"
#include "controller/decide/unclean.h"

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
    struct decide_unclean_wait wait;
};

enum { WAIT_OVER = -1 };

struct heard {
    int32_t id;
    int64_t epoch;
    int64_t other_disk_epoch; /* -1: none */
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

static bool is_same_wait(struct decide_unclean_wait a, struct decide_unclean_wait b)
{
    return a.candidate_epoch == b.candidate_epoch && a.eligible_count == b.eligible_count;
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
    while ((p = map_next(&u->partitions, &at)) != NULL) {
        drop(u, p);
    }
    map_fini(&u->partitions);
    map_free_values(&u->brokers);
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
        if (p->fenced_due_ms == 0 || !is_same_wait(p->wait, wanted->wait)) {
            p->fenced_due_ms = now_ms + u->fenced_wait_ms;
            p->wait = wanted->wait;
        }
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
        *heard = (struct heard){.id = broker_id, .epoch = -1, .other_disk_epoch = -1};
        map_put(&u->brokers, MAP_KEY(heard->id), heard);
    }
    return heard;
}

bool decide_unclean_is_other_disk(const struct metadata_broker *before,
                                  const struct wire_broker_registration_request *request)
{
    size_t kept = 0;
    for (size_t i = 0; i < before->log_dirs.count; i++) {
        for (int32_t k = 0; k < request->log_dirs_count; k++) {
            kept += uuid_eq(before->log_dirs.items[i], request->log_dirs[k]);
        }
    }
    return kept < before->log_dirs.count ||
           (request->previous_broker_epoch >= 0 && request->previous_broker_epoch < before->epoch);
}

void decide_unclean_note_other_disk(struct decide_unclean *u, int32_t broker_id,
                                    int64_t broker_epoch)
{
    heard_of(u, broker_id)->other_disk_epoch = broker_epoch;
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

struct decide_unclean_report decide_unclean_report_of(const struct decide_unclean *u,
                                                      const struct decide_unclean_wanted *wanted)
{
    const struct asked *asked = find_asked(u, wanted);
    const struct heard *heard = map_get(&u->brokers, MAP_KEY(wanted->broker_id));
    bool is_heard = heard != NULL && heard->epoch == wanted->broker_epoch;
    return (struct decide_unclean_report){
        .log = asked != NULL && asked->answered ? &asked->log : NULL,
        .is_asked = asked != NULL,
        .is_overdue = asked != NULL && !asked->answered && asked->due_ms == 0,
        .may_answer = !is_heard || heard->answers,
        .offers_intact = is_heard && heard->offers_intact,
        .may_be_unconfirmed = !is_heard || heard->has_unconfirmed,
        .has_other_disk = heard != NULL && heard->other_disk_epoch == wanted->broker_epoch};
}

bool decide_unclean_waits_for_fenced(const struct decide_unclean *u,
                                     const struct decide_unclean_wanted *wanted)
{
    const struct partition *p = find(u, wanted->topic_id, wanted->index);
    bool has_ended = p != NULL && p->leader_epoch == wanted->leader_epoch &&
                     is_same_wait(p->wait, wanted->wait) && p->fenced_due_ms == WAIT_OVER;
    return u->fenced_wait_ms > 0 && !has_ended;
}
