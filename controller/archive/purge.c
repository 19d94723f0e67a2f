/* Deletes what no leader sweeps: the objects of topics that are gone, and the empty archive that a
 * cluster had before its restore.
 *
 *     forget the deleted topics whose grace time is over → list the topics' prefixes →
 *     note those that the image does not know → delete those whose note is due
 *
 * The listing comes before the image, so a new topic is never taken for a forgotten one. An object
 * that arrives late makes its prefix appear again, and goes with a later purge.
 *
 * If the active controller fails just after a restore, the empty archive stays, and can be deleted
 * by hand.
 *
 * The grace time begins by the active controller's clock. It ends by the earlier of that clock and
 * the brokers' median, unless the controller has been active for the whole grace time without a
 * jump of its clock. */
#include "base/grow.h"
#include "base/map.h"
#include "base/mem.h"
#include "controller/archive/private.h"
#include "controller/decide/archive.h"
#include "controller/liveness/clocks.h"
#include "remote/upkeep/notes.h"

struct purge {
    struct archive_task task;
    struct controller_archive *owner;
    archive_ended *ended;
    struct metadata_archive archive;
    struct uuid *topics; /* that were listed; then those of them that the image does not know */
    size_t topic_count;
    struct remote_notes_options notes_options;
    struct remote_notes *notes;
    struct remote_key *prefixes; /* still to be emptied; the last one is under way */
    size_t count;
    size_t deleted;  /* under that prefix */
    int64_t foreign; /* keys that were left */
    bool whole_archive;
    struct arena page;
};

static struct purge *purge_of(struct archive_task *task)
{
    return container_of(task, struct purge, task);
}

static void note_foreign(struct purge *p, const char *key)
{
    if (!remote_key_is_probe(key) && p->foreign++ == 0) {
        log_warn(p->owner->log, "archive", "an object that is not this cluster's is left",
                 "key=\"%s\"", key);
    }
}

static bool is_ours(const struct purge *p, const char *key)
{
    struct remote_object object;
    struct remote_archive_object other;
    struct remote_note note;
    if (remote_note_key_parse(key, &note)) {
        return note.generation <= p->archive.generation;
    }
    if (remote_key_parse(key, &object)) {
        return object.id.generation <= p->archive.generation;
    }
    if (remote_key_is_probe(key)) {
        return p->whole_archive;
    }
    return p->whole_archive && remote_archive_key_parse(key, &other) &&
           other.generation <= p->archive.generation;
}

/* ---- deleting ---- */

static void on_page(struct archive_task *task);

static void next_prefix(struct archive_task *task)
{
    struct purge *p = purge_of(task);
    if (p->count > 0) {
        archive_list_page(task, p->prefixes[p->count - 1], true, on_page);
        return;
    }
    if (!p->whole_archive) {
        p->owner->foreign_keys = p->foreign;
    }
    archive_task_finish(task);
}

static void on_page_deleted(struct archive_task *task)
{
    struct purge *p = purge_of(task);
    struct remote_key prefix = p->prefixes[p->count - 1];
    if (task->next_page != NULL) {
        archive_list_page(task, prefix, false, on_page);
        return;
    }
    if (p->deleted > 0) {
        log_info(p->owner->log, "archive", "purged", "prefix=%s objects=%zu", prefix.text,
                 p->deleted);
    }
    p->deleted = 0;
    p->count--;
    next_prefix(task);
}

static void on_page(struct archive_task *task)
{
    struct purge *p = purge_of(task);
    if (p->notes != NULL &&
        !remote_notes_still_apply(p->notes, metadata_archive(p->owner->progress.image), 0)) {
        archive_task_finish(task);
        return;
    }
    arena_reset(&p->page);
    const char **keys = ARENA_ARRAY(&p->page, task->count + 1, const char *);
    size_t count = 0;
    for (size_t i = 0; i < task->count; i++) {
        if (is_ours(p, task->entries[i].key)) {
            keys[count++] = task->entries[i].key;
        } else {
            note_foreign(p, task->entries[i].key);
        }
    }
    p->deleted += count;
    archive_delete(task, keys, count, on_page_deleted);
}

/* ---- topics that are gone ---- */

static void on_noted(void *arg, enum err e, const char *why)
{
    struct purge *p = arg;
    if (e != ERR_NONE) {
        archive_task_fail(&p->task, e, why);
        return;
    }
    p->owner->purge_due_offset = remote_notes_next_offset(p->notes);
    p->prefixes = ARENA_ARRAY(&p->task.arena, 2 * p->topic_count, struct remote_key);
    for (size_t i = 0; i < p->topic_count; i++) {
        if (remote_notes_is_due(p->notes, p->topics[i].lo)) {
            p->prefixes[p->count++] = remote_topic_notes_prefix(p->archive.id, p->topics[i]);
            p->prefixes[p->count++] = remote_topic_prefix(p->archive.id, p->topics[i]);
        }
    }
    next_prefix(&p->task);
}

/* The quorum has confirmed this leadership since the listing, so no topic is a successor's. */
static void read_notes(struct archive_task *task)
{
    struct purge *p = purge_of(task);
    p->notes = remote_notes_start(&p->notes_options);
}

