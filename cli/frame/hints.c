/* Names and hints in messages; see hints.h. */
#include "cli/frame/hints.h"

const char *const *hints_connection(struct cli *cli)
{
    const char *options[] = {cli_has(cli, "profile") ? "profile" : "bootstrap-server",
                             "command-config"};
    const char **words = ARENA_ARRAY(&cli->arena, 2 * ARRAY_LEN(options) + 1, const char *);
    size_t count = 0;
    for (size_t i = 0; i < ARRAY_LEN(options); i++) {
        if (cli_has(cli, options[i])) {
            words[count++] = arena_printf(&cli->arena, "--%s", options[i]);
            words[count++] = cli_text(cli, options[i]);
        }
    }
    return words;
}

const char *hints_text(struct cli *cli, struct hint hint)
{
    hint.connection = hints_connection(cli);
    return hint_text(&cli->arena, hint);
}

const char *hints_name(struct cli *cli, struct slice name)
{
    struct buf out = {0};
    table_put_escaped(&out, name);
    return arena_take_str(&cli->arena, &out);
}
