/* Quotas as kafka-configs has them; see quotas.h. */
#include "cli/kafka/configs/quotas.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "cli/kafka/tool.h"

/* As Java writes a double: "1048576.0", "1.5E7". */
static const char *java_double(struct arena *arena, double value)
{
    char digits[40];
    int precision = 0;
    do {
        snprintf(digits, sizeof digits, "%.*e", precision, value);
    } while (precision++ < 17 && fabs(strtod(digits, NULL) - value) > 0);
    if (value >= 1e-3 && value < 1e7) {
        int exponent = (int)strtol(strchr(digits, 'e') + 1, NULL, 10);
        int decimals = precision - 1 - exponent;
        return arena_printf(arena, "%.*f", decimals < 1 ? 1 : decimals, value);
    }
    char *e = strchr(digits, 'e');
    *e = '\0';
    return arena_printf(arena, "%s%sE%d", digits, strchr(digits, '.') == NULL ? ".0" : "",
                        (int)strtol(e + 1, NULL, 10));
}

static void put_part(struct buf *out, const QUOTA_ENTRY *entry, const char *type, const char *shown)
{
    bool found;
    struct slice name = quotas_part(entry, type, &found);
    if (!found) {
        return;
    }
    buf_put_str(out, out->len == 0 ? "" : ", ");
    if (slice_is_null(name)) {
        buf_printf(out, "the default %s", shown);
    } else {
        buf_printf(out, "%s '%.*s'", shown, SLICE_ARG(name));
    }
}

void configs_quotas_describe(struct cli *cli, const struct quota_query *query)
{
    const struct wire_describe_client_quotas_response *answer;
    ask_need(cli, NULL, quotas_list(cli, query, &answer));
    for (int32_t i = 0; i < answer->entries_count; i++) {
        const QUOTA_ENTRY *entry = &answer->entries[i];
        struct buf whom = {0};
        put_part(&whom, entry, "user", "user-principal");
        put_part(&whom, entry, "client-id", "client-id");
        put_part(&whom, entry, "ip", "ip");
        printf("Quota configs for %.*s are ", SLICE_ARG(buf_slice(&whom)));
        for (int32_t k = 0; k < entry->values_count; k++) {
            printf("%s%.*s=%s", k == 0 ? "" : ", ", SLICE_ARG(entry->values[k].key),
                   java_double(&cli->arena, entry->values[k].value));
        }
        puts("");
        buf_fini(&whom);
    }
}

static void add_change(struct cli *cli, struct quota_changes *changes, struct slice key,
                       double value)
{
    if (metadata_quota_key_parse(key) < 0) {
        cli_fail(cli, "Unknown Dynamic Configuration: Set(%.*s).", SLICE_ARG(key));
    }
    if (changes->count == QUOTA_CHANGES_MAX) {
        cli_fail(cli, "These are too many quotas.");
    }
    changes->items[changes->count++] = (struct quota_change){key, value};
}

void configs_quotas_alter(struct cli *cli, const struct metadata_quota_entity *entity,
                          const struct configs_changes *given)
{
    struct quota_changes changes = {.entity = *entity};
    for (int32_t i = 0; i < given->count; i++) {
        struct slice value = given->items[i].value;
        double number = 0; /* removes it */
        if (!slice_is_null(value)) {
            char *end;
            number = strtod(arena_str(&cli->arena, text_strip(value, " \t")), &end);
            if (*end != '\0' || !(number > 0)) {
                cli_fail(cli, "Cannot parse quota configuration value for %.*s: %.*s",
                         SLICE_ARG(given->items[i].name), SLICE_ARG(value));
            }
        }
        add_change(cli, &changes, given->items[i].name, number);
    }
    ask_need(cli, NULL, quotas_alter(cli, &changes));
}
