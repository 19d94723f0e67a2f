/* craft topic alter: more partitions, other settings. */
#include <stdio.h>

#include "cli/client/admin/configs.h"
#include "cli/client/admin/topics.h"

enum { PARTITIONS_MAX = 1000000 };

struct alteration {
    struct parts brokers; /* of the new partitions; none: the cluster chooses */
    struct configs_changes configs;
};

static void read_options(struct cli *cli)
{
    struct alteration *a = cli->state = ARENA_NEW(&cli->arena, struct alteration);
    const char *assignment = cli_text(cli, "assignment");
    a->configs.resource =
        (struct configs_resource){METADATA_CONFIG_TOPIC, slice_str(cli->args.words[0])};
    for (const char **at = cli_texts(cli, "config"); *at != NULL; at++) {
        struct slice name;
        struct slice value;
        cli_require(cli, args_pair(*at, &name, &value), "--config takes NAME=VALUE, not \"%s\"",
                    *at);
        configs_add(&a->configs, name, value, &cli->arena);
    }
    for (const char **at = cli_texts(cli, "unset"); *at != NULL; at++) {
        configs_add(&a->configs, slice_str(*at), SLICE_NULL, &cli->arena);
    }
    bool grows = cli_has(cli, "partitions");
    cli_require(cli, assignment == NULL || grows,
                "--assignment says where the new partitions of --partitions live");
    cli_require(cli, grows || a->configs.count > 0, "give --partitions, --config or --unset");
    cli_need(cli,
             topics_read_assignment(slice_str(assignment), &cli->arena, &a->brokers, &cli->why));
}

static void alter(struct cli *cli)
{
    const struct alteration *a = cli->state;
    const char *name = cli->args.words[0];
    if (a->configs.count > 0) {
        configs_alter(cli, name, &a->configs);
    }
    if (cli_has(cli, "partitions")) {
        topics_grow(cli, slice_str(name), (int32_t)cli_number(cli, "partitions", 0),
                    a->brokers.count > 0 ? &a->brokers : NULL);
    }
    printf("changed %s\n", name);
}

static const struct args_option options[] = {
    ARGS_NUMBER("partitions", "N", 1, PARTITIONS_MAX,
                "the new partition count; it cannot decrease"),
    ARGS_TEXT("assignment", "A:B,C:D,…",
              "the brokers of each new partition, the preferred leader first"),
    ARGS_TEXT("config", "NAME=VALUE", "a setting; may be repeated"),
    ARGS_TEXT("unset", "NAME", "a setting to reset; may be repeated"),
    {0}};

const struct cli_verb cli_topic_alter = {
    .name = "topic alter",
    .words = "NAME",
    .uses = CLI_DESTROYS,
    .about = "Adds partitions to a topic or changes its settings",
    .more = "Adding partitions changes which partition a key maps to. To move replicas use `craft\n"
            "partition reassign`.",
    .examples =
        "craft topic alter clicks --partitions 24 {B}\n"
        "craft topic alter clicks --config retention.ms=86400000 --unset cleanup.policy {B}",
    .options = options,
    .check = read_options,
    .ask = alter,
};
