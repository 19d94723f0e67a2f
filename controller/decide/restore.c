/* RestoreArchive; see restore.h. */
#include "controller/decide/restore.h"

#include "base/grow.h"
#include "controller/decide/assignment.h"
#include "controller/decide/drained.h"
#include "controller/decide/names.h"
#include "controller/decide/placement.h"
#include "metadata/image/snapshot.h"
#include "metadata/settings/rows.h"

enum { COVERAGE_NONE, COVERAGE_ALL, COVERAGE_STOPPED };

/* The log takes 64 MiB between two syncs, and a transaction is appended at once. */
enum { TRANSACTION_BYTES_MAX = 56 << 20, RECORD_OVERHEAD_BYTES = 12 };

/* Far more than the old cluster can have given out since its backup. */
static const int64_t PRODUCER_ID_JUMP = INT64_C(1) << 32;

struct restore {
    const struct decide_input *in;
    const struct metadata_image *from;
    struct decision *out;
    struct wire_restore_archive_response *response;
    int32_t lowered; /* topics that get fewer replicas than they had */
    struct slice why;
};

static void warn(struct restore *r, struct slice text)
{
    struct wire_restore_archive_response *response = r->response;
    response->warnings = GROW(r->in->arena, response->warnings, response->warnings_count);
    response->warnings[response->warnings_count++] = text;
}

/* ---- topics ---- */

struct old_topic {
    struct slice name;
    struct uuid id;
    int32_t partition_count;
    int32_t replication_factor;
    int32_t leader_epoch; /* the highest of its partitions */
    int64_t deleted_ms;
    bool copy_stopped;
};

static void describe_topic(struct restore *r, const struct old_topic *topic, int32_t factor)
{
    struct arena *arena = r->in->arena;
    struct wire_restore_archive_response *response = r->response;
    response->topics = GROW(arena, response->topics, response->topics_count);
    struct wire_restore_archive_response_topics *told = &response->topics[response->topics_count++];
    *told = (struct wire_restore_archive_response_topics){
        .name = topic->name,
        .topic_id = topic->id,
        .replication_factor = (int16_t)factor,
        .deleted_at_ms = topic->deleted_ms,
        .partitions = ARENA_ARRAY(arena, (size_t)topic->partition_count,
                                  struct wire_restore_archive_response_topics_partitions),
        .partitions_count = topic->partition_count};
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct metadata_remote *pointer = metadata_remote(r->from, topic->id, i);
        if (pointer != NULL) {
            told->coverage = topic->copy_stopped ? COVERAGE_STOPPED : COVERAGE_ALL;
            told->bytes += pointer->bytes;
            told->partitions[i].start_offset = pointer->start_offset;
            told->partitions[i].end_offset = pointer->end_offset;
        }
    }
}

/* With as many replicas as the topic had, or else as many as there are brokers. */
static enum err init_placer(struct restore *r, struct decide_placer *placer, int32_t *factor)
{
    int32_t wanted = *factor;
    enum err e = decide_placer_init(placer, r->in, *factor, &r->why);
    while (e != ERR_NONE && *factor > 1) {
        e = decide_placer_init(placer, r->in, --*factor, &r->why);
    }
    r->lowered += *factor < wanted;
    return e;
}

static enum err add_topic(struct restore *r, const struct old_topic *topic)
{
    int32_t factor = topic->replication_factor;
    struct decide_placer placer;
    TRY(init_placer(r, &placer, &factor));
    if (topic->leader_epoch > INT32_MAX - 2 * METADATA_RESTORE_EPOCH_JUMP) {
        r->why = decide_text(r->in->arena, "Topic %.*s has used up its leader epochs.",
                             SLICE_ARG(topic->name));
        return ERR_INVALID_REQUEST;
    }
    decision_add(r->out, METADATA_RECORD_TOPIC)->topic =
        (struct metadata_topic_record){topic->name, topic->id};
    for (int32_t i = 0; i < topic->partition_count; i++) {
        struct decide_new_partition wanted = {topic->id, i, decide_place(&placer, r->in->arena)};
        TRY(decide_add_partition(r->in, &wanted, r->out, &r->why));
        struct metadata_partition_record *added = &r->out->records[r->out->count - 1].partition;
        added->leader_epoch = topic->leader_epoch + METADATA_RESTORE_EPOCH_JUMP;
        added->partition_epoch = added->leader_epoch;
    }
    describe_topic(r, topic, factor);
    return ERR_NONE;
}

