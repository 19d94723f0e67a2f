/* One part after the other; see image.h. */
#include "migrate/tree/image.h"

#include "metadata/cluster_id.h"
#include "metadata/way_back.h"
#include "migrate/tree/reading.h"

struct slice migrate_cluster_id(const struct migrate_tree *tree, struct arena *arena,
                                struct migrate_findings *findings)
{
    const struct migrate_znode *znode = migrate_tree_at(tree, "/cluster/id");
    struct doc doc;
    struct slice text = SLICE_NULL;
    if (znode == NULL) {
        migrate_find(findings, MIGRATE_STOP, slice_str("/cluster/id"),
                     "there is none: no cluster of Apache Kafka is here; the path behind the "
                     "addresses in zookeeper.connect may be missing or wrong");
        return text;
    }
    if (doc_open(&doc, znode, 1, findings)) {
        text = doc_text(&doc, doc.root, "id");
        struct buf why = {0};
        if (!doc.bad && metadata_cluster_id_check(text, &why) != ERR_NONE) {
            doc_refuse(&doc, "%.*s", SLICE_ARG(buf_slice(&why)));
        }
        buf_fini(&why);
    }
    text = doc.bad ? SLICE_NULL : arena_dup(arena, text);
    doc_close(&doc);
    return text;
}

struct metadata_image *migrate_image(const struct migrate_tree *tree,
                                     const struct migrate_image_options *options,
                                     struct migrate_findings *findings)
{
    static void (*const parts[])(struct reading *) = {
        reading_topics,       reading_topic_settings, reading_broker_settings, reading_quotas,
        reading_producer_ids, reading_acls,           reading_tokens};
    struct reading r = {.tree = tree, .options = options, .findings = findings};
    struct slice cluster_id = migrate_cluster_id(tree, &r.arena, findings);
    if (slice_is_null(cluster_id)) {
        arena_fini(&r.arena);
        return NULL;
    }
    r.image = metadata_image_new(cluster_id);
    (void)reading_add(&r, slice_str("features"), options->features, options->feature_count);
    if (!slice_is_null(options->attempt)) {
        const struct metadata_record stage[] = {metadata_attempt_record(options->attempt),
                                                metadata_stage_record(METADATA_STAGE_COPIED)};
        (void)reading_add(&r, slice_str("stage"), stage, ARRAY_LEN(stage));
    }
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        parts[i](&r);
        arena_reset(&r.arena);
    }
    struct metadata_delta *delta = metadata_delta_begin(r.image);
    metadata_delta_advance(delta, MIGRATE_END_OFFSET - 1, MIGRATE_EPOCH,
                           migrate_tree_modified_ms(tree));
    metadata_image_unref(r.image);
    arena_fini(&r.arena);
    return metadata_delta_finish(delta);
}
