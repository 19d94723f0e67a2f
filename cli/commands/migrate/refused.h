/* For `craft migrate status`: clients that craft's brokers refuse because of a request's version.
 * They may have worked with the old brokers. */
#ifndef CLI_COMMANDS_MIGRATE_REFUSED_H
#define CLI_COMMANDS_MIGRATE_REFUSED_H

#include "cli/commands/migrate/remote.h"
#include "health/health.h"

/* Appends a section with the findings of health_find_refused_clients(), if there are any. */
void refused_print(const struct health_report *report, struct buf *out);

/* Queries the unfenced brokers of `image`, the quorum's, and appends that section. The same survey
 * shows held records (survey.h), which get a section too. */
void refused_query(struct remote *remote, const struct metadata_image *image, struct buf *out);

/* The target and the text of each finding of any report; json_decref() it. */
json_t *migration_report_json(const struct health_report *report);

#endif
