/* The tool `craft`: what every command is made of.
 *
 * A command is a page: a `struct cli_verb` that says all there is to say about it, and the function
 * that does it. From the description come the parsing of its arguments, --help, the completion of
 * shells, and its output as a table, JSON or TSV:
 *
 *     static void ask(struct cli *cli)
 *     {
 *         const struct wire_…_response *answer = ask_cluster(cli, NULL, …);
 *         TABLE_ROW(&cli->out, topic->name, topic->partitions_count);
 *     }
 *
 *     static const struct args_option options[] = {
 *         ARGS_NUMBER("partitions", "N", 1, 1000, "how many it must have; default: 1"), {0}};
 *     static const struct table_column columns[] = {
 *         {"NAME", "name", TABLE_TEXT}, {"PARTITIONS", "partitions", TABLE_NUMBER}, {0}};
 *     const struct cli_verb cli_topic_list = {
 *         .name = "topic list", .about = "Lists all topics", .examples = "craft topic list {B}",
 *         .options = options, .columns = columns, .ask = ask};
 *
 * and a word in the list of commands.h makes it known. The tools that Kafka users know
 * (kafka-topics, …) are described alike, in kafka/.
 *
 * A command that cannot go on says why and ends right there, with cli_fail() and the like, which do
 * not return: the process is over, and so memory and connections need nobody to free them. What
 * everything hangs on is the `struct cli`. Exit codes:
 *
 *     0  done
 *     1  failed, or a part of it failed; stderr says what
 *     2  the command line makes no sense; nothing was done
 *   130  ended by SIGINT, in good order; 143: by SIGTERM
 *
 * Tables are for people. Programs ask for `--format json` or `tsv`, whose fields stay. */
#ifndef CLI_FRAME_CLI_H
#define CLI_FRAME_CLI_H

#include <stdnoreturn.h>

#include "base/map.h"
#include "cli/frame/args.h"
#include "cli/frame/table.h"

enum cli_exit {
    CLI_OK = 0,
    CLI_FAILED = 1,
    CLI_USAGE = 2,
    CLI_INTERRUPTED = 130, /* 128 and the signal's number, as shells have it */
    CLI_TERMINATED = 143,
};

/* Options that many commands share. */
enum cli_uses {
    CLI_USES_FORMAT = 1,      /* --format; what has `columns` does */
    CLI_USES_CLUSTER = 2,     /* --bootstrap-server, --timeout; what has `ask` does */
    CLI_USES_CONTROLLERS = 4, /* --bootstrap-controller in its place */
    CLI_HAS_ONE_ROW = 8,      /* its JSON is an object, not a list of them */
    CLI_DESTROYS = 16,        /* it names its cluster first, unless the command line does */
    CLI_RUNS_BARE = 32, /* a Kafka tool that runs without arguments, instead of showing help */
};

enum { CLI_WORDS_ANY = 10000 };

struct cli;
struct client;
struct wire_metadata_response;

struct cli_verb {
    const char *name;  /* "topic create" */
    const char *words; /* what stands behind it, and so how much: "NAME [ID…]"; NULL: nothing */
    int words_min;     /* if that is not as `words` has it, both */
    int words_max;
    unsigned uses;     /* enum cli_uses, beyond what `columns` and `ask` say */
    const char *about; /* one sentence */
    const char *more;  /* lines of further explanation, or NULL */
    /* Lines, each a command; {B} stands for --bootstrap-server 127.0.0.1:9092, {C} for
     * --bootstrap-controller 127.0.0.1:10092. */
    const char *examples;
    const struct args_option *options;  /* its own, or NULL */
    const struct table_column *columns; /* of cli->out, {0} at the end; NULL: it prints itself */
    const char *repeats; /* of Kafka's tools: options with a value that may be given again */
    void (*check)(struct cli *cli); /* looks at the arguments before anything is done */
    void (*ask)(struct cli *cli);   /* with cli->client, on which it can call the cluster */
    void (*run)(struct cli *cli);   /* or without */
    /* How it says that the cluster refuses something; NULL: as craft does. See cli/client/ask.h. */
    void (*complain)(struct cli *cli, const char *about, enum err e, const char *text);
};

