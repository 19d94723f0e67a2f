/* The text of --help; see help.h. */
#include "cli/frame/help.h"

#include "base/spelling.h"
#include "base/text.h"
#include "cli/commands/commands.h"

enum { COMMAND_WIDTH = 31, OPTION_WIDTH = 34 };

/* How many columns the text takes that are not one byte each. */
static int extra_bytes(const char *text)
{
    int extra = 0;
    for (; *text != '\0'; text++) {
        extra += ((unsigned char)*text & 0xc0) == 0x80;
    }
    return extra;
}

static void print_line(FILE *out, const struct cli_verb *verb)
{
    char command[128];
    snprintf(command, sizeof command, "%s%s%s", verb->name, verb->words == NULL ? "" : " ",
             verb->words == NULL ? "" : verb->words);
    fprintf(out, "  %-*s  %s\n", COMMAND_WIDTH + extra_bytes(command), command, verb->about);
}

/* By the first word of a command. The last section takes the rest. */
static const struct {
    const char *heading;
    const char *nouns;
} sections[] = {
    {"Run a node or a local cluster", "dev run format cluster"},
    {"Topics and records", "topic records produce consume"},
    {"Groups and transactions", "group txn"},
    {"Health", "ready doctor may-stop top"},
    {"Controllers, brokers and replicas", "quorum broker rebalance partition"},
    {"Settings and upgrades", "config feature upgrade"},
    {"Security and quotas", "secure user token acl quota"},
    {"Backup and restore", "restore archive"},
    {"Mirrors of other clusters", "mirror"},
    {"Migration from Apache Kafka", "migrate"},
    {"Inspection and repair", "metadata log set-aside api-versions"},
    {"This tool", ""},
};

/* Empty if the name has fewer words. */
static struct slice word_at(const struct cli_verb *verb, int index)
{
    struct slice rest = slice_str(verb->name);
    struct slice word;
    while (text_item(&rest, ' ', &word)) {
        if (index-- == 0) {
            return word;
        }
    }
    return slice_str("");
}

static size_t section_of(const struct cli_verb *verb)
{
    for (size_t i = 0; i < ARRAY_LEN(sections); i++) {
        struct slice rest = slice_str(sections[i].nouns);
        struct slice noun;
        while (text_item(&rest, ' ', &noun)) {
            if (slice_cmp(noun, word_at(verb, 0)) == 0) {
                return i;
            }
        }
    }
    return ARRAY_LEN(sections) - 1;
}

struct slice help_nearest_word(char **argv, int known)
{
    struct slice typed = slice_str(argv[known]);
    struct slice best = SLICE_NULL;
    size_t least = typed.len < 4 ? 2 : 3; /* two swapped letters count as two errors */
    for (const struct cli_verb *const *at = commands; *at != NULL; at++) {
        struct slice word = word_at(*at, known);
        size_t distance = spelling_distance(typed, word);
        if (word.len > 0 && distance < least && commands_begins(*at, argv, known)) {
            least = distance;
            best = word;
        }
    }
    return best;
}

void help_print_all(FILE *out)
{
    fputs("usage: craft COMMAND [OPTIONS]\n", out);
    for (size_t i = 0; i < ARRAY_LEN(sections); i++) {
        fprintf(out, "\n%s:\n", sections[i].heading);
        for (const struct cli_verb *const *at = commands; *at != NULL; at++) {
            if (section_of(*at) == i) {
                print_line(out, *at);
            }
        }
    }
    fputs("\n`craft COMMAND --help` shows options and examples. Exit codes: 0 success, 1 failure,\n"
          "2 usage error. `craft --version` prints the version.\n",
          out);
}

void help_print_some(FILE *out, char **argv, int count)
{
    struct buf path = {0};
    for (int i = 0; i < count; i++) {
        buf_printf(&path, "%s%s", i == 0 ? "" : " ", argv[i]);
    }
    struct slice text = buf_slice(&path);
    fprintf(out, "usage: craft %.*s COMMAND [OPTIONS]\n\n", SLICE_ARG(text));
    for (const struct cli_verb *const *at = commands; *at != NULL; at++) {
        if (commands_begins(*at, argv, count)) {
            print_line(out, *at);
        }
    }
    fprintf(out, "\n`craft %.*s COMMAND --help` shows options and examples.\n", SLICE_ARG(text));
    buf_fini(&path);
}

static void print_option(FILE *out, const struct args_option *option)
{
    char head[128];
    const char *second = strchr(option->name, ',');
    const char *dashes = second == NULL ? "" : strlen(second) > 2 ? ", --" : ", -";
    snprintf(head, sizeof head, "--%.*s%s%s%s%s", SLICE_ARG(args_name(option)), dashes,
             second == NULL ? "" : second + 1, option->value == NULL ? "" : " ",
             option->value == NULL ? "" : option->value);
    int width = OPTION_WIDTH + extra_bytes(head);
    bool is_first = strlen(head) <= (size_t)width; /* else the text begins below */
    fprintf(out, "  %-*s%s", width, head, is_first ? " " : "\n");
    struct slice rest = slice_str(option->help);
    struct slice line;
    while (text_item(&rest, '\n', &line)) {
        fprintf(out, "%*s%.*s\n", is_first ? 0 : OPTION_WIDTH + 3, "", SLICE_ARG(line));
        is_first = false;
    }
}

static void print_options(FILE *out, const struct args_option *const *tables)
{
    fputs("\nOptions:\n", out);
    for (; *tables != NULL; tables++) {
        for (const struct args_option *row = *tables; row->name != NULL; row++) {
            print_option(out, row);
        }
    }
}

static void print_usage(FILE *out, const char *program, const struct cli_verb *verb)
{
    fprintf(out, "usage: %s%s%s%s [OPTIONS]\n\n%s.\n", program, verb->name,
            verb->words == NULL ? "" : " ", verb->words == NULL ? "" : verb->words, verb->about);
}

void help_print_tool(FILE *out, const struct cli_verb *tool,
                     const struct args_option *const *tables)
{
    print_usage(out, "", tool);
    print_options(out, tables);
}

/* {B} and {C} are the servers of all examples. */
static void print_examples(FILE *out, const char *text)
{
    fputs("\nExamples:\n  ", out);
    for (; *text != '\0'; text++) {
        bool is_server = text[0] == '{' && (text[1] == 'B' || text[1] == 'C') && text[2] == '}';
        if (is_server) {
            fputs(text[1] == 'B' ? "--bootstrap-server 127.0.0.1:9092"
                                 : "--bootstrap-controller 127.0.0.1:10092",
                  out);
            text += 2;
        } else {
            fputs((char[]){*text, '\0'}, out);
            fputs(*text == '\n' ? "  " : "", out);
        }
    }
    fputs("\n", out);
}

void help_print_verb(FILE *out, const struct cli_verb *verb,
                     const struct args_option *const *tables)
{
    print_usage(out, "craft ", verb);
    if (verb->more != NULL) {
        fprintf(out, "%s\n", verb->more);
    }
    print_options(out, tables);
    print_examples(out, verb->examples);
}
