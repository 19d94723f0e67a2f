/* Dead letters (KIP-1191): the batch that tells a topic which records a share group has given up.
 * Each letter has the headers __dlq.errors.topic, .partition, .offset, .group, .delivery.count and
 * .message, as text, after those of its record. Pure. */
#ifndef BROKER_SHARE_LETTERS_H
#define BROKER_SHARE_LETTERS_H

#include "broker/share/window.h"

struct share_letters {
    struct slice group;
    struct slice topic;
    int32_t partition;
    const struct share_run *runs; /* at least one; ascending */
    size_t count;
    /* Batches of the log from the first run on, if records are copied; otherwise empty. An offset
     * that has no record there gets a letter without the key, value and headers of one. */
    struct slice source;
    size_t bytes_max; /* of the batch, unless it has one letter; 0: omit the record's headers */
    int64_t now_ms;   /* their timestamp; -1: none */
    bool needs_keys;  /* a letter without a key gets GROUP:TOPIC:PARTITION:OFFSET */
};

/* Builds one batch with a letter for each offset of the runs up to `*last`: as many as fit and as
 * `source` covers, and at least one. Errors: those of reading a batch. */
enum err share_letters_build(const struct share_letters *letters, struct buf *out,
                             int64_t *last) MUST_USE;

#endif
