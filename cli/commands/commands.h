/* All commands of `craft`, and the options that each of them takes. */
#ifndef CLI_COMMANDS_COMMANDS_H
#define CLI_COMMANDS_COMMANDS_H

#include "cli/frame/cli.h"

/* A command is a `const struct cli_verb cli_NAME`. In the order of --help. */
/* clang-format off */
#define COMMANDS(X) \
    X(dev) X(run) X(format) X(ready) X(doctor) X(may_stop) X(top) \
    X(cluster_start) X(cluster_stop) X(cluster_restart) X(cluster_status) X(cluster_kill) \
    X(cluster_term) X(cluster_pause) X(cluster_resume) X(cluster_logs) X(cluster_wipe) \
    X(cluster_describe) X(quorum_status) X(quorum_add) \
    X(quorum_remove) X(quorum_replace) X(quorum_unregister) X(quorum_recover) X(broker_list) \
    X(broker_log_dirs) X(broker_demote) X(broker_drain) X(broker_drain_dir) \
    X(broker_balance_dirs) X(broker_unregister) \
    X(rebalance_plan) X(rebalance_apply) X(rebalance_cancel) X(rebalance_status) X(restore) \
    X(archive_status) X(archive_verify) X(archive_repair) X(archive_release) \
    X(mirror_create) X(mirror_status) X(mirror_alter) X(mirror_pause) X(mirror_resume) \
    X(mirror_recopy) X(mirror_promote) X(mirror_failover) X(mirror_reverse) X(mirror_thaw) \
    X(mirror_delete) \
    X(topic_create) X(topic_list) X(topic_describe) X(topic_alter) X(topic_configs) \
    X(topic_harden) \
    X(topic_delete) X(partition_elect) X(partition_recover) X(partition_reassign_plan) \
    X(partition_reassign_apply) X(partition_reassign_status) X(partition_reassign_cancel) \
    X(records_delete) X(acl_add) X(acl_remove) X(acl_list) X(acl_check) \
    X(quota_set) X(quota_unset) X(quota_list) \
    X(group_list) X(group_describe) X(group_delete) X(group_delete_offsets) \
    X(group_reset_offsets) X(txn_list) X(txn_describe) X(txn_abort) X(config_get) X(config_set) \
    X(config_unset) X(api_versions) X(produce) X(consume) X(feature_describe) X(feature_upgrade) \
    X(feature_downgrade) X(upgrade_plan) X(metadata_show) X(metadata_diff) X(metadata_why) \
    X(metadata_export) X(metadata_import) X(migrate_plan) X(migrate_rehearse) \
    X(migrate_replace) X(migrate_revert) X(migrate_take_over) X(migrate_abandon) \
    X(migrate_may_stop) X(migrate_run) X(migrate_copy) X(migrate_verify) \
    X(migrate_status) X(migrate_rollback) X(migrate_finalize) X(log_dump) X(log_replay) \
    X(log_scrub) X(log_repair) X(set_aside_list) X(set_aside_delete) X(set_aside_accept_loss) \
    X(secure_init) X(secure_renew) X(secure_rotate_ca) \
    X(user_add) X(user_remove) X(user_list) X(token_create) X(token_renew) \
    X(token_expire) X(token_list) X(profile_add) X(profile_use) X(profile_list) X(profile_remove) \
    X(completion)
/* clang-format on */

/* The same; NULL ends them. */
extern const struct cli_verb *const commands[];

enum { COMMANDS_TABLES_MAX = 6 };

/* Does it take --format? */
bool commands_has_format(const struct cli_verb *verb);

/* The options of a command, its own and the shared ones; NULL ends them. */
void commands_tables(const struct cli_verb *verb,
                     const struct args_option *tables[COMMANDS_TABLES_MAX]);

/* The command that the arguments begin with, and how many of them name it; NULL: none. */
const struct cli_verb *commands_find(char **argv, int *words);

/* How many arguments from the first on are words of some command's name. */
int commands_prefix(char **argv);

/* Do the first `count` arguments begin this command? */
bool commands_begins(const struct cli_verb *verb, char **argv, int count);

#endif
