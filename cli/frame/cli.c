/* What commands say: complaints on stderr, results on stdout. See cli.h. */
#include "cli/frame/cli.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/system.h"
#include "base/text.h"
#include "cli/frame/times.h"
#include "store/fs/fs.h"

enum { FILE_BYTES_MAX = 256 << 20 };

/* Such a time is rather in seconds, or a date like 20280101, than in milliseconds. */
#define DOUBTFUL_MS_MIN INT64_C(10000000)
#define DOUBTFUL_MS_MAX INT64_C(100000000000)

/* ---- complaints ---- */

static bool is_of_kafka(const struct cli *cli)
{
    return cli->args.style == ARGS_KAFKA;
}

/* The command as it was called. */
static void put_name(const struct cli *cli)
{
    if (cli->script != NULL) {
        fputs(cli->script, stderr);
    } else {
        fprintf(stderr, "%s%s", is_of_kafka(cli) ? "" : "craft ", cli->verb->name);
    }
}

static void say(const struct cli *cli, bool with_name, const char *fmt, va_list args)
{
    if (with_name) {
        put_name(cli);
        fputs(": ", stderr);
    }
    va_list again;
    va_copy(again, args);
    size_t len = (size_t)max_i64(vsnprintf(NULL, 0, fmt, again), 0);
    va_end(again);
    struct buf text = {0};
    (void)vsnprintf((char *)buf_room(&text, len + 1), len + 1, fmt, args);
    struct buf line = {0};
    for (size_t i = 0; i < len; i++) { /* it may quote what a client has chosen */
        uint8_t c = text.data[i];
        bool is_control = (c < 0x20 && c != '\n' && c != '\t') || c == 0x7f;
        buf_printf(&line, is_control ? "\\x%02x" : "%c", c);
    }
    fprintf(stderr, "%.*s\n", SLICE_ARG(buf_slice(&line)));
    buf_fini(&line);
    buf_fini(&text);
}

void cli_say(const struct cli *cli, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    say(cli, true, fmt, args);
    va_end(args);
}

static void complain(struct cli *cli, const char *fmt, va_list args)
{
    if (is_of_kafka(cli)) {
        fflush(stdout); /* what was printed before stands before */
    }
    say(cli, !is_of_kafka(cli), fmt, args);
    cli->has_failed = true;
}

void cli_complain(struct cli *cli, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    complain(cli, fmt, args);
    va_end(args);
}

void cli_fail(struct cli *cli, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    complain(cli, fmt, args);
    cli_end(cli, CLI_FAILED);
}

void cli_fail_why(struct cli *cli)
{
    cli_fail(cli, "%.*s", SLICE_ARG(buf_slice(&cli->why)));
}

void cli_must(struct cli *cli, enum err e)
{
    if (e != ERR_NONE) {
        cli_fail_why(cli);
    }
}

static noreturn void misuse(struct cli *cli, const char *fmt, va_list args)
{
    complain(cli, fmt, args);
    fputs("See ", stderr);
    put_name(cli);
    fputs(" --help.\n", stderr);
    cli_end(cli, is_of_kafka(cli) || cli->script != NULL ? CLI_FAILED : CLI_USAGE);
}

void cli_misuse(struct cli *cli, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    misuse(cli, fmt, args);
}

void cli_refuse(struct cli *cli)
{
    cli_misuse(cli, "%.*s", SLICE_ARG(buf_slice(&cli->why)));
}

void cli_need(struct cli *cli, enum err e)
{
    if (e != ERR_NONE) {
        cli_refuse(cli);
    }
}

void cli_require(struct cli *cli, bool makes_sense, const char *fmt, ...)
{
    if (!makes_sense) {
        va_list args;
        va_start(args, fmt);
        misuse(cli, fmt, args);
    }
}

/* ---- results ---- */

void cli_complain_output(void)
{
    if (errno != EPIPE) {
        fprintf(stderr, "craft: the output could not be written: %s\n", strerror(errno));
    }
}

bool cli_put(struct buf *out)
{
    struct slice text = buf_slice(out);
    bool is_written = fwrite(text.data, 1, text.len, stdout) == text.len && fflush(stdout) == 0;
    if (!is_written) {
        cli_complain_output();
    }
    buf_reset(out);
    return is_written;
}

void cli_print(struct cli *cli, struct buf *out)
{
    cli->has_failed = !cli_put(out) || cli->has_failed;
    buf_fini(out);
}

void cli_print_rows(struct cli *cli)
{
    struct buf out = {0};
    if (cli->format == TABLE_JSON && (cli->verb->uses & CLI_HAS_ONE_ROW) != 0) {
        table_print_json(table_json_row(&cli->out), &out);
    } else {
        table_print(&cli->out, cli->format, &out);
    }
    cli->has_printed = true;
    cli_print(cli, &out);
}

int cli_flush(enum cli_exit code)
{
    bool was_told = ferror(stdout) != 0;
    if (fflush(stdout) != 0 && !was_told) {
        cli_complain_output();
    }
    return ferror(stdout) != 0 && code == CLI_OK ? CLI_FAILED : (int)code;
}

/* In test builds, appends the options that were given and never read to the file that
 * CRAFT_UNREAD_OPTIONS names (tests/harness/unread.py). */
