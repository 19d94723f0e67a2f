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
 * - There is one choice of a leader. It begins with the *candidate*, if that could be elected
 *   cleanly. Then the best log of the replicas that once had all committed records takes its place:
 *   the eligible ones, the former ELR and the last leader. Then the best of all logs does. In both
 *   steps only a log that *contains* the one so far counts.
 * - That is because a leader commits records of older epochs without writing one of its own. So the
 *   newest record may be a deposed leader's, in a log that lacks committed ones (figure 8 of the
 *   Raft paper). This relies on brokers: a power cut never brings back a truncated record in place
 *   of one of an older epoch (broker/replica/log/cut.h).
 * - The best log has the newest leader epoch, by its last record; of those it is the longest; of
 *   those an undamaged one; of those the one so far, or the first in the order of the replicas.
 *   A log that ends before one without an epoch, which retention has emptied, does not count.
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
#include "proto/kafka/messages.h"

/* What a wait for fenced replicas is for. It begins again if the candidate has restarted or a
 * replica has lost its eligibility: the time before was spent waiting for that replica. */
struct decide_unclean_wait {
    int64_t candidate_epoch; /* its broker epoch */
    size_t eligible_count;
};

/* One replica that is to tell how far its log goes. */
struct decide_unclean_wanted {
    struct uuid topic_id;
    int32_t index;
    int32_t leader_epoch; /* in which nobody leads */
    int32_t broker_id;
    int64_t broker_epoch;
    bool fenced; /* it is waited for until it can be asked */
    struct decide_unclean_wait wait;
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
    int epoch_count;
    bool intact;      /* it has lost nothing since it was last in the ISR */
    bool unconfirmed; /* it has not been in sync since its broker started */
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

/* ---- events (unclean_reports.c) ---- */

/* A decision wants to know it. Asked already: nothing changes. */
void decide_unclean_want(struct decide_unclean *u, const struct decide_unclean_wanted *wanted,
                         int64_t now_ms);

/* Does the broker register without one of its log directories, or with the clean-shutdown mark of a
 * process before its last one? No crash does either: it has a new disk, or an old image. */
bool decide_unclean_is_other_disk(const struct metadata_broker *before,
                                  const struct wire_broker_registration_request *request);

/* Such a registration has begun that broker epoch. */
void decide_unclean_note_other_disk(struct decide_unclean *u, int32_t broker_id,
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

/* ---- questions (unclean_reports.c) ---- */

/* When to call decide_unclean_expire(); INT64_MAX: nobody is waited for. */
int64_t decide_unclean_due_ms(const struct decide_unclean *u);

/* What is still to be asked of this broker, at most `max`. Forgets the partitions that have a
 * leader by now, or are gone. */
size_t decide_unclean_of_broker(struct decide_unclean *u, const struct metadata_image *image,
                                int32_t broker_id, size_t max, struct decide_unclean_wanted *out);

/* What is known of one replica, in the epochs of `wanted`. */
struct decide_unclean_report {
    const struct decide_unclean_log *log; /* NULL: it has not answered */
    bool is_asked;
    bool is_overdue;
    bool may_answer; /* this and `may_be_unconfirmed` also hold before its first heartbeat */
    bool offers_intact;
    bool may_be_unconfirmed;
    bool has_other_disk;
};

struct decide_unclean_report decide_unclean_report_of(const struct decide_unclean *u,
                                                      const struct decide_unclean_wanted *wanted);

/* True also if the wait of `wanted` has not begun. */
bool decide_unclean_waits_for_fenced(const struct decide_unclean *u,
                                     const struct decide_unclean_wanted *wanted);

/* ---- elections (unclean.c) ---- */

struct decide_unclean_choice {
    int32_t leader; /* METADATA_NO_LEADER: some must be asked, or waited for */
    const struct decide_unclean_log *log; /* the winner's; NULL: it has not answered */
};

/* Whom an election is among. */
struct decide_unclean_candidates {
    struct decide_unclean_wanted partition; /* and the leader epoch whose reports count */
    struct metadata_ids alive;              /* the replicas that could lead, in their order */
    struct metadata_ids fenced; /* in a recovery: those that could once they are unfenced */
    struct metadata_ids eligible;
    struct metadata_ids former_elr;
    /* One of `alive`: eligible or intact, else the last leader. METADATA_NO_LEADER: there is none,
     * which a recovery does not allow. */
    int32_t candidate;
    int32_t loss_epoch; /* of the last recorded loss; -1: there is none */
    bool recovery;
};

/* Chooses if no live replica is eligible. At least one is alive. */
struct decide_unclean_choice decide_unclean_choose(const struct decide_input *in,
                                                   const struct decide_unclean_candidates *among);

/* The intact replica of the former ELR that has the most, or METADATA_NO_LEADER. `*waits`: there
 * may be one when the live candidates have been asked. */
int32_t decide_unclean_find_intact(const struct decide_input *in,
                                   const struct decide_unclean_candidates *among, bool *waits);

enum decide_unclean_evidence {
    DECIDE_UNCLEAN_UNCONFIRMED, /* there is none of the next two */
    DECIDE_UNCLEAN_UNREFUTED,   /* all replicas have reported, and none has more */
    /* The candidate was in sync since its broker started, or two eligible replicas have reported
     * records. A crashed replica may be an old snapshot, and an empty one may have been emptied. */
    DECIDE_UNCLEAN_CONFIRMED,
};

/* Chooses who leads in place of the candidate, which is eligible or intact, in a partition without
 * an ISR. That is as clean as electing the candidate. It waits for evidence, at most for
 * `fenced_wait_ms`. If the candidate is shown to lack committed records, a replica that had them is
 * waited for, as an eligible one always is. With CONFIRMED, a replica that left the ISR
 * earlier wins only if its high watermark shows that the others lack committed records. */
struct decide_unclean_choice decide_unclean_confirm(const struct decide_input *in,
                                                    const struct decide_unclean_candidates *among,
                                                    enum decide_unclean_evidence *evidence);

/* Has that replica reported a log that lacks a committed record of `log`, which may be NULL? */
bool decide_unclean_lacks_committed(const struct decide_input *in,
                                    const struct decide_unclean_candidates *among, int32_t id,
                                    const struct decide_unclean_log *log);

/* Has that broker registered with this controller with another disk, on which some replica has not
 * been in sync yet? `id` may be METADATA_NO_LEADER. */
bool decide_unclean_has_other_disk(const struct decide_input *in,
                                   const struct decide_unclean_candidates *among, int32_t id);

/* Has a live replica reported a log that ends before leader epoch `epoch`, with a committed record
 * in whose place `log` has one of a newer epoch? */
bool decide_unclean_has_conflict(const struct decide_input *in,
                                 const struct decide_unclean_candidates *among,
                                 const struct decide_unclean_log *log, int32_t epoch);

/* Adds questions about that leader epoch for all replicas that may answer, as an effect. */
void decide_unclean_ask(const struct decide_input *in,
                        const struct decide_unclean_candidates *among, int32_t leader_epoch,
                        struct decision *out);

/* Adds what the election may have cost. */
void decide_unclean_lose(const struct decide_unclean_loss *loss, struct decision *out);

/* "records from offset 17 on may be lost" */
struct slice decide_unclean_text(struct arena *arena, const struct decide_unclean_loss *loss);

#endif
