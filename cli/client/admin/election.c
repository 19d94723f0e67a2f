/* ElectLeaders; see election.h. */
#include "cli/client/admin/election.h"

#include "proto/kafka/elect_leaders.h"

enum { ELECT_VERSION = 2 };

struct parts election_send(struct cli *cli, struct wire_elect_leaders_request *request)
{
    client_restart_clock(cli);
    request->timeout_ms = client_request_timeout_ms(cli);
    const struct wire_elect_leaders_response *response =
        ask_cluster(cli, NULL, CLIENT_CALL(ASK_ACTIVE, ELECT_LEADERS, ELECT_VERSION, request));
    struct parts found = {0};
    for (int32_t i = 0; i < response->replica_election_results_count; i++) {
        const struct wire_elect_leaders_response_replica_election_results *topic =
            &response->replica_election_results[i];
        for (int32_t k = 0; k < topic->partition_result_count; k++) {
            struct part *part = parts_add(&found, &cli->arena, topic->topic,
                                          topic->partition_result[k].partition_id);
            part->error = (enum err)topic->partition_result[k].error_code;
            part->message = topic->partition_result[k].error_message;
        }
    }
    return found;
}

struct parts election_hold(struct cli *cli, const struct parts *wanted, bool is_unclean)
{
    struct wire_elect_leaders_request request;
    wire_init(&wire_msg_elect_leaders_request, &request);
    request.election_type = is_unclean ? WIRE_ELECTION_UNCLEAN : WIRE_ELECTION_PREFERRED;
    request.topic_partitions_count = -1; /* all */
    if (wanted != NULL) {
        WIRE_ALLOC(request.topic_partitions, elect_leaders_request_topic_partitions, &cli->arena,
                   wanted->count);
        for (int32_t i = 0; i < wanted->count; i++) {
            request.topic_partitions[i].topic = wanted->items[i].topic;
            request.topic_partitions[i].partitions = &wanted->items[i].partition;
            request.topic_partitions[i].partitions_count = 1;
        }
    }
    return election_send(cli, &request);
}

enum err election_epoch_end(struct cli *cli, struct election_epoch *query)
{
    enum { EPOCH_VERSION = 3 };
    struct wire_offset_for_leader_epoch_request_topics_partitions partition = {
        .partition = query->partition,
        .current_leader_epoch = query->current_epoch,
        .leader_epoch = query->epoch};
    struct wire_offset_for_leader_epoch_request_topics entry = {
        .topic = query->topic, .partitions = &partition, .partitions_count = 1};
    struct wire_offset_for_leader_epoch_request request = {
        .replica_id = -1, .topics = &entry, .topics_count = 1};
    const void *body = NULL;
    TRY(client_call(
        cli, CLIENT_CALL(query->leader, OFFSET_FOR_LEADER_EPOCH, EPOCH_VERSION, &request), &body));
    const struct wire_offset_for_leader_epoch_response *response = body;
    if (response->topics_count != 1 || response->topics[0].partitions_count != 1) {
        return ERR_MALFORMED;
    }
    TRY((enum err)response->topics[0].partitions[0].error_code);
    query->epoch = response->topics[0].partitions[0].leader_epoch;
    query->end_offset = response->topics[0].partitions[0].end_offset;
    return ERR_NONE;
}
