/* The parts of kafka-consumer-groups, most of which the tools for other kinds of group share. */
#ifndef CLI_KAFKA_CONSUMER_GROUPS_TOOL_H
#define CLI_KAFKA_CONSUMER_GROUPS_TOOL_H

#include "cli/client/admin/groups.h"
#include "cli/kafka/tool.h"
#include "cli/client/admin/reset.h"

#define GROUPS_COMMON_OPTIONS \
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"), \
        ARGS_TEXT("command-config", "FILE", "a client properties file"), \
        ARGS_FLAG("list", "list groups"), \
        ARGS_FLAG("describe", "describe the offsets, members or state of groups"), \
        ARGS_FLAG("delete", "delete groups"), ARGS_FLAG("reset-offsets", "reset offsets"), \
        ARGS_FLAG("delete-offsets", "delete offsets of a group"), \
        ARGS_TEXT("group", "GROUP", "the group; may be repeated"), \
        ARGS_FLAG("all-groups", "all groups"), ARGS_FLAG("members", "describe the members"), \
        ARGS_FLAG("offsets", "describe the offsets (the default)"), \
        ARGS_TEXT("state", "[STATES]", "describe the state; or list the groups in these states"), \
        ARGS_FLAG("verbose", "with epochs and assignments"), \
        ARGS_FLAG("dry-run", "only show the new offsets"), ARGS_FLAG("execute", "commit them"), \
        ARGS_FLAG("export", "print them as CSV"), ARGS_TEXT("to-offset", "N", "this offset"), \
        ARGS_TEXT("from-file", "FILE", "the offsets of a CSV file"), \
        ARGS_TEXT("to-datetime", "TIME", \
                  "the first record at or after this time:\n" \
                  "YYYY-MM-DDTHH:mm:SS.sss"), \
        ARGS_TEXT("by-duration", "SPAN", "the first record from this long ago: PnDTnHnMnS"), \
        ARGS_FLAG("to-earliest", "the start of the log"), \
        ARGS_FLAG("to-latest", "the end of the log"), \
        ARGS_FLAG("to-current", "the committed offset"), \
        ARGS_TEXT("shift-by", "N", "move forward by N, or back if negative"), \
        ARGS_TEXT("timeout", "MS", "how long to wait; default: 60000")

#define GROUPS_OPTIONS \
    GROUPS_COMMON_OPTIONS, \
        ARGS_TEXT("topic", "TOPIC[:P,…]", "a topic, or some of its partitions; may be repeated"), \
        ARGS_FLAG("all-topics", "every partition for which the group has an offset")

/* A row of a table; {0} ends it. */
struct groups_action {
    const char *option;
    void (*check)(struct cli *cli); /* may be NULL */
    void (*run)(struct cli *cli);
};

enum groups_filter { GROUPS_STATES, GROUPS_TYPES };

/* What cli->state is. */
struct groups_tool {
    const char *noun; /* in messages: "consumer", "share" */
    const struct groups_action *actions;
    enum err (*describe)(struct cli *cli, struct slice name, struct group *out);
    /* Refuses a deletion, perhaps with a message in `group`; may be NULL. */
    enum err (*check_deletable)(struct cli *cli, struct part *group);
    /* Of --reset-offsets; may be NULL. The first sees a group without members with its offsets, and
     * returns false to leave it alone. The second follows --execute. */
    bool (*before_reset)(struct cli *cli, struct group *group);
    void (*after_reset)(struct cli *cli, const struct group *group);
    int reset_name_width; /* of its table's first columns; 0: as wide as their names */
    struct slice *names;  /* of --group or --all-groups, sorted */
    int32_t count;
    struct reset reset;          /* of --reset-offsets and --delete-offsets */
    struct slice filters[2][16]; /* of --list and --all-groups, by enum groups_filter */
    int32_t filter_counts[2];
};

/* "\nError: <text>" on stdout. That is no failure for Kafka's tool. */
void groups_error(const char *fmt, ...) PRINTF_LIKE(1, 2);

/* For `ask` and `complain`. The first finds the groups that are meant and runs the action. */
void groups_run(struct cli *cli);
void groups_complain(struct cli *cli, const char *about, enum err e, const char *text);

/* The groups that pass the filters. */
struct group_list groups_list(struct cli *cli);

/* "host:port  (id)" */
const char *groups_coordinator_text(struct cli *cli, const struct group *group);

/* Prints an empty line and cli->out. */
void groups_print_table(struct cli *cli);

/* ---- the command line ---- */

/* Adds the values of an option to a filter, spelled as in `known`, which ends with NULL. False: one
 * is unknown. */
bool groups_read_filters(struct cli *cli, const char *option, const char *const *known,
                         enum groups_filter kind);

/* Refuses options that are valid only with another action. */
void groups_check_available(struct cli *cli);

/* Calls `check` of the actions that were given. */
void groups_check_actions(struct cli *cli);

void groups_check_describe(struct cli *cli);

/* ---- the actions ---- */

/* Names, or with --state a table of names and states. */
void groups_print_list(struct cli *cli);
void groups_describe(struct cli *cli);
void groups_reset(struct cli *cli);
void groups_delete(struct cli *cli);
/* The same, returning each group with its error. */
struct parts groups_delete_each(struct cli *cli);
void groups_delete_offsets(struct cli *cli);

/* Checks what goes with --reset-offsets. */
void groups_check_reset(struct cli *cli);

#endif
