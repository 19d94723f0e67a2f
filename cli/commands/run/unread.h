/* Configuration that craft run finds and does not apply.
 *
 * Most of it is harmless and gets a note. Where the node could be more open than its operator
 * meant, or miss its data or its cluster, the check adds a line to the plan's refusal, unless
 * craft.ignored.settings has the name of the variable, setting or file. No line shows a value. */
#ifndef CLI_COMMANDS_RUN_UNREAD_H
#define CLI_COMMANDS_RUN_UNREAD_H

#include "cli/commands/run/draft.h"

/* Looks for misspelled restrictions, credentials that no listener uses, variables that lead to more
 * settings, and files at the other paths of Kafka's images. The settings must be complete. */
void run_unread_check(struct run_draft *d);

#endif
