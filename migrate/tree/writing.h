/* What the parts of the way back share; each of them writes one kind of znodes. */
#ifndef MIGRATE_TREE_WRITING_H
#define MIGRATE_TREE_WRITING_H

#include <jansson.h>

#include "metadata/metadata.h"
#include "migrate/tree/back.h"

struct writing {
    const struct migrate_tree *tree;
    const struct metadata_image *before;
    const struct metadata_image *after;
    struct migrate_changes *changes;
    struct migrate_findings *findings;
    struct map made;    /* paths that were put already */
    struct map removed; /* paths of the tree that are gone */
    bool skips_topics;
    bool has_topic_ids;
    int topic_version;        /* the form in which topics are written */
    int32_t controller_epoch; /* of the last controller */
    struct arena arena;
};

/* The znode gets that JSON, whose reference is taken; those above it are made if need be. */
void writing_put(struct writing *w, const char *path, json_t *take_value);

/* The findings for a znode that is not written. */
void writing_refuse_text(const struct writing *w, const char *path);
void writing_refuse_unreadable(const struct writing *w, const char *path);

/* The znode goes with all below it. */
void writing_remove(struct writing *w, const char *path);

/* The "config" that the znode has, as a copy of our own; empty if there is none. One that cannot be
 * read is a finding while the quorum follows ZooKeeper, since only the change would be written. */
json_t *writing_config(const struct writing *w, const char *path);

/* The name as ZooKeeper has it: an at sign is %40. Null is "<default>". */
const char *writing_escape(struct writing *w, struct slice name);

/* For text that doc_can_hold(). */
static inline json_t *writing_text(struct slice text)
{
    return json_stringn_nocheck((const char *)text.data, text.len);
}

/* The znode with the ACLs of that one's resource. */
const char *writing_acl_path(const struct metadata_acl *acl, struct arena *arena);

/* The znode with the settings of a topic that is new to ZooKeeper. */
void writing_new_settings(struct writing *w, struct slice topic);

/* The JSON of a state znode. */
json_t *writing_state(const struct metadata_partition_record *p, int32_t controller_epoch);

/* The visitors of the parts; `arg` is the struct writing. */
void writing_topic(void *arg, const struct metadata_topic *before,
                   const struct metadata_topic *after);
void writing_partition(void *arg, const struct metadata_partition_diff *diff);
void writing_settings(void *arg, const struct metadata_config_resource *before,
                      const struct metadata_config_resource *after);
void writing_producer_ids(void *arg, int64_t before, int64_t after);
void writing_scram(void *arg, const struct metadata_scram *before,
                   const struct metadata_scram *after);
void writing_quotas(void *arg, const struct metadata_quotas *before,
                    const struct metadata_quotas *after);
void writing_acl(void *arg, const struct metadata_stored_acl *before,
                 const struct metadata_stored_acl *after);
void writing_token(void *arg, const struct metadata_token *before,
                   const struct metadata_token *after);

#endif
