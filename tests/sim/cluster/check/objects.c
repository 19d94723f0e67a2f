/* Invariants of the bucket: what may be deleted, and what must be. */
#include "base/grow.h"
#include "tests/sim/cluster/bucket.h"
#include "tests/sim/cluster/check/state.h"

/* The newest, and the one that the archive's backup_offset is of. */
enum { BACKUPS_KEPT = 2 };

/* ---- what a pointer refers to ---- */

struct sim_object *check_find_object(const struct sim_checks *checks,
                                     const struct remote_partition *partition,
                                     enum remote_kind kind, struct metadata_object_id id)
{
    struct remote_key key = remote_key(&(struct remote_object){*partition, kind, id});
    return sim_bucket_find_kept(checks->world->bucket, key.text);
}

static bool read_manifest(const struct sim_checks *checks, const struct remote_object *name,
                          struct arena *arena, struct remote_manifest *out)
{
    const struct sim_object *object =
        check_find_object(checks, &name->partition, name->kind, name->id);
    return object != NULL &&
           remote_manifest_decode(object->bytes, name->id, arena, out) == ERR_NONE;
}

static void add_segments(struct check_listing *listing, const struct remote_manifest *manifest)
{
    for (size_t i = 0; i < manifest->segment_count; i++) {
        listing->segments = GROW(&listing->arena, listing->segments, listing->count);
        listing->segments[listing->count++] = manifest->segments[i];
    }
}

bool check_list_segments(const struct sim_checks *checks, const struct metadata_pointer *pointer,
                         struct check_listing *out)
{
    *out = (struct check_listing){.partition = {metadata_archive(checks->image)->id,
                                                pointer->key.topic_id, pointer->key.index}};
    struct remote_object name = {out->partition, REMOTE_MANIFEST, pointer->remote.manifest};
    if (name.id.generation == 0) {
        return true;
    }
    if (!read_manifest(checks, &name, &out->arena, &out->manifest)) {
        return false;
    }
    for (size_t i = 0; i < out->manifest.page_count; i++) {
        struct remote_manifest page;
        name = (struct remote_object){out->partition, REMOTE_PAGE, out->manifest.pages[i].id};
        if (!read_manifest(checks, &name, &out->arena, &page)) {
            return false;
        }
        add_segments(out, &page);
    }
    add_segments(out, &out->manifest);
    return true;
}

static bool refers_to(const struct sim_checks *checks, const struct metadata_image *image,
                      const struct remote_object *object)
{
    struct metadata_pointer pointer = {
        .key = {object->partition.topic_id, object->partition.index}};
    const struct metadata_remote *remote =
        metadata_remote(image, pointer.key.topic_id, pointer.key.index);
    if (remote == NULL || object->kind == REMOTE_MANIFEST) {
        return remote != NULL && metadata_object_id_eq(remote->manifest, object->id);
    }
    struct check_listing listing;
    pointer.remote = *remote;
    bool found = false;
    if (!check_list_segments(checks, &pointer, &listing)) {
        sim_fail(checks->world, "ReferencedObjectsStay: a manifest or page is gone", "%s",
                 remote_partition_prefix(&object->partition).text);
    }
    for (size_t i = 0; i < listing.manifest.page_count; i++) {
        found = found || metadata_object_id_eq(listing.manifest.pages[i].id, object->id);
    }
    for (size_t i = 0; i < listing.count; i++) {
        found = found || metadata_object_id_eq(listing.segments[i].id, object->id);
    }
    arena_fini(&listing.arena);
    return found;
}

/* ---- backups ---- */

/* NULL: there is none. */
static const struct sim_object *newest_backup(const struct sim_checks *checks, int *count)
{
    const struct sim_bucket *bucket = checks->world->bucket;
    struct remote_key prefix =
        remote_archive_prefix(metadata_archive(checks->image)->id, REMOTE_BACKUP);
    const struct sim_object *newest = NULL;
    struct remote_archive_object best = {0};
    struct remote_archive_object name;
    *count = 0;
    for (const struct sim_object *o = sim_bucket_after(bucket, prefix.text);
         o != NULL && strncmp(o->key, prefix.text, strlen(prefix.text)) == 0;
         o = sim_bucket_after(bucket, o->key)) {
        if (o->foreign || !remote_archive_key_parse(o->key, &name)) {
            continue;
        }
        ++*count;
        if (newest == NULL || remote_archive_object_cmp(&name, &best) > 0) {
            newest = o;
            best = name;
        }
    }
    return newest;
}

