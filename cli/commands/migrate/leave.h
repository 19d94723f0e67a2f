/* The actions of `craft migrate rollback` after `craft migrate run` that involve ZooKeeper or the
 * controllers; see migrate/protocol/member.h. Errors are as in enter.h. */
#ifndef CLI_COMMANDS_MIGRATE_LEAVE_H
#define CLI_COMMANDS_MIGRATE_LEAVE_H

#include "cli/commands/migrate/machine.h"

/* After migration_read(): whether this is the way back for that machine. */
bool leave_applies(struct migration *m);

enum err leave_try(struct machine *machine) MUST_USE;
enum err leave_close_log(struct machine *machine) MUST_USE;
enum err leave_reopen_log(struct machine *machine) MUST_USE;
enum err leave_write_back(struct machine *machine) MUST_USE;
enum err leave_reset_quorum(struct machine *machine) MUST_USE;

#endif
