/* The checks of a node's start, run on settings that are not in a file yet. Key stores, JAAS files
 * and the files of config providers are read. Nothing is bound, dialed or written. */
#ifndef MIGRATE_START_CHECK_H
#define MIGRATE_START_CHECK_H

#include "metadata/image/image.h"
#include "metadata/settings/lines.h"
#include "migrate/tree/findings.h"

struct migrate_start_check {
    const struct settings_lines *lines; /* of a broker or a controller */
    const char *about;                  /* of the findings */
    const char *jvm_options;            /* KAFKA_OPTS, or NULL */
    const struct metadata_image *image; /* with a broker's dynamic settings, or NULL */
    /* Lines with a wrong value are skipped: the operator was told to change them. */
    bool skips_wrong_values;
    bool checks_principal; /* of a broker: that the controllers, made from it, accept each other */
    const char *ignored;   /* the names of --ignore, for that */
};

/* Adds a MIGRATE_STOP for each reason for which the node would not start. Settings of
 * metadata/settings/unsupported.h are left to the conversion. */
void migrate_check_start(const struct migrate_start_check *check,
                         struct migrate_findings *findings);

#endif