static bool backup_refers_to(struct sim_checks *checks, const struct sim_object *backup,
                             const struct remote_object *object)
{
    if (checks->backup != backup) {
        struct remote_backup_header header;
        metadata_image_unref(checks->backup_image);
        checks->backup = backup;
        checks->backup_image = NULL;
        if (remote_backup_decode(backup->bytes, &(struct passphrase){0}, &header,
                                 &checks->backup_image) != ERR_NONE) {
            sim_fail(checks->world, "BackupIsReadable", "%s", backup->key);
        }
    }
    return checks->backup_image != NULL && refers_to(checks, checks->backup_image, object);
}

/* A monotonic clock may drift, and the checks see a commit a moment later. */
static bool is_deleted_early(const struct sim_checks *checks, const struct sim_object *object)
{
    int64_t delay_ms =
        sim_scenario_number(checks->world->scenario, "craft.remote.delete.delay.ms", 0);
    return object->used_until_us > 0 &&
           sim_now_us(checks->world) - object->used_until_us < delay_ms * SIM_MS * 9 / 10;
}

/* ---- deletions ---- */

/* The invariant that its deletion breaks, or NULL. */
static const char *judge_deletion(struct sim_checks *checks, const struct sim_object *object)
{
    struct remote_object name;
    struct remote_archive_object own;
    int backups;
    if (object->foreign || metadata_archive(checks->image) == NULL) {
        return "ForeignObjectsStay: an object is deleted that the cluster has not written";
    }
    const struct sim_object *backup = newest_backup(checks, &backups);
    if (remote_archive_key_parse(object->key, &own)) {
        return own.kind == REMOTE_CLAIM || object == backup
                   ? "ReferencedObjectsStay: a claim or the newest backup is deleted"
                   : NULL;
    }
    if (!remote_key_parse(object->key, &name)) {
        return NULL;
    }
    if (refers_to(checks, checks->image, &name)) {
        return "ReferencedObjectsStay: an object is deleted that a pointer refers to";
    }
    if (backup != NULL && backup_refers_to(checks, backup, &name)) {
        return "BackupStaysWhole: an object is deleted that the newest backup refers to";
    }
    return is_deleted_early(checks, object) ? "DelayIsKept: a manifest is deleted early" : NULL;
}

void sim_check_deletion(struct sim_checks *checks, const struct sim_object *object)
{
    const char *broken = judge_deletion(checks, object);
    if (broken != NULL) {
        sim_fail(checks->world, broken, "%s", object->key);
    }
}

void check_add_foreign_objects(struct sim_checks *checks, const struct remote_partition *partition)
{
    struct arena *arena = &checks->world->arena;
    struct remote_object ours = {*partition, REMOTE_SEGMENT, {1, 0, 7}};
    struct remote_object of_successor = ours;
    struct remote_object of_other_archive = ours;
    of_successor.id.generation = 2;
    of_other_archive.partition.archive.lo++;
    const char *const keys[] = {
        arena_printf(arena, "%s.bak", remote_key(&ours).text),
        arena_printf(arena, "%snotes.txt", remote_partition_prefix(partition).text),
        arena_printf(arena, "%snotes/x", remote_topics_prefix(partition->archive).text),
        arena_printf(arena, "%s1.backup",
                     remote_archive_prefix(partition->archive, REMOTE_BACKUP).text),
        arena_printf(arena, "%s", remote_key(&of_successor).text),
        arena_printf(arena, "%s", remote_key(&of_other_archive).text),
    };
    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        sim_bucket_put(checks->world->bucket, keys[i], slice_str("foreign"))->foreign = true;
    }
}

/* ---- orphans ---- */

/* The grace time counts on the active controller's clock, which may be behind an earlier one's:
 * G-TIER-OBJECTS then keeps what G-TIER-SWEEP would delete. */
