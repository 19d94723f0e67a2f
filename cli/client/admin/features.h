/* The levels of the cluster's features (KIP-584): asked for, and changed. */
#ifndef CLI_CLIENT_ADMIN_FEATURES_H
#define CLI_CLIENT_ADMIN_FEATURES_H

#include "cli/client/ask.h"
#include "proto/kafka/diagnosis.h"

enum { FEATURES_UPGRADE = 1, FEATURES_SAFE_DOWNGRADE = 2, FEATURES_UNSAFE_DOWNGRADE = 3 };

/* What `node` (CLIENT_ANY: whoever answers) supports, and what the cluster uses. */
const struct wire_api_versions_response *features_ask(struct cli *cli, int32_t node);

/* 0: the cluster has not finalized it. */
int16_t features_finalized(const struct wire_api_versions_response *response, struct slice feature);

/* Does the cluster report this about a migration? Releases before 0.7.0 report nothing. */
bool features_has_condition(struct cli *cli, enum wire_condition_kind kind);

/* Could raising the feature end the way back to Apache Kafka, in a migration before `finalize`? */
bool features_ends_way_back(struct cli *cli, struct slice feature, int16_t level);

/* `craft feature upgrade --latest` leaves it alone. */
bool features_is_irreversible(struct slice feature);

/* Raises all other features to the highest level that some node supports. It can be repeated.
 * Errors: of ask_try(). */
enum err features_raise_all(struct cli *cli) MUST_USE;

/* features_update() with a warning if it ends that way back. The command ends after an error. */
void features_change(struct cli *cli, const struct wire_update_features_request *request);

/* All of the request or nothing. Errors: of ask_try(). */
enum err features_update(struct cli *cli,
                         const struct wire_update_features_request *request) MUST_USE;

#endif
