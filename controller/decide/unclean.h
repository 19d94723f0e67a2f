/* Elections that compare logs: who among the survivors has the most, and what may be lost.
 *
 * Nobody who has all that was acknowledged is alive, and the topic allows others to lead
 * (unclean.leader.election.enable), or an operator does (ElectLeaders). Any live replica would do;
 * the best one is known to the replicas alone. So the partition is without a leader for a moment
 * and they are asked, by the answers to their heartbeats, and tell by their next heartbeats:
 *
 *     election without a valid leader → decision.wanted (an effect)   → decide_unclean_want()
 *     heartbeat with logs (an event)  → decide_unclean_told()         → the election again
 *     no answer in time (an event)    → decide_unclean_expire()       → the election again
 *
 * Rules:
 * - The log with the newest leader epoch wins, by its last record; of those the longest; of those
 *   the first in the order of the replicas. What a former leader has counts like everybody's.
 *   A log that ends before one without an epoch, which retention has emptied, does not count.
 * - A leader commits records of older epochs without writing one of its own. So the newest record
 *   may be a deposed leader's, in a log that lacks committed ones (figure 8 of the Raft paper).
 *   The last leader and the former ELR had all committed records, and the best of their logs has
 *   them still unless all have lost some. A log that has diverged from that one counts only if it
 *   shows that to be incomplete. This relies on brokers: a power cut never brings back a truncated
 *   record in place of one of an older epoch (broker/replica/log/cut.h).
 * - Every live replica is waited for, each for `wait_ms` from when it was first asked. One that
 * dies is not live any more; one that comes back meanwhile is asked, too. The last that is missing
 *   holds the election up, whatever the others said.
 * - An answer counts for one partition, in one leader epoch without a leader, of one broker epoch:
 *   nobody writes to such a log, and who restarts may have lost its end and is asked anew. A
 * replica answers only once it knows itself that nobody leads in that epoch. The state of the log's
 *   directory is checked like everybody's (elect.c).
 * - A replica that was in sync, or is eligible, leads as soon as it is there: the election looks
 * for it first, each time. Then what the others said is forgotten.
 * - Brokers that do not know the question (older ones, Apache Kafka's) are not waited for. They
 * lead only if nobody answers: then it is the last known leader, else the first live replica.
 * - A reassignment that leaves out all that are in sync, which the topic must allow, asks nobody:
 * it must not leave the partition without a leader, and the first live replica leads.
 * - Answers are soft state of the active controller. The next one sees a partition without a leader
 *   and asks anew; until it has heard a broker's first heartbeat it takes it for one that answers.
 * - A *recovery* is the election that a topic gets although it allows no unclean one: every
 *   eligible replica has crashed, as in a power cut, and the last leader is back. The topic prefers
 *   records to availability, so more is waited for: a live replica without a limit, as it may
 *   be checking a large log, and a fenced one for `fenced_wait_ms`, as its machine may be starting.
 *   An operator's ElectLeaders ends the wait. A last leader that does not know the question leads
 *   at once, as it does in Apache Kafka: no other log can be compared with its own.
 * - Before any of this, a replica of the former ELR that reports its log as intact may be elected
 *   cleanly, unless the high watermark of a live replica refutes that.
 * - No disk vouches for itself. A replica that could be elected cleanly, but has not been in sync
 *   since its broker started, may be an old image or lack files. The logs are compared before it
 *   leads: see decide_unclean_confirm().
 * - What may be lost (struct decide_unclean_loss) is told from where on it may be: behind the end
 * of the winner's log if that has records of the last epoch that was led, as it is a part of its
 *   leader's log then. Else later leaders may have written other records in place of its last
 *   ones: behind its high watermark, below which nobody's records differ. */
#ifndef CONTROLLER_DECIDE_UNCLEAN_H
#define CONTROLLER_DECIDE_UNCLEAN_H

#include "base/map.h"
#include "controller/decide/decision.h"

/* One replica that is to tell how far its log goes. */
struct decide_unclean_wanted {
    struct uuid topic_id;
    int32_t index;
    int32_t leader_epoch; /* in which nobody leads */
    int32_t broker_id;
    int64_t broker_epoch;
    bool fenced; /* it is waited for until it can be asked */
};

enum { DECIDE_UNCLEAN_EPOCHS_MAX = 16 };

/* What it told. */
struct decide_unclean_log {
    int32_t last_epoch; /* of its last record; -1: it has none */
    int64_t end_offset;
    int64_t high_watermark;
    struct {
        int32_t epoch;
        int64_t start_offset;
    } epochs[DECIDE_UNCLEAN_EPOCHS_MAX]; /* its newest, the oldest first */
    int epoch_count;                     /* older releases report none */
    bool intact;                         /* it has lost nothing since it was last in the ISR */
    bool unconfirmed;                    /* it has not been in sync since its broker started */
};

/* Records that an unclean election may have cost. */
struct decide_unclean_loss {
    struct slice topic; /* borrowed from the image */
    int32_t index;
    int32_t leader;
    bool known;         /* else the new leader did not say how far its log goes */
    int64_t offset;     /* records from here on may be lost */
    int32_t last_epoch; /* of the new leader's log */
};

