/* What several APIs tell of topics and partitions in the same words. */
#ifndef BROKER_API_TOPIC_VIEW_H
#define BROKER_API_TOPIC_VIEW_H

#include "base/arena.h"
#include "broker/broker.h"

/* May a topic have this name? */
bool topic_view_name_is_legal(struct slice name);

enum { TOPIC_VIEW_SLOTS = 64 };

/* An image as the clients of one listener see it. */
struct topic_view {
    const struct metadata_image *image;
    struct slice listener;
    const struct metadata_broker *alive[TOPIC_VIEW_SLOTS]; /* a cache by id; starts zeroed */
};

/* Returns the broker if it is unfenced and has the listener, else NULL. */
const struct metadata_broker *topic_view_alive(struct topic_view *view, int32_t id);

/* The leader if it is alive, else −1. */
int32_t topic_view_leader(struct topic_view *view, const struct metadata_partition *p);

/* A copy, as responses want it. */
int32_t *topic_view_ids(struct arena *arena, struct metadata_ids ids, int32_t *count);

/* The replicas whose broker is not alive or whose directory has failed (KIP-858). */
int32_t *topic_view_offline(struct topic_view *view, const struct metadata_partition *p,
                            struct arena *arena, int32_t *count);

/* The controller that clients are given: `any` broker, unless Apache Kafka's is in charge. */
int32_t topic_view_controller(const struct metadata_image *image, int32_t any);

/* Estimates the time to authorize, build and encode so many topics and partitions. */
int64_t topic_view_cost_us(int64_t topics, int64_t partitions, bool with_operations);

#endif