static void add_listed_topics(struct purge *p, struct remote_key prefix)
{
    size_t skip = strlen(prefix.text);
    for (size_t i = 0; i < p->task.count; i++) {
        const char *key = p->task.entries[i].key;
        struct uuid id;
        if (strlen(key) == skip + UUID_TEXT_LEN + 1 && key[skip + UUID_TEXT_LEN] == '/' &&
            uuid_parse(slice_of(key + skip, UUID_TEXT_LEN), &id)) {
            p->topics = GROW(&p->task.arena, p->topics, p->topic_count);
            p->topics[p->topic_count++] = id;
        } else if (strcmp(key, remote_purge_notes_prefix(p->archive.id).text) != 0) {
            note_foreign(p, key);
        }
    }
}

static void on_notes_listed(struct archive_task *task)
{
    struct purge *p = purge_of(task);
    const struct metadata_image *image = controller_latest(task->runner->controller);
    add_listed_topics(p, remote_notes_prefix(p->archive.id));
    struct remote_ids gone = {ARENA_ARRAY(&task->arena, p->topic_count, uint64_t), 0};
    struct map seen = {0};
    for (size_t i = 0; i < p->topic_count; i++) {
        struct uuid id = p->topics[i];
        if (metadata_topic_by_id(image, id) == NULL && metadata_deleted_topic(image, id) == NULL &&
            !archive_is_copying_to(p->owner, id) && map_get(&seen, MAP_KEY(id)) == NULL) {
            p->topics[gone.count] = id;
            map_put(&seen, MAP_KEY(p->topics[gone.count]), p);
            gone.items[gone.count++] = id.lo;
        }
    }
    map_fini(&seen);
    p->topic_count = gone.count;
    p->notes_options =
        (struct remote_notes_options){.store = task->runner->store,
                                      .prefix = remote_purge_notes_prefix(p->archive.id),
                                      .archive = p->archive,
                                      .garbage = gone,
                                      .image_offset = metadata_image_offset(image),
                                      .random = prng_next(&p->owner->prng),
                                      .done = on_noted,
                                      .arg = p};
    archive_submit(task, METADATA_EVENT_TOPIC_PURGED, NULL, read_notes);
}

static void on_topics_listed(struct archive_task *task)
{
    struct purge *p = purge_of(task);
    add_listed_topics(p, remote_topics_prefix(p->archive.id));
    archive_list(task, remote_notes_prefix(p->archive.id), true, on_notes_listed);
}

static void list_topics(struct archive_task *task)
{
    archive_list(task, remote_topics_prefix(purge_of(task)->archive.id), true, on_topics_listed);
}

static int64_t expiry_ms(const struct controller_archive *a)
{
    int64_t now_ms = controller_clocks_expiry_now_ms(a->clocks, a->progress.image, a->grace_ms);
    return now_ms < 0 ? INT64_MIN : now_ms - a->grace_ms;
}

bool archive_has_expired_topic(const struct controller_archive *a)
{
    int64_t expired_ms = expiry_ms(a);
    struct metadata_iter it = metadata_deleted_topics(a->progress.image);
    for (const struct metadata_deleted_topic *t; (t = metadata_deleted_topic_next(&it)) != NULL;) {
        if (t->record.deleted_ms <= expired_ms) {
            return true;
        }
    }
    return false;
}

static void decide_expiry(struct archive_task *task, const struct decide_input *in,
                          struct decision *out)
{
    decide_archive_forget_topics(in, expiry_ms(purge_of(task)->owner), out);
}

static void forget_expired(struct archive_task *task)
{
    archive_submit(task, METADATA_EVENT_TOPIC_PURGED, decide_expiry, list_topics);
}

/* ---- an abandoned archive ---- */

static void on_claims_listed(struct archive_task *task)
{
    struct purge *p = purge_of(task);
    if (task->found.count == 0 || task->generation == p->archive.generation) {
        p->prefixes = ARENA_ARRAY(&task->arena, 4, struct remote_key);
        p->prefixes[p->count++] = remote_archive_prefix(p->archive.id, REMOTE_CLAIM);
        p->prefixes[p->count++] = remote_archive_prefix(p->archive.id, REMOTE_BACKUP);
        p->prefixes[p->count++] = remote_topics_prefix(p->archive.id);
        p->prefixes[p->count++] = remote_notes_prefix(p->archive.id);
    }
    next_prefix(task);
}

static void list_claims(struct archive_task *task)
{
    archive_find(task, purge_of(task)->archive.id, REMOTE_CLAIM, on_claims_listed);
}

/* ---- calls ---- */

static void on_ended(struct archive_task *task, enum err e, const char *why)
{
    struct purge *p = purge_of(task);
    p->ended(p->owner, e, why);
    remote_notes_free(p->notes);
    arena_fini(&p->page);
    mem_free(p);
}

void archive_purge(struct controller_archive *a, archive_ended *ended)
{
    struct purge *p = MEM_NEW(struct purge);
    *p =
        (struct purge){.owner = a, .ended = ended, .archive = *metadata_archive(a->progress.image)};
    archive_task_start(&a->runner, &p->task, forget_expired, on_ended);
}

void archive_discard(struct controller_archive *a, struct uuid id, archive_ended *ended)
{
    struct purge *p = MEM_NEW(struct purge);
    *p = (struct purge){
        .owner = a, .ended = ended, .archive = {.id = id, .generation = 1}, .whole_archive = true};
    archive_task_start(&a->runner, &p->task, list_claims, on_ended);
}
