/* Checks of the tree as a whole. */
#include "migrate/tree/check.h"

#include <stdlib.h>

#include "base/grow.h"
#include "migrate/tree/doc.h"

struct slice migrate_guard(const struct migrate_tree *tree, struct arena *arena)
{
    json_t *root = doc_parse(migrate_tree_at(tree, "/controller"));
    const json_t *attempt = json_object_get(root, MIGRATE_GUARD_FIELD);
    struct slice text = json_is_string(attempt) ? arena_dup(arena, doc_slice(attempt)) : SLICE_NULL;
    json_decref(root);
    return text;
}

struct metadata_ids migrate_running(const struct migrate_tree *tree, struct arena *arena)
{
    const struct migrate_znode *z = migrate_first(migrate_tree_at(tree, "/brokers/ids"));
    int32_t *ids = NULL;
    size_t count = 0;
    for (; z != NULL; z = z->next) {
        ids = GROW(arena, ids, count);
        ids[count++] = (int32_t)strtol(arena_str(arena, z->name), NULL, 10);
    }
    return (struct metadata_ids){ids, count};
}

bool migrate_has_same_controller_epoch(const struct migrate_tree *a, const struct migrate_tree *b)
{
    const struct migrate_znode *first = migrate_tree_at(a, "/controller_epoch");
    const struct migrate_znode *second = migrate_tree_at(b, "/controller_epoch");
    return first == NULL || second == NULL ? first == second : slice_eq(first->data, second->data);
}

enum migrate_kraft migrate_kraft(const struct migrate_tree *tree)
{
    const struct migrate_znode *holder = migrate_tree_at(tree, "/controller");
    json_t *migration = doc_parse(migrate_tree_at(tree, "/migration"));
    json_t *controller = doc_parse(holder);
    const json_t *offset = json_object_get(migration, "kraft_metadata_offset");
    const json_t *epoch = json_object_get(controller, "kraftControllerEpoch");
    bool is_of_broker = holder == NULL || holder->owner != 0;
    enum migrate_kraft found = MIGRATE_KRAFT_NONE;
    if (json_is_integer(offset) && json_integer_value(offset) < 0 && is_of_broker) {
        found = MIGRATE_KRAFT_WAITS;
    } else if (json_is_integer(offset) && json_integer_value(epoch) > 0 && !is_of_broker) {
        found = MIGRATE_KRAFT_LEADS;
    }
    json_decref(migration);
    json_decref(controller);
    return found;
}

/* Apache Kafka's own way to KRaft leaves /migration, and a /controller that no broker holds. Who
 * takes the tree for the truth then may miss what was decided since by the controllers of KRaft. */
static void check_migration(const struct migrate_tree *tree, struct migrate_findings *findings)
{
    const struct migrate_znode *znode = migrate_tree_at(tree, "/migration");
    if (znode == NULL) {
        return;
    }
    json_t *root = doc_parse(znode);
    if (!json_is_object(root)) {
        migrate_find(findings, MIGRATE_STOP, znode->path,
                     "the znode is empty or unreadable: Apache Kafka makes it with content, a tool "
                     "may have touched it. If no migration to KRaft was begun, delete it");
    } else {
        migrate_find(findings, MIGRATE_STOP, znode->path,
                     "a migration to KRaft was begun (controller %" PRId64
                     "): end it with Apache Kafka, or roll it back, which ends with deleting this "
                     "znode",
                     (int64_t)json_integer_value(json_object_get(root, "kraft_controller_id")));
    }
    json_decref(root);
}

static void check_controller(const struct migrate_tree *tree, struct slice attempt,
                             struct migrate_findings *findings)
{
    const struct migrate_znode *znode = migrate_tree_at(tree, "/controller");
    struct arena arena = {0};
    if (znode != NULL && znode->owner == 0) {
        struct slice guard = migrate_guard(tree, &arena);
        if (slice_is_null(guard)) {
            migrate_find(findings, MIGRATE_STOP, znode->path,
                         "it belongs to no broker: a migration to KRaft has put it there. Roll it "
                         "back, which ends with deleting this znode");
        } else if (!slice_eq(guard, attempt)) {
            migrate_find(findings, MIGRATE_STOP, znode->path,
                         "another migration to craft (%.*s) holds this cluster: continue with its "
                         "--state, or give it up with `craft migrate rollback`",
                         SLICE_ARG(guard));
        }
    }
    arena_fini(&arena);
}

static void check_request(const struct migrate_tree *tree, const char *path, const char *tool,
                          struct migrate_findings *findings)
{
    if (migrate_tree_at(tree, path) != NULL) {
        migrate_find(findings, MIGRATE_STOP, slice_str(path),
                     "%s has left a request that no controller has finished: let it end, or delete "
                     "the znode",
                     tool);
    }
}

void migrate_check_requests(const struct migrate_tree *tree, struct migrate_findings *findings)
{
    check_request(tree, "/admin/reassign_partitions", "kafka-reassign-partitions", findings);
    check_request(tree, "/admin/preferred_replica_election", "kafka-preferred-replica-election",
                  findings);
}

void migrate_check_holder(const struct migrate_tree *tree, struct slice attempt,
                          struct migrate_findings *findings)
{
    check_migration(tree, findings);
    check_controller(tree, attempt, findings);
}

void migrate_check(const struct migrate_tree *tree, struct slice attempt,
                   struct migrate_findings *findings)
{
    migrate_check_holder(tree, attempt, findings);
    migrate_check_requests(tree, findings);
}