static bool stops_copying(struct metadata_config_entry setting)
{
    if (!settings_list_has(setting.value, "true")) {
        return slice_eq_str(setting.name, "remote.storage.enable");
    }
    return slice_eq_str(setting.name, "remote.log.copy.disable") ||
           slice_eq_str(setting.name, "craft.remote.recall");
}

static struct old_topic old_topic_of(const struct metadata_image *image,
                                     const struct metadata_topic *topic)
{
    struct old_topic old = {topic->name, topic->id, topic->partition_count, 1, .deleted_ms = -1};
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct metadata_partition *p = metadata_partition(topic, i);
        old.leader_epoch = (int32_t)max_i64(old.leader_epoch, p->leader_epoch);
        old.replication_factor =
            (int32_t)max_i64(old.replication_factor, p->replica_count - p->removing_count);
    }
    const struct metadata_config_resource *config =
        metadata_config_resource(image, METADATA_CONFIG_TOPIC, topic->name);
    for (size_t i = 0; config != NULL && i < config->count; i++) {
        old.copy_stopped |= stops_copying(config->entries[i]);
    }
    return old;
}

/* The old cluster's broker ids mean nothing here, and its reassignments are over. */
static bool names_brokers(struct slice name)
{
    return slice_eq_str(name, DECIDE_DRAINED) || slice_eq_str(name, "craft.throttle.undo") ||
           slice_eq_str(name, "leader.replication.throttled.replicas") ||
           slice_eq_str(name, "follower.replication.throttled.replicas");
}

/* ---- what both kinds of restore share ---- */

static struct restore begin(const struct decide_input *in, const struct metadata_image *from,
                            struct decision *out)
{
    struct restore r = {.in = in,
                        .from = from,
                        .out = out,
                        .response = wire_new(&wire_msg_restore_archive_response, in->arena)};
    out->response = r.response;
    decision_add(out, METADATA_RECORD_BEGIN_TRANSACTION)->begin_transaction.name =
        slice_str("Restore");
    return r;
}

static enum err check_records(struct restore *r)
{
    struct buf bytes = {0};
    size_t total = 0;
    int16_t level = 0;
    for (size_t i = 0; i < r->out->count; i++) {
        buf_reset(&bytes);
        metadata_record_encode(&r->out->records[i], &bytes);
        total += bytes.len + RECORD_OVERHEAD_BYTES;
        level = (int16_t)max_i64(level, decide_level_of(r->in->image, &r->out->records[i]));
    }
    buf_fini(&bytes);
    if (level > decide_level(r->in->image)) {
        r->why = decide_text(r->in->arena, "The backup needs metadata.version %s.",
                             metadata_level_name(level));
        return ERR_INVALID_REQUEST;
    }
    if (total > TRANSACTION_BYTES_MAX) {
        r->why = decide_text(r->in->arena, "The metadata have %zu MiB; a restore can write %d.",
                             total >> 20, TRANSACTION_BYTES_MAX >> 20);
        return ERR_INVALID_REQUEST;
    }
    return ERR_NONE;
}

static void finish(struct restore *r, enum err e, bool validate_only)
{
    decision_add(r->out, METADATA_RECORD_END_TRANSACTION);
    e = e == ERR_NONE ? check_records(r) : e;
    if (r->lowered > 0) {
        warn(r, decide_text(r->in->arena,
                            "For lack of brokers, the replication factor is lowered for %" PRId32
                            " of the topics.",
                            r->lowered));
    }
    if (e != ERR_NONE) {
        wire_init(&wire_msg_restore_archive_response, r->response);
        r->response->error_code = err_wire(ERR_INVALID_REQUEST);
        r->response->error_message = r->why;
    }
    if (e != ERR_NONE || validate_only) {
        decision_cut(r->out, 0);
    }
}

