/* kafka-configs --alter; see alter.h. */
#include "cli/kafka/configs/alter.h"

#include <stdio.h>

#include "base/text.h"
#include "cli/kafka/configs/tool.h"
#include "cli/kafka/properties.h"
#include "store/fs/cause.h"

struct changes {
    struct cli *cli;
    struct configs_changes all;
};

/* The value that a setting is given last counts. */
static void set_change(struct changes *changes, struct slice name, struct slice value)
{
    for (int32_t i = 0; i < changes->all.count; i++) {
        if (slice_eq(changes->all.items[i].name, name)) {
            changes->all.items[i].value = value;
            return;
        }
    }
    configs_add(&changes->all, name, value, &changes->cli->arena);
}

/* "k=v", "k=[a,b]": the brackets go, but a password keeps every character. */
static bool read_pair(struct changes *changes, struct slice pair)
{
    struct slice name;
    struct slice given;
    if (!text_split(pair, '=', &name, &given)) {
        return false;
    }
    name = text_strip(name, " \t");
    if (configs_tool_is_credential(name)) {
        set_change(changes, name, text_strip(given, " \t"));
        return true;
    }
    struct buf value = {0};
    bool in_brackets = false;
    bool is_good = true;
    for (const uint8_t *at = given.data; at < pair.data + pair.len; at++) {
        in_brackets = *at == '[' ? true : *at == ']' ? false : in_brackets;
        is_good = is_good && (*at != '=' || in_brackets);
        buf_put(&value, at, strchr("[]", *at) == NULL ? 1 : 0);
    }
    if (is_good) {
        set_change(changes, name,
                   text_strip(arena_dup(&changes->cli->arena, buf_slice(&value)), " \t"));
    }
    buf_fini(&value);
    return is_good;
}

/* "k1=v1,k2=[a,b]": commas in brackets do not separate; those at the end do not count. */
static bool read_added(struct changes *changes, struct slice text)
{
    while (text.len > 1 && text.data[text.len - 1] == ',') {
        text.len--;
    }
    bool in_brackets = false;
    size_t start = 0;
    for (size_t i = 0; i <= text.len; i++) {
        uint8_t c = i < text.len ? text.data[i] : ',';
        in_brackets = c == '[' ? true : c == ']' ? false : in_brackets;
        if (c != ',' || (in_brackets && i < text.len)) {
            continue;
        }
        if (!read_pair(changes, slice_of(text.data + start, i - start))) {
            return false;
        }
        start = i + 1;
    }
    return true;
}

static bool is_good_name(struct slice name)
{
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.data[i];
        bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
        if (!is_letter && strchr("._-", c) == NULL) {
            return false;
        }
    }
    return true;
}

static void read_changes(struct changes *changes)
{
    struct cli *cli = changes->cli;
    const char *added = cli_text(cli, "add-config");
    const char *path = cli_text(cli, "add-config-file");
    struct properties file = {.cli = cli};
    struct slice text;
    enum err e = path == NULL ? ERR_NONE : cli_read_file(cli, path, &text);
    if (e != ERR_NONE) {
        cli_fail(cli, "%s cannot be read: %s", path, store_cause(e));
    }
    properties_add_file(&file, "add-config-file");
    for (size_t i = 0; i < file.lines.count; i++) {
        set_change(changes, slice_str(file.lines.items[i].name),
                   slice_str(file.lines.items[i].value));
    }
    if (added != NULL && !read_added(changes, slice_str(added))) {
        cli_fail(cli, "Invalid entity config: all configs to be added must be "
                      "in the format \"key=val\" or  \"key=[val1,val2]\" to group values which "
                      "contain commas.");
    }
    for (int32_t i = 0; i < changes->all.count; i++) {
        if (!is_good_name(changes->all.items[i].name)) {
            cli_fail(cli, "Invalid character found for config key: %.*s",
                     SLICE_ARG(changes->all.items[i].name));
        }
    }
}

/* Whether it was set is not asked: the broker that would say so may be down (KAFKA-20506). */
static void read_deleted(struct changes *changes)
{
    struct cli *cli = changes->cli;
    for (const char **at = cli_texts(cli, "delete-config"); *at != NULL; at++) {
        struct slice rest = slice_str(*at);
        struct slice name;
        while (text_item(&rest, ',', &name)) {
            configs_add(&changes->all, text_strip(name, " \t"), SLICE_NULL, &cli->arena);
        }
    }
}

void configs_tool_read_changes(struct cli *cli)
{
    struct configs_tool *tool = cli->state;
    struct changes changes = {cli, {.resource = {tool->kind->type, slice_str(tool->name)}}};
    read_changes(&changes);
    read_deleted(&changes);
    tool->changes = changes.all;
}
