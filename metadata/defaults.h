/* The defaults that keep every acknowledged record, and the values in effect that follow from them.
 *
 * Leaders and controllers must agree on them, so they hold from level 1 of a feature on. At level 0
 * the defaults are Kafka's, which the table of settings has. At level 1, where nothing is set:
 *
 *   default.replication.factor    metadata_default_factor()
 *   min.insync.replicas           2 for three or more replicas, otherwise 1
 *   log.flush.interval.messages   1
 *
 * settings_topic_effective() and settings_chain() report them as defaults; none is stored. The
 * minimum differs by partition, so whoever acts on it calls metadata_min_isr_of(). */
#ifndef METADATA_DEFAULTS_H
#define METADATA_DEFAULTS_H

#include "metadata/image/image.h"

struct settings_view;

#define METADATA_DEFAULTS_FEATURE "craft.defaults.version"

/* `image` may be NULL. */
bool metadata_has_safe_defaults(const struct metadata_image *image);

/* The replicas of a new topic if default.replication.factor is not set: one on each broker that may
 * get replicas, whether it runs or not, and at most three. Until the offsets topic exists, as many
 * brokers are expected as there are `voters`, so that the first to start gets no topic for itself.
 */
int32_t metadata_default_factor(const struct settings_view *view, size_t voters);

/* More than any value that metadata_min_isr_setting() has otherwise. */
enum { METADATA_MIN_ISR_UNSET = INT32_MAX };

/* min.insync.replicas of the topic ("": of one that has none of its own), or, at level 1,
 * METADATA_MIN_ISR_UNSET. */
int32_t metadata_min_isr_setting(const struct settings_view *view, struct slice topic);

/* How many in-sync replicas a write needs, of so many that count. */
static inline int32_t metadata_min_isr(int32_t setting, size_t replicas)
{
    int32_t wanted = setting != METADATA_MIN_ISR_UNSET ? setting : replicas >= 3 ? 2 : 1;
    return (int32_t)min_i64(wanted, (int64_t)replicas);
}

/* The replicas that count. At level 1 those that a reassignment is adding do not, so that its start
 * stops no writes. The minimum then changes only when the reassignment is complete. */
size_t metadata_counted_replicas(const struct metadata_image *image, size_t replicas,
                                 size_t adding);

/* The minimum in effect in that partition. */
int32_t metadata_min_isr_of(const struct metadata_image *image, int32_t setting,
                            const struct metadata_partition *p);

/* The default of that server setting as text, for `topic` ("": a new one); NULL: the table's. */
const char *metadata_default_text(const struct settings_view *view, struct slice topic,
                                  const char *name, struct arena *arena);

#endif
