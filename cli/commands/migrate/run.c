/* craft migrate run: the cutover, on each broker's machine. migrate/protocol/ has the protocol. */
#include "cli/commands/migrate/access.h"
#include "cli/commands/migrate/drive.h"
#include "cli/commands/migrate/machine.h"

static void run_run(struct cli *cli)
{
    struct migration *m = ARENA_NEW(&cli->arena, struct migration);
    cli_require(cli, args_times(&cli->args, "broker") == 1,
                "give --broker once, with the server.properties of this machine's broker");
    cli_require(cli, !cli_has(cli, "tree"), "--tree: a saved tree cannot be cut over");
    migration_join(cli, m);
    migration_read_brokers(m);
    migration_connect(m);
    migration_read(m);
    drive_machine(m, MIGRATE_COMMAND_RUN);
    migration_end(m);
}

static const struct args_option options[] = {MIGRATION_SOURCE_OPTIONS,
                                             MACHINE_OPTIONS,
                                             MIGRATION_IGNORE_OPTION,
                                             MIGRATION_TIMEOUT_OPTION,
                                             {0}};

const struct cli_verb cli_migrate_run = {
    .name = "migrate run",
    .about = "Replaces Apache Kafka by craft on this machine, together with all other machines",
    .more = "Run it on each broker's machine; the controllers must be waiting. When all machines "
            "are\nready, Apache Kafka is stopped, ZooKeeper is copied to the controllers, and "
            "craft starts on\nthe same log directories. If a machine fails before that, all go "
            "back to Apache Kafka.\n\nIf it was interrupted, run it again.",
    .examples = "craft migrate run --broker /etc/kafka/server.properties\n"
                "craft migrate run --broker /etc/kafka/server.properties --kafka-unit "
                "confluent-kafka",
    .options = options,
    .run = run_run,
};
