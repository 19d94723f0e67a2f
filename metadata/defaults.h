/* The defaults that keep every acknowledged record, and the values in effect that follow from them.
 *
 * Leaders and controllers must agree on them, so they hold from level 1 of a feature on. At level 0
 * the defaults are Kafka's, which the table of settings has. At level 1, where nothing is set:
 *
 *   default.replication.factor    metadata_default_factor()
 *   min.insync.replicas           2 for three or more replicas, otherwise 1
 *   log.flush.interval.messages   1
 *
 * Level 2 adds those of a share group:
 *
 *   share.isolation.level                       read_committed
 *   errors.deadletterqueue.copy.record.enable   true
 *
 * settings_topic_effective() and settings_chain() report them as defaults; none is stored. The
 * minimum differs by partition, so whoever acts on it calls metadata_min_isr_of(). */
#ifndef METADATA_DEFAULTS_H
#define METADATA_DEFAULTS_H

#include "metadata/image/image.h"

struct settings;
struct settings_view;

#define METADATA_DEFAULTS_FEATURE "craft.defaults.version"

enum { METADATA_DEFAULTS_LEVEL_QUEUES = 2, METADATA_DEFAULTS_LEVEL_NEWEST = 2 };

/* Is the feature at level 1 or higher? `image` may be NULL. */
static inline bool metadata_has_safe_defaults(const struct metadata_image *image)
{
    return image != NULL && metadata_feature_level(image, slice_str(METADATA_DEFAULTS_FEATURE)) > 0;
}

/* ---- the default factor ----
 *
 * It follows the size that the cluster is meant to have, so that no passing state, such as a
 * cordon, leaves a topic with fewer replicas. It is the largest of these, and at most three:
 *
 *   - the brokers that may get replicas, whether they run or not;
 *   - metadata_widest_factor();
 *   - until the offsets topic exists, what the broker that forwards the request expects. */

/* Requests carry these values. */
enum metadata_size_cause {
    METADATA_SIZE_BROKERS,
    METADATA_SIZE_TOPICS,
    METADATA_SIZE_OFFSETS_SETTING,
    METADATA_SIZE_DEFAULT_SETTING,
    METADATA_SIZE_VOTERS,
    METADATA_SIZE_COMBINED_VOTERS,
};

struct metadata_size {
    int16_t brokers; /* 0: not known */
    int8_t cause;    /* enum metadata_size_cause */
};

/* What a broker knows. A factor that its file does not set is 0. */
struct metadata_size_facts {
    int64_t offsets_factor;
    int64_t default_factor;
    size_t voters;
    bool is_voter;
};

/* The offsets topic's factor, else the default factor, else the voters. For a broker that is a
 * voter, it is at least the voters. */
struct metadata_size metadata_size_expected_by(struct metadata_size_facts facts);

/* The same for the node that has these settings. */
struct metadata_size metadata_expected_size(const struct settings *settings, size_t voters,
                                            bool is_voter);

/* The rule above. `expected` is {0} once the offsets topic exists. */
struct metadata_size metadata_size_rule(size_t brokers, size_t widest,
                                        struct metadata_size expected);

/* The replicas of a new topic if default.replication.factor is not set; 1 at level 0. */
struct metadata_size metadata_default_factor(const struct settings_view *view,
                                             struct metadata_size expected);

/* Sentences for a creation that is refused: why the default is `factor`, and the remedies. */
const char *metadata_size_explain(struct metadata_size factor, struct arena *arena);

/* What a new mirror stores if it is given no factor. It is at least the default factor. */
int32_t metadata_mirror_factor(const struct settings_view *view);

/* ---- the minimum ISR ---- */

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

/* The default of that group setting; NULL: the table's. `image` may be NULL. */
const char *metadata_group_default_text(const struct metadata_image *image, const char *name);

#endif
