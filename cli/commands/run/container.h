/* What craft run sees of a container, and the plan for its node that plan.h makes of it. */
#ifndef CLI_COMMANDS_RUN_CONTAINER_H
#define CLI_COMMANDS_RUN_CONTAINER_H

#include "metadata/settings/lines.h"

struct run_container {
    const char *const *environment; /* "NAME=value", NULL at the end */
    void *arg;
    bool (*exists)(void *arg, const char *path);
    /* The text of a file; it lives as long as the plan. On failure appends the cause to `why`. */
    enum err (*read)(void *arg, const char *path, struct slice *out, struct buf *why);
    const char *(*host_name)(void *arg);
    struct slice mounts; /* the text of /proc/self/mountinfo; empty if unknown */
};

struct run_user {
    const char *name;
    const char *password;
};

enum run_volume { RUN_VOLUME_EMPTY, RUN_VOLUME_OF_KAFKA, RUN_VOLUME_OF_CRAFT };

struct run_plan {
    /* Of two lines with one name the last counts. A line's origin is its variable or file. */
    struct settings_lines settings;
    bool is_unconfigured;   /* neither a variable nor a file has given a setting */
    const char *cluster_id; /* NULL: not given */
    const char *log_level;  /* as the daemons' --log-level takes it */
    /* For empty log directories: options of kafka-storage format, and the first users of SCRAM. */
    bool skips_format;
    char **format_args; /* NULL at the end */
    struct run_user *users;
    size_t user_count;
    /* The settings are those of a broker on ZooKeeper, until rolling.h converts them. */
    bool is_rolling;
    enum run_volume volume; /* of a broker; set by that conversion */
    const char **notes;     /* for the operator; they contain no value of a variable */
    size_t note_count;
    const char *refusal; /* lines that say why the node must not start (unread.h), or NULL */
};

#endif
