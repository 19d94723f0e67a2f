/* The brokers of a cluster that has moved; see moved.h. */
#include "cli/commands/migrate/moved.h"

#include "metadata/metadata.h"

enum { BROKERS_MAX = 10000 };

static void add(struct moved *moved, const struct metadata_image *image, int32_t id)
{
    size_t at = moved->count;
    while (at > 0 && moved->brokers[at - 1].id >= id) {
        at--;
    }
    if ((at < moved->count && moved->brokers[at].id == id) || moved->count == BROKERS_MAX) {
        return;
    }
    const struct metadata_broker *broker = metadata_broker(image, id);
    memmove(&moved->brokers[at + 1], &moved->brokers[at],
            (moved->count - at) * sizeof moved->brokers[0]);
    moved->brokers[at] = (struct moved_broker){
        .id = id,
        .state = broker == NULL                   ? "has not been started with craft yet"
                 : broker->in_controlled_shutdown ? "is shutting down"
                 : broker->fenced ? "was started, but does not serve: see its log, and `craft "
                                    "broker list`"
                                  : "serves",
        .serves = broker != NULL && metadata_broker_is_active(broker)};
    moved->serving += moved->brokers[at].serves;
    moved->count++;
}

void moved_take(struct migration *m, const struct metadata_image *image, struct moved *out)
{
    struct cli *cli = m->cli;
    struct metadata_iter topics = metadata_topics(image);
    const struct metadata_topic *topic;
    *out =
        (struct moved){.brokers = ARENA_ARRAY(&cli->arena, BROKERS_MAX + 1, struct moved_broker)};
    while ((topic = metadata_topic_next(&topics)) != NULL) {
        for (int32_t i = 0; i < topic->partition_count; i++) {
            struct metadata_ids replicas = metadata_replicas(metadata_partition(topic, i));
            for (size_t k = 0; k < replicas.count; k++) {
                add(out, image, replicas.items[k]);
            }
        }
    }
}

void moved_print(const struct moved *moved, struct buf *out)
{
    for (size_t i = 0; i < moved->count; i++) {
        buf_printf(out, "  broker %-6" PRId32 " %s\n", moved->brokers[i].id,
                   moved->brokers[i].state);
    }
}
