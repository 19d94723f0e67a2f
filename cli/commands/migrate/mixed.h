/* craft migrate for clusters without ZooKeeper: their nodes move one by one, and are asked by
 * requests that Apache Kafka's and craft's answer alike. */
#ifndef CLI_COMMANDS_MIGRATE_MIXED_H
#define CLI_COMMANDS_MIGRATE_MIXED_H

#include "cli/frame/cli.h"
#include "health/health.h"
#include "migrate/migrate.h"

struct mixed {
    struct cli *cli;
    const char *servers; /* the option that names the cluster, for commands that are proposed */
    const char *ignored; /* the names of --ignore */
    struct slice cluster_id;
    int16_t metadata_version;
    bool has_elr;      /* eligible leader replicas */
    bool has_defaults; /* craft's, with which `finalize` ends */
    int64_t partitions;
    struct migrate_mixed cluster;
    struct migrate_findings findings;
    struct health_report refused; /* clients with unsupported versions; only for status */
    struct health_report outlook; /* of mixed_foresee() */
    struct health_report exposed; /* likewise */
    bool removes_minimum;         /* the same: `finalize` removes the cluster-wide one */
    struct buf idle; /* settings of Apache Kafka's nodes that have no effect in craft */
};

/* Was a running cluster named, not a ZooKeeper? */
bool mixed_is_asked(const struct cli *cli);

/* For a command that has no --ignore: only `plan` stops for these. */
#define MIXED_IGNORE_ALL "*," MIGRATE_PRIVATE_APIS

/* Asks the cluster that the options name, or the command ends. */
void mixed_ask(struct cli *cli, const char *ignored, struct mixed *out);
void mixed_end(struct mixed *mixed);

/* Finds what `finalize` changes (health/outlook.h), if the brokers were named. */
void mixed_foresee(struct mixed *m);

/* The options that name the cluster follow. */
#define MIXED_NOT_RAISED \
    "the features were not raised. Run this again, or: craft feature upgrade --latest "

/* The commands of migrate for such a cluster. */
void mixed_plan(struct cli *cli);
void mixed_status(struct cli *cli);
void mixed_finalize(struct cli *cli);

#endif
