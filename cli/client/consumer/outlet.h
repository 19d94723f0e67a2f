/* A consumer's standard output. It never blocks for long, so that heartbeats and signals go on
 * while the reader is slow, and it knows which records have not been written. */
#ifndef CLI_CLIENT_CONSUMER_OUTLET_H
#define CLI_CLIENT_CONSUMER_OUTLET_H

#include "cli/client/consumer/puller.h"

/* {0} is empty. */
struct outlet {
    struct buf text; /* the caller appends a record, and then calls outlet_mark() */
    size_t written;  /* bytes of `text` */
    struct buf marks;
    size_t first;       /* the first mark whose record is not completely written */
    size_t chunk_bytes; /* the most that a write takes without blocking; 0: not known yet */
    bool has_failed;    /* the disk is full, or the reader has left */
};

/* Assigns the text since the last mark to a record, whose topic must stay until outlet_drop().
 * NULL: the text is no record. */
void outlet_mark(struct outlet *out, const struct puller_record *record);

/* The bytes that are still to be written. */
size_t outlet_pending(const struct outlet *out);

/* Whether only a part of a record has been written. */
bool outlet_is_torn(const struct outlet *out);

/* Writes for about `wait_ms` at most, and with `only_torn` begins no record. A failure is printed,
 * unless the reader has left. */
void outlet_write(struct outlet *out, int wait_ms, bool only_torn);

/* The offset of a partition's first record that is not completely written; -1: there is none. */
int64_t outlet_unwritten(const struct outlet *out, struct slice topic, int32_t partition);

/* Discards the records of which nothing is written, and returns their number. */
int64_t outlet_drop(struct outlet *out);

#endif
