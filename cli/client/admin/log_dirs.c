/* DescribeLogDirs; see log_dirs.h. */
#include "cli/client/admin/log_dirs.h"

#include <stdlib.h>

#include "base/grow.h"
#include "cli/client/admin/configs.h"
#include "metadata/disk_limits.h"

enum { DESCRIBE_VERSION = 5, MOVE_VERSION = 2 };

static void take_dir(const struct wire_describe_log_dirs_response_results *from,
                     struct arena *arena, struct log_dir *out)
{
    int32_t total = 0;
    for (int32_t i = 0; i < from->topics_count; i++) {
        total += from->topics[i].partitions_count;
    }
    *out = (struct log_dir){.path = from->log_dir,
                            .error = (enum err)from->error_code,
                            .is_cordoned = from->is_cordoned,
                            .total_bytes = from->total_bytes,
                            .usable_bytes = from->usable_bytes,
                            .partitions =
                                ARENA_ARRAY(arena, (size_t)total + 1, struct log_dir_partition)};
    for (int32_t i = 0; i < from->topics_count; i++) {
        for (int32_t k = 0; k < from->topics[i].partitions_count; k++) {
            const struct wire_describe_log_dirs_response_results_topics_partitions *p =
                &from->topics[i].partitions[k];
            out->partitions[out->partition_count++] =
                (struct log_dir_partition){.topic = from->topics[i].name,
                                           .partition = p->partition_index,
                                           .size = p->partition_size,
                                           .offset_lag = p->offset_lag,
                                           .is_future = p->is_future_key};
        }
    }
    qsort(out->partitions, (size_t)total, sizeof *out->partitions, parts_compare);
}

static enum err describe(struct cli *cli, int32_t broker, bool once, struct log_dirs *out)
{
    struct wire_describe_log_dirs_request request = {.topics_count = -1}; /* all */
    const void *answer;
    const struct client_call *call =
        CLIENT_CALL(broker, DESCRIBE_LOG_DIRS, DESCRIBE_VERSION, &request);
    TRY(once ? client_call_once(cli, call, &answer) : ask_try(cli, NULL, call, &answer));
    const struct wire_describe_log_dirs_response *response = answer;
    TRY((enum err)response->error_code);
    size_t count = (size_t)max_i64(response->results_count, 0);
    *out = (struct log_dirs){.broker = broker,
                             .items = ARENA_ARRAY(&cli->arena, count + 1, struct log_dir),
                             .count = (int32_t)count};
    for (size_t i = 0; i < count; i++) {
        take_dir(&response->results[i], &cli->arena, &out->items[i]);
    }
    return ERR_NONE;
}

enum err log_dirs_describe(struct cli *cli, int32_t broker, struct log_dirs *out)
{
    return describe(cli, broker, false, out);
}

const struct log_dirs *log_dirs_try(struct cli *cli, struct log_dir_sizes *sizes, int32_t broker)
{
    int32_t at = 0;
    while (at < sizes->count && sizes->brokers[at].broker != broker) {
        at++;
    }
    if (at == sizes->count) {
        sizes->brokers = GROW(&cli->arena, sizes->brokers, sizes->count);
        sizes->count++;
        sizes->brokers[at] = (struct log_dirs){.broker = broker};
        enum err e = cluster_has_broker(cli, broker) && !sizes->is_refused
                         ? describe(cli, broker, true, &sizes->brokers[at])
                         : ERR_NONE;
        if (e != ERR_NONE && client_why(cli)[0] == '\0') {
            cli_say(cli, "sizes are not shown: %s", err_text(e));
            sizes->is_refused = e == ERR_CLUSTER_AUTHORIZATION_FAILED;
        }
    }
    return &sizes->brokers[at];
}

int64_t log_dirs_size(struct cli *cli, struct log_dir_sizes *sizes, int32_t broker,
                      const struct part *part)
{
    return log_dirs_replica_size(log_dirs_try(cli, sizes, broker), part);
}

int64_t log_dirs_replica_size(const struct log_dirs *dirs, const struct part *part)
{
    for (int32_t i = 0; i < dirs->count; i++) {
        const struct log_dir_partition *found =
            log_dir_find(&dirs->items[i], part->topic, part->partition);
        if (found != NULL && !found->is_future) {
            return found->size;
        }
    }
    return -1;
}

const struct log_dir_partition *log_dir_find(const struct log_dir *dir, struct slice topic,
                                             int32_t partition)
{
    struct log_dir_partition wanted = {.topic = topic, .partition = partition};
    return dir->partition_count == 0
               ? NULL
               : bsearch(&wanted, dir->partitions, (size_t)dir->partition_count,
                         sizeof *dir->partitions, parts_compare);
}

enum err log_dirs_move(struct cli *cli, const struct log_dir_move *move)
{
    int32_t partition = move->partition;
    struct wire_alter_replica_log_dirs_request_dirs_topics topic = {
        .name = move->topic, .partitions = &partition, .partitions_count = 1};
    struct wire_alter_replica_log_dirs_request_dirs dir = {
        .path = move->path, .topics = &topic, .topics_count = 1};
    struct wire_alter_replica_log_dirs_request request = {.dirs = &dir, .dirs_count = 1};
    const void *answer;
    return ask_try(cli, "",
                   CLIENT_CALL(move->broker, ALTER_REPLICA_LOG_DIRS, MOVE_VERSION, &request),
                   &answer);
}

int64_t log_dirs_ask_limit(struct cli *cli, int32_t id)
{
    struct configs_resource broker = {METADATA_CONFIG_BROKER,
                                      slice_str(arena_printf(&cli->arena, "%" PRId32, id))};
    struct slice name = slice_str(METADATA_DISK_SETTING);
    const struct wire_describe_configs_response *response;
    enum err e = configs_describe(cli, METADATA_DISK_SETTING,
                                  &(struct configs_question){&broker, 1, .only = &name}, &response);
    return metadata_disk_limit(e == ERR_NONE ? response->results : NULL);
}