/* ---- a cluster ---- */

bool decide_is_restored(const struct metadata_image *image, struct uuid archive_id)
{
    const struct metadata_archive *archive = metadata_archive(image);
    return archive != NULL && uuid_eq(archive->id, archive_id) && archive->generation > 1 &&
           !archive->superseded;
}

struct slice decide_restore_refusal(const struct metadata_image *image, struct uuid archive_id,
                                    struct arena *arena)
{
    const struct metadata_archive *archive = metadata_archive(image);
    struct metadata_iter topics = metadata_topics(image);
    struct metadata_iter deleted = metadata_deleted_topics(image);
    const struct metadata_topic *topic = metadata_topic_next(&topics);
    if (archive == NULL) {
        return slice_str("The cluster does not use its object store yet.");
    }
    if (uuid_eq(archive->id, archive_id)) {
        return slice_str("That is this cluster's own archive. A restore needs a new cluster.");
    }
    if (topic != NULL) {
        return decide_text(arena,
                           "This cluster has topics of its own (%zu, such as %.*s). A restore "
                           "needs a new cluster that no client has used.",
                           metadata_topic_count(image), SLICE_ARG(topic->name));
    }
    /* Its producers would be taken for those that had the same ids in the old cluster. */
    if (metadata_next_producer_id(image) > 0) {
        return slice_str("This cluster has given out producer ids. A restore needs a new cluster "
                         "that no client has used.");
    }
    if (archive->generation > 1 || archive->superseded ||
        metadata_deleted_topic_next(&deleted) != NULL) {
        return slice_str("This cluster's own archive is in use. A restore needs a new cluster.");
    }
    return SLICE_NULL;
}

/* Where the record is counted; NULL: it is not restored, or is made anew. The new cluster's users
 * keep their passwords, so that the operator can still authenticate. */
static int32_t *counter_of(struct restore *r, const struct metadata_record *record,
                           int32_t *pointers)
{
    struct wire_restore_archive_response *response = r->response;
    const struct metadata_user_scram_credential *user = &record->user_scram_credential;
    switch ((int)record->type) {
    case METADATA_RECORD_CONFIG:
        return names_brokers(record->config.name) ? NULL : &response->settings;
    case METADATA_RECORD_USER_SCRAM_CREDENTIAL:
        return metadata_scram(r->in->image, user->name, METADATA_SCRAM_SHA_256) != NULL ||
                       metadata_scram(r->in->image, user->name, METADATA_SCRAM_SHA_512) != NULL
                   ? NULL
                   : &response->users;
    case METADATA_RECORD_DELEGATION_TOKEN:
        return &response->tokens;
    case METADATA_RECORD_ACCESS_CONTROL_ENTRY:
        return metadata_acl_find(r->in->image, &record->access_control_entry.acl) != NULL
                   ? NULL
                   : &response->acls;
    case METADATA_RECORD_CLIENT_QUOTA:
        return &response->quotas;
    case METADATA_RECORD_DELETED_TOPIC:
        return &response->deleted_topics;
    case METADATA_RECORD_REMOTE_POINTER:
        return pointers;
    default:
        return NULL;
    }
}

/* These kinds of records borrow from the image alone, and not from the snapshot. */
static void add_unchanged(struct restore *r)
{
    struct metadata_snapshot *snapshot = metadata_snapshot_begin(r->from);
    struct metadata_record record;
    int32_t pointers = 0;
    while (metadata_snapshot_next(snapshot, &record)) {
        int32_t *counter = counter_of(r, &record, &pointers);
        if (counter != NULL) {
            *decision_add(r->out, record.type) = record;
            (*counter)++;
        }
    }
    metadata_snapshot_end(snapshot);
}

