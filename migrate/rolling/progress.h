/* How far a rolling migration is, which broker is next, and whether it can be stopped now. */
#ifndef MIGRATE_ROLLING_PROGRESS_H
#define MIGRATE_ROLLING_PROGRESS_H

#include "metadata/image/image.h"
#include "proto/kafka/messages.h"

/* Fills in the brokers, Kafka's controller and the next broker. */
void migrate_progress(const struct metadata_image *image, struct arena *arena,
                      struct wire_migrate_response *out);

/* NULL: it is not known. */
const struct wire_migrate_response_brokers *
migrate_progress_of(const struct wire_migrate_response *progress, int32_t broker_id);

/* Why that broker should not be stopped now, or NULL. */
const char *migrate_progress_obstacle(const struct wire_migrate_response *progress,
                                      int32_t broker_id, struct arena *arena);

#endif
