/* The settings that a restored topic needs so that the new cluster deletes no record that the old
 * one would have kept (metadata/retention.h). Where the backup does not say what was in effect, or
 * the topic's leaders differed, the topic gets the value that deletes nothing. */
#ifndef CONTROLLER_DECIDE_RESTORE_RETENTION_H
#define CONTROLLER_DECIDE_RESTORE_RETENTION_H

#include "controller/decide/decision.h"
#include "metadata/retention.h"

struct decide_retention {
    struct metadata_config_entry settings[METADATA_RETENTION_SETTINGS]; /* borrowed from `from` */
    int32_t count;
    bool is_unknown;      /* some of them are not what was in effect */
    int64_t retention_ms; /* that will be in effect; −1: none */
};

/* For a topic of the backup `from`, which may be a deleted one. `has_defaults`: the backup's
 * dynamic defaults are restored too, so the topic may inherit them. */
struct decide_retention decide_restored_retention(const struct metadata_image *from,
                                                  struct uuid topic_id, bool has_defaults,
                                                  struct arena *arena);

#endif