static void describe_backup(struct restore *r, const struct decide_backup *backup)
{
    struct arena *arena = r->in->arena;
    const char *authorizer = settings_str(r->in->settings, "authorizer.class.name");
    const char *passphrase = settings_str(r->in->settings, "craft.remote.backup.passphrase");
    r->response->cluster_id = metadata_image_cluster_id(backup->image);
    r->response->backup_time_ms = backup->time_ms;
    r->response->copied_up_to_ms = backup->copied_up_to_ms;
    r->response->groups = backup->groups;
    if (backup->is_fallback) {
        warn(r, slice_str("The newest backup is damaged. This is the one before it."));
    }
    if (backup->damaged_shards > 0) {
        warn(r, decide_text(arena,
                            "The newest backup of the committed offsets is damaged for %" PRId32
                            " of the partitions of __consumer_offsets. Their groups get older "
                            "offsets, or none.",
                            backup->damaged_shards));
    }
    if (backup->omitted_secrets > 0) {
        warn(r,
             decide_text(arena,
                         "The old cluster had no craft.remote.backup.passphrase, so its password "
                         "settings and delegation tokens (%" PRId32 ") are not in the backup.",
                         backup->omitted_secrets));
    }
    if (!backup->encrypted && passphrase != NULL && passphrase[0] != '\0') {
        warn(r, slice_str("The backup is not encrypted, so nothing proves who wrote it."));
    }
    if (metadata_acl_count(backup->image) > 0 && (authorizer == NULL || authorizer[0] == '\0')) {
        warn(r, slice_str("This cluster has no authorizer.class.name, so it does not enforce the "
                          "restored ACLs."));
    }
}

static bool has_retention(const struct metadata_image *image, struct slice topic)
{
    return !slice_is_null(metadata_config_get(image, METADATA_CONFIG_TOPIC, topic,
                                              slice_str("retention.ms"))) ||
           !slice_is_null(metadata_config_get(image, METADATA_CONFIG_BROKER, slice_str(""),
                                              slice_str("log.retention.ms")));
}

/* The old brokers' files are not in the backup. */
static void warn_of_retention(struct restore *r)
{
    const struct wire_restore_archive_response *response = r->response;
    struct slice example = SLICE_NULL;
    int32_t count = 0;
    for (int32_t i = 0; i < response->topics_count; i++) {
        if (response->topics[i].bytes > 0 && !has_retention(r->from, response->topics[i].name)) {
            example = response->topics[i].name;
            count++;
        }
    }
    if (count > 0) {
        warn(r, decide_text(r->in->arena,
                            "Some tiered topics have no retention.ms (%" PRId32 ", such as %.*s). "
                            "These brokers' log.retention.* (seven days by default) applies to "
                            "them at once, and deletes older records from the archive for good.",
                            count, SLICE_ARG(example)));
    }
}

static enum err add_cluster(struct restore *r, const struct decide_backup *backup)
{
    decision_add(r->out, METADATA_RECORD_ARCHIVE)->archive =
        (struct metadata_archive){backup->archive_id, backup->generation, .backup_offset = -1};
    decision_add(r->out, METADATA_RECORD_PRODUCER_IDS)->producer_ids =
        (struct metadata_producer_ids){-1, -1,
                                       metadata_next_producer_id(r->from) + PRODUCER_ID_JUMP};
    struct metadata_iter it = metadata_topics(r->from);
    for (const struct metadata_topic *topic; (topic = metadata_topic_next(&it)) != NULL;) {
        struct old_topic old = old_topic_of(r->from, topic);
        TRY(add_topic(r, &old));
    }
    add_unchanged(r);
    describe_backup(r, backup);
    warn_of_retention(r);
    return ERR_NONE;
}

