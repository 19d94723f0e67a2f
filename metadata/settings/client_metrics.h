/* The settings of a subscription to client metrics (KIP-714): interval.ms, match and metrics.
 *
 * They are no `enum settings_scope`: they inherit nothing from a server, and Kafka refuses bad ones
 * with other error codes. broker/clients/subscriptions.h applies them. */
#ifndef METADATA_SETTINGS_CLIENT_METRICS_H
#define METADATA_SETTINGS_CLIENT_METRICS_H

#include "metadata/settings/settings.h"

enum { SETTINGS_CLIENT_METRICS_COUNT = 3, SETTINGS_CLIENT_METRICS_INTERVAL_MS = 300000 };

extern const struct setting settings_client_metrics_rows[SETTINGS_CLIENT_METRICS_COUNT];

/* The row of that name, or NULL. */
const struct setting *settings_client_metrics_find(struct slice name);

/* Errors, with a sentence in `message`: ERR_INVALID_REQUEST for an unknown name or an interval out
 * of range, ERR_INVALID_CONFIG for a malformed value. */
enum err MUST_USE settings_client_metrics_validate(struct slice name, struct slice value,
                                                   struct buf *message);

/* The subscription's own value if it has one, and then the default. */
struct settings_chain settings_client_metrics_chain(const struct metadata_image *image,
                                                    struct slice subscription,
                                                    const struct setting *row, struct arena *arena);

/* What `match` can select clients by. */
enum client_selector {
    CLIENT_SELECTOR_INSTANCE_ID,
    CLIENT_SELECTOR_ID,
    CLIENT_SELECTOR_SOFTWARE_NAME,
    CLIENT_SELECTOR_SOFTWARE_VERSION,
    CLIENT_SELECTOR_SOURCE_ADDRESS,
    CLIENT_SELECTOR_SOURCE_PORT,
    CLIENT_SELECTORS
};

struct client_match {
    struct metadata_pattern *patterns[CLIENT_SELECTORS]; /* NULL: any value */
};

/* Compiles a value of `match`. If a selector is repeated, the last one counts. Errors:
 * ERR_INVALID_CONFIG with a sentence in `message`; there is then nothing to free. */
enum err MUST_USE settings_client_match_init(struct client_match *match, struct slice text,
                                             struct buf *message);
void settings_client_match_fini(struct client_match *match);

#endif
