/* Reads and writes the metadata mark of the log directories; see metadata_mark.h. */
#include "broker/metadata_mark.h"

#include "base/crc32c.h"
#include "base/mem.h"
#include "broker/replica/logdir/dirs.h"
#include "store/fs/unwritten.h"

/* The fields of struct node_mark, and a CRC of the cluster id and these. */
enum { EPOCH_AT = 8, TIMESTAMP_AT = 12, CRC_AT = 20, FILE_BYTES = 24 };

struct target {
    char *path;
    bool online;
    bool name_is_synced;
    enum err result;
};

struct broker_metadata_mark {
    struct broker *broker;
    struct net_work_queue *queue;
    struct arena arena;
    struct node_mark newest;
    bool dirty;
    bool writing; /* the thread owns `bytes` and `targets` */
    bool closing;
    uint8_t bytes[FILE_BYTES];
    struct target targets[BROKER_DIRS_MAX];
};

static char *path_in(const struct broker_dir *dir, struct arena *arena)
{
    return arena_printf(arena, "%s/" STORE_METADATA_MARK_FILE, dir->path);
}

static uint32_t checksum(const struct broker *broker, const uint8_t *bytes)
{
    return crc32c(crc32c(0, broker->cluster_id.data, broker->cluster_id.len), bytes, CRC_AT);
}

/* ---- reading ---- */

static struct node_mark read_file(const struct broker *broker, const char *path)
{
    struct node_mark mark = {0};
    struct buf file = {0};
    enum err e = store_fs_read_file(broker->fs, path, FILE_BYTES, &file);
    if (e == ERR_NONE && file.len == FILE_BYTES &&
        load_u32(file.data + CRC_AT) == checksum(broker, file.data)) {
        mark.end_offset = (int64_t)load_u64(file.data);
        mark.epoch = (int32_t)load_u32(file.data + EPOCH_AT);
        mark.epoch_timestamp_ms = (int64_t)load_u64(file.data + TIMESTAMP_AT);
    } else if (e != ERR_NOT_FOUND) {
        log_warn(broker->log, "metadata", "file ignored: unreadable, torn or of another cluster",
                 "file=%s reason=\"%s\"", path, store_cause(e == ERR_NONE ? ERR_CORRUPT : e));
    }
    buf_fini(&file);
    return mark;
}

/* A rollback to ZooKeeper removes the metadata log, and the next migration starts a new one. */
static bool was_rolled_back(const struct broker *broker, struct arena *arena)
{
    return broker->dirs->from_zookeeper &&
           !store_fs_exists(broker->fs,
                            arena_printf(arena, "%s/__cluster_metadata-0", broker->metadata_dir));
}

struct node_mark broker_metadata_mark_read(const struct broker *broker)
{
    struct arena arena = {0};
    struct node_mark newest = {0};
    bool is_obsolete = was_rolled_back(broker, &arena);
    for (size_t i = 0; i < broker->dirs->count; i++) {
        const struct broker_dir *dir = broker->dirs->items[i];
        const char *path = path_in(dir, &arena);
        if (!dir->online || (is_obsolete && store_fs_unlink(broker->fs, path) == ERR_NONE)) {
            continue;
        }
        struct node_mark mark = read_file(broker, path);
        if (mark.epoch != newest.epoch ? mark.epoch > newest.epoch
                                       : mark.end_offset > newest.end_offset) {
            newest = mark;
        }
    }
    arena_fini(&arena);
    return newest;
}

/* ---- writing ---- */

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
    struct broker_metadata_mark *writer = arg;
    const struct broker_dirs *dirs = writer->broker->dirs;
    struct slice bytes = slice_of(writer->bytes, FILE_BYTES);
    for (size_t i = 0; i < dirs->count; i++) {
        struct target *target = &writer->targets[i];
        target->result = target->online ? write_file(dirs->items[i], target, bytes) : ERR_NONE;
    }
}

/* Without space or descriptors the next change tries again. */
static void on_written(void *arg)
{
    struct broker_metadata_mark *writer = arg;
    const struct broker_dirs *dirs = writer->broker->dirs;
    writer->writing = false;
    if (writer->closing) {
        return;
    }
    for (size_t i = 0; i < dirs->count; i++) {
        if (writer->targets[i].result == ERR_IO) {
            broker_dir_fail(
                dirs->items[i],
                store_failure(STORE_METADATA_MARK_FILE " cannot be written", ERR_IO).text);
        }
    }
    if (writer->dirty) {
        broker_metadata_mark_save(writer, writer->newest);
    }
}

void broker_metadata_mark_save(struct broker_metadata_mark *writer, struct node_mark mark)
{
    const struct broker *broker = writer->broker;
    writer->newest = mark;
    writer->dirty = writer->writing;
    if (writer->writing) {
        return;
    }
    store_u64(writer->bytes, (uint64_t)mark.end_offset);
    store_u32(writer->bytes + EPOCH_AT, (uint32_t)mark.epoch);
    store_u64(writer->bytes + TIMESTAMP_AT, (uint64_t)mark.epoch_timestamp_ms);
    store_u32(writer->bytes + CRC_AT, checksum(broker, writer->bytes));
    for (size_t i = 0; i < broker->dirs->count; i++) {
        writer->targets[i].online = broker->dirs->items[i]->online;
    }
    writer->writing = true;
    net_work_on(writer->queue, write_files, on_written, writer);
}

struct broker_metadata_mark *broker_metadata_mark_new(struct broker *broker)
{
    struct broker_metadata_mark *writer = MEM_NEW(struct broker_metadata_mark);
    writer->broker = broker;
    writer->queue = net_work_queue_new(broker->loop, "craft-mark", 1);
    for (size_t i = 0; i < broker->dirs->count; i++) {
        writer->targets[i].path = path_in(broker->dirs->items[i], &writer->arena);
    }
    return writer;
}

void broker_metadata_mark_free(struct broker_metadata_mark *writer)
{
    if (writer == NULL) {
        return;
    }
    writer->closing = true;
    net_work_queue_free(writer->queue);
    arena_fini(&writer->arena);
    mem_free(writer);
}
