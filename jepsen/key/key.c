/* See key.h. */
#include "jepsen/key/key.h"

#include <stdlib.h>

int key_of_partition(const char *topic, int32_t partition)
{
    char *end;
    long number = *topic == 't' ? strtol(topic + 1, &end, 10) : -1;
    if (number < 0 || end == topic + 1 || *end != 0 || number >= KEYS_MAX / PARTITIONS_PER_TOPIC ||
        partition < 0 || partition >= PARTITIONS_PER_TOPIC) {
        return -1;
    }
    return (int)number * PARTITIONS_PER_TOPIC + partition;
}
