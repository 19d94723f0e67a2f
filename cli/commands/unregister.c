/* craft broker unregister, craft quorum unregister: nodes that are gone for good. */
#include <stdio.h>

#include "cli/client/ask.h"

static void read_ids(struct cli *cli, const char *kind)
{
    int32_t *ids = cli->state = ARENA_ARRAY(&cli->arena, (size_t)cli->args.word_count + 1, int32_t);
    for (int i = 0; i < cli->args.word_count; i++) {
        ids[i] = cli_id(cli, kind, cli->args.words[i]);
    }
}

static void read_brokers(struct cli *cli)
{
    read_ids(cli, "broker");
}

static void read_controllers(struct cli *cli)
{
    read_ids(cli, "controller");
}

/* Both requests have nothing but an id. */
static void unregister_all(struct cli *cli, const char *kind, int16_t api)
{
    const int32_t *ids = cli->state;
    for (int i = 0; i < cli->args.word_count; i++) {
        struct wire_unregister_broker_request broker = {.broker_id = ids[i]};
        struct wire_unregister_controller_request controller = {.controller_id = ids[i]};
        const void *request =
            api == WIRE_API_UNREGISTER_BROKER ? (const void *)&broker : (const void *)&controller;
        const char *name = arena_printf(&cli->arena, "%s %" PRId32, kind, ids[i]);
        const void *answer;
        enum err e =
            ask_try(cli, name, &(struct client_call){ASK_ACTIVE, api, 0, request, 0}, &answer);
        if (e == ERR_NONE) {
            printf("unregistered %s\n", name);
        } else if (api == WIRE_API_UNREGISTER_CONTROLLER && e == ERR_UNSUPPORTED_VERSION &&
                   answer != NULL) {
            printf("%s stays registered: metadata.version is below 4.4-IV2. Once it is stopped, "
                   "it blocks nothing\n",
                   name);
        } else {
            ask_complain(cli, name, e);
        }
    }
}

static void unregister_brokers(struct cli *cli)
{
    unregister_all(cli, "broker", WIRE_API_UNREGISTER_BROKER);
}

static void unregister_controllers(struct cli *cli)
{
    unregister_all(cli, "controller", WIRE_API_UNREGISTER_CONTROLLER);
}

const struct cli_verb cli_broker_unregister = {
    .name = "broker unregister",
    .words = "ID…",
    .uses = CLI_USES_CONTROLLERS | CLI_DESTROYS,
    .about = "Unregisters decommissioned brokers",
    .more = "Stop the broker first, or it registers again. Its replicas stay assigned to it, so "
            "move them\n"
            "beforehand.",
    .examples = "craft broker unregister 4 {B}",
    .check = read_brokers,
    .ask = unregister_brokers,
};

const struct cli_verb cli_quorum_unregister = {
    .name = "quorum unregister",
    .words = "ID…",
    .uses = CLI_USES_CONTROLLERS | CLI_DESTROYS,
    .about = "Unregisters decommissioned controllers",
    .more = "Remove it from the voters first (craft quorum remove) and stop it, or it registers "
            "again.\n"
            "Below metadata.version 4.4-IV2 the registration stays, and the command says so and "
            "succeeds:\n"
            "a controller that neither votes nor runs limits no feature level.",
    .examples = "craft quorum unregister 3004 {B}",
    .check = read_controllers,
    .ask = unregister_controllers,
};
