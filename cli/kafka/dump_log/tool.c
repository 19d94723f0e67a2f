/* What the parts of kafka-dump-log share; see tool.h. */
#include "cli/kafka/dump_log/tool.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "base/text.h"

static void say(struct dump_log *dump, const char *fmt, va_list args)
{
    char text[1024];
    (void)vsnprintf(text, sizeof text, fmt, args);
    (void)cli_put(&dump->out);
    tool_say("%s", text);
}

void dump_log_say(struct dump_log *dump, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    say(dump, fmt, args);
    va_end(args);
}

void dump_log_fail(struct dump_log *dump, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    say(dump, fmt, args);
    cli_end(dump->cli, CLI_FAILED);
}

static struct slice file_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slice_str(slash == NULL ? path : slash + 1);
}

int64_t dump_log_base_offset(struct dump_log *dump)
{
    struct slice rest = file_name(dump->path);
    struct slice digits;
    int64_t offset;
    if (!text_item(&rest, '.', &digits) || !text_signed(digits, &offset)) {
        dump_log_fail(dump, "For input string: \"%.*s\"", SLICE_ARG(digits));
    }
    return offset;
}

const char *dump_log_absolute(struct dump_log *dump)
{
    struct arena *arena = &dump->cli->arena;
    char directory[4096];
    if (dump->path[0] == '/' || getcwd(directory, sizeof directory) == NULL) {
        return dump->path;
    }
    return arena_printf(arena, "%s/%s", directory, dump->path);
}

const char *dump_log_beside(struct dump_log *dump, const char *suffix)
{
    struct slice name = file_name(dump->path);
    struct slice rest = name;
    struct slice stem;
    (void)text_item(&rest, '.', &stem);
    return arena_printf(&dump->cli->arena, "%.*s%.*s%s",
                        (int)(name.data - (const uint8_t *)dump->path), dump->path, SLICE_ARG(stem),
                        suffix);
}
