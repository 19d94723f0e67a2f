/* craft quota: how much clients may do. */
#include <stdlib.h>

#include "cli/client/admin/quotas.h"

#define ABOUT_ENTITIES \
    "The entity is `user NAME`, `client ID`, both, or `ip ADDRESS`. `default` in place of a " \
    "name\n" \
    "matches all that have no quota of their own. A user's clients share its quota.\n" \
    "QUOTA is producer_byte_rate or consumer_byte_rate (bytes per second per broker),\n" \
    "request_percentage (of one thread), controller_mutation_rate or, for IP addresses,\n" \
    "connection_creation_rate."

/* "user alice client kcat": sets the parts; returns how many words it took. */
static int read_entity(struct cli *cli, struct metadata_quota_entity *out)
{
    const struct {
        const char *word;
        struct metadata_quota_part *part;
    } parts[] = {{"user", &out->user}, {"client", &out->client_id}, {"ip", &out->ip}};
    int at = 0;
    while (at < cli->args.word_count) {
        size_t i = 0;
        while (i < ARRAY_LEN(parts) && strcmp(cli->args.words[at], parts[i].word) != 0) {
            i++;
        }
        if (i == ARRAY_LEN(parts)) {
            break;
        }
        cli_require(cli, at + 1 < cli->args.word_count && !parts[i].part->is_set,
                    "%s needs one name", parts[i].word);
        const char *name = cli->args.words[at + 1];
        *parts[i].part = (struct metadata_quota_part){
            true, strcmp(name, "default") == 0 ? SLICE_NULL : slice_str(name)};
        at += 2;
    }
    return at;
}

static void read_changes(struct cli *cli, bool removes)
{
    struct quota_changes *changes = cli->state = ARENA_NEW(&cli->arena, struct quota_changes);
    int at = read_entity(cli, &changes->entity);
    cli_require(cli, at > 0, "whose quota? `user NAME`, `client ID` or `ip ADDRESS`");
    cli_require(cli, at < cli->args.word_count, "no quota is named");
    for (; at < cli->args.word_count; at++) {
        struct slice name = slice_str(cli->args.words[at]);
        struct slice value = SLICE_NULL;
        char *end = NULL;
        double number = 0;
        if (!removes) {
            cli_require(cli, args_pair(cli->args.words[at], &name, &value),
                        "invalid argument \"%s\": expected QUOTA=NUMBER", cli->args.words[at]);
            number = strtod((const char *)value.data, &end);
            cli_require(cli, value.len > 0 && *end == '\0' && number > 0,
                        "invalid quota \"%s\": expected a number above 0",
                        (const char *)value.data);
        }
        cli_require(cli, metadata_quota_key_parse(name) >= 0, "unknown quota \"%.*s\"",
                    SLICE_ARG(name));
        cli_require(cli, changes->count < QUOTA_CHANGES_MAX, "too many quotas");
        changes->items[changes->count++] = (struct quota_change){name, number};
    }
}

static void check_set(struct cli *cli)
{
    read_changes(cli, false);
}

static void check_unset(struct cli *cli)
{
    read_changes(cli, true);
}

static void alter(struct cli *cli)
{
    ask_need(cli, NULL, quotas_alter(cli, cli->state));
}

const struct cli_verb cli_quota_set = {
    .name = "quota set",
    .words = "WHOM QUOTA=NUMBER…",
    .words_min = 3,
    .words_max = CLI_WORDS_ANY,
    .about = "Sets client quotas; clients that exceed them are throttled",
    .more = ABOUT_ENTITIES,
    .examples = "craft quota set user alice producer_byte_rate=1048576 {B}\n"
                "craft quota set user default client default request_percentage=20 {B}",
    .check = check_set,
    .ask = alter,
};

const struct cli_verb cli_quota_unset = {
    .name = "quota unset",
    .words = "WHOM QUOTA…",
    .words_min = 3,
    .words_max = CLI_WORDS_ANY,
    .about = "Removes client quotas",
    .more = ABOUT_ENTITIES,
    .examples = "craft quota unset user alice producer_byte_rate {B}",
    .check = check_unset,
    .ask = alter,
};

/* ---- list ---- */

static void check_list(struct cli *cli)
{
    struct quota_query *query = cli->state = ARENA_NEW(&cli->arena, struct quota_query);
    int at = read_entity(cli, &query->entity);
    query->user_default = query->client_id_default = query->ip_default = true;
    cli_require(cli, at == cli->args.word_count, "\"%s\" is not `user NAME` or the like",
                at < cli->args.word_count ? cli->args.words[at] : "");
}

static const char *name_of(struct cli *cli, const QUOTA_ENTRY *entry, const char *type)
{
    bool found;
    struct slice name = quotas_part(entry, type, &found);
    return !found ? NULL : slice_is_null(name) ? "default" : arena_str(&cli->arena, name);
}

static void list(struct cli *cli)
{
    const struct wire_describe_client_quotas_response *answer;
    ask_need(cli, NULL, quotas_list(cli, cli->state, &answer));
    for (int32_t i = 0; i < answer->entries_count; i++) {
        const QUOTA_ENTRY *entry = &answer->entries[i];
        for (int32_t k = 0; k < entry->values_count; k++) {
            TABLE_ROW(&cli->out, name_of(cli, entry, "user"), name_of(cli, entry, "client-id"),
                      name_of(cli, entry, "ip"), entry->values[k].key,
                      arena_printf(&cli->arena, "%.15g", entry->values[k].value));
        }
    }
}

static const struct table_column columns[] = {
    {"USER", "user", TABLE_TEXT},   {"CLIENT", "clientId", TABLE_TEXT},
    {"ADDRESS", "ip", TABLE_TEXT},  {"QUOTA", "quota", TABLE_TEXT},
    {"VALUE", "value", TABLE_TEXT}, {0}};

const struct cli_verb cli_quota_list = {
    .name = "quota list",
    .words = "[WHOM]",
    .words_max = 4,
    .about = "Lists quotas, optionally for one user, client id or IP address",
    .examples = "craft quota list {B}\ncraft quota list user alice {B}",
    .columns = columns,
    .check = check_list,
    .ask = list,
};
