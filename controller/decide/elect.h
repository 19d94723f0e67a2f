/* Changing one partition: the election rules and the one builder of partition change records.
 *
 * Every decision that touches an existing partition goes through decide_change_build(), so that
 * epochs, recovery state and reassignments follow the same rules everywhere:
 *
 *     struct decide_change change = decide_change_begin(topic, index, partition);
 *     change.isr = …;  change.leaving = broker;
 *     decide_change_build(in, &change, out);
 *
 * The first of these cases that applies gives the leader:
 *
 *     1. the designated replica of a takeover or of an operator            elect()
 *     2. after a copy from ZooKeeper, the old leader, which is waited for  find_leader()
 *     3. the present leader, unless it gives way to a better replica
 *     4. the best member of the ISR or, without an ISR, eligible replica
 *     5. an intact replica of the former ELR                               elect_survivor()
 *     6. the best log, in a recovery or an unclean election                elect_unclean()
 *     7. nobody
 *
 * If the partition has no leader or no ISR, cases 4 and 5 give only a candidate, which
 * compare_logs() confirms, replaces or makes wait.
 *
 * Rules (KIP-631, KIP-455, KIP-704, KAFKA-15021):
 * - a record raises the partition epoch; one with a leader raises the leader epoch too;
 * - the leader is written when it changes, when a reassignment drops a replica, and before
 *   metadata.version 3.6-IV0 when the ISR shrinks; ISR expansion never raises the leader epoch;
 * - who leads must be in the ISR, or, when that is empty, be an eligible replica (elr.h); it is
 * then alone in the ISR. So is an intact replica of the former ELR. With nobody eligible left, the
 * longest log leads once the last known leader is there (a recovery, unclean.h), which counts as
 * unclean;
 * - a replica that would lead without an ISR is first compared with its peers if its broker has
 *   restarted (unclean.h). An election that may cost records says so in its record (metadata_loss);
 * - without the feature an ISR never becomes empty: its last members stay in it, without a leader
 * if need be;
 * - an unclean leader is alone in the ISR and RECOVERING until it reports otherwise. Until the live
 * replicas have said how far their logs go there is none: the change then comes with questions. */
#ifndef CONTROLLER_DECIDE_ELECT_H
#define CONTROLLER_DECIDE_ELECT_H

#include "controller/decide/decision.h"

enum decide_election {
    DECIDE_ELECT_ONLINE,     /* keep the leader if it is valid, else the first valid replica */
    DECIDE_ELECT_PREFERRED,  /* the first replica if it is valid, else as ONLINE */
    DECIDE_ELECT_WITH_SPACE, /* as ONLINE, but the leader gives way to a better one: full.h */
    DECIDE_ELECT_UNCLEAN,    /* as ONLINE, and at last the live replica with the most: unclean.h */
    DECIDE_ELECT_TAKEOVER,   /* `designated`, which has all that the leader has committed */
    DECIDE_ELECT_DESIGNATED, /* `designated`, whatever it lacks; it may be the leader */
};

/* What is wanted. Arrays are borrowed until the record is written. */
struct decide_change {
    const struct metadata_topic *topic;
    int32_t index;
    const struct metadata_partition *partition; /* as it is */
    enum decide_election election;
    bool by_setting; /* an unclean election is allowed by a setting, not asked for by an operator */
    int32_t designated; /* for those two elections; one that cannot lead changes nothing */
    int32_t leaving;    /* must not lead whatever its registration says; -1: none */
    int32_t joining;    /* may lead although it is still registered as fenced; -1: none */
    int32_t lost;       /* its log cannot be relied on any more; -1: none */
    int32_t min_isr;    /* decide_min_isr(), where it is known already; else 0 */
    int32_t settled;    /* its replica is in the directory `settled_in` from now on; -1: none */
    struct uuid settled_in;
    bool moved; /* the settled replica has the log that it had before */
    struct metadata_ids isr;
    struct metadata_ids replicas;
    struct metadata_ids removing;
    struct metadata_ids adding;
    enum metadata_recovery recovery;
    bool renewed;          /* the partition epoch grows though the ISR stays as it is */
    bool skips_old_leader; /* no longer waits for metadata_leader_before_copy() */
};

/* The change that changes nothing. */
struct decide_change decide_change_begin(const struct metadata_topic *topic, int32_t index,
                                         const struct metadata_partition *partition);

/* Completes a reassignment if it is due, elects, and adds the record. NULL: nothing to change.
 * The returned record is valid until the next decision_add(). */
const struct metadata_partition_change *decide_change_build(const struct decide_input *in,
                                                            const struct decide_change *change,
                                                            struct decision *out);

/* The replica that this change would elect cleanly, and that could take writes, if the leader had
 * to go; or METADATA_NO_LEADER. */
int32_t decide_best_leader(const struct decide_input *in, const struct decide_change *change);

/* A partition as it will be after a change record (NULL: as it is); arrays are borrowed. */
struct decide_state {
    int32_t leader;
    int32_t leader_epoch;
    int32_t partition_epoch;
    enum metadata_recovery recovery;
    struct metadata_ids isr;
};

struct decide_state decide_state_after(const struct metadata_partition *partition,
                                       const struct metadata_partition_change *record);

/* A broker that is to be in no ISR. */
struct decide_leaver {
    int32_t broker_id;
    const struct metadata_dirs *dirs; /* NULL: all replicas; else those in one of the directories */
    bool lost; /* their logs cannot be relied on any more: they are not eligible either */
};

/* Takes it out and lets others lead, in the order of the image. */
void decide_remove_from_isrs(const struct decide_input *in, const struct decide_leaver *leaver,
                             struct decision *out);

/* Others that are in sync lead what the broker leads in full directories or with a damaged log, and
 * all that it leads if it is demoted. */
void decide_give_way(const struct decide_input *in, int32_t broker_id, struct decision *out);

/* Elects for the partitions without a leader, counting `joining` (-1: nobody) as active; at most
 * `max` records. */
void decide_elect_leaderless(const struct decide_input *in, int32_t joining, size_t max,
                             struct decision *out);

/* `ids` without the members of `without`; borrows when there is nothing to take out. */
struct metadata_ids decide_ids_without(struct arena *arena, struct metadata_ids ids,
                                       struct metadata_ids without);

/* The directory a new replica on that broker gets: its only one, or unassigned (KIP-858). */
struct uuid decide_new_directory(const struct metadata_image *image, int32_t broker_id);

/* Partitions that still wait for their leader of before the copy take another one. */
void decide_skip_old_leaders(const struct decide_input *in, struct decision *out);

#endif
