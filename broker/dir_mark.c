/* Reads and writes the marks of the log directories; see dir_mark.h. */
#include "broker/dir_mark.h"

#include "base/crc32c.h"
#include "base/mem.h"
#include "broker/replica/logdir/dirs.h"
#include "store/fs/unwritten.h"

enum { CRC_AT = sizeof(struct broker_mark_bytes), FILE_BYTES = CRC_AT + 4 };

struct target {
    char *path;
    bool online;
    bool name_is_synced;
    enum err result;
};

struct broker_dir_mark {
    struct broker *broker;
    struct net_work_queue *queue;
    struct arena arena;
    const char *failure;
    struct broker_mark_bytes newest;
    bool dirty;
    bool writing; /* the thread owns `bytes` and `targets` */
    bool closing;
    uint8_t bytes[FILE_BYTES];
    struct target targets[BROKER_DIRS_MAX];
};

static char *path_in(const struct broker_dir *dir, const char *name, struct arena *arena)
{
    return arena_printf(arena, "%s/%s", dir->path, name);
}

static uint32_t checksum(const struct broker *broker, const uint8_t *bytes)
{
    return crc32c(crc32c(0, broker->cluster_id.data, broker->cluster_id.len), bytes, CRC_AT);
}

struct broker_mark_bytes broker_dir_mark_read(const struct broker_dir *dir, const char *name)
{
    const struct broker *broker = dir->broker;
    struct broker_mark_bytes bytes = {0};
    struct arena arena = {0};
    struct buf file = {0};
    const char *path = path_in(dir, name, &arena);
    enum err e = store_fs_read_file(broker->fs, path, FILE_BYTES, &file);
    if (e == ERR_NONE && file.len == FILE_BYTES &&
        load_u32(file.data + CRC_AT) == checksum(broker, file.data)) {
        memcpy(bytes.at, file.data, CRC_AT);
    } else if (e != ERR_NOT_FOUND) {
        log_warn(broker->log, "metadata", "file ignored: unreadable, torn or of another cluster",
                 "file=%s reason=\"%s\"", path, store_cause(e == ERR_NONE ? ERR_CORRUPT : e));
    }
    buf_fini(&file);
    arena_fini(&arena);
    return bytes;
}

static enum err write_file(const struct broker_dir *dir, struct target *target, struct slice bytes)
{
    const struct store_fs *fs = dir->broker->fs;
    int fd;
    TRY(store_fs_open(fs, target->path, STORE_OPEN_WRITE | STORE_OPEN_CREATE, &fd));
    enum err e = target->name_is_synced ? ERR_NONE : store_fs_repair_unwritten(fs, fd, NULL);
    e = e == ERR_NONE ? store_fs_pwrite(fs, fd, bytes, 0) : e;
    e = e == ERR_NONE ? store_fs_sync(fs, fd) : e;
    store_fs_close(fs, fd);
    if (e == ERR_NONE && !target->name_is_synced) {
        e = store_fs_sync_dir(fs, dir->path);
        target->name_is_synced = e == ERR_NONE;
    }
    return e;
}

static void write_files(void *arg)
{
    struct broker_dir_mark *writer = arg;
    const struct broker_dirs *dirs = writer->broker->dirs;
    struct slice bytes = slice_of(writer->bytes, FILE_BYTES);
    for (size_t i = 0; i < dirs->count; i++) {
        struct target *target = &writer->targets[i];
        target->result = target->online ? write_file(dirs->items[i], target, bytes) : ERR_NONE;
    }
}

static void on_written(void *arg)
{
    struct broker_dir_mark *writer = arg;
    const struct broker_dirs *dirs = writer->broker->dirs;
    writer->writing = false;
    if (writer->closing) {
        return;
    }
    for (size_t i = 0; i < dirs->count; i++) {
        if (writer->targets[i].result == ERR_IO) {
            broker_dir_fail(dirs->items[i], store_failure(writer->failure, ERR_IO).text);
        }
    }
    if (writer->dirty) {
        broker_dir_mark_save(writer, writer->newest);
    }
}

void broker_dir_mark_save(struct broker_dir_mark *writer, struct broker_mark_bytes bytes)
{
    const struct broker *broker = writer->broker;
    writer->newest = bytes;
    writer->dirty = writer->writing;
    if (writer->writing) {
        return;
    }
    memcpy(writer->bytes, bytes.at, CRC_AT);
    store_u32(writer->bytes + CRC_AT, checksum(broker, writer->bytes));
    for (size_t i = 0; i < broker->dirs->count; i++) {
        writer->targets[i].online = broker->dirs->items[i]->online;
    }
    writer->writing = true;
    net_work_on(writer->queue, write_files, on_written, writer);
}

struct broker_dir_mark *broker_dir_mark_new(struct broker *broker, const char *name)
{
    struct broker_dir_mark *writer = MEM_NEW(struct broker_dir_mark);
    writer->broker = broker;
    writer->failure = arena_printf(&writer->arena, "%s cannot be written", name);
    writer->queue = net_work_queue_new(broker->loop, "craft-mark", 1);
    for (size_t i = 0; i < broker->dirs->count; i++) {
        writer->targets[i].path = path_in(broker->dirs->items[i], name, &writer->arena);
    }
    return writer;
}

void broker_dir_mark_free(struct broker_dir_mark *writer)
{
    if (writer == NULL) {
        return;
    }
    writer->closing = true;
    net_work_queue_free(writer->queue);
    arena_fini(&writer->arena);
    mem_free(writer);
}
