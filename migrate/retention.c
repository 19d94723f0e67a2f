/* See retention.h. */
#include "migrate/retention.h"

#include "base/text.h"
#include "metadata/settings/rows.h"
#include "migrate/tree/doc.h"
#include "store/store.h"

enum {
    TIME_ENTRY_BYTES = 12,
    BATCHES_MAX = 1024, /* more than fit before the first entry of an index */
};

/* Negative: no limit. */
struct limits {
    int64_t ms;
    int64_t bytes;
};

struct segment {
    const char *stem; /* the path without ".log" */
    struct store_stat stat;
};

struct partition {
    const struct migrate_retention *r;
    struct arena arena;
    struct segment *segments; /* the oldest first */
    size_t count;
    uint64_t bytes;
};

/* ---- the limits ---- */

/* `own` has the topic's settings as ZooKeeper has them, with any that the image lacks; or NULL. */
static struct limits limits_of(struct partition *p, const struct settings *settings,
                               const char *topic, const json_t *own)
{
    static const char *const names[] = {"cleanup.policy", "retention.ms", "retention.bytes"};
    struct settings_view view = {settings, p->r->image, p->r->broker->id, 0};
    struct slice values[ARRAY_LEN(names)];
    struct limits limits;
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const char *text = json_string_value(json_object_get(own, names[i]));
        values[i] = settings_trim(slice_str(
            text != NULL
                ? text
                : settings_topic_effective(&view, slice_str(topic), names[i], &p->arena).value));
    }
    return settings_list_has(values[0], "delete") && text_signed(values[1], &limits.ms) &&
                   text_signed(values[2], &limits.bytes)
               ? limits
               : (struct limits){-1, -1};
}

static struct limits limits_of_kafka(struct partition *p, const char *topic)
{
    const struct migrate_znode *znode =
        migrate_tree_at(p->r->tree, arena_printf(&p->arena, "/config/topics/%s", topic));
    json_t *root = doc_parse(znode);
    struct limits limits =
        limits_of(p, p->r->broker->settings, topic, json_object_get(root, "config"));
    json_decref(root);
    return limits;
}

/* ---- the age of a segment ---- */

/* The index of the active segment is preallocated with zeros. */
static int64_t last_indexed_ms(const struct store_fs *fs, int fd)
{
    int64_t found_ms = 0;
    for (uint64_t low = 0, high = INT32_MAX / TIME_ENTRY_BYTES; low < high;) {
        uint64_t middle = low + (high - low) / 2;
        uint8_t entry[TIME_ENTRY_BYTES];
        size_t got;
        if (store_fs_pread(fs, fd, (struct store_room){entry, sizeof entry}, middle * sizeof entry,
                           &got) == ERR_NONE &&
            got == sizeof entry && load_u64(entry) != 0) {
            found_ms = (int64_t)load_u64(entry);
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return found_ms;
}

static int64_t newest_batch_ms(const struct store_fs *fs, int fd)
{
    int64_t found_ms = 0;
    uint64_t at = 0;
    for (int i = 0; i < BATCHES_MAX; i++) {
        uint8_t head[WIRE_BATCH_HEADER];
        struct store_batch batch;
        size_t got;
        if (store_fs_pread(fs, fd, (struct store_room){head, sizeof head}, at, &got) != ERR_NONE ||
            store_batch_parse(slice_of(head, got), &batch) != ERR_NONE) {
            break;
        }
        found_ms = max_i64(found_ms, batch.max_timestamp);
        at += batch.size;
    }
    return found_ms;
}

static int64_t newest_ms(struct partition *p, const struct segment *segment)
{
    static const struct {
        const char *suffix;
        int64_t (*read)(const struct store_fs *fs, int fd);
    } sources[] = {{".timeindex", last_indexed_ms}, {".log", newest_batch_ms}};
    int64_t found_ms = 0;
    for (size_t i = 0; i < ARRAY_LEN(sources) && found_ms <= 0; i++) {
        const char *path = arena_printf(&p->arena, "%s%s", segment->stem, sources[i].suffix);
        int fd;
        if (store_fs_open(p->r->fs, path, STORE_OPEN_READ, &fd) == ERR_NONE) {
            found_ms = sources[i].read(p->r->fs, fd);
            store_fs_close(p->r->fs, fd);
        }
    }
    return found_ms > 0 ? found_ms : segment->stat.modified_ms;
}

/* ---- a partition ---- */

/* The broker may delete files meanwhile. */
static void list_segments(struct partition *p, const char *dir)
{
    struct store_names names;
    if (store_fs_names(p->r->fs, dir, &names) != ERR_NONE) {
        return;
    }
    p->segments = ARENA_ARRAY(&p->arena, names.count + 1, struct segment);
    for (size_t i = 0; i < names.count; i++) {
        struct segment *next = &p->segments[p->count];
        char *path = arena_printf(&p->arena, "%s/%s", dir, names.at[i]);
        char *suffix = strrchr(path, '.');
        if (suffix != NULL && strcmp(suffix, ".log") == 0 &&
            store_fs_stat(p->r->fs, path, &next->stat) == ERR_NONE) {
            *suffix = '\0';
            next->stem = path;
            p->bytes += next->stat.size;
            p->count++;
        }
    }
    store_names_fini(&names);
}

static uint64_t deleted_bytes(struct partition *p, struct limits limits)
{
    uint64_t deleted = 0;
    for (size_t i = 0; i < p->count; i++) {
        const struct segment *segment = &p->segments[i];
        bool is_surplus =
            limits.bytes >= 0 && p->bytes - deleted - segment->stat.size >= (uint64_t)limits.bytes;
        if (!is_surplus && (limits.ms < 0 || p->r->now_ms - newest_ms(p, segment) <= limits.ms)) {
            break;
        }
        deleted += segment->stat.size;
    }
    return deleted;
}

static void add_partition(void *arg, const char *path, const struct store_dir_name *name)
{
    struct migrate_retention *r = arg;
    struct partition p = {.r = r};
    if (name->kind != STORE_DIR_PARTITION ||
        metadata_topic_by_name(r->image, slice_str(name->topic)) == NULL) {
        return;
    }
    struct limits kafka = limits_of_kafka(&p, name->topic);
    struct limits craft = limits_of(&p, r->of_craft, name->topic, NULL);
    bool is_equal = kafka.ms == craft.ms && kafka.bytes == craft.bytes;
    if (!is_equal || !r->skips_equal) {
        list_segments(&p, path);
    }
    uint64_t by_craft = deleted_bytes(&p, craft);
    uint64_t by_kafka = is_equal ? by_craft : deleted_bytes(&p, kafka);
    r->bytes += by_craft;
    if (by_craft > by_kafka) {
        r->excess_bytes += by_craft - by_kafka;
        r->example =
            r->excess_partitions++ == 0 ? arena_str(r->arena, slice_str(path)) : r->example;
    }
    arena_fini(&p.arena);
}

/* migrate_broker_check() reports a directory that cannot be read. */
void migrate_retention_predict(struct migrate_retention *r)
{
    for (char **dir = r->broker->log_dirs; *dir != NULL; dir++) {
        (void)!store_dir_scan(r->fs, *dir, add_partition, r);
    }
}
