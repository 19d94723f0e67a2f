/* How a broker's process is started and stopped on this machine: as a unit of systemd, or by two
 * commands of the operator. */
#ifndef CLI_COMMANDS_MIGRATE_SERVICE_H
#define CLI_COMMANDS_MIGRATE_SERVICE_H

#include "cli/frame/cli.h"

struct service {
    const char *name; /* "kafka" or "craft", as in its options */
    const char *unit; /* NULL: the commands are used */
    const char *start;
    const char *stop;
};

enum service_verb {
    SERVICE_CHECK,   /* that the unit exists */
    SERVICE_START,   /* returns when the process is launched */
    SERVICE_STOP,    /* may return before the process has exited */
    SERVICE_ENABLE,  /* for the next boot; nothing without a unit */
    SERVICE_DISABLE, /* the same */
};

/* Errors: IO, with a sentence in cli->why. */
enum err service_do(struct cli *cli, const struct service *service,
                    enum service_verb verb) MUST_USE;

/* The output of `systemctl VERB UNIT`, in the command's arena. Null: that has failed. */
struct slice service_query(struct cli *cli, const char *verb, const char *unit);

#endif
