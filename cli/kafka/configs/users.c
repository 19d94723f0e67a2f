/* kafka-configs for users: their passwords for SCRAM, as Kafka's tool takes and tells them:
 *
 *     --alter --add-config 'SCRAM-SHA-512=[iterations=8192,password=secret]' */
#include <stdio.h>
#include <stdlib.h>

#include "base/system.h"
#include "cli/kafka/configs/tool.h"
#include "cli/client/admin/users.h"
#include "metadata/record/record.h"
#include "security/sasl/secret.h"

static int8_t mechanism_of(struct cli *cli, struct slice name)
{
    for (int8_t m = METADATA_SCRAM_SHA_256; m <= METADATA_SCRAM_SHA_512; m++) {
        if (slice_eq_str(name, users_mechanism(m))) {
            return m;
        }
    }
    cli_fail(cli, "%.*s: of users only SCRAM-SHA-256 and SCRAM-SHA-512 can be changed here",
             SLICE_ARG(name));
}

/* ---- alter ---- */

/* "[iterations=N,]password=…", in brackets or without. */
static struct slice read_value(struct cli *cli, struct slice value, int32_t *iterations)
{
    static const char first[] = "iterations=";
    static const char last[] = "password=";
    if (value.len > 1 && value.data[0] == '[' && value.data[value.len - 1] == ']') {
        value = slice_of(value.data + 1, value.len - 2);
    }
    *iterations = SCRAM_ITERATIONS_MIN;
    if (value.len > strlen(first) && memcmp(value.data, first, strlen(first)) == 0) {
        char *text = arena_str(&cli->arena, value);
        char *end;
        long said = strtol(text + strlen(first), &end, 10);
        *iterations = said == -1 ? SCRAM_ITERATIONS_MIN : (int32_t)said;
        size_t used = (size_t)(end - text) + (*end == ',');
        value = slice_of(value.data + used, value.len - used);
    }
    if (value.len <= strlen(last) || memcmp(value.data, last, strlen(last)) != 0) {
        cli_fail(cli, "Invalid credential property: it is [iterations=N,password=…]");
    }
    if (*iterations < SCRAM_ITERATIONS_MIN) {
        cli_fail(cli, "Iterations %d is less than the minimum %d", *iterations,
                 SCRAM_ITERATIONS_MIN);
    }
    return slice_of(value.data + strlen(last), value.len - strlen(last));
}

static void put(struct cli *cli, struct scram_user *user, struct slice password)
{
    uint8_t random[SASL_RANDOM_BYTES];
    system_random(random, sizeof random);
    const char *refusal = scram_user_set_password(user, password, random, &cli->arena);
    if (refusal != NULL) {
        cli_fail(cli, "%s", refusal);
    }
    users_put(cli, user);
    secret_wipe(user, sizeof *user);
}

/* Checks every change, and with `sends` makes it. */
static void alter(struct cli *cli, bool sends)
{
    const struct configs_tool *tool = cli->state;
    for (int32_t i = 0; i < tool->changes.count; i++) {
        int8_t mechanism = mechanism_of(cli, tool->changes.items[i].name);
        struct slice value = tool->changes.items[i].value;
        struct scram_user user = {.name = slice_str(tool->name),
                                  .mechanism = mechanism == METADATA_SCRAM_SHA_256
                                                   ? SASL_SCRAM_SHA_256
                                                   : SASL_SCRAM_SHA_512};
        struct slice password =
            slice_is_null(value) ? value : read_value(cli, value, &user.iterations);
        if (sends && slice_is_null(password)) {
            users_remove(cli, user.name, mechanism);
        } else if (sends) {
            put(cli, &user, password);
        }
    }
}

/* ---- describe ---- */

static void describe(struct cli *cli, const char *name)
{
    const struct wire_describe_user_scram_credentials_response *answer = users_ask(cli, name);
    for (int32_t i = 0; i < answer->results_count; i++) {
        if (answer->results[i].credential_infos_count == 0) {
            continue;
        }
        printf("SCRAM credential configs for user-principal '%.*s' are ",
               SLICE_ARG(answer->results[i].user));
        for (int32_t k = 0; k < answer->results[i].credential_infos_count; k++) {
            printf("%s%s=iterations=%" PRId32, k == 0 ? "" : ", ",
                   users_mechanism(answer->results[i].credential_infos[k].mechanism),
                   answer->results[i].credential_infos[k].iterations);
        }
        puts("");
    }
}

void configs_tool_users(struct cli *cli)
{
    const struct configs_tool *tool = cli->state;
    if (cli_has(cli, "describe")) {
        describe(cli, tool->name);
    } else if (tool->name == NULL || tool->name[0] == '\0') {
        cli_fail(cli, "a user has no default password: name one with --entity-name");
    } else {
        alter(cli, false);
        alter(cli, true);
        configs_tool_say_altered(tool);
    }
}