static bool is_deleted_in_the_future(const struct sim_checks *checks, struct uuid topic_id)
{
    const struct metadata_deleted_topic *topic = metadata_deleted_topic(checks->image, topic_id);
    const struct sim_machine *active = sim_active_controller(checks->world);
    return topic != NULL && active != NULL && topic->record.deleted_ms > net_wall_ms(active->loop);
}

/* A purged topic stays noted while foreign objects keep its prefix in the listings. */
static bool notes_a_listed_topic(const struct sim_checks *checks, const struct sim_object *note)
{
    const struct sim_bucket *bucket = checks->world->bucket;
    struct arena arena = {0};
    struct remote_ids ids;
    struct remote_object name;
    bool is_note = remote_note_decode(note->bytes, &arena, &ids) == ERR_NONE;
    bool found = false;
    for (const struct sim_object *o = sim_bucket_after(bucket, ""); is_note && !found && o != NULL;
         o = sim_bucket_after(bucket, o->key)) {
        found = o->foreign && remote_key_parse(o->key, &name) &&
                remote_note_has(ids, name.partition.topic_id.lo);
    }
    arena_fini(&arena);
    return found;
}

static bool is_needed_note(const struct sim_checks *checks, const struct sim_object *object)
{
    struct uuid archive = metadata_archive(checks->image)->id;
    for (int i = 0; i < checks->partition_count; i++) {
        const struct check_partition *p = checks->partitions[i];
        struct remote_key prefix = remote_partition_notes_prefix(
            &(struct remote_partition){archive, p->topic_id, p->index});
        if (strncmp(object->key, prefix.text, strlen(prefix.text)) == 0) {
            return p->is_deleted ? is_deleted_in_the_future(checks, p->topic_id)
                                 : p->standing == CHECK_ABANDONED;
        }
    }
    return notes_a_listed_topic(checks, object);
}

/* G-TIER-SWEEP allows one for each node. */
static bool is_probe(const struct sim_checks *checks, const char *key)
{
    struct uuid archive = metadata_archive(checks->image)->id;
    for (int i = 0; i < checks->world->count; i++) {
        int32_t id = checks->world->machines[i].node_id;
        if (strcmp(key, remote_broker_probe_key(archive, id).text) == 0) {
            return true;
        }
    }
    return strcmp(key, remote_controller_probe_key(archive).text) == 0;
}

/* Nobody sweeps for a partition that waits for an operator (X-OPERATOR). */
static bool is_orphan(struct sim_checks *checks, const struct sim_object *object)
{
    struct remote_object name;
    struct remote_archive_object own;
    int backups;
    if (object->foreign || is_probe(checks, object->key)) {
        return false;
    }
    if (remote_archive_key_parse(object->key, &own)) {
        return own.kind == REMOTE_BACKUP && newest_backup(checks, &backups) != object &&
               backups > BACKUPS_KEPT;
    }
    if (!remote_key_parse(object->key, &name)) {
        return !is_needed_note(checks, object);
    }
    struct remote_partition *p = &name.partition;
    if (metadata_topic_by_id(checks->image, p->topic_id) == NULL) {
        return !is_deleted_in_the_future(checks, p->topic_id);
    }
    return name.kind != REMOTE_OFFSETS && !refers_to(checks, checks->image, &name) &&
           sim_check_standing(checks, p->topic_id, p->index) != CHECK_ABANDONED;
}

void check_note_orphans(struct sim_checks *checks)
{
    const struct sim_bucket *bucket = checks->world->bucket;
    for (struct sim_object *o = sim_bucket_after(bucket, ""); o != NULL;
         o = sim_bucket_after(bucket, o->key)) {
        o->suspect = is_orphan(checks, o);
    }
}

const char *check_find_orphan(struct sim_checks *checks)
{
    const struct sim_bucket *bucket = checks->world->bucket;
    for (struct sim_object *o = sim_bucket_after(bucket, ""); o != NULL;
         o = sim_bucket_after(bucket, o->key)) {
        o->suspect = o->suspect && is_orphan(checks, o);
        if (o->suspect) {
            return o->key;
        }
    }
    return NULL;
}
