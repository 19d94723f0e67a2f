/* The actions of `craft migrate run` that involve ZooKeeper or the controllers; see
 * migrate/protocol/member.h. ERR_BUSY asks for a repetition; other errors have a sentence in
 * cli->why. */
#ifndef CLI_COMMANDS_MIGRATE_ENTER_H
#define CLI_COMMANDS_MIGRATE_ENTER_H

#include "cli/commands/migrate/machine.h"

enum err enter_check_settings(struct machine *machine) MUST_USE;
enum err enter_check_cluster(struct machine *machine) MUST_USE;
enum err enter_check_tree(struct machine *machine) MUST_USE;
enum err enter_store_copy(struct machine *machine) MUST_USE;
enum err enter_start_quorum(struct machine *machine) MUST_USE;

#endif
