/* Which reassignments the balancer started (controller/balance/balance.h).
 *
 * Each has a mark, written in the same batch as the reassignment. By the marks the next active
 * controller tells the balancer's moves from an operator's, and brokers throttle them. No setting
 * of an operator is involved, and a mark has no effect once its reassignment has ended or changed.
 *
 * A mark is a setting "TOPIC_ID:INDEX" = "1,2,3>1,2,4" of the broker resource "balancer". Older
 * releases replay that, and no request can name a broker that is not a number. */
#ifndef METADATA_MOVES_H
#define METADATA_MOVES_H

#include "metadata/image/image.h"

struct metadata_replica_list {
    int32_t items[METADATA_REPLICAS_MAX];
    size_t count;
};

static inline struct metadata_ids metadata_list_ids(const struct metadata_replica_list *list)
{
    return (struct metadata_ids){list->items, list->count};
}

/* A reassignment that is running. Pointers are borrowed from the image. */
struct metadata_move {
    const struct metadata_topic *topic;
    int32_t index;
    const struct metadata_partition *partition;
    struct metadata_replica_list origin;
    struct metadata_replica_list target;
};

/* The marks, of which `name` identifies one; NULL: there is none. */
const struct metadata_config_resource *metadata_move_marks(const struct metadata_image *image);

/* Is the reassignment of this mark still running? If not, out->partition is still set unless the
 * partition has been deleted. */
bool metadata_move_is_running(const struct metadata_image *image, struct slice name,
                              struct metadata_move *out);

/* Is the balancer adding this broker's replica to the partition? */
bool metadata_move_adds(const struct metadata_image *image, struct uuid topic_id, int32_t index,
                        int32_t broker_id);

/* The name of a partition's mark, in the arena. */
struct slice metadata_move_name(struct uuid topic_id, int32_t index, struct arena *arena);

bool metadata_move_is_marked(const struct metadata_image *image, struct slice name);

/* The records that set and remove a mark. They borrow `name`. */
struct metadata_config_record metadata_move_mark(struct slice name, struct metadata_ids origin,
                                                 struct metadata_ids target, struct arena *arena);
struct metadata_config_record metadata_move_unmark(struct slice name);

/* "1,2,3", in the arena. */
const char *metadata_ids_text(struct metadata_ids ids, struct arena *arena);

#endif
