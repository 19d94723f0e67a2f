/* What all clients have in common: how they are set and started. */
#ifndef JEPSEN_CLIENT_KAFKA_H
#define JEPSEN_CLIENT_KAFKA_H

#include <librdkafka/rdkafka.h>

#include "jepsen/client/options.h"

struct setting {
    const char *name;
    const char *value;
};

/* The settings of all clients, and then these, which end with {NULL}. */
rd_kafka_conf_t *kafka_conf(const struct options *options, const struct setting *settings);
void kafka_conf_set(rd_kafka_conf_t *conf, const char *name, const char *value);
void kafka_conf_set_pairs(rd_kafka_conf_t *conf, const struct pairs *pairs);

/* Takes `conf`. The client lives until rd_kafka_destroy(). */
rd_kafka_t *kafka_start(rd_kafka_type_t type, rd_kafka_conf_t *conf);

/* For calls that librdkafka may never end. False: it goes on in its thread, which keeps `arg`. */
bool kafka_returns_within(int seconds, void *(*call)(void *), void *arg);

#endif