/* What the brokers said. Zeroed at first. */
struct decide_unclean {
    int64_t wait_ms;
    int64_t fenced_wait_ms;
    struct map partitions; /* private */
    struct map brokers;    /* private */
};

void decide_unclean_clear(struct decide_unclean *u);

/* ---- events ---- */

/* A decision wants to know it. Asked already: nothing changes. */
void decide_unclean_want(struct decide_unclean *u, const struct decide_unclean_wanted *wanted,
                         int64_t now_ms);

/* That broker has registered with the clean-shutdown mark of a process before its last one. No
 * crash leaves such a mark: its disk is an old image. */
void decide_unclean_note_old_image(struct decide_unclean *u, int32_t broker_id,
                                   int64_t broker_epoch);

/* A heartbeat of that broker: does it answer such questions? */
void decide_unclean_heard(struct decide_unclean *u, int32_t broker_id, int64_t broker_epoch,
                          bool answers);

/* After decide_unclean_heard(): may that broker report intact logs? True: this is news. */
bool decide_unclean_offers_intact(struct decide_unclean *u, int32_t broker_id, bool offers);

/* Likewise: may it report unconfirmed ones? */
void decide_unclean_has_unconfirmed(struct decide_unclean *u, int32_t broker_id, bool has);

/* True: it was an answer that is missing. */
bool decide_unclean_told(struct decide_unclean *u, const struct decide_unclean_wanted *wanted,
                         const struct decide_unclean_log *log);

/* Who was asked for too long is waited for no more: true if there is one. */
bool decide_unclean_expire(struct decide_unclean *u, int64_t now_ms);

/* ---- questions ---- */

/* When to call decide_unclean_expire(); INT64_MAX: nobody is waited for. */
int64_t decide_unclean_due_ms(const struct decide_unclean *u);

/* What is still to be asked of this broker, at most `max`. Forgets the partitions that have a
 * leader by now, or are gone. */
size_t decide_unclean_of_broker(struct decide_unclean *u, const struct metadata_image *image,
                                int32_t broker_id, size_t max, struct decide_unclean_wanted *out);

/* ---- elections ---- */

struct decide_unclean_choice {
    int32_t leader; /* METADATA_NO_LEADER: some must be asked, or waited for */
    const struct decide_unclean_log *log; /* the winner's; NULL: nobody answered */
};

/* Whom an election is among. */
struct decide_unclean_candidates {
    struct metadata_ids alive;  /* the replicas that could lead, in their order */
    struct metadata_ids fenced; /* in a recovery: those that could once they are unfenced */
    struct metadata_ids former_elr;
    struct metadata_ids eligible; /* only for decide_unclean_confirm(), as is the next */
    int32_t given_up_epoch;       /* what others have of older leader epochs was given up */
    int32_t last_leader; /* METADATA_NO_LEADER: not known, or not alive; a recovery has one */
    bool recovery;
};

/* At least one candidate is alive. */
struct decide_unclean_choice decide_unclean_choose(const struct decide_input *in,
                                                   const struct decide_unclean_wanted *partition,
                                                   const struct decide_unclean_candidates *among);

/* The intact replica of the former ELR that has the most, or METADATA_NO_LEADER. `*waits`: there
 * may be one when the live candidates have been asked. */
int32_t decide_unclean_find_intact(const struct decide_input *in,
                                   const struct decide_unclean_wanted *partition,
                                   const struct decide_unclean_candidates *among, bool *waits);

/* Who leads in place of `candidate`, which is eligible or intact, in a partition without an ISR.
 *
 * An unconfirmed candidate waits until all replicas have reported, or it and a second one that once
 * had every committed record; at most for `fenced_wait_ms`. Then a log that has more than its own
 * wins by the rules above, which is as clean as electing the candidate. If the candidate is shown
 * to lack committed records, a replica that had them is waited for, as an eligible one always is.
 *
 * METADATA_NO_LEADER: not yet. `*is_confirmed` false: the wait has ended without those reports. */
int32_t decide_unclean_confirm(const struct decide_input *in,
                               const struct decide_unclean_wanted *partition,
                               const struct decide_unclean_candidates *among, int32_t candidate,
                               bool *is_confirmed);

/* Has the running process of that broker registered with this controller as an old image? */
bool decide_unclean_is_old_image(const struct decide_input *in, int32_t broker_id);

/* Has one of `alive` reported a log that ends before leader epoch `epoch`, with a committed record
 * in whose place `log` has one of a newer epoch? */
bool decide_unclean_has_conflict(const struct decide_input *in,
                                 const struct decide_unclean_wanted *partition,
                                 struct metadata_ids alive, const struct decide_unclean_log *log,
                                 int32_t epoch);

/* Adds questions for all candidates that may answer, as an effect of the decision. */
void decide_unclean_ask(const struct decide_input *in,
                        const struct decide_unclean_wanted *partition,
                        const struct decide_unclean_candidates *among, struct decision *out);

/* Adds what the election may have cost. */
void decide_unclean_lose(const struct decide_unclean_loss *loss, struct decision *out);

/* "records from offset 17 on may be lost" */
struct slice decide_unclean_text(struct arena *arena, const struct decide_unclean_loss *loss);

#endif
