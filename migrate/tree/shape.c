/* See shape.h. */
#include "migrate/tree/shape.h"

#include <stddef.h>

static const struct migrate_shape data[] = {{"*", true, NULL}, {0}};
static const struct migrate_shape names[] = {{"*", false, NULL}, {0}};
static const struct migrate_shape lists_of_data[] = {{"*", false, data}, {0}};

static const struct migrate_shape state[] = {{"state", true, NULL}, {0}};
static const struct migrate_shape partition[] = {{"*", false, state}, {0}};
static const struct migrate_shape partitions[] = {{"partitions", false, partition}, {0}};
static const struct migrate_shape topic[] = {{"*", true, partitions}, {0}};
static const struct migrate_shape brokers[] = {{"ids", false, data}, {"topics", false, topic}, {0}};

static const struct migrate_shape clients[] = {{"clients", false, data}, {0}};
static const struct migrate_shape user[] = {{"*", true, clients}, {0}};
static const struct migrate_shape config[] = {{"topics", false, data},  {"brokers", false, data},
                                              {"clients", false, data}, {"ips", false, data},
                                              {"users", false, user},   {0}};

static const struct migrate_shape admin[] = {{"delete_topics", false, names},
                                             {"reassign_partitions", true, NULL},
                                             {"preferred_replica_election", true, NULL},
                                             {0}};
static const struct migrate_shape cluster[] = {{"id", true, NULL}, {0}};
static const struct migrate_shape prefixed[] = {{"prefixed", false, lists_of_data}, {0}};
static const struct migrate_shape tokens[] = {{"tokens", false, data}, {0}};

const struct migrate_shape migrate_root_shape[] = {{"cluster", false, cluster},
                                                   {"controller", true, NULL},
                                                   {"controller_epoch", true, NULL},
                                                   {"migration", true, NULL},
                                                   {MIGRATE_ROLLING_ZNODE, true, NULL},
                                                   {MIGRATE_COPIED_ZNODE, true, NULL},
                                                   {"latest_producer_id_block", true, NULL},
                                                   {"admin", false, admin},
                                                   {"brokers", false, brokers},
                                                   {"config", false, config},
                                                   {"consumers", false, names},
                                                   {"kafka-acl", false, lists_of_data},
                                                   {"kafka-acl-extended", false, prefixed},
                                                   {"delegation_token", false, tokens},
                                                   {0}};

static const struct migrate_shape changes[] = {{"changes", false, data}, {0}};
const struct migrate_shape migrate_notifications_shape[] = {
    {"config", false, changes},
    {"kafka-acl-changes", false, data},
    {"kafka-acl-extended-changes", false, data},
    {0}};
