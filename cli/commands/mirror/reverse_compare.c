/* Before a reverse: reads one batch of each log here, and has a broker compare it with the
 * source's. */
#include "cli/client/consumer/puller.h"
#include "cli/commands/mirror/mirror.h"
#include "metadata/mirror_reverse.h"

enum { STEP_MS = 100, PARTITION_BYTES = 64 << 10 };

struct comparison {
    struct cli *cli;
    struct puller *puller;
    enum err read_error;
    const struct mirror_compared_log *logs; /* those of `request` */
    struct wire_probe_mirror_request request;
};

/* The CRC covers the producer id, which a mirror changes. */
static struct slice mirrored_header(struct cli *cli, const struct wire_batch *batch)
{
    struct buf bytes = {0};
    buf_put_slice(&bytes, batch->bytes);
    wire_batch_stamp_producer(bytes.data, wire_mirrored_producer(batch->producer_id));
    struct slice header = arena_dup(&cli->arena, slice_of(bytes.data, WIRE_BATCH_HEADER));
    buf_fini(&bytes);
    return header;
}

static void see_batch(void *arg, struct slice topic, int32_t partition,
                      const struct wire_batch *batch)
{
    const struct comparison *c = arg;
    for (int32_t i = 0; i < c->request.logs_count; i++) {
        struct wire_mirror_log *log = &c->request.logs[i];
        if (log->partition == partition && batch->base_offset <= c->logs[i].last_offset &&
            slice_eq(log->topic, topic)) {
            log->last_batch = mirrored_header(c->cli, batch);
        }
    }
}

static enum err read_batches(const struct comparison *c)
{
    client_restart_clock(c->cli);
    TRY(cluster_refresh(c->cli, NULL, 0));
    for (int32_t i = 0; i < c->request.logs_count; i++) {
        const struct wire_mirror_log *log = &c->logs[i].log;
        int64_t offset = c->logs[i].last_offset;
        if (offset >= log->start_offset &&
            cluster_find_partition(c->cli, log->topic, log->partition) != NULL) {
            puller_add(c->puller,
                       &(struct puller_range){log->topic, log->partition, offset, offset + 1});
        }
    }
    enum err e = ERR_NONE;
    while ((e = puller_step(c->puller)) == ERR_NONE && !puller_is_done(c->puller)) {
        net_loop_step(client_loop(c->cli), STEP_MS);
    }
    puller_clear(c->puller);
    return e;
}

static bool compare_some(struct comparison *c, const struct mirror_compared_log *logs,
                         int32_t count)
{
    c->logs = logs;
    c->request.logs = ARENA_ARRAY(&c->cli->arena, (size_t)count, struct wire_mirror_log);
    c->request.logs_count = count;
    for (int32_t i = 0; i < count; i++) {
        c->request.logs[i] = logs[i].log;
    }
    if (c->read_error == ERR_NONE) {
        c->read_error = read_batches(c);
    }
    const struct wire_probe_mirror_response *probed = mirror_send_probe(c->cli, &c->request);
    bool agree = true;
    for (int32_t i = 0; i < count && i < probed->failures_count; i++) {
        if (probed->failures[i] != METADATA_MIRROR_NO_FAILURE) {
            const char *why = metadata_mirror_failure_text(probed->failures[i]);
            const char *advice = strstr(why, " ("); /* is for a mirror that exists */
            cli_complain(c->cli, "%.*s-%d would fail: %.*s", SLICE_ARG(logs[i].log.topic),
                         logs[i].log.partition,
                         advice != NULL ? (int)(advice - why) : (int)strlen(why), why);
            agree = false;
        }
    }
    return agree;
}

bool mirror_compare_logs(struct cli *cli, const struct wire_mirror_options *options,
                         const struct mirror_compared_log *logs, int32_t count)
{
    struct comparison *c = ARENA_NEW(&cli->arena, struct comparison); /* the puller keeps it */
    client_restart_clock(cli);
    c->cli = cli;
    c->puller = puller_new(&(struct puller_options){.cli = cli,
                                                    .timeout_ms = client_left_ms(cli),
                                                    .partition_bytes = PARTITION_BYTES,
                                                    .never_waits = true,
                                                    .each_batch = see_batch,
                                                    .arg = c});
    c->request = (struct wire_probe_mirror_request){
        .name = slice_str(cli->args.words[0]), .is_reverse = true, .options = *options};
    c->request.options.groups = slice_str(""); /* these two need not be read again */
    c->request.options.copies_acls = 0;
    bool agree = true;
    for (int32_t at = 0; at < count; at += METADATA_REVERSED_LOGS_MAX) {
        agree &=
            compare_some(c, logs + at, (int32_t)min_i64(count - at, METADATA_REVERSED_LOGS_MAX));
    }
    if (c->read_error != ERR_NONE) {
        cli_say(cli,
                "not all records were compared (%s): a partition that differs from the source "
                "fails after the reverse, and keeps its records",
                err_name(c->read_error));
    }
    return agree;
}
