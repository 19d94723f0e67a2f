/* The keys that requests are signed with now. On the main loop.
 *
 * Temporary keys are renewed in the background by the first request that comes within 15 minutes
 * of their expiry, or in the second half of a shorter life. Requests wait only if there are no
 * valid keys. */
#ifndef OBJECTS_S3_CREDENTIALS_H
#define OBJECTS_S3_CREDENTIALS_H

#include "objects/s3/renewal.h"

/* Embedded in its owner, who may leave by list_remove(). */
struct s3_waiter {
    struct list node;
    /* `failure` is NULL if there are keys now. */
    void (*ready)(struct s3_waiter *waiter, const struct objects_outcome *failure);
};

/* The owner fills in the first part, and calls s3_credentials_init(). */
struct s3_credentials {
    const struct s3_config *config;
    struct net_loop *loop;
    const struct log *log;
    struct s3_transport *transport;
    struct net_work_queue *queue;

    struct s3_keys keys; /* id == NULL: there are none */
    struct arena arena;  /* of renewed keys */
    uint64_t version;    /* of the keys */
    int64_t expires_ms;  /* wall clock, both */
    int64_t renew_ms;
    bool is_renewing;
    struct s3_renewal renewal;
    struct list waiters;
};

void s3_credentials_init(struct s3_credentials *credentials);

/* Before the transport is freed. */
void s3_credentials_stop(struct s3_credentials *credentials);

/* After the queue is freed. */
void s3_credentials_fini(struct s3_credentials *credentials);

/* True: `keys` are valid. False: the waiter will be called. */
bool s3_credentials_acquire(struct s3_credentials *credentials, struct s3_waiter *waiter);

/* S3 has refused that version of the keys. True: the next request will fetch others. */
bool s3_credentials_reject(struct s3_credentials *credentials, uint64_t version);

#endif
