/* Codecs of topics; see codecs.h. */
#include "broker/replica/ingest/codecs.h"

#include <pthread.h>
#include <stdatomic.h>

#include "base/map.h"
#include "base/mem.h"

struct topic_codec {
    struct uuid id;
    char *name;
    struct broker_codec wish;
};

struct broker_codecs {
    atomic_bool any;      /* few brokers have one, and the others take no lock */
    pthread_mutex_t lock; /* the loop reads without it */
    struct map by_id;
    struct map by_name;
};

struct broker_codecs *broker_codecs_new(void)
{
    struct broker_codecs *codecs = MEM_NEW(struct broker_codecs);
    pthread_mutex_init(&codecs->lock, NULL);
    return codecs;
}

void broker_codecs_free(struct broker_codecs *codecs)
{
    if (codecs == NULL) {
        return;
    }
    ASSERT(codecs->by_id.count == 0);
    map_fini(&codecs->by_id);
    map_fini(&codecs->by_name);
    pthread_mutex_destroy(&codecs->lock);
    mem_free(codecs);
}

static void forget(struct broker_codecs *codecs, struct topic_codec *topic)
{
    map_remove(&codecs->by_id, MAP_KEY(topic->id));
    map_remove(&codecs->by_name, slice_str(topic->name));
    mem_free(topic->name);
    mem_free(topic);
}

static struct broker_codec wish_of(const struct topic_codec *topic)
{
    return topic == NULL ? BROKER_CODEC_NOT_NAMED : topic->wish;
}

void broker_codecs_set(struct broker_codecs *codecs, struct uuid topic_id, const char *topic,
                       struct broker_codec wish)
{
    if (codecs == NULL) {
        return;
    }
    struct topic_codec *old = map_get(&codecs->by_id, MAP_KEY(topic_id));
    struct broker_codec known = wish_of(old);
    bool is_named = wish.codec != BROKER_CODEC_OF_PRODUCER;
    if (wish.codec == known.codec && (!is_named || wish.bytes_max == known.bytes_max)) {
        return; /* each replica of the topic says so */
    }
    pthread_mutex_lock(&codecs->lock);
    if (old != NULL) {
        forget(codecs, old);
    }
    if (is_named) {
        struct topic_codec *now = MEM_NEW(struct topic_codec);
        *now = (struct topic_codec){topic_id, mem_strdup(topic), wish};
        map_put(&codecs->by_id, MAP_KEY(now->id), now);
        map_put(&codecs->by_name, slice_str(now->name), now);
    }
    codecs->any = codecs->by_id.count > 0;
    pthread_mutex_unlock(&codecs->lock);
}

struct broker_codec broker_codecs_get(struct broker_codecs *codecs, struct uuid topic_id,
                                      struct slice topic)
{
    if (codecs == NULL || !codecs->any) {
        return BROKER_CODEC_NOT_NAMED;
    }
    pthread_mutex_lock(&codecs->lock);
    struct broker_codec wish =
        wish_of(uuid_is_zero(topic_id) ? map_get(&codecs->by_name, topic)
                                       : map_get(&codecs->by_id, MAP_KEY(topic_id)));
    pthread_mutex_unlock(&codecs->lock);
    return wish;
}
