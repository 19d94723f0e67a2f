/* What RepairArchive needs of the store, before decide_archive_repair() records it.
 *
 *     a verification:  verify all partitions at once
 *     a repair:        list the claims → verify → upload the new lists
 *     a release:       list the claims → write a missing one → list the backups */
#include "base/grow.h"
#include "base/mem.h"
#include "controller/archive/archive.h"
#include "controller/archive/private.h"
#include "controller/decide/archive.h"
#include "remote/upkeep/rewrite.h"

/* So that a request ends within a forwarding broker's timeout. */
enum { READ_BYTES_MAX = 128 << 20 };

struct check {
    struct repair *repair;
    int32_t position; /* in the request */
    struct remote_verify *verify;
};

struct repair {
    struct archive_task task;
    struct controller_archive *owner;
    struct controller_archive_call call;
    const struct wire_repair_archive_request *request;
    struct decide_repair *out;
    struct metadata_archive archive;
    struct check checks[WIRE_REPAIR_PARTITIONS_MAX];
    int running;
    struct remote_upload *uploads;
    size_t upload_count;
};

static struct repair *repair_of(struct archive_task *task)
{
    return container_of(task, struct repair, task);
}

/* ---- partitions ---- */

static void upload_next(struct archive_task *task)
{
    struct repair *r = repair_of(task);
    if (r->upload_count == 0) {
        archive_task_finish(task);
        return;
    }
    const struct remote_upload *upload = &r->uploads[--r->upload_count];
    buf_put_slice(&task->body, upload->body);
    archive_put(task, upload->key, upload_next);
}

/* An unproven list is accepted first, so that the leader can upload what it has of the rest. The
 * recorded damage keeps the sweep from the new objects. */
static void maybe_rewrite(struct repair *r, struct remote_report report,
                          struct decide_repair_partition *out)
{
    bool accepts_loss = r->request->action == WIRE_REPAIR_GIVE_UP;
    bool gives_up = accepts_loss && !report.unproven && report.lost_count > 0;
    bool replaces_list = report.is_new_list && (accepts_loss || !report.unproven);
    if (r->request->action == WIRE_REPAIR_VERIFY || !metadata_is_damaged(report.pointer.damage) ||
        (!gives_up && !replaces_list)) {
        return;
    }
    bool is_whole = gives_up || report.lost_count == 0;
    report.lost_count = gives_up ? report.lost_count : 0;
    struct metadata_object_id writer = {r->archive.generation, out->leader_epoch, 0};
    struct remote_rewrite rewrite =
        remote_rewrite(&report, writer, &r->owner->prng, &r->task.arena);
    out->next = rewrite.pointer;
    out->next.damage = is_whole ? out->next.damage : report.damage;
    for (size_t i = 0; i < rewrite.count; i++) {
        r->uploads = GROW(&r->task.arena, r->uploads, r->upload_count);
        r->uploads[r->upload_count++] = rewrite.uploads[i];
    }
}

static void describe(const struct remote_report *report, struct arena *arena,
                     struct wire_repair_archive_response_partitions *out)
{
    out->segments = report->pointer.segments;
    out->damaged = metadata_is_damaged(report->damage);
    out->unproven = report->unproven;
    out->lost = arena_array(arena, report->lost_count, sizeof *out->lost);
    out->lost_count = (int32_t)report->lost_count;
    for (size_t i = 0; i < report->lost_count; i++) {
        out->lost[i].first_offset = report->lost[i].from;
        out->lost[i].last_offset = report->lost[i].to - 1;
    }
}

static void on_verified(void *arg, enum err e, const char *why)
{
    const struct check *check = arg;
    struct repair *r = check->repair;
    if (e != ERR_NONE) {
        archive_task_fail(&r->task, e, why);
        return;
    }
    const struct remote_report *report = remote_verify_report(check->verify);
    struct decide_repair_partition *out = &r->out->partitions[check->position];
    describe(report, r->call.arena, &out->result);
    if (r->request->partitions[check->position].read_from >= 0 &&
        report->read_to < report->pointer.end_offset) {
        out->result.read_from = report->read_to;
    }
    out->next = report->pointer;
    out->next.damage = report->damage;
    maybe_rewrite(r, *report, out);
    if (--r->running == 0) {
        upload_next(&r->task);
    }
}

