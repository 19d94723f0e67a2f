/* Lists the archives of the store: the claims of each, and the header of its newest backup. Or
 * lists the backups of one archive. */
#include "base/mem.h"
#include "controller/archive/archive.h"
#include "controller/archive/private.h"
#include "proto/kafka/wire.h"

enum { READERS = 16 }; /* a day may have over a thousand backups */

struct header_reader {
    struct catalog *catalog;
    struct objects_op *request;
    struct wire_describe_archives_response_backups *row;
};

struct catalog {
    struct archive_task task;
    struct controller_archive_call call;
    struct wire_describe_archives_response *out;
    struct uuid *ids; /* of the prefixes that are still to be read */
    size_t ids_count;
    struct archive_objects backups; /* of the archive being read, that are still to be tried */
    struct uuid backups_of;
    struct header_reader readers[READERS];
};

static struct catalog *catalog_of(struct archive_task *task)
{
    return container_of(task, struct catalog, task);
}

/* ---- the backups of one archive ---- */

static void read_headers(struct catalog *c);

static void on_row_read(void *arg, struct objects_result *result)
{
    struct header_reader *reader = arg;
    struct remote_backup_header header;
    enum err e = result->error;
    reader->request = NULL;
    if (e != ERR_NONE && e != ERR_NOT_FOUND && e != ERR_CORRUPT) {
        archive_task_fail(&reader->catalog->task, e, result->why);
        return;
    }
    if (e == ERR_NONE &&
        remote_backup_decode_header(buf_slice(&result->body), &header) == ERR_NONE) {
        reader->row->backup_time_ms = header.time_ms;
        reader->row->copied_up_to_ms = header.copied_up_to_ms;
        reader->row->topics = header.topics;
    }
    read_headers(reader->catalog);
}

static void read_headers(struct catalog *c)
{
    bool is_done = true;
    for (struct header_reader *reader = c->readers; reader < c->readers + READERS; reader++) {
        if (reader->request == NULL && (size_t)c->out->backups_count < c->backups.count) {
            const struct remote_archive_object *next = &c->backups.items[c->out->backups_count];
            reader->catalog = c;
            reader->row = &c->out->backups[c->out->backups_count++];
            reader->row->name = archive_backup_name(next, c->call.arena);
            reader->row->generation = next->generation;
            reader->request = objects_get(c->task.runner->store, remote_archive_key(next).text,
                                          (struct objects_range){0, REMOTE_BACKUP_HEADER_BYTES},
                                          on_row_read, reader);
        }
        is_done = is_done && reader->request == NULL;
    }
    if (is_done) {
        archive_task_finish(&c->task);
    }
}

static void on_series_listed(struct archive_task *task)
{
    struct catalog *c = catalog_of(task);
    c->backups = task->found;
    c->out->backups = wire_new_array(&wire_msg_describe_archives_response_backups, c->call.arena,
                                     (int32_t)c->backups.count);
    c->out->backups_count = 0;
    read_headers(c);
}

/* ---- all archives ---- */

static struct wire_describe_archives_response_archives *current(const struct catalog *c)
{
    return &c->out->archives[c->out->archives_count - 1];
}

static void next_archive(struct archive_task *task);
static void on_header(struct archive_task *task);

static void next_backup(struct archive_task *task)
{
    struct catalog *c = catalog_of(task);
    if (c->backups.count == 0) {
        next_archive(task);
        return;
    }
    c->backups.count--;
    archive_get(task, remote_archive_key(c->backups.items++), REMOTE_BACKUP_HEADER_BYTES,
                on_header);
}

static void on_header(struct archive_task *task)
{
    struct catalog *c = catalog_of(task);
    struct remote_backup_header header;
    if (task->error != ERR_NONE ||
        remote_backup_decode_header(buf_slice(&task->body), &header) != ERR_NONE) {
        next_backup(task);
        return;
    }
    struct wire_describe_archives_response_archives *archive = current(c);
    archive->cluster_id = arena_dup(c->call.arena, slice_str(header.cluster_id));
    archive->backup_time_ms = header.time_ms;
    archive->copied_up_to_ms = header.copied_up_to_ms;
    archive->topics = header.topics;
    archive->encrypted = header.encrypted;
    next_archive(task);
}

static void on_backups(struct archive_task *task)
{
    catalog_of(task)->backups = task->found;
    next_backup(task);
}

static void on_claims(struct archive_task *task)
{
    struct catalog *c = catalog_of(task);
    if (task->found.count == 0) {
        next_archive(task);
        return;
    }
    c->out->archives_count++;
    current(c)->archive_id = task->found.items[0].archive;
    current(c)->generation = task->generation;
    archive_find(task, current(c)->archive_id, REMOTE_BACKUP, on_backups);
}

static void next_archive(struct archive_task *task)
{
    struct catalog *c = catalog_of(task);
    if (c->ids_count == 0) {
        archive_task_finish(task);
        return;
    }
    archive_find(task, c->ids[--c->ids_count], REMOTE_CLAIM, on_claims);
}

static void on_prefixes(struct archive_task *task)
{
    struct catalog *c = catalog_of(task);
    c->ids = ARENA_ARRAY(&task->arena, task->count + 1, struct uuid);
    for (size_t i = 0; i < task->count; i++) {
        const char *key = task->entries[i].key;
        c->ids_count += strlen(key) == UUID_TEXT_LEN + 1 && key[UUID_TEXT_LEN] == '/' &&
                        uuid_parse(slice_of(key, UUID_TEXT_LEN), &c->ids[c->ids_count]);
    }
    c->out->archives = wire_new_array(&wire_msg_describe_archives_response_archives, c->call.arena,
                                      (int32_t)c->ids_count);
    next_archive(task);
}

/* ---- life ---- */

static void begin(struct archive_task *task)
{
    struct uuid id = catalog_of(task)->backups_of;
    if (uuid_is_zero(id)) {
        archive_list(task, (struct remote_key){""}, true, on_prefixes);
    } else {
        archive_find(task, id, REMOTE_BACKUP, on_series_listed);
    }
}

static void on_ended(struct archive_task *task, enum err e, const char *why)
{
    struct controller_archive_call call = catalog_of(task)->call;
    for (int i = 0; i < READERS; i++) {
        objects_cancel(catalog_of(task)->readers[i].request);
    }
    mem_free(catalog_of(task));
    call.done(call.arg, e, arena_dup(call.arena, slice_str(why)));
}

void controller_archive_list(struct controller_archive *a, struct controller_archive_call call,
                             struct uuid backups_of, struct wire_describe_archives_response *out)
{
    struct catalog *c = MEM_NEW(struct catalog);
    c->call = call;
    c->backups_of = backups_of;
    c->out = out;
    archive_task_start(&a->runner, &c->task, begin, on_ended);
}
