/* How far the groups of this coordinator are behind, in records and in seconds.
 *
 * Every few seconds the leaders are queried for the ends of the logs, and for the timestamps of the
 * records at the committed offsets. Where there is none (the leader is Apache Kafka or an earlier
 * release, or the record cannot be read), the history of the log's end gives a lower bound.
 * Runs only while somebody wants to know: craft.http.listener, or the expiry of offsets. */
#ifndef BROKER_LOG_ENDS_H
#define BROKER_LOG_ENDS_H

#include "broker/replica/replica.h"

/* ---- the committed offsets of one log (log_marks.c); times are by net_now_ms() ---- */

struct log_mark {
    int64_t offset;
    enum { LOG_MARK_NEW, LOG_MARK_UNKNOWN, LOG_MARK_NO_RECORD, LOG_MARK_RECORD } state;
    int64_t written_ms;  /* of the next record, by its timestamp */
    int64_t due_ms;      /* from then on the leader is queried for it again */
    uint64_t until_look; /* the last round of queries for which it is of interest */
};

struct log_marks {
    struct log_mark *items; /* by offset */
    size_t count;
    int32_t leader_epoch;
    int64_t start;
};

void log_marks_watch(struct log_marks *marks, int64_t offset, uint64_t until_look);
void log_marks_expire(struct log_marks *marks, uint64_t look);
void log_marks_fini(struct log_marks *marks);

/* From a leader's response, in this order. Marks whose record may be gone become due. `time` is one
 * of ListOffsets' Times. */
void log_marks_note_log(struct log_marks *marks, int32_t leader_epoch, int64_t start);
void log_marks_note(struct log_marks *marks, int64_t offset, int64_t time, int64_t now_ms,
                    int64_t wall_ms);

/* The last mark at or below `offset` that is not new, or NULL. So a group that has committed since
 * the last query is taken to be where it was then. */
const struct log_mark *log_marks_find(const struct log_marks *marks, int64_t offset);

/* ---- its end (log_end.c) ---- */

enum { LOG_END_SAMPLES = 16 };

/* The high watermark was `offset` from one time to another. */
struct log_end_sample {
    int64_t offset;
    int64_t first_ms;
    int64_t last_ms;
};

/* Grows with the time that it spans: when it is full every second sample goes. */
struct log_end {
    struct log_end_sample samples[LOG_END_SAMPLES]; /* oldest first */
    int count;                                      /* 0: no leader has said */
    struct log_marks marks;
};

void log_end_note(struct log_end *end, int64_t offset, int64_t now_ms);

/* The newest end that was known at that time; −1: none. */
int64_t log_end_at(const struct log_end *end, int64_t ms);

/* The age of the next record at or after `offset`; 0: there is none. Without a mark, records are
 * taken to have come evenly between two samples. So they are if the mark is that of a lower offset,
 * and a sample shows that the record came later. `count` must not be 0. */
double log_end_age_s(const struct log_end *end, int64_t offset, int64_t now_ms);

/* The records that a group can still read, by health_lag(); −1: `offset` is beyond the end of the
 * log. `count` must not be 0. */
int64_t log_end_lag(const struct log_end *end, int64_t offset);

/* ---- all logs (log_ends.c) ---- */

/* Without `of_all_groups` it queries only what broker_log_ends_watch() names. */
struct broker_log_ends *broker_log_ends_new(struct broker *broker, bool of_all_groups);

/* NULL is allowed. */
void broker_log_ends_free(struct broker_log_ends *ends);

/* For a minute, that partition and committed offset are queried too. */
void broker_log_ends_watch(struct broker_log_ends *ends, struct slice topic, int32_t partition,
                           int64_t offset);

/* NULL: the partition has no leader, or that has not responded yet, or for half a minute. */
const struct log_end *broker_log_end(const struct broker_log_ends *ends, struct slice topic,
                                     int32_t partition);

/* Of all groups of this coordinator, in records, as of a few seconds ago. */
int64_t broker_log_ends_total_lag(const struct broker_log_ends *ends);

#endif
