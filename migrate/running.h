/* The settings that a broker of Apache Kafka runs with, which need not be those of its file: it may
 * have been started with --override, or the file may have been edited since. */
#ifndef MIGRATE_RUNNING_H
#define MIGRATE_RUNNING_H

#include "metadata/settings/addresses.h"
#include "migrate/broker.h"
#include "migrate/tree/tree.h"
#include "proto/kafka/wire.h"

/* The address of that listener in a broker's registration. False: it has none. */
bool migrate_registered_address(const struct migrate_znode *registration, const char *listener,
                                struct arena *arena, struct metadata_address *out);

/* Gives `broker` the static settings of a response to DescribeConfigs with synonyms; each change is
 * a finding. The response hides passwords and the settings of plugins, such as super.users. Those
 * keep the value of the file, or else get that of `of_craft`. They are a MIGRATE_STOP if neither
 * has one and `ignored` lacks them. */
void migrate_adopt_running(struct migrate_broker *broker,
                           const struct wire_describe_configs_response_results *described,
                           const struct settings_lines *of_craft, const char *ignored,
                           struct migrate_findings *findings);

/* Adds a MIGRATE_STOP for each dynamic setting of `image` that craft would apply, and that the
 * running broker does not. `ignored` names exceptions. */
void migrate_check_stored(const struct migrate_broker *broker,
                          const struct wire_describe_configs_response_results *described,
                          const struct metadata_image *image, const char *ignored,
                          struct migrate_findings *findings);

/* Sets advertised.listeners to the endpoints of the registration if craft would advertise others,
 * such as the short name of a machine for which Java has found the qualified one. */
void migrate_adopt_endpoints(struct migrate_broker *broker,
                             const struct migrate_znode *registration,
                             const struct metadata_image *image, struct migrate_findings *findings);

/* craft needs its key stores and credentials before it has metadata. So if a password is only among
 * the broker's dynamic settings, `broker` gets all of those for TLS and SASL. */
void migrate_adopt_passwords(struct migrate_broker *broker, const struct metadata_image *image,
                             struct migrate_findings *findings);

/* A MIGRATE_STOP for each setting in which craft's file differs from `expected`, the result of
 * migrate_convert_broker() without controllers. Those of `ignored`, of the quorum, of threads and
 * sockets, and of credentials may differ. */
void migrate_compare_settings(const struct settings_lines *expected,
                              const struct migrate_broker *of_craft, const char *ignored,
                              struct migrate_findings *findings);

#endif
