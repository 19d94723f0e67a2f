/* The way back, one part after the other; see back.h. */
#include "migrate/tree/back.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "migrate/tree/image.h"
#include "migrate/tree/writing.h"

/* ---- what the release that wrote the tree can read ---- */

/* Parsing the assignments would make each write of a rolling migration read all partitions. */
static int version_of_topic(struct slice data)
{
    static const char field[] = "\"version\"";
    const uint8_t *at = data.len == 0 ? NULL : memmem(data.data, data.len, field, sizeof field - 1);
    while (at != NULL && at < data.data + data.len && !isdigit(*at)) {
        at++;
    }
    return at == NULL || at == data.data + data.len ? 0 : *at - '0';
}

static int version_of_topics(const struct migrate_tree *tree)
{
    int newest = 1;
    const struct migrate_znode *topics = migrate_tree_at(tree, "/brokers/topics");
    for (const struct migrate_znode *z = migrate_first(topics); z != NULL; z = z->next) {
        int version = version_of_topic(z->data);
        newest = version > newest ? version : newest;
    }
    return newest;
}

/* Apache Kafka 2.8 and later write version 3 without an id while their protocol version is older.
 */
static bool has_topic_ids(const struct migrate_tree *tree)
{
    const struct migrate_znode *topics = migrate_tree_at(tree, "/brokers/topics");
    for (const struct migrate_znode *z = migrate_first(topics); z != NULL; z = z->next) {
        if (migrate_has_topic_id(z)) {
            return true;
        }
    }
    return false;
}

int32_t migrate_controller_epoch(const struct migrate_tree *tree)
{
    const struct migrate_znode *znode = migrate_tree_at(tree, "/controller_epoch");
    char text[16] = "";
    if (znode != NULL && !slice_is_null(znode->data)) {
        snprintf(text, sizeof text, "%.*s", SLICE_ARG(znode->data));
    }
    return (int32_t)strtol(text, NULL, 10);
}

static void write_differences(struct writing *w, struct metadata_visitor visitor)
{
    visitor.arg = w;
    visitor.config = writing_settings;
    visitor.scram = writing_scram;
    visitor.acl = writing_acl;
    visitor.quotas = writing_quotas;
    metadata_diff(w->before, w->after, &visitor);
    map_fini(&w->made);
    map_fini(&w->removed);
    arena_fini(&w->arena);
}

void migrate_back_settings(const struct migrate_tree *tree, const struct metadata_image *before,
                           const struct metadata_image *after, struct migrate_changes *changes)
{
    struct migrate_findings lost = {.items = NULL};
    struct writing w = {tree, before, after, changes, &lost, .skips_topics = true};
    write_differences(&w, (struct metadata_visitor){.arg = NULL});
    migrate_findings_fini(&lost);
}

void migrate_back(const struct migrate_tree *tree, const struct metadata_image *before,
                  const struct metadata_image *after, struct migrate_changes *changes,
                  struct migrate_findings *findings)
{
    struct writing w = {.tree = tree,
                        .before = before,
                        .after = after,
                        .changes = changes,
                        .findings = findings,
                        .topic_version = version_of_topics(tree),
                        .has_topic_ids = has_topic_ids(tree),
                        .controller_epoch = migrate_controller_epoch(tree)};
    write_differences(&w, (struct metadata_visitor){.topic = writing_topic,
                                                    .partition = writing_partition,
                                                    .producer_ids = writing_producer_ids,
                                                    .token = writing_token});
}
