/* Which metrics a client is asked to push, and how often (KIP-714).
 *
 * The result depends only on the metadata and on who the client is. So nothing is kept per client,
 * and a client may take its subscription from one broker and push to another. */
#ifndef BROKER_CLIENTS_SUBSCRIPTIONS_H
#define BROKER_CLIENTS_SUBSCRIPTIONS_H

#include "base/log.h"
#include "metadata/settings/client_metrics.h"

/* Zeroed, it has no subscriptions. */
struct broker_subscriptions {
    int32_t standard_interval_ms; /* if not 0, all clients push their standard metrics */
    struct arena arena;
    struct stored_subscription *stored;
    size_t count;
};

/* Replaces the stored subscriptions with those of the image. One that is invalid here, such as a
 * regular expression that only Java compiles, is logged and matches no client. */
void broker_subscriptions_load(struct broker_subscriptions *all, const struct metadata_image *image,
                               const struct log *log);
void broker_subscriptions_fini(struct broker_subscriptions *all);

/* The union of the subscriptions that match a client, at the shortest of their intervals. */
struct client_subscription {
    int32_t id; /* a checksum of the rest */
    int32_t interval_ms;
    struct slice *metrics; /* prefixes, or only "*" */
    int32_t metrics_count;
    struct slice undecided; /* a subscription that is left out, as it is too costly to match */
};

/* A null attribute matches no pattern. The result is in `arena`. */
struct client_subscription
broker_subscriptions_match(const struct broker_subscriptions *all,
                           const struct slice attributes[CLIENT_SELECTORS], struct arena *arena);

#endif
