/* See rolling_format.h. */
#include "migrate/rolling_format.h"

#include "metadata/metadata.h"
#include "metadata/way_back.h"
#include "migrate/migrate.h"
#include "migrate/rolling/claim.h"

static enum err glance(const struct settings *settings, struct migrate_tree *tree, struct buf *why)
{
    struct migrate_credentials credentials = {.kerberos = NULL};
    struct migrate_zookeeper *z = NULL;
    enum err e = migrate_credentials_of_node(&credentials, settings, why);
    e = e == ERR_NONE ? migrate_zookeeper_open(&credentials.options, &z, why) : e;
    e = e == ERR_NONE ? migrate_zookeeper_glance(z, tree, why) : e;
    if (e != ERR_NONE) {
        buf_put_str(why,
                    ". If the migration is finalized, run `craft format --no-initial-controllers`, "
                    "start this controller, and run `craft quorum replace`");
    }
    migrate_zookeeper_close(z);
    migrate_credentials_fini(&credentials);
    return e;
}

static struct metadata_image *first_image(struct slice cluster_id,
                                          const struct migrate_levels *levels)
{
    struct metadata_image *empty = metadata_image_new(cluster_id);
    struct metadata_delta *delta = metadata_delta_begin(empty);
    struct metadata_record stage = metadata_stage_record(METADATA_STAGE_FOLLOWING);
    for (size_t i = 0; i <= levels->count; i++) {
        enum err e = metadata_delta_replay(delta, MIGRATE_END_OFFSET - 1,
                                           i < levels->count ? &levels->records[i] : &stage);
        ASSERT(e == ERR_NONE);
    }
    metadata_delta_advance(delta, MIGRATE_END_OFFSET - 1, MIGRATE_EPOCH, 0);
    metadata_image_unref(empty);
    return metadata_delta_finish(delta);
}

/* With other ids, empty controllers would form a second quorum beside the one of the claim. */
static enum err check_voters(const struct settings *settings, struct migrate_tree *tree,
                             struct buf *why)
{
    struct metadata_ids known = migrate_claim_read(tree, &tree->arena).controllers;
    struct metadata_quorum_address *voters;
    int count;
    size_t shared = 0;
    TRY(metadata_quorum_read(settings, &tree->arena, &voters, &count, why));
    for (int i = 0; i < count; i++) {
        shared += metadata_ids_contain(known, voters[i].id);
    }
    if (shared < known.count) {
        buf_put_str(
            why, "other controllers follow this ZooKeeper already: check controller.quorum.voters. "
                 "To begin again, take all brokers back and run `craft migrate abandon`");
        return ERR_CONFIG;
    }
    return ERR_NONE;
}

static enum err format(struct daemon_format_options options, struct migrate_tree *tree,
                       struct buf *why)
{
    struct migrate_findings findings = {.items = NULL};
    struct migrate_levels levels;
    struct slice wanted = slice_str(settings_str(options.settings, "craft.migration.cluster.id"));
    int32_t id = settings_int(options.settings, "node.id");
    TRY(glance(options.settings, tree, why));
    options.cluster_id = migrate_cluster_id(tree, &tree->arena, &findings);
    migrate_findings_fini(&findings);
    if (slice_is_null(options.cluster_id) ||
        (wanted.len > 0 && !slice_eq(wanted, options.cluster_id))) {
        buf_put_str(why, "zookeeper.connect leads to no cluster of Apache Kafka, or not to that of "
                         "craft.migration.cluster.id");
        return ERR_CONFIG;
    }
    if (metadata_ids_contain(migrate_claim_read(tree, &tree->arena).controllers, id)) {
        buf_printf(why,
                   "controller %" PRId32
                   " has had a metadata log in this migration, but its directory is empty. "
                   "Mount its volume. If that is lost and the voters are dynamic, run `craft "
                   "format --no-initial-controllers`, start it, and run `craft quorum replace`. A "
                   "static voter must stay off. To begin again, take all brokers back and run "
                   "`craft migrate abandon`",
                   id);
        return ERR_CONFIG;
    }
    TRY(check_voters(options.settings, tree, why));
    TRY(migrate_levels_read(options.settings, &levels, why));
    struct metadata_image *image = first_image(options.cluster_id, &levels);
    enum err e = migrate_copy(options, image, why);
    metadata_image_unref(image);
    return e;
}

enum err migrate_rolling_format(const struct store_fs *fs, const struct settings *settings,
                                struct buf *why)
{
    struct migrate_tree tree = {.znodes = {0}};
    enum err e = format((struct daemon_format_options){.fs = fs, .settings = settings}, &tree, why);
    migrate_tree_fini(&tree);
    return e;
}
