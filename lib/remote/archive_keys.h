/* The keys of the objects that the active controller writes:
 *
 *     ARCHIVE/owners/GENERATION-RANDOM.claim
 *     ARCHIVE/backups/GENERATION-NUMBER-RANDOM.backup
 *
 * As in keys.h, a key that does not parse exactly is not ours. */
#ifndef REMOTE_ARCHIVE_KEYS_H
#define REMOTE_ARCHIVE_KEYS_H

#include "remote/keys.h"

enum remote_archive_kind { REMOTE_CLAIM, REMOTE_BACKUP };

struct remote_archive_object {
    struct uuid archive;
    enum remote_archive_kind kind;
    int32_t generation;
    int64_t offset; /* a backup's number (metadata/remote.h); 0 in a claim */
    uint64_t random;
};

struct remote_key remote_archive_key(const struct remote_archive_object *object);

/* False unless remote_archive_key() gives exactly this text. */
bool remote_archive_key_parse(const char *text, struct remote_archive_object *out);

/* For listings; ends with '/'. */
struct remote_key remote_archive_prefix(struct uuid archive, enum remote_archive_kind kind);

/* Orders by generation, offset and random number; negative if `a` is older. */
int remote_archive_object_cmp(const struct remote_archive_object *a,
                              const struct remote_archive_object *b);

/* The object by which a node checks its permissions, beside those that it needs them for:
 * ARCHIVE/topics/broker-ID.probe and ARCHIVE/backups/controller.probe. */
struct remote_key remote_broker_probe_key(struct uuid archive, int32_t broker_id);
struct remote_key remote_controller_probe_key(struct uuid archive);
bool remote_key_is_probe(const char *text);

#endif
