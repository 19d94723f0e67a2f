/* The partitions hosted by this broker, opened and changed as the metadata says.
 *
 * After each publication broker_replicas_apply() walks what changed for this broker, in Kafka's
 * order: deletes, then leaders, then followers (controller.md: publish order). Also owns what
 * concerns all logs of a directory: the scan at start, strays, the checkpoints of high
 * watermarks and recovery points, delayed deletion, the clean-shutdown marker. */
#ifndef BROKER_REPLICAS_H
#define BROKER_REPLICAS_H

#include "broker/replica/replica.h"

struct histogram;
struct metadata_mirror_key;

/* Opens nothing yet. Reads the checkpoints and the clean-shutdown markers and scans the
 * directories; one that cannot be read fails. */
void broker_replicas_start(struct broker *broker);

/* The open files of all logs. */
struct store_files *broker_replicas_files(const struct broker *broker);

/* How many of them may stay open, and whether the broker has more logs than that. */
uint32_t broker_replicas_files_max(const struct broker *broker);
bool broker_replicas_lack_files(const struct broker *broker);

/* Follows the difference of two published images. The first call (from the empty image) has the
 * directories looked through and every log of this broker opened, and recovered if it was not
 * closed cleanly, on threads. */
void broker_replicas_apply(struct broker *broker, const struct metadata_image *before,
                           const struct metadata_image *after);

/* `image` may come from controllers that have lost metadata, so it proves no deletion. The replicas
 * that it lacks will be renamed as stray. Call before it, or a later image, is applied. */
void broker_replicas_keep_missing(struct broker *broker, const struct metadata_image *image);

struct replicas_open_wait {
    net_fn *done;
    void (*progress)(void *arg, const char *what); /* the text lives as long as the replicas */
    void *arg;
};

/* Calls `done` once when all logs of the first image are open, or when the broker should serve
 * without the rest (logdir/loading.h). */
void broker_replicas_when_open(struct broker *broker, struct replicas_open_wait waiter);
bool broker_replicas_are_open(const struct broker *broker);

/* `offset` of the metadata is published here. Up to where are its partitions there, too? */
int64_t broker_replicas_made_offset(const struct broker *broker, int64_t offset);

/* Is the log of some new partition being created? */
bool broker_replicas_create_logs(const struct broker *broker);

/* Since when, by net_now_ms(), the log of this one is; -1: it is not. Data waiters are woken when
 * that has ended. */
int64_t replica_log_created_since_ms(const struct replica *r);

/* Ends the leadership that the image gives this replica, if any: a peer has shown it to be over. */
void replica_depose(struct replica *r);

/* While it is withheld, the replica neither leads nor follows, whatever the image says. */
void replica_withhold(struct replica *r, bool is_withheld);

/* Directories have failed: gives up the logs in them, and moves that led there. */
void broker_replicas_dirs_failed(struct broker *broker);

/* Settings of a topic changed, or, with a null name, of the broker: resolves those of its replicas,
 * or of all, again. To be called before broker_replicas_apply() for the image that has them: what
 * the ISR of that image may acknowledge depends on its min.insync.replicas. */
void broker_replicas_configure(struct broker *broker, struct slice topic);

/* Also before it: the cluster's archive is new, superseded, held or released; a partition has
 * another pointer. */
void broker_replicas_follow_archive(struct broker *broker);
void broker_replicas_follow_pointer(struct broker *broker, struct uuid topic_id, int32_t index);

/* Also before it: that record of a mirror has changed. */
void broker_replicas_follow_mirror(struct broker *broker, const struct metadata_mirror_key *key);

/* And after it: a smaller min.insync.replicas lets high watermarks go on. */
void broker_replicas_go_on(struct broker *broker, struct slice topic);

/* This broker registered: `epoch` goes with every proposal and fetch from now on. */
void broker_replicas_set_epoch(struct broker *broker, int64_t epoch);

/* The previous incarnation's broker epoch from the clean-shutdown markers, −1: it was not clean in
 * all directories. */
int64_t broker_replicas_previous_epoch(const struct broker *broker);

/* Iteration over hosted replicas in order of creation; start with *at = 0, NULL ends. */
struct replica *broker_replicas_next(const struct broker *broker, size_t *at);

/* What they counted, and how long their flushes took. */
const struct traffic *broker_replicas_traffic(const struct broker *broker);
const struct histogram *broker_replicas_flushes(const struct broker *broker);

/* A clean stop has begun: background flushes are left to it, as it needs far fewer syncs. */
void broker_replicas_expect_close(struct broker *broker);

/* Flushes and closes all logs, writes checkpoints and the clean-shutdown markers. The loop may
 * finish its iteration afterwards, and call this again. */
void broker_replicas_close(struct broker *broker);

/* The first step of freeing a broker: waits for the threads that are writing. Nothing is noted of
 * their writes, and every append ends with NOT_LEADER_OR_FOLLOWER. NULL-safe; again is harmless. */
void broker_replicas_give_up_appends(struct broker *broker);

/* Frees without closing cleanly what is still open. NULL-safe. */
void broker_replicas_free(struct broker *broker);

/* How many producers the replicas know, and how many they may. */
const struct producer_limit *broker_replicas_producer_limit(const struct broker *broker);

/* Has some replica not been in sync since the broker started? Its files may have been changed while
 * the broker was down, so the controller compares it with its peers before it elects it. */
bool broker_has_unconfirmed_logs(const struct broker *broker);

#endif
