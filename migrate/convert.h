/* The settings of craft's nodes, made from the server.properties of a broker on ZooKeeper.
 *
 * Lines keep their placeholders and their origin. A line that craft would refuse stays, so that a
 * node does not start without what it restricts; one without effect is left out. Each is a finding.
 * The same input gives the same lines on every machine. */
#ifndef MIGRATE_CONVERT_H
#define MIGRATE_CONVERT_H

#include "metadata/settings/addresses.h"
#include "metadata/settings/lines.h"
#include "migrate/broker.h"

struct migrate_conversion {
    /* The static voters. None: the lines about controllers are left to the operator. */
    const struct metadata_quorum_address *controllers;
    size_t controller_count;
    const char *jaas;    /* the brokers' JAAS file, or NULL */
    const char *ignored; /* names of settings to do without, separated by commas; or NULL */
    const char *controller_password; /* for PLAIN in place of SCRAM, or NULL */
    bool is_rolling;                 /* the nodes get what they need of ZooKeeper */
    bool is_for_file;    /* the operator can edit the result, so it may leave out tuning */
    struct arena *arena; /* of all results */
    struct migrate_findings *findings;
};

struct settings_lines migrate_convert_broker(const struct migrate_conversion *conversion,
                                             const struct migrate_broker *broker);

/* From the converted lines of a broker, since controllers need its defaults for new topics and its
 * security. `dir` becomes log.dirs. The controller waits for the copy of that cluster. */
struct settings_lines migrate_convert_controller(const struct settings_lines *of_broker,
                                                 const struct metadata_quorum_address *controller,
                                                 const char *dir, struct slice cluster_id);

/* Appends them in the syntax of Java's properties. */
void migrate_print_lines(const struct settings_lines *lines, struct buf *out);

#endif
