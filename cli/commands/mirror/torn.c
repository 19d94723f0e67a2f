/* The transactions that a failover may tear. A marker names no other partition, so each one that
 * has ended after the checkpoint may be missing or aborted elsewhere. */
#include "cli/client/consumer/puller.h"
#include "cli/commands/mirror/mirror.h"
#include "proto/kafka/aborted.h"

enum { STEP_MS = 100 };

/* One producer in one partition. */
struct writer {
    struct slice topic;
    int32_t partition;
    int64_t producer_id;
    int64_t committed;
    int64_t committed_from;
    int64_t committed_to;
    int64_t open_from; /* -1: nothing is open */
    int64_t open_to;
};

struct scan {
    struct cli *cli;
    struct map writers;
    struct buf key;
};

static struct writer *writer_of(struct scan *scan, struct slice topic, int32_t partition,
                                int64_t id)
{
    buf_reset(&scan->key);
    buf_put_i64(&scan->key, id);
    buf_put_i32(&scan->key, partition);
    buf_put_slice(&scan->key, topic);
    struct writer *w = map_get(&scan->writers, buf_slice(&scan->key));
    if (w == NULL) {
        w = ARENA_NEW(&scan->cli->arena, struct writer);
        *w = (struct writer){.topic = arena_dup(&scan->cli->arena, topic),
                             .partition = partition,
                             .producer_id = id - WIRE_MIRRORED_PRODUCERS,
                             .open_from = -1};
        map_put(&scan->writers, arena_dup(&scan->cli->arena, buf_slice(&scan->key)), w);
    }
    return w;
}

static void see_batch(void *arg, struct slice topic, int32_t partition,
                      const struct wire_batch *batch)
{
    if (!wire_batch_has(batch, WIRE_BATCH_TRANSACTIONAL) ||
        !wire_producer_is_mirrored(batch->producer_id)) {
        return;
    }
    struct writer *w = writer_of(arg, topic, partition, batch->producer_id);
    int64_t from = w->open_from >= 0 ? w->open_from : batch->base_offset;
    bool aborts = false;
    if (!wire_batch_has(batch, WIRE_BATCH_CONTROL)) {
        w->open_from = from;
        w->open_to = wire_batch_last_offset(batch);
    } else if (batch->record_count > 0 && wire_marker_aborts(batch, &aborts) == ERR_NONE) {
        if (!aborts) {
            w->committed_from = w->committed++ == 0 ? from : w->committed_from;
            w->committed_to = batch->base_offset;
        }
        w->open_from = -1;
    }
}

static void read_logs(struct scan *scan, const MIRROR_STATUS *status)
{
    struct cli *cli = scan->cli;
    client_restart_clock(cli);
    enum err e = cluster_refresh(cli, NULL, 0);
    struct puller *puller = puller_new(&(struct puller_options){
        .cli = cli, .timeout_ms = client_left_ms(cli), .each_batch = see_batch, .arg = scan});
    cli->state = puller; /* it lives as long as the command */
    for (int32_t t = 0; e == ERR_NONE && t < status->topics_count; t++) {
        const struct wire_mirror_topic *topic = &status->topics[t];
        for (int32_t i = 0; !topic->is_first_copy && i < topic->partitions_count; i++) {
            const struct wire_mirror_partition *p = &topic->partitions[i];
            struct puller_range range = {
                topic->name, i, max_i64(max_i64(p->checkpoint_offset, p->log_start_offset), 0),
                p->end_offset >= 0 ? p->end_offset : p->high_watermark};
            if (cluster_find_partition(cli, topic->name, i) == NULL) {
                e = ERR_TOPIC_AUTHORIZATION_FAILED;
            } else if (range.from < range.to) {
                puller_add(puller, &range);
            }
        }
    }
    while (e == ERR_NONE && (e = puller_step(puller)) == ERR_NONE && !puller_is_done(puller)) {
        net_loop_step(client_loop(cli), STEP_MS);
    }
    puller_clear(puller);
    if (e != ERR_NONE) {
        cli_complain(cli,
                     "the list of transactions is incomplete (%s); running this again repeats only "
                     "the report",
                     err_name(e));
    }
}

void mirror_report_transactions(struct mirror_report *report, const MIRROR_STATUS *status)
{
    static const struct table_column columns[] = {
        {"PRODUCER", "producerId", TABLE_NUMBER},      {"TOPIC", "topic", TABLE_TEXT},
        {"PARTITION", "partition", TABLE_NUMBER},      {"FIRST", "firstOffset", TABLE_NUMBER},
        {"LAST", "lastOffset", TABLE_NUMBER},          {"OUTCOME", "outcome", TABLE_TEXT},
        {"TRANSACTIONS", "transactions", TABLE_NUMBER}};
    struct scan scan = {.cli = report->cli};
    struct table table;
    size_t at = 0;
    read_logs(&scan, status);
    table_init(&table, columns, ARRAY_LEN(columns));
    for (const struct writer *w; (w = map_next(&scan.writers, &at)) != NULL;) {
        if (w->committed > 0) {
            TABLE_ROW(&table, w->producer_id, w->topic, w->partition, w->committed_from,
                      w->committed_to, "committed", w->committed);
        }
        if (w->open_from >= 0) {
            TABLE_ROW(&table, w->producer_id, w->topic, w->partition, w->open_from, w->open_to,
                      "aborted", 1);
        }
    }
    table_sort(&table);
    mirror_report_table(report, "Transactions after the checkpoint, which may be torn",
                        "transactions", &table);
    map_fini(&scan.writers);
    buf_fini(&scan.key);
}
