/* Moves of partitions; see reassignments.h. */
#include "cli/client/admin/reassignments.h"

enum { LIST_VERSION = 0, ALTER_VERSION = 1 };

enum err reassignments_list(struct cli *cli,
                            const struct wire_list_partition_reassignments_response **out)
{
    struct wire_list_partition_reassignments_request request;
    wire_init(&wire_msg_list_partition_reassignments_request, &request);
    request.topics_count = -1; /* all */
    request.timeout_ms = client_request_timeout_ms(cli);
    const void *answer;
    enum err e = ask_try(
        cli, NULL, CLIENT_CALL(ASK_ACTIVE, LIST_PARTITION_REASSIGNMENTS, LIST_VERSION, &request),
        &answer);
    *out = answer;
    return e;
}

const struct wire_list_partition_reassignments_response *reassignments_need(struct cli *cli)
{
    const struct wire_list_partition_reassignments_response *moves;
    ask_need(cli, NULL, reassignments_list(cli, &moves));
    return moves;
}

bool reassignments_find(const struct wire_list_partition_reassignments_response *response,
                        struct slice topic, int32_t partition, struct reassignment_move *out)
{
    for (int32_t i = 0; response != NULL && i < response->topics_count; i++) {
        if (!slice_eq(response->topics[i].name, topic)) {
            continue;
        }
        for (int32_t k = 0; k < response->topics[i].partitions_count; k++) {
            const struct wire_list_partition_reassignments_response_topics_partitions *p =
                &response->topics[i].partitions[k];
            if (p->partition_index == partition) {
                *out = (struct reassignment_move){
                    .replicas = {p->replicas, p->replicas_count},
                    .adding = {p->adding_replicas, p->adding_replicas_count},
                    .removing = {p->removing_replicas, p->removing_replicas_count}};
                return true;
            }
        }
    }
    return false;
}

bool reassignments_is_done(const struct wire_metadata_response_topics_partitions *partition,
                           const struct part *wanted)
{
    return partition != NULL && partition->replica_nodes_count == wanted->replica_count &&
           memcmp(partition->replica_nodes, wanted->replicas,
                  (size_t)wanted->replica_count * sizeof *wanted->replicas) == 0;
}

struct parts reassignments_parts(const struct wire_list_partition_reassignments_response *response,
                                 struct arena *arena)
{
    struct parts parts = {0};
    for (int32_t i = 0; i < response->topics_count; i++) {
        for (int32_t k = 0; k < response->topics[i].partitions_count; k++) {
            parts_add(&parts, arena, response->topics[i].name,
                      response->topics[i].partitions[k].partition_index);
        }
    }
    parts_sort(&parts);
    return parts;
}

/* ---- changes ---- */

static void take(const struct wire_alter_partition_reassignments_response *response,
                 struct parts *parts)
{
    for (int32_t i = 0; i < response->responses_count; i++) {
        const struct wire_alter_partition_reassignments_response_responses *topic =
            &response->responses[i];
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            struct part *part =
                parts_find(parts, topic->name, topic->partitions[k].partition_index);
            if (part != NULL) {
                part->error = (enum err)topic->partitions[k].error_code;
                part->message = topic->partitions[k].error_message;
            }
        }
    }
}

void reassignments_alter(struct cli *cli, struct parts *parts, enum reassignments_size size)
{
    struct wire_alter_partition_reassignments_request request;
    wire_init(&wire_msg_alter_partition_reassignments_request, &request);
    request.allow_replication_factor_change = size == REASSIGNMENTS_MAY_RESIZE;
    request.timeout_ms = client_request_timeout_ms(cli);
    WIRE_ALLOC(request.topics, alter_partition_reassignments_request_topics, &cli->arena,
               parts->count);
    for (int32_t i = 0; i < parts->count; i++) {
        const struct part *part = &parts->items[i];
        struct wire_alter_partition_reassignments_request_topics_partitions *partition = wire_new(
            &wire_msg_alter_partition_reassignments_request_topics_partitions, &cli->arena);
        partition->partition_index = part->partition;
        partition->replicas = (int32_t *)part->replicas;
        partition->replicas_count = part->replicas == NULL ? -1 : part->replica_count;
        request.topics[i].name = part->topic;
        request.topics[i].partitions = partition;
        request.topics[i].partitions_count = 1;
    }
    const struct client_call *call =
        CLIENT_CALL(ASK_ACTIVE, ALTER_PARTITION_REASSIGNMENTS, ALTER_VERSION, &request);
    const void *answer;
    enum err e = ask_try(cli, NULL, call, &answer);
    if (e == ERR_UNSUPPORTED_VERSION && size == REASSIGNMENTS_KEEP_SIZE_IF_ABLE) {
        request.allow_replication_factor_change = true;
        e = ask_try(cli, NULL, call, &answer);
    }
    ask_need(cli, NULL, e);
    take(answer, parts);
}

void reassignments_plan(struct cli *cli, struct move_plan *plan,
                        const struct wire_metadata_response_topics *topic)
{
    for (const struct wire_metadata_response_topics_partitions **at =
             cluster_partitions(cli, topic);
         *at != NULL; at++) {
        move_plan_add(plan,
                      &(struct move_partition){.topic = topic->name,
                                               .partition = (*at)->partition_index,
                                               .replicas = (*at)->replica_nodes,
                                               .replica_count = (*at)->replica_nodes_count},
                      &cli->arena);
    }
}
