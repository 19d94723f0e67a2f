/* Checks that this broker's store can be trusted with the only copy of records. It must list the
 * controller's claim of the archive, or the copy would lie where no other node looks for it. And a
 * write, a read and a delete must each have worked.
 *
 * The claim is checked in every task interval, and the probe (ARCHIVE/topics/broker-ID.probe) is
 * repeated every craft.remote.max.lag.ms. While reads are refused the broker copies nothing, and
 * keeps its local copies unless the disk is full. A refused delete stops copying only in a cluster
 * that has no records in the store yet. */
#include "broker/tiered/private.h"
#include "objects/objects.h"

static bool is_same_claim(const struct metadata_archive *a, const struct metadata_archive *b)
{
    return uuid_eq(a->id, b->id) && a->generation == b->generation;
}

static enum err listing_error(const struct broker_tiered *tiered)
{
    return is_same_claim(&tiered->claim.checked, metadata_archive(tiered->broker->image))
               ? tiered->claim.error
               : ERR_BUSY;
}

enum err tiered_claim_error(const struct broker_tiered *tiered)
{
    TRY(listing_error(tiered));
    return tiered->probe.error;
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

/* ---- the probe ---- */

static bool is_store_in_use(const struct metadata_image *image)
{
    struct metadata_iter it = metadata_pointers(image);
    for (const struct metadata_pointer *p; (p = metadata_pointer_next(&it)) != NULL;) {
        if (metadata_remote_has_records(&p->remote)) {
            return true;
        }
    }
    return false;
}

/* Once the cluster relies on the store, only a read must work. After an outage or a refused delete,
 * which the store's health shows, to stop copying would add to the harm. */
static void on_probed(void *arg, struct objects_result *result)
{
    struct broker_tiered *tiered = arg;
    bool was_trusted = tiered->probe.error == ERR_NONE;
    enum err e = result->error;
    if (e != ERR_NONE && tiered->probe.run.has_read_back &&
        is_store_in_use(tiered->broker->image)) {
        e = ERR_NONE;
    }
    if (!was_trusted || e != ERR_IO) {
        tiered->probe.error = e;
    }
    if (!was_trusted && e == ERR_NONE) {
        resume_copies(tiered);
    }
}

/* While the store fails, it also shows when a verb that nobody else uses works again. */
static void maybe_probe(struct broker_tiered *tiered, const struct metadata_archive *archive)
{
    const struct broker *broker = tiered->broker;
    int64_t now_ms = net_now_ms(broker->loop);
    bool is_due = now_ms >= tiered->probe.due_ms || tiered->probe.error != ERR_NONE ||
                  objects_health(broker->objects).failing_since_ms >= 0;
    if (!is_due || archive->superseded || tiered->probe.run.op != NULL) {
        return;
    }
    tiered->probe.due_ms =
        now_ms + min_i64(settings_long(broker->settings, "craft.remote.max.lag.ms"), INT32_MAX);
    tiered->probe.key = remote_broker_probe_key(archive->id, broker->id);
    tiered->probe.run = (struct objects_probe){
        .store = broker->objects, .key = tiered->probe.key.text, .done = on_probed, .arg = tiered};
    objects_probe_start(&tiered->probe.run);
}

/* ---- the listing ---- */

static void list_page(struct broker_tiered *tiered, const char *page);

static void on_listed(void *arg, struct objects_result *result)
{
    struct broker_tiered *tiered = arg;
    const struct metadata_archive *now = metadata_archive(tiered->broker->image);
    bool was_found = listing_error(tiered) == ERR_NONE;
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
        if (result->next_page != NULL) {
            list_page(tiered, result->next_page);
            return;
        }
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

static void list_page(struct broker_tiered *tiered, const char *page)
{
    struct remote_key prefix = remote_archive_prefix(tiered->claim.requested.id, REMOTE_CLAIM);
    struct objects_listing listing = {.prefix = prefix.text, .page = page};
    tiered->claim.op = objects_list(tiered->broker->objects, &listing, on_listed, tiered);
}

void tiered_claim_check(struct broker_tiered *tiered)
{
    const struct metadata_archive *archive = metadata_archive(tiered->broker->image);
    if (tiered->broker->objects == NULL || archive == NULL) {
        return;
    }
    maybe_probe(tiered, archive);
    if (tiered->claim.op == NULL) {
        tiered->claim.requested = *archive;
        list_page(tiered, NULL);
    }
}