void decide_restore(const struct decide_input *in, const struct decide_backup *backup,
                    bool validate_only, struct decision *out)
{
    struct restore r = begin(in, backup->image, out);
    if (decide_is_restored(in->image, backup->archive_id)) {
        r.response->already_restored = true;
        decision_cut(out, 0);
        return;
    }
    r.why = decide_restore_refusal(in->image, backup->archive_id, in->arena);
    finish(&r, slice_is_null(r.why) ? add_cluster(&r, backup) : ERR_INVALID_REQUEST, validate_only);
}

/* ---- one deleted topic ---- */

static enum err find_deleted(struct restore *r, struct slice wanted,
                             const struct metadata_deleted_topic **out)
{
    struct buf ids = {0};
    size_t count = 0;
    struct metadata_iter it = metadata_deleted_topics(r->from);
    for (const struct metadata_deleted_topic *t; (t = metadata_deleted_topic_next(&it)) != NULL;) {
        struct uuid_text id = uuid_text(t->record.topic_id);
        if (slice_cmp(wanted, t->record.name) == 0 || slice_cmp(wanted, slice_str(id.text)) == 0) {
            *out = t;
            buf_printf(&ids, "%s%s (deleted %" PRId64 " s ago)", count++ > 0 ? ", " : "", id.text,
                       (metadata_image_timestamp_ms(r->from) - t->record.deleted_ms) / 1000);
        }
    }
    if (count == 0) {
        r->why = decide_text(r->in->arena,
                             "The archive has no deleted topic %.*s: it was not tiered, or "
                             "craft.remote.deleted.topic.grace.ms has passed.",
                             SLICE_ARG(wanted));
    } else if (count > 1) {
        r->why = decide_text(r->in->arena,
                             "Several deleted topics had that name; give the id of one: %.*s.",
                             SLICE_ARG(buf_slice(&ids)));
    }
    buf_fini(&ids);
    return count == 1 ? ERR_NONE : ERR_INVALID_REQUEST;
}

/* Not under another name: a broker that missed the deletion would see a topic id change its name.
 */
static enum err check_name(struct restore *r, struct slice name)
{
    const struct metadata_topic *other = metadata_topic_by_name(r->from, name);
    other = other != NULL ? other : decide_name_collision(r->from, name);
    if (other != NULL) {
        r->why = decide_text(r->in->arena,
                             "The name is taken by topic %.*s, which has to be deleted first.",
                             SLICE_ARG(other->name));
        return ERR_INVALID_REQUEST;
    }
    return ERR_NONE;
}

static enum err add_deleted(struct restore *r, struct slice wanted)
{
    const struct metadata_archive *archive = metadata_archive(r->from);
    if (archive != NULL && archive->superseded) {
        r->why = slice_str("A restored cluster has taken this cluster's archive over.");
        return ERR_INVALID_REQUEST;
    }
    const struct metadata_deleted_topic *deleted = NULL;
    TRY(find_deleted(r, wanted, &deleted));
    const struct metadata_deleted_topic_record *was = &deleted->record;
    TRY(check_name(r, was->name));
    struct old_topic old = {was->name,
                            was->topic_id,
                            was->partition_count,
                            was->replication_factor,
                            was->leader_epoch,
                            was->deleted_ms,
                            false};
    for (size_t i = 0; i < was->settings.count; i++) {
        old.copy_stopped |= stops_copying(metadata_deleted_setting(deleted, i));
    }
    TRY(add_topic(r, &old));
    for (size_t i = 0; i < was->settings.count; i++) {
        struct metadata_config_entry setting = metadata_deleted_setting(deleted, i);
        if (!names_brokers(setting.name)) {
            decision_add(r->out, METADATA_RECORD_CONFIG)->config = (struct metadata_config_record){
                METADATA_CONFIG_TOPIC, was->name, setting.name, setting.value};
            r->response->settings++;
        }
    }
    return ERR_NONE;
}

void decide_restore_topic(const struct decide_input *in, struct slice topic, bool validate_only,
                          struct decision *out)
{
    struct restore r = begin(in, in->image, out);
    finish(&r, add_deleted(&r, topic), validate_only);
}
