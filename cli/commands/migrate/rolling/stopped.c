/* A stopped broker cannot report the records that it holds (broker/replica/log/conflict.h). So its
 * checkpoints are compared with the leaders' epochs; see rolling.h. */
#include "base/map.h"
#include "cli/client/admin/election.h"
#include "cli/client/client.h"
#include "cli/commands/migrate/rolling/rolling.h"
#include "cli/commands/migrate/running.h"
#include "metadata/record/loss.h"
#include "store/dir/epochs.h"
#include "store/store.h"

enum { CALL_MS = 10000 };

struct comparison {
    struct machine *machine;
    const struct metadata_image *image;
    const char *listener;
    const char *dir;
    struct map recovery_points; /* of int64_t, by the path of a log */
    struct buf held;            /* a line for each log */
};

static const char *path_of(const struct comparison *c, struct slice topic, int32_t index)
{
    return arena_printf(&c->machine->cli->arena, "%s/%.*s-%" PRId32, c->dir, SLICE_ARG(topic),
                        index);
}

static void note_recovery_point(void *arg, struct slice topic, int32_t index, int64_t offset)
{
    struct comparison *c = arg;
    int64_t *kept = ARENA_NEW(&c->machine->cli->arena, int64_t);
    *kept = offset;
    (void)map_put(&c->recovery_points, slice_str(path_of(c, topic, index)), kept);
}

/* Of the last record below `end`; -1: there is none. */
static int32_t last_epoch(const char *path, int64_t end)
{
    struct epochs epochs = {0};
    int32_t epoch = -1;
    if (epochs_read(&epochs, store_fs_posix(), path) == ERR_NONE) {
        epochs_cut_end(&epochs, end);
        epoch = epochs.count == 0 ? -1 : epochs.at[epochs.count - 1].epoch;
    }
    epochs_fini(&epochs);
    return epoch;
}

static bool is_loss_accepted(const struct metadata_partition *p, int32_t epoch)
{
    struct metadata_partition_record state = metadata_partition_unpack(p);
    enum metadata_loss_kind kind = metadata_loss_of(&state).kind;
    return state.loss_epoch > epoch &&
           (kind == LOSS_UNCLEAN || kind == LOSS_FORCED || kind == LOSS_ACCEPTED);
}

/* Where that epoch ends in the leader's log; -1: it does not know the epoch. */
static int64_t query_epoch_end(const struct comparison *c, int32_t leader, struct slice topic,
                               int32_t index, int32_t epoch)
{
    struct cli *cli = c->machine->cli;
    struct election_epoch query = {topic, index, leader, -1, epoch, -1};
    enum err e;
    client_restart_clock(cli);
    do {
        e = election_epoch_end(cli, &query);
        if (e == ERR_NONE) {
            return query.end_offset;
        }
    } while (client_retry(cli, e));
    cli_fail(cli,
             "%s cannot be compared with its leader, broker %" PRId32 ": %s. Run this again, or "
             "with --ignore held-records",
             path_of(c, topic, index), leader, err_text(e));
}

static void compare_log(void *arg, struct slice name, int32_t index, int64_t high_watermark)
{
    struct comparison *c = arg;
    const char *path = path_of(c, name, index);
    const struct metadata_topic *topic = metadata_topic_by_name(c->image, name);
    const struct metadata_partition *p = topic == NULL ? NULL : metadata_partition(topic, index);
    const int64_t *recovery_point = map_get(&c->recovery_points, slice_str(path));
    struct uuid id;
    if (p == NULL || recovery_point == NULL || p->leader < 0 || p->leader == c->machine->id ||
        !metadata_ids_contain(metadata_replicas(p), c->machine->id) ||
        store_partition_meta_read(store_fs_posix(), path, &id, NULL) != ERR_NONE ||
        !uuid_eq(id, topic->id)) {
        return;
    }
    /* After a crash the file of epochs is complete only up to the recovery point. */
    int64_t committed = min_i64(high_watermark, *recovery_point);
    int32_t epoch = last_epoch(path, committed);
    if (epoch >= 0 && !is_loss_accepted(p, epoch)) {
        int64_t end = query_epoch_end(c, p->leader, name, index, epoch);
        if (end >= 0 && end < committed) {
            buf_printf(&c->held, "\n  %s", path);
        }
    }
}

static void read_checkpoint(struct comparison *c, const char *name, store_checkpoint_fn *each)
{
    struct cli *cli = c->machine->cli;
    struct store_error problem = {""};
    if (store_checkpoint_read(store_fs_posix(), arena_printf(&cli->arena, "%s/%s", c->dir, name),
                              each, c, &problem) != ERR_NONE) {
        cli_say(cli, "%s", problem.text);
    }
}

/* Sets cli->client, unless no broker has that listener. */
static void open_brokers(const struct comparison *c, const struct net_security *security)
{
    struct cli *cli = c->machine->cli;
    struct metadata_iter it = metadata_brokers(c->image);
    cli->client = NULL;
    for (const struct metadata_broker *b; (b = metadata_broker_next(&it)) != NULL;) {
        const struct metadata_endpoint *at =
            metadata_endpoint_find(b->endpoints, slice_str(c->listener));
        if (at == NULL) {
            continue;
        }
        if (cli->client == NULL) {
            client_open(cli, &(struct client_options){
                                 .servers = client_address(&cli->arena, at->host, at->port),
                                 .name = "broker",
                                 .timeout_ms = CALL_MS,
                                 .security = security});
        }
        client_set_node(cli, b->id, at->host, at->port);
    }
}

void rolling_need_records_on_leaders(struct machine *machine, const struct metadata_image *image)
{
    struct cli *cli = machine->cli;
    struct client *of_quorum = cli->client;
    struct remote_security security;
    cli_need(cli, running_security(machine->m, &machine->m->brokers[0], &security, &cli->why));
    struct comparison c = {.machine = machine, .image = image, .listener = security.listener};
    open_brokers(&c, security.net);
    if (cli->client != NULL) {
        for (char *const *dir = machine->dirs; *dir != NULL; dir++) {
            c.dir = *dir;
            read_checkpoint(&c, STORE_RECOVERY_POINT_FILE, note_recovery_point);
            read_checkpoint(&c, STORE_HIGH_WATERMARK_FILE, compare_log);
        }
        client_close(cli);
    }
    cli->client = of_quorum;
    const char *held = c.held.len == 0 ? NULL : arena_str(&cli->arena, buf_slice(&c.held));
    buf_fini(&c.held);
    map_fini(&c.recovery_points);
    remote_security_fini(&security);
    if (held != NULL) {
        cli_fail(cli,
                 "these logs have committed records that their leaders lack, and Apache Kafka "
                 "would truncate them. Start craft's broker and run `craft partition recover`, or "
                 "copy them and add --ignore held-records:%s",
                 held);
    }
}
