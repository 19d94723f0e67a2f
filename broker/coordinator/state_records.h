/* A piece of a coordinator's log, read as if it had been compacted: a record is left out when a
 * later one of the piece has its key. Of a million commits of ten thousand groups that leaves ten
 * thousand, and what is left out costs the loop nothing: all this is made for a thread. */
#ifndef BROKER_STATE_RECORDS_H
#define BROKER_STATE_RECORDS_H

#include "proto/kafka/batch.h"

struct state_record {
    struct wire_record record;
    struct wire_batch batch; /* the header alone */
};

/* Owns what its records have, and so takes no more than the state that they become, about, however
 * long the log is. */
struct state_records {
    struct arena arena;
    struct state_record *list;
    size_t count;
    size_t room;
    int64_t end; /* offset behind the last whole batch */
};

/* Reads the records of whole batches from offset `from` on. Keys begin with a number for their
 * type: those up to `alone_max` say all that there is to say of their key, so the last one is
 * enough. Records of transactions count when their marker comes, and are all kept.
 * Errors: those of wire_batch_next(), wire_records_open() and wire_record_next();
 * state_records_fini() in any case. */
enum err state_records_read(struct state_records *records, struct slice bytes, int64_t from,
                            int16_t alone_max) MUST_USE;
void state_records_fini(struct state_records *records);

#endif
