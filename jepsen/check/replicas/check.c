/* jepsen-check replicas: the logs of brokers that have ended, each below its high watermark. */
#include <stdio.h>
#include <stdlib.h>

#include "jepsen/check/array.h"
#include "jepsen/check/check.h"
#include "jepsen/check/replicas/replica.h"
#include "jepsen/check/replicas/replicas.h"
#include "jepsen/key/key.h"
#include "store/fs/cause.h"

struct replicas {
    struct replica *all;
    uint32_t count;
    uint32_t first; /* of the directory that is being read */
};

/* The metadata log has no high watermark here: nodes know of it by a protocol of its own. */
static void add(void *arg, const char *path, const struct store_dir_name *name)
{
    struct replicas *replicas = arg;
    if (name->kind != STORE_DIR_PARTITION || strcmp(name->topic, "__cluster_metadata") == 0) {
        return;
    }
    struct store_error why = {0};
    struct replica replica = {.dir = mem_strdup(path),
                              .key = key_of_partition(name->topic, name->partition)};
    enum err e = store_partition_meta_read(store_fs_posix(), path, &replica.topic_id, &why);
    if (e != ERR_NONE && e != ERR_NOT_FOUND) {
        fprintf(stderr, "%s: %s\n", path, why.text);
        exit(VERDICT_UNKNOWN);
    }
    struct store_dir_text text = store_dir_format(slice_str(name->topic), name->partition);
    replica.name = mem_strdup(text.text);
    replicas->all = array_room(replicas->all, replicas->count, sizeof *replicas->all);
    replicas->all[replicas->count++] = replica;
}

static void take_high_watermark(void *arg, struct slice topic, int32_t partition, int64_t offset)
{
    struct replicas *replicas = arg;
    struct store_dir_text text = store_dir_format(topic, partition);
    for (uint32_t i = replicas->first; i < replicas->count; i++) {
        if (strcmp(replicas->all[i].name, text.text) == 0) {
            replicas->all[i].high_watermark = offset;
        }
    }
}

static void read_directory(struct replicas *replicas, const char *root)
{
    replicas->first = replicas->count;
    struct buf path = {0};
    buf_printf(&path, "%s/" STORE_HIGH_WATERMARK_FILE "%c", root, 0);
    struct store_error why = {0};
    enum err e = store_dir_scan(store_fs_posix(), root, add, replicas);
    if (e == ERR_NONE) {
        e = store_checkpoint_read(store_fs_posix(), (const char *)path.data, take_high_watermark,
                                  replicas, &why);
    }
    if (e != ERR_NONE) {
        fprintf(stderr, "%s: %s\n", root, why.text[0] == 0 ? store_cause(e) : why.text);
        exit(VERDICT_UNKNOWN);
    }
    buf_fini(&path);
}

static int by_name(const void *a, const void *b)
{
    const struct replica *x = a;
    const struct replica *y = b;
    int names = strcmp(x->name, y->name);
    int ids = memcmp(&x->topic_id, &y->topic_id, sizeof x->topic_id);
    if (names != 0 || ids != 0) {
        return names != 0 ? names : ids;
    }
    /* The one that knows most is compared with each of the others. */
    return x->high_watermark > y->high_watermark ? -1 : x->high_watermark < y->high_watermark;
}

static bool is_same(const struct replica *a, const struct replica *b)
{
    return strcmp(a->name, b->name) == 0 &&
           memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id) == 0;
}

/* Kafka's own topics are, and those of the command line. */
static bool is_compacted(const struct check_options *options, const struct replica *replica)
{
    size_t topic = (size_t)(strrchr(replica->name, '-') - replica->name);
    if (strncmp(replica->name, "__", 2) == 0 || (options->compacts && replica->key >= 0)) {
        return true;
    }
    for (uint32_t i = 0; i < options->compacted_count; i++) {
        if (strlen(options->compacted[i]) == topic &&
            strncmp(options->compacted[i], replica->name, topic) == 0) {
            return true;
        }
    }
    return false;
}

/* `a` has the higher high watermark. A follower learns it late, but one in the ISR has the records.
 * Only coordinators go on writing while the brokers stop. */
static void compare(struct report *report, const struct check_options *options,
                    const struct replica *a, const struct replica *b)
{
    bool has_all = options->in_sync && strncmp(a->name, "__", 2) != 0;
    int64_t end = has_all ? a->high_watermark : b->high_watermark;
    if (is_compacted(options, a)) {
        replicas_compare_compacted(report, a, b, end);
    } else {
        replicas_compare(report, a, b,
                         (struct replicas_range){end, options->in_sync && !options->deletes});
    }
}

enum verdict check_replicas(const struct check_options *options)
{
    struct report report = {.title = "replicas", .json_path = options->json_path};
    struct replicas replicas = {0};
    int64_t compared = 0;
    int64_t records = 0;
    for (const char *const *path = options->paths; *path != NULL; path++) {
        read_directory(&replicas, *path);
    }
    qsort(replicas.all, replicas.count, sizeof *replicas.all, by_name);
    uint32_t first = 0;
    for (uint32_t i = 1; i < replicas.count; i++) {
        const struct replica *replica = &replicas.all[i];
        if (!is_same(&replicas.all[first], replica)) {
            first = i;
            continue;
        }
        compared++;
        records += replica->high_watermark;
        compare(&report, options, &replicas.all[first], replica);
        /* The first may begin later than the others do. */
        for (uint32_t other = first + 1; other < i && !is_compacted(options, replica); other++) {
            compare(&report, options, &replicas.all[other], replica);
        }
    }
    if (options->history != NULL) {
        report_count(&report, "known",
                     replicas_compare_history(&report, options->history, replicas.all,
                                              replicas.count, options->compacts));
    }
    report_count(&report, "replicas", replicas.count);
    report_count(&report, "compared", compared);
    report_count(&report, "offsets", records);
    enum verdict verdict = report_end(&report);
    for (uint32_t i = 0; i < replicas.count; i++) {
        mem_free(replicas.all[i].dir);
        mem_free(replicas.all[i].name);
    }
    mem_free(replicas.all);
    return verdict;
}