struct cli {
    const struct cli_verb *verb;
    const char *script; /* that called it and whose name complaints have; NULL: none */
    struct args args;
    enum table_format format;
    struct client *client; /* of cli/client/client.h; NULL: nobody is asked */
    struct slice
        message;  /* what the server said of its last error (cli/client/ask.h); null: nothing */
    int32_t node; /* who answered last */
    const struct wire_metadata_response
        *metadata;         /* of cli/client/cluster.h; NULL: not asked yet */
    struct map topics;     /* by name, of `metadata` */
    bool creates_topics;   /* asking for a topic creates it, if the brokers do so */
    bool reads_committed;  /* a log ends at its last stable offset (cli/client/cluster.h) */
    struct table out;      /* printed at the end, unless it failed and has no rows */
    bool is_checked;       /* the command line makes sense (cli/kafka/tool.h) */
    bool has_printed;      /* what had to be printed; `out` is not, then */
    bool has_failed;       /* a part of it; the exit code will say so */
    struct arena arena;    /* lives as long as the command */
    struct buf why;        /* where functions put the sentence that cli_refuse() prints */
    const char *temporary; /* a directory that is removed at the end; NULL: none */
    void *state;           /* of the command */
};

/* ---- what it says ---- */

/* "craft topic create: <text>" on stderr. */
void cli_say(const struct cli *cli, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* The same, and the exit code will be CLI_FAILED. Kafka's tools complain without their name. */
void cli_complain(struct cli *cli, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* The same, and that is the end of it. */
noreturn void cli_fail(struct cli *cli, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* cli_fail() with the sentence in cli->why. */
noreturn void cli_fail_why(struct cli *cli);

/* The same if there is an error. */
void cli_must(struct cli *cli, enum err e);

/* The command line makes no sense: cli_fail() with a hint to --help. */
noreturn void cli_misuse(struct cli *cli, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* cli_misuse() with the sentence in cli->why. */
noreturn void cli_refuse(struct cli *cli);

/* The same if there is an error. */
void cli_need(struct cli *cli, enum err e);

/* cli_misuse() unless `makes_sense`. */
void cli_require(struct cli *cli, bool makes_sense, const char *fmt, ...) PRINTF_LIKE(3, 4);

/* Prints the buffer and frees it. */
void cli_print(struct cli *cli, struct buf *out);

/* Prints the buffer now and empties it. False: nobody reads it any more, or the disk is full; the
 * complaint is printed. */
bool cli_put(struct buf *out);

/* Reports the errno of a write to stdout, unless the reader has left, as head does. */
void cli_complain_output(void);

/* Prints cli->out now, for a command that complains behind it. */
void cli_print_rows(struct cli *cli);

/* The end of the process: prints the rows that are not printed, removes the temporary directory. */
noreturn void cli_end(struct cli *cli, enum cli_exit code);

/* At the end of the program: what was printed may not have arrived. Returns `code`, or CLI_FAILED.
 */
int cli_flush(enum cli_exit code);

/* ---- what was given ---- */

static inline bool cli_has(const struct cli *cli, const char *option)
{
    return args_has(&cli->args, option);
}

/* The value of an option that takes one, or NULL. Of several the last one wins, with a warning. */
const char *cli_text(const struct cli *cli, const char *option);

/* An option that selects things accumulates: these return all its values. */

/* NULL at the end. */
const char **cli_texts(struct cli *cli, const char *option);

/* With the separator between them; NULL: the option is not given. */
const char *cli_joined(struct cli *cli, const char *option, const char *separator);

/* Distinct numbers that are not negative, such as ids of brokers; -1 at the end. */
const int32_t *cli_ids(struct cli *cli, const char *option);

/* The number of an option that is declared with ARGS_NUMBER; `usual` if it is not given. */
int64_t cli_number(const struct cli *cli, const char *name, int64_t usual);

/* The time that an option names, also as "1h" ago, in milliseconds since 1970; `usual` if it is not
 * given. */
int64_t cli_moment(struct cli *cli, const char *option, int64_t usual);

/* At most one of the options (NULL at the end) may be given. */
void cli_allow_one(struct cli *cli, const char *const *options);

/* The node that a word or option names by its id; `what` it is: "broker". */
int32_t cli_id(struct cli *cli, const char *what, const char *text);

/* The text of a file, in the arena. Errors: of store_fs_read_text(). */
enum err cli_read_file(struct cli *cli, const char *path, struct slice *out) MUST_USE;

/* Creates a directory and its parents, or ends the command. */
void cli_make_directory(struct cli *cli, const char *path);

#endif
