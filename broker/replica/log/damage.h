/* Where every reader of a replica's log reports that it may be damaged.
 *
 * A report is only a suspicion. broker/repair verifies those segments, and what it finds decides:
 * damaged ranges are repaired, and an I/O error that they do not explain fails the directory. */
#ifndef BROKER_REPLICA_LOG_DAMAGE_H
#define BROKER_REPLICA_LOG_DAMAGE_H

#include "broker/replica/replica.h"

/* Reading somewhere in [from, to) has failed with `e`, which may be any error. True: that is being
 * verified, or is known damage, so a later read may succeed. */
bool replica_suspect_damage(struct replica *r, int64_t from, int64_t to, enum err e);

/* The same for a client's read. Returns the error for the client, which is a retriable one while
 * another replica may have the records. */
enum err replica_read_failed(struct replica *r, int64_t offset, enum err e) MUST_USE;

/* A read at `offset` has found nothing before `found`. True: the end of a segment may be lost,
 * which is being verified; the reader must not pass it meanwhile. */
bool replica_suspect_gap(struct replica *r, int64_t offset, int64_t found);

/* Has this replica never compacted its log, nor is it to? */
static inline bool replica_is_gapless(const struct replica *r)
{
    return !r->config.compact && r->compaction.done_to < 0;
}

/* The first offset from `offset` on of which the replica may have an intact record; INT64_MAX:
 * none. It is online. */
int64_t replica_intact_from(const struct replica *r, int64_t offset);

/* The replica id of a fetch that any replica serves, as in Apache Kafka. Repairs use it. */
enum { REPLICA_ID_DEBUGGING = -2 };

/* ---- for broker/repair ---- */

/* Responses in a row for one offset (broker/repair/served.h). */
struct replica_reader {
    int64_t offset;
    int64_t count;
    int64_t check_ms; /* not before this is one of them checked */
};

/* Created when it is first needed. */
struct replica_damage {
    struct replica *replica;
    struct list node; /* in broker_damage_list() while it is suspected or damaged */
    /* A stuck reader may reconnect each time, so the first responses of connections count as one.
     */
    struct replica_reader newcomers;
    struct {
        bool pending;
        bool of_disk;     /* an I/O error was reported */
        int error_number; /* its err_errno() */
        int64_t from;
        int64_t to;
        int64_t next;           /* to be verified */
        int64_t quiet_until_ms; /* after the verification the same report is ignored so long */
    } suspicion;
    struct replica_replaced {
        struct buf paths; /* each ends with a zero */
        int64_t end;
        int32_t leader_epoch; /* in which the first was set aside */
    } replaced;               /* the files of REPLICA_ASIDE_UNTIL_COPIED (cut.h) */
    bool damaged;
    bool is_copying;   /* a repair has its turn (overlap.h), and writes segments */
    bool unrepairable; /* the last repair has failed with every replica */
    int64_t found_ms;
    struct {
        int64_t next; /* offset from which this round looks for a damaged segment */
        int64_t at_ms;
        int64_t backoff_ms;
        uint64_t bytes;     /* read in this round */
        int64_t prefix_end; /* for STORE_REPAIR_PREFIX; 0: not chosen yet */
        const char *failure;
        int32_t partition_epoch; /* a change of either ends the back-off */
        int64_t log_start;
    } retry;
};

static inline bool replica_is_damaged(const struct replica *r)
{
    return r->damage != NULL && r->damage->damaged;
}

struct list *broker_damage_list(const struct broker *broker);

struct replica_damage *replica_damage_of(struct replica *r);

/* Puts the replica on that list. */
struct replica_damage *replica_damage_enlist(struct replica *r);

/* The replica goes. */
void replica_damage_free(struct replica *r);

#endif
