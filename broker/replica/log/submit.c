/* The line of a replica's appends; see submit.h. */
#include "broker/replica/log/submit.h"

/* Of one line in one iteration of the loop: after a disk stood still it may be long. */
enum { TURNS_MAX = 32 };

static void go_on(void *arg);

/* The metadata name another leader, which will not have what was written here since. */
static bool is_deposed(const struct replica *r)
{
    if (!r->change_waits) {
        return false;
    }
    const struct metadata_topic *topic = metadata_topic_by_id(r->broker->image, r->topic_id);
    const struct metadata_partition *p = topic == NULL ? NULL : metadata_partition(topic, r->index);
    return p == NULL || p->leader != r->broker->id;
}

static void on_written(struct replica_writer *writer, struct replica *r, enum err e)
{
    struct replica_submission *s = container_of(writer, struct replica_submission, writer);
    if (!list_empty(&r->appends_waiting) && !r->appends_go_on) {
        /* Not now: who has finished the write has something of his own to do first. */
        r->appends_go_on = true;
        net_defer(r->broker->loop, go_on, r);
    }
    e = replica_append_note(r, &s->append, &s->stamped, e);
    s->done(s, r, e == ERR_NONE && is_deposed(r) ? ERR_NOT_LEADER_OR_FOLLOWER : e);
}

static void take_turn(struct replica *r, struct replica_submission *s)
{
    if (s->turn_only) {
        s->done(s, r, ERR_NONE);
        return;
    }
    enum err e = replica_append_stamp(r, &s->append, &s->stamped);
    if (e != ERR_NONE || s->stamped.batches.len == 0) {
        s->done(s, r, e);
        return;
    }
    s->writer.written = on_written;
    replica_write(r, s->stamped.batches, s->stamped.now_ms, &s->writer);
}

static struct replica_submission *take_first(struct replica *r)
{
    struct list *node = r->appends_waiting.next;
    list_remove(node);
    return LIST_ENTRY(node, struct replica_submission, node);
}

static void go_on(void *arg)
{
    struct replica *r = arg;
    for (int turns = 0; !list_empty(&r->appends_waiting) && !replica_is_writing(r); turns++) {
        if (turns == TURNS_MAX) {
            net_defer(r->broker->loop, go_on, r);
            return;
        }
        take_turn(r, take_first(r));
    }
    r->appends_go_on = false;
}

void replica_submit(struct replica *r, struct replica_submission *submission)
{
    /* Others refuse at once, whatever is being written for them. */
    bool leads = r->part.role == PARTITION_ROLE_LEADER;
    if (is_deposed(r)) {
        submission->done(submission, r, ERR_NOT_LEADER_OR_FOLLOWER);
    } else if (leads && (replica_is_writing(r) || !list_empty(&r->appends_waiting))) {
        list_add_tail(&r->appends_waiting, &submission->node);
    } else {
        take_turn(r, submission);
    }
}

void replica_submissions_fail(struct replica *r, enum err e)
{
    if (r->appends_go_on) {
        r->appends_go_on = false;
        net_undefer(r->broker->loop, go_on, r);
    }
    while (!list_empty(&r->appends_waiting)) {
        struct replica_submission *s = take_first(r);
        s->done(s, r, e);
    }
}