static void report_unread(const struct cli *cli)
{
#ifdef CRAFT_VERIFY
    const char *path = getenv("CRAFT_UNREAD_OPTIONS");
    for (int i = 0; path != NULL && i < cli->args.given_count && !cli_has(cli, "help"); i++) {
        FILE *file = cli->args.given[i].is_read ? NULL : fopen(path, "ae");
        if (file != NULL) {
            fprintf(file, "%s --%.*s\n", cli->verb->name,
                    SLICE_ARG(args_name(cli->args.given[i].option)));
            (void)fclose(file);
        }
    }
#else
    (void)cli;
#endif
}

void cli_end(struct cli *cli, enum cli_exit code)
{
    bool is_good = code == CLI_OK && !cli->has_failed;
    if (cli->out.columns != NULL && !cli->has_printed && (is_good || cli->out.count > 0)) {
        cli_print_rows(cli);
    }
    if (is_good) {
        report_unread(cli);
    }
    if (cli->temporary != NULL) {
        (void)!store_fs_remove_tree(store_fs_posix(), cli->temporary);
    }
    exit(cli_flush(code == CLI_OK && cli->has_failed ? CLI_FAILED : code));
}

/* ---- what was given ---- */

const char *cli_text(const struct cli *cli, const char *option)
{
    bool drops_one = false;
    const struct args_given *last = NULL;
    for (int i = cli->args.given_count; i-- > 0;) {
        const struct args_given *given = &cli->args.given[i];
        if (slice_eq_str(args_name(given->option), option)) {
            last = last == NULL ? given : last;
            drops_one |= !given->is_read && strcmp(given->value, last->value) != 0;
        }
    }
    if (drops_one) {
        cli_say(cli, "--%s is given more than once; only the last value counts", option);
    }
    return args_text(&cli->args, option);
}

const char **cli_texts(struct cli *cli, const char *option)
{
    int count = args_times(&cli->args, option);
    const char **texts = ARENA_ARRAY(&cli->arena, (size_t)count + 1, const char *);
    int at = 0;
    for (int i = 0; i < count; i++) {
        texts[i] = args_next(&cli->args, option, &at);
    }
    return texts;
}

const char *cli_joined(struct cli *cli, const char *option, const char *separator)
{
    const char *all = NULL;
    for (const char **at = cli_texts(cli, option); *at != NULL; at++) {
        all = all == NULL ? *at : arena_printf(&cli->arena, "%s%s%s", all, separator, *at);
    }
    return all;
}

const int32_t *cli_ids(struct cli *cli, const char *option)
{
    int32_t *ids = ARENA_ARRAY(&cli->arena, (size_t)cli->args.given_count + 1, int32_t);
    int count = 0;
    for (const char **at = cli_texts(cli, option); *at != NULL; at++) {
        int first = 0;
        ids[count] = cli_id(cli, option, *at);
        while (ids[first] != ids[count]) {
            first++;
        }
        count += first == count;
    }
    ids[count] = -1;
    return ids;
}

int64_t cli_number(const struct cli *cli, const char *name, int64_t usual)
{
    const char *text = cli_text(cli, name);
    bool is_number = text == NULL || text_signed(slice_str(text), &usual);
    ASSERT(is_number); /* args_check_numbers() */
    return usual;
}

int64_t cli_moment(struct cli *cli, const char *option, int64_t usual)
{
    const char *text = cli_text(cli, option);
    if (text == NULL) {
        return usual;
    }
    cli_require(
        cli, times_parse_moment(slice_str(text), system_wall_ms(), &usual),
        "--%s is e.g. 2026-11-21T14:50:17 (UTC), 1h (ago), or milliseconds since 1970, not \"%s\"",
        option, text);
    if (text_signed(slice_str(text), &(int64_t){0}) && usual >= DOUBTFUL_MS_MIN &&
        usual < DOUBTFUL_MS_MAX) {
        char date[TIMES_DATE_BYTES];
        times_put_date(usual, date);
        cli_say(cli, "--%s counts milliseconds, so %s is %s", option, text, date);
    }
    return usual;
}

void cli_allow_one(struct cli *cli, const char *const *options)
{
    const char *first = NULL;
    for (; *options != NULL; options++) {
        cli_require(cli, first == NULL || !cli_has(cli, *options), "give --%s or --%s, not both",
                    first, *options);
        first = cli_has(cli, *options) ? *options : first;
    }
}

int32_t cli_id(struct cli *cli, const char *what, const char *text)
{
    int64_t id;
    cli_require(cli, text_signed(slice_str(text), &id) && id >= 0 && id <= INT32_MAX,
                "a %s is named by its id, not \"%s\"", what, text);
    return (int32_t)id;
}

enum err cli_read_file(struct cli *cli, const char *path, struct slice *out)
{
    struct buf text = {0};
    enum err e = store_fs_read_text(store_fs_posix(), path, FILE_BYTES_MAX, &text);
    *out = arena_take(&cli->arena, &text);
    return e;
}

void cli_make_directory(struct cli *cli, const char *path)
{
    const struct store_fs *fs = store_fs_posix();
    enum err e = store_fs_mkdir(fs, path);
    const char *slash = strrchr(path, '/');
    if (e == ERR_NOT_FOUND && slash != NULL) {
        cli_make_directory(cli, arena_str(&cli->arena, slice_of(path, (size_t)(slash - path))));
        e = store_fs_mkdir(fs, path);
    }
    if (e != ERR_NONE && e != ERR_EXISTS) {
        cli_fail(cli, "%s cannot be created: %s", path, strerror(errno));
    }
}
