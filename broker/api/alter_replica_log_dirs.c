/* AlterReplicaLogDirs (KIP-113): moves replicas of this broker between its log directories. */
#include "broker/api/api.h"
#include "broker/replica/move/move.h"
#include "broker/replica/replica_place.h"
#include "proto/kafka/wire.h"

#define TOPIC struct wire_alter_replica_log_dirs_request_dirs_topics
#define RESULT struct wire_alter_replica_log_dirs_response_results

/* ".<32 hex digits>-future" must fit behind the name of the partition's directory. */
enum { FUTURE_SUFFIX_LEN = 40 };

/* The response waits until a restart would know of the moves and the cancellations. */
struct altering {
    struct broker *broker;
    struct net_request *req;
    struct wire_alter_replica_log_dirs_response response;
    struct replica_move_wait wait;
};

static enum err check_name(struct slice topic, int32_t index)
{
    struct store_dir_text name = store_dir_format(topic, index);
    return topic.len > STORE_TOPIC_MAX || strlen(name.text) + FUTURE_SUFFIX_LEN > STORE_NAME_MAX
               ? ERR_INVALID_TOPIC_EXCEPTION
               : ERR_NONE;
}

static enum err move(struct altering *a, struct slice path, struct slice topic, int32_t index)
{
    struct broker *broker = a->broker;
    struct replica *r;
    TRY(check_name(topic, index));
    struct broker_dir *dir = broker_dir_by_path(broker, path);
    if (dir == NULL) {
        return ERR_LOG_DIR_NOT_FOUND;
    }
    if (!dir->online) {
        return ERR_KAFKA_STORAGE_ERROR;
    }
    if (dir->cordoned) {
        return ERR_INVALID_REPLICA_ASSIGNMENT;
    }
    enum err e = broker_replica_find(broker, topic, index, &r);
    if (e == ERR_NONE) {
        return replica_move_to(r, dir, &a->wait);
    }
    /* The partition may still come, as when a reassignment names its directory first. */
    if (e != ERR_KAFKA_STORAGE_ERROR) {
        replica_place_prefer(broker, topic, index, dir);
    }
    return e == ERR_NOT_LEADER_OR_FOLLOWER ? ERR_REPLICA_NOT_AVAILABLE : e;
}

static void move_topic(struct altering *a, struct slice path, const TOPIC *topic, RESULT *out)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        int32_t at = out->partitions_count++;
        out->partitions[at].partition_index = topic->partitions[i];
        out->partitions[at].error_code = err_wire(move(a, path, topic->name, topic->partitions[i]));
    }
}

/* One empty result for each topic, with space for its partitions of all directories. */
static void prepare_results(struct altering *a, struct map *by_name)
{
    const struct wire_alter_replica_log_dirs_request *request = a->req->body;
    for (int32_t d = 0; d < request->dirs_count; d++) {
        for (int32_t t = 0; t < request->dirs[d].topics_count; t++) {
            const TOPIC *topic = &request->dirs[d].topics[t];
            RESULT *result = map_get(by_name, topic->name);
            if (result == NULL) {
                result = &a->response.results[a->response.results_count++];
                result->topic_name = topic->name;
                map_put(by_name, topic->name, result);
            }
            result->partitions_count += topic->partitions_count;
        }
    }
    for (int32_t i = 0; i < a->response.results_count; i++) {
        RESULT *result = &a->response.results[i];
        result->partitions =
            wire_new_array(&wire_msg_alter_replica_log_dirs_response_results_partitions,
                           &a->req->arena, result->partitions_count);
        result->partitions_count = 0;
    }
}

static void respond(struct replica_move_wait *wait)
{
    struct altering *a = container_of(wait, struct altering, wait);
    net_reply(a->req, &a->response);
}

void broker_api_alter_replica_log_dirs(void *broker, struct net_request *req)
{
    const struct wire_alter_replica_log_dirs_request *request = req->body;
    struct altering *a = ARENA_NEW(&req->arena, struct altering);
    *a = (struct altering){.broker = broker, .req = req, .wait = {.pending = 1, .done = respond}};
    wire_init(wire_response(WIRE_API_ALTER_REPLICA_LOG_DIRS), &a->response);
    int32_t topics = 0;
    for (int32_t d = 0; d < request->dirs_count; d++) {
        topics += request->dirs[d].topics_count;
    }
    a->response.results =
        wire_new_array(&wire_msg_alter_replica_log_dirs_response_results, &req->arena, topics);
    struct map results = {0};
    prepare_results(a, &results);
    for (int32_t d = 0; d < request->dirs_count; d++) {
        for (int32_t t = 0; t < request->dirs[d].topics_count; t++) {
            move_topic(a, request->dirs[d].path, &request->dirs[d].topics[t],
                       map_get(&results, request->dirs[d].topics[t].name));
        }
    }
    map_fini(&results);
    if (--a->wait.pending == 0) {
        respond(&a->wait);
    }
}
