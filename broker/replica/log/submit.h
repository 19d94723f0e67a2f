/* Appends of clients, for which the loop does not wait.
 *
 * While a thread writes to a replica (write.h) further appends stand in line. Each is
 * checked when its turn has come, against all that was appended before, so that nothing ever has to
 * be taken back but a write that fails. */
#ifndef BROKER_REPLICA_LOG_SUBMIT_H
#define BROKER_REPLICA_LOG_SUBMIT_H

#include "broker/replica/log/append.h"
#include "broker/replica/log/write.h"

struct replica_submission {
    struct replica_append append;
    /* There is no `append`: `done` is called when its turn has come, and may append by itself. */
    bool turn_only;
    /* With what replica_append() would return, and its results in `append`. */
    void (*done)(struct replica_submission *submission, struct replica *r, enum err e);
    /* private */
    struct list node;
    struct replica_stamped stamped;
    struct replica_writer writer;
};

/* Appends behind all that was submitted before, and calls `done` once: before it returns, or later
 * on the loop. The submission and its bytes stay until then. */
void replica_submit(struct replica *r, struct replica_submission *submission);

/* Those in line end with `e`. */
void replica_submissions_fail(struct replica *r, enum err e);

#endif
