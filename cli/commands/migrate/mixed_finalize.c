/* craft migrate finalize for a cluster without ZooKeeper: its metadata are written as craft does,
 * which Apache Kafka cannot read, and its features are raised. */
#include <stdio.h>

#include "cli/client/admin/configs.h"
#include "cli/client/admin/features.h"
#include "cli/commands/migrate/mixed.h"
#include "health/exposure.h"
#include "metadata/record/format.h"
#include "metadata/metadata.h"

static void need_all(struct mixed *m)
{
    struct cli *cli = m->cli;
    for (size_t i = 0; i < m->cluster.count; i++) {
        const struct migrate_node *node = &m->cluster.nodes[i];
        const char *role = node->is_controller ? "controller" : "broker";
        if (node->maker != MIGRATE_CRAFT) {
            cli_complain(cli, "%s %" PRId32 " %s", role, node->id,
                         node->maker == MIGRATE_APACHE ? "is Apache Kafka's"
                         : node->is_away               ? "is away"
                                                       : "does not say who runs it");
        }
    }
    if (cli->has_failed) {
        cli_fail(cli,
                 "the way back is needed while not all nodes are craft's; nothing was "
                 "changed. See craft migrate plan %s",
                 m->servers);
    }
}

static void need_yes(struct cli *cli)
{
    char line[8] = "";
    if (cli_has(cli, "yes")) {
        return;
    }
    fputs("Apache Kafka cannot read this cluster's metadata afterwards: there is no way back.\n"
          "Type yes to go on: ",
          stdout);
    fflush(stdout);
    if (fgets(line, sizeof line, stdin) == NULL || strcmp(line, "yes\n") != 0) {
        cli_fail(cli, "nothing was changed");
    }
}

/* Our encoding needs a level of metadata.version that a cluster of Apache Kafka 3.9 may not have:
 * both are raised, or none. */
static void raise_encoding(const struct mixed *m)
{
    struct wire_update_features_request request;
    struct wire_update_features_request_feature_updates updates[] = {
        {.feature = slice_str(METADATA_ENCODING_FEATURE),
         .max_version_level = METADATA_ENCODING_OURS,
         .upgrade_type = FEATURES_UPGRADE},
        {.feature = slice_str(METADATA_VERSION_FEATURE),
         .max_version_level = METADATA_LEVEL_SECURITY,
         .upgrade_type = FEATURES_UPGRADE}};
    wire_init(&wire_msg_update_features_request, &request);
    request.feature_updates = updates;
    request.feature_updates_count = m->metadata_version < METADATA_LEVEL_SECURITY ? 2 : 1;
    ask_need(m->cli, "features", features_update(m->cli, &request));
}

/* A step that fails is named, since the way back has ended. */
static void raise_features(const struct mixed *m)
{
    struct cli *cli = m->cli;
    struct configs_key minimum = {METADATA_CONFIG_BROKER, "", HEALTH_MIN_ISR};
    enum err e = features_raise_all(cli);
    if (e != ERR_NONE) {
        ask_complain(cli, "features", e);
        cli_fail(cli, MIXED_NOT_RAISED "%s", m->servers);
    }
    puts("The features are raised.");
    if (m->removes_minimum &&
        (e = configs_change(cli, minimum, METADATA_CONFIG_DELETE, SLICE_NULL)) != ERR_NONE) {
        ask_complain(cli, HEALTH_MIN_ISR, e);
        cli_fail(cli, "to remove it, run: craft config unset defaults " HEALTH_MIN_ISR " %s",
                 m->servers);
    }
}

void mixed_finalize(struct cli *cli)
{
    struct mixed m;
    struct buf out = {0};
    mixed_ask(cli, MIXED_IGNORE_ALL, &m);
    if (m.has_defaults) {
        cli_say(cli, "this cluster is craft's already");
        mixed_end(&m);
        return;
    }
    mixed_foresee(&m);
    health_outlook_print(&m.outlook, &out);
    cli_print(cli, &out);
    need_all(&m);
    if (cli_has(cli, "dry-run")) {
        puts("Nothing was changed.");
    } else {
        need_yes(cli);
        client_restart_clock(cli);
        raise_encoding(&m);
        puts("There is no way back any more.");
        raise_features(&m);
    }
    health_exposure_print(&m.exposed, &out);
    cli_print(cli, &out);
    mixed_end(&m);
}