static void start_check(struct repair *r, int32_t position)
{
    const struct metadata_image *image = r->owner->progress.image;
    const struct wire_repair_archive_request_partitions *p = &r->request->partitions[position];
    const struct metadata_topic *topic = metadata_topic_by_id(image, p->topic_id);
    const struct metadata_remote *pointer = metadata_remote(image, p->topic_id, p->partition_index);
    struct decide_repair_partition *out = &r->out->partitions[position];
    struct check *check = &r->checks[position];
    out->result.read_from = -1;
    if (topic == NULL || metadata_partition(topic, p->partition_index) == NULL) {
        out->result.error_code = err_wire(ERR_UNKNOWN_TOPIC_OR_PARTITION);
        return;
    }
    if (pointer == NULL || !metadata_remote_has_records(pointer)) {
        return;
    }
    out->verified = *pointer;
    out->leader_epoch = metadata_partition(topic, p->partition_index)->leader_epoch;
    struct remote_verify_options options = {
        .store = r->task.runner->store,
        .partition = {r->archive.id, p->topic_id, p->partition_index},
        .pointer = *pointer,
        .now_ms = net_wall_ms(r->task.runner->loop),
        .read_from = p->read_from,
        .read_bytes = p->read_from < 0 ? 0 : READ_BYTES_MAX / r->request->partitions_count,
        .done = on_verified,
        .arg = check};
    *check = (struct check){r, position, remote_verify_start(&options)};
    r->running++;
}

static void verify_all(struct archive_task *task)
{
    struct repair *r = repair_of(task);
    r->out->image_offset = metadata_image_offset(r->owner->progress.image);
    for (int32_t i = 0; i < r->request->partitions_count; i++) {
        start_check(r, i);
    }
    if (r->running == 0) {
        archive_task_finish(task);
    }
}

/* ---- the archive ---- */

static void on_backups_listed(struct archive_task *task)
{
    struct repair *r = repair_of(task);
    struct archive_objects backups = task->found;
    for (size_t i = 0; i < backups.count; i++) {
        if (backups.items[i].generation == r->archive.generation) {
            r->out->highest_backup = max_i64(r->out->highest_backup, backups.items[i].offset);
        }
    }
    archive_task_finish(task);
}

static void list_backups(struct archive_task *task)
{
    archive_find(task, repair_of(task)->archive.id, REMOTE_BACKUP, on_backups_listed);
}

static void on_claims_listed(struct archive_task *task)
{
    struct repair *r = repair_of(task);
    bool is_missing = task->generation < r->archive.generation;
    bool releases = r->request->action == WIRE_REPAIR_RELEASE;
    if (is_missing && releases && r->archive.hold != METADATA_HOLD_NONE) {
        struct remote_archive_object claim = {r->archive.id, REMOTE_CLAIM, r->archive.generation,
                                              .random = prng_next(&r->owner->prng)};
        buf_printf(&task->body, "%.*s\n",
                   SLICE_ARG(metadata_image_cluster_id(r->owner->progress.image)));
        archive_put(task, remote_archive_key(&claim), list_backups);
    } else if (is_missing) {
        archive_task_fail(task, ERR_INVALID_REQUEST,
                          "The active controller's store lacks the cluster's claim.");
    } else {
        (releases ? list_backups : verify_all)(task);
    }
}

/* ---- life ---- */

/* Nothing is given up on the word of a store that may be another one. */
static void begin(struct archive_task *task)
{
    struct repair *r = repair_of(task);
    const char *refusal = decide_archive_repair_refusal(r->owner->progress.image, r->request);
    if (refusal != NULL) {
        archive_task_fail(task, ERR_INVALID_REQUEST, refusal);
        return;
    }
    r->archive = *metadata_archive(r->owner->progress.image);
    r->out->hold = r->archive.hold;
    if (r->request->action == WIRE_REPAIR_VERIFY) {
        verify_all(task);
    } else {
        archive_find(task, r->archive.id, REMOTE_CLAIM, on_claims_listed);
    }
}

static void on_ended(struct archive_task *task, enum err e, const char *why)
{
    struct repair *r = repair_of(task);
    struct controller_archive_call call = r->call;
    for (size_t i = 0; i < ARRAY_LEN(r->checks); i++) {
        remote_verify_free(r->checks[i].verify);
    }
    mem_free(r);
    call.done(call.arg, e, arena_dup(call.arena, slice_str(why)));
}

void controller_archive_prepare_repair(struct controller_archive *a,
                                       struct controller_archive_call call,
                                       const struct wire_repair_archive_request *request,
                                       struct decide_repair *out)
{
    struct repair *r = MEM_NEW(struct repair);
    *r = (struct repair){.owner = a, .call = call, .request = request, .out = out};
    archive_task_start(&a->runner, &r->task, begin, on_ended);
}
