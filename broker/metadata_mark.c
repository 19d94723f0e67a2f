/* Reads and writes the metadata mark of the log directories; see metadata_mark.h. */
#include "broker/metadata_mark.h"

#include "broker/replica/logdir/dirs.h"

/* The fields of struct node_mark. */
enum { EPOCH_AT = 8, TIMESTAMP_AT = 12 };

static struct node_mark read_file(const struct broker_dir *dir)
{
    struct broker_mark_bytes bytes = broker_dir_mark_read(dir, STORE_METADATA_MARK_FILE);
    return (struct node_mark){.end_offset = (int64_t)load_u64(bytes.at),
                              .epoch = (int32_t)load_u32(bytes.at + EPOCH_AT),
                              .epoch_timestamp_ms = (int64_t)load_u64(bytes.at + TIMESTAMP_AT)};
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
        const char *path = arena_printf(&arena, "%s/" STORE_METADATA_MARK_FILE, dir->path);
        if (!dir->online || (is_obsolete && store_fs_unlink(broker->fs, path) == ERR_NONE)) {
            continue;
        }
        struct node_mark mark = read_file(dir);
        if (mark.epoch != newest.epoch ? mark.epoch > newest.epoch
                                       : mark.end_offset > newest.end_offset) {
            newest = mark;
        }
    }
    arena_fini(&arena);
    return newest;
}

void broker_metadata_mark_save(struct broker_dir_mark *writer, struct node_mark mark)
{
    struct broker_mark_bytes bytes;
    store_u64(bytes.at, (uint64_t)mark.end_offset);
    store_u32(bytes.at + EPOCH_AT, (uint32_t)mark.epoch);
    store_u64(bytes.at + TIMESTAMP_AT, (uint64_t)mark.epoch_timestamp_ms);
    broker_dir_mark_save(writer, bytes);
}
