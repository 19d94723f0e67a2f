/* What systemd will do when one broker's unit takes the place of the other's. Both checks add a
 * MIGRATE_STOP for each problem, unless --ignore names the unit that would have to change. */
#ifndef CLI_COMMANDS_MIGRATE_UNITS_H
#define CLI_COMMANDS_MIGRATE_UNITS_H

#include "cli/commands/migrate/machine.h"

/* Finds the units that would stop with this one, or start it again. False: systemd does not have
 * the unit, or cannot be queried. */
bool units_check_stop(struct cli *cli, const char *unit, struct migrate_findings *findings);

/* Finds a mask, and the log directories that the unit's sandbox hides or makes read-only. */
void units_check_start(struct cli *cli, const char *unit, char *const *dirs,
                       struct migrate_findings *findings);

/* Both checks, before the machine stops its broker and starts `next`. Error: INVALID_REQUEST, with
 * the list in cli->why. */
enum err units_check_change(struct machine *machine, const struct service *next) MUST_USE;

#endif
