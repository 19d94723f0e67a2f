/* The keys of a partition's objects:
 *
 *     ARCHIVE/topics/TOPIC ID/PARTITION/GENERATION-LEADER EPOCH-RANDOM.{segment,page,manifest}
 *
 * The partitions of __consumer_offsets have objects that end in .offsets (offsets.h).
 * A key that does not parse exactly is not ours, and is never deleted. */
#ifndef REMOTE_KEYS_H
#define REMOTE_KEYS_H

#include "metadata/remote.h"

enum remote_kind { REMOTE_SEGMENT, REMOTE_PAGE, REMOTE_MANIFEST, REMOTE_OFFSETS };

struct remote_partition {
    struct uuid archive;
    struct uuid topic_id;
    int32_t index;
};

struct remote_object {
    struct remote_partition partition;
    enum remote_kind kind;
    struct metadata_object_id id;
};

/* By value, as uuid_text(). */
struct remote_key {
    char text[128];
};

/* The key with that text at its end. */
struct remote_key remote_key_append(struct remote_key key, const char *format, ...)
    PRINTF_LIKE(2, 3);

/* Steps over a number of a key, and the separator behind it. Negative: there is none up to `max`.
 */
int64_t remote_key_take_number(const char **at, char separator, int64_t max);

struct remote_key remote_key(const struct remote_object *object);

/* False unless remote_key() gives exactly this text. */
bool remote_key_parse(const char *text, struct remote_object *out);

/* For listings; they end with '/'. */
struct remote_key remote_topics_prefix(struct uuid archive);
struct remote_key remote_topic_prefix(struct uuid archive, struct uuid topic_id);
struct remote_key remote_partition_prefix(const struct remote_partition *partition);

#endif
