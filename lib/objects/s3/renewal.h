/* Fetches keys once, from a source whose keys change: a profile file, STS (web identity), a
 * container's credential service, or the instance metadata service (IMDSv2). */
#ifndef OBJECTS_S3_RENEWAL_H
#define OBJECTS_S3_RENEWAL_H

#include "objects/s3/config.h"
#include "objects/s3/transport.h"

/* The owner fills in the first part and zeroes the rest. */
struct s3_renewal {
    const struct s3_config *config;
    struct s3_transport *transport; /* the owner sets it to NULL before it frees the transport */
    struct net_work_queue *queue;
    void (*done)(struct s3_renewal *renewal); /* on the main loop */

    /* The result, which lives until objects_outcome_reset(). */
    struct objects_outcome outcome;
    struct s3_keys keys;
    int64_t expires_ms; /* wall clock; INT64_MAX: not known */

    struct s3_call call;
    const struct s3_renewal_step *step;
    const char *said[2]; /* by the first steps of the instance service: its token, the role */
};

void s3_renewal_start(struct s3_renewal *renewal);

#endif
