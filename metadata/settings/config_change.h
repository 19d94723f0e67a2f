/* The operations of IncrementalAlterConfigs (KIP-339), for the controller that decides on them and
 * for a node that tries them first. */
#ifndef METADATA_SETTINGS_CONFIG_CHANGE_H
#define METADATA_SETTINGS_CONFIG_CHANGE_H

#include "base/arena.h"

struct metadata_image;

/* Kafka's bound for one value. */
enum { METADATA_CONFIG_BYTES_MAX = 32767 };

enum metadata_config_op {
    METADATA_CONFIG_SET = 0,
    METADATA_CONFIG_DELETE = 1,
    METADATA_CONFIG_APPEND = 2,
    METADATA_CONFIG_SUBTRACT = 3,
};

struct metadata_config_change {
    struct slice name;
    int8_t op; /* enum metadata_config_op, as it came */
    struct slice value;
};

/* A config provider reads the node's files, so only the node's own file may define one. Returns why
 * these changes of a broker's settings ("": of all brokers) are refused, or NULL. The provider
 * settings that it has stored may stay as they are, or be deleted all together. */
const char *metadata_config_providers_refusal(const struct metadata_image *image,
                                              struct slice broker,
                                              const struct metadata_config_change *changes,
                                              size_t count);

/* What APPEND and SUBTRACT begin with for a setting of brokers: the stored value, else that of all
 * brokers, else the default. As in Kafka, a node's file does not count. */
struct slice metadata_config_list_start(const struct metadata_image *image, struct slice broker,
                                        struct slice name);

/* The comma-separated list `now` after an APPEND or SUBTRACT; each item is in it once. */
struct slice metadata_config_change_list(const struct metadata_config_change *change,
                                         struct slice now, struct arena *arena);

#endif
