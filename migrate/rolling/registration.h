/* The ephemeral znode /brokers/ids/N. That of a craft broker also names its process. */
#ifndef MIGRATE_ROLLING_REGISTRATION_H
#define MIGRATE_ROLLING_REGISTRATION_H

#include "metadata/record/record.h"
#include "migrate/tree/findings.h"
#include "migrate/tree/tree.h"

/* Appends the data, from the endpoints, the rack and the incarnation id. */
void migrate_registration_encode(const struct metadata_register_broker *broker, int64_t wall_ms,
                                 struct buf *out);

/* The incarnation id in those data; zero: the broker is Apache Kafka. */
struct uuid migrate_registration_process(struct slice data);

/* The id, the endpoints and the rack, in the arena. False: there is a finding. */
bool migrate_registration_read(const struct migrate_znode *znode, struct arena *arena,
                               struct metadata_register_broker *out,
                               struct migrate_findings *findings);

#endif
