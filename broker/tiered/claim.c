/* Checks that this broker's store is the cluster's: it must list the controller's claim of the
 * archive. Otherwise the replicas would delete records whose only copy lies where no other node
 * looks for it. */
#include "broker/tiered/private.h"
#include "objects/objects.h"

static bool is_same_claim(const struct metadata_archive *a, const struct metadata_archive *b)
{
    return uuid_eq(a->id, b->id) && a->generation == b->generation;
}

enum err tiered_claim_error(const struct broker_tiered *tiered)
{
    return is_same_claim(&tiered->claim.checked, metadata_archive(tiered->broker->image))
               ? tiered->claim.error
               : ERR_BUSY;
}

static bool lists_claim(const struct objects_result *result, int32_t generation)
{
    for (size_t i = 0; i < result->count; i++) {
        struct remote_archive_object claim;
        if (remote_archive_key_parse(result->entries[i].key, &claim) &&
            claim.generation == generation) {
            return true;
        }
    }
    return false;
}

/* The first claim is written after the archive's record. And a cluster without pointers may move to
 * another store, or give its archive up for a restore. */
static enum err report_missing(const struct broker_tiered *tiered)
{
    struct metadata_iter pointers = metadata_pointers(tiered->broker->image);
    if (tiered->claim.requested.backup_offset < 0 || metadata_pointer_next(&pointers) == NULL) {
        return ERR_BUSY;
    }
    objects_report_damage(tiered->broker->objects,
                          "the store lacks the cluster's claim: this broker's settings name "
                          "another store than the controllers', or it was emptied");
    return ERR_CONFIG;
}

static void resume_copies(struct broker_tiered *tiered)
{
    LIST_EACH(node, &tiered->leaders)
    {
        struct tiered_leader *leader = LIST_ENTRY(node, struct tiered_leader, in_leaders);
        leader->copy.may_be_overdue = true;
        leader->copy.task.rests = false;
        tiered_leader_wake(leader);
    }
}

static void on_listed(void *arg, struct objects_result *result)
{
    struct broker_tiered *tiered = arg;
    const struct metadata_archive *now = metadata_archive(tiered->broker->image);
    bool was_found = tiered_claim_error(tiered) == ERR_NONE;
    enum err e = result->error;
    tiered->claim.op = NULL;
    if (!is_same_claim(&tiered->claim.requested, now)) {
        tiered_claim_check(tiered);
        return;
    }
    if (e != ERR_NONE && was_found) {
        return; /* an outage does not make it another store */
    }
    if (e == ERR_NONE && !lists_claim(result, now->generation)) {
        e = report_missing(tiered);
    }
    tiered->claim.checked = *now;
    tiered->claim.error = e;
    if (e == ERR_NONE && !was_found) {
        resume_copies(tiered);
    } else if (e == ERR_BUSY && tiered->claim.requested.backup_offset != now->backup_offset) {
        tiered_claim_check(tiered);
    }
}

void tiered_claim_check(struct broker_tiered *tiered)
{
    struct objects *store = tiered->broker->objects;
    const struct metadata_archive *archive = metadata_archive(tiered->broker->image);
    if (store == NULL || archive == NULL || tiered->claim.op != NULL) {
        return;
    }
    struct remote_key prefix = remote_archive_prefix(archive->id, REMOTE_CLAIM);
    tiered->claim.requested = *archive;
    tiered->claim.op =
        objects_list(store, &(struct objects_listing){.prefix = prefix.text}, on_listed, tiered);
}
