/* Which settings of a source's topic its copy gets. Pure.
 *
 * - Those that say which records a topic has follow the source.
 * - Those that say how safely it stores them are taken when the copy is created, if they are
 *   stricter than this cluster's defaults. Then they are the operator's.
 * - A whole number out of our range becomes the nearest one inside; a negative one, no limit. */
#ifndef BROKER_MIRROR_SETTINGS_H
#define BROKER_MIRROR_SETTINGS_H

#include "metadata/mirror.h"
#include "metadata/settings/settings.h"
#include "proto/kafka/wire.h"

enum { MIRROR_DURABILITY_SETTINGS = 5 };

/* What holds in this cluster for a topic without settings and ACLs. */
struct mirror_defaults {
    int64_t durability[MIRROR_DURABILITY_SETTINGS];
    int32_t replication_factor; /* of a new mirror */
    bool has_authorizer;
    bool allows_everyone;
};

struct mirror_defaults mirror_defaults_of(const struct settings_view *view, bool has_authorizer);

struct mirror_settings {
    const struct metadata_image *image;
    const struct metadata_mirror *mirror;
    const struct mirror_defaults *defaults;
    const struct wire_describe_configs_response_results *theirs;
    struct arena *arena;

    /* The results. */
    struct wire_mirror_setting *items; /* to be set here; never NULL */
    int32_t count;
    const char *differences[MIRROR_DURABILITY_SETTINGS]; /* what stays weaker here */
    size_t difference_count;
};

void mirror_settings_plan(struct mirror_settings *plan);

#endif
