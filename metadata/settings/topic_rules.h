/* The settings craft.topic.rule.…, which take the place of Apache Kafka's policy plug-ins.
 *
 * A rule judges only what a request changes, so a topic that is older than the rule stays usable.
 * The internal topics are exempt, as the cluster needs them. Pure. */
#ifndef METADATA_SETTINGS_TOPIC_RULES_H
#define METADATA_SETTINGS_TOPIC_RULES_H

#include "metadata/record/record.h"
#include "metadata/settings/settings.h"

/* What a request would do to a topic. Members that are zero are not judged. */
struct topic_change {
    struct slice name;
    bool creates;
    bool deletes;
    int32_t partitions;         /* of a topic that is new or is extended */
    int32_t replication_factor; /* of a new topic, or of a partition that loses replicas */
    const struct metadata_record *configs; /* CONFIG records */
    size_t config_count;
};

/* Errors: POLICY_VIOLATION, with a sentence from the arena that names the rule. A stored rule that
 * is invalid refuses all that it would judge. */
enum err topic_rules_check(const struct settings_view *view, const struct topic_change *change,
                           struct arena *arena, struct slice *why) MUST_USE;

/* Is this server setting a rule? */
bool topic_rules_has_setting(struct slice name);

/* Is a rule set while nodes of Apache Kafka may decide on requests? Nodes log the two texts. */
bool topic_rules_are_bypassed(const struct settings *given, const struct metadata_image *image);
#define TOPIC_RULES_BYPASSED "topic rules do not bind nodes of Apache Kafka"
#define TOPIC_RULES_BYPASSED_DETAILS "advice=\"keep the policy plug-ins on those nodes\""

#endif
