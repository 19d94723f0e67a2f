/* The keys of histories, for the client and the checker: key k is partition k % 2 of topic
 * t<k / 2>. */
#ifndef JEPSEN_KEY_KEY_H
#define JEPSEN_KEY_KEY_H

#include "base/base.h"

enum { PARTITIONS_PER_TOPIC = 2, KEYS_MAX = 4096 };

/* `topic` is without the test's prefix. -1: it is no partition of the workload. */
int key_of_partition(const char *topic, int32_t partition);

#endif
