/* Requests that are refused as a whole: the error stands wherever their API has a place for it. */
#include "controller/api/api.h"
#include "controller/api/rpc.h"
#include "tests/unit/unit.h"
#include "proto/kafka/field.h"

struct refused {
    struct net_request request;
    struct rpc rpc;
};

static void *refuse(struct refused *refused, int16_t key, int16_t version, const void *body,
                    enum err e)
{
    *refused = (struct refused){0};
    refused->rpc = (struct rpc){.request = &refused->request,
                                .header = {.api_key = key, .api_version = version}};
    refused->rpc.body = body;
    return controller_refuse(&refused->rpc, e);
}

static void forget(struct refused *refused)
{
    arena_fini(&refused->request.arena);
}

/* With and without a body; whoever has no error of its own has a list for it. */
START_TEST(every_api_can_refuse)
{
    int checked = 0;
    for (int16_t key = 0; key < INT8_MAX; key++) {
        const struct rpc_api *api = controller_api_find(key);
        for (int16_t v = 0; api != NULL && v <= wire_api(key)->version_max; v++) {
            const struct wire_message *m = wire_response(key);
            if (v < api->min_version) {
                continue;
            }
            struct refused r;
            void *response = refuse(&r, key, v, NULL, ERR_NOT_CONTROLLER);
            struct buf bytes = {0};
            ck_assert_int_eq(wire_encode(m, v, response, &bytes), ERR_NONE);
            buf_fini(&bytes);
            bool has_top = wire_field_has(m, "ErrorCode", v);
            ck_assert_msg(has_top || api->itemized || key == WIRE_API_ELECT_LEADERS, "api %d", key);
            if (has_top) {
                ck_assert_int_eq(*(int16_t *)wire_field_at(m, response, "ErrorCode"),
                                 ERR_NOT_CONTROLLER);
                checked++;
            }
            forget(&r);
        }
    }
    ck_assert_int_gt(checked, 50);
}
END_TEST

START_TEST(each_thing_that_was_asked_for_is_refused)
{
    struct refused r;
    struct wire_create_topics_request_topics topics[] = {{.name = slice_str("a")},
                                                         {.name = slice_str("b")}};
    struct wire_create_topics_request create = {.topics = topics, .topics_count = 2};
    const struct wire_create_topics_response *created =
        refuse(&r, WIRE_API_CREATE_TOPICS, 7, &create, ERR_NOT_CONTROLLER);
    ck_assert_int_eq(created->topics_count, 2);
    ck_assert(slice_eq_str(created->topics[1].name, "b"));
    ck_assert_int_eq(created->topics[1].error_code, ERR_NOT_CONTROLLER);
    ck_assert(slice_eq_str(created->topics[1].error_message, "This is not the active controller."));
    forget(&r);

    struct wire_alter_user_scram_credentials_request_deletions gone = {.name = slice_str("c")};
    struct wire_alter_user_scram_credentials_request_upsertions come = {.name = slice_str("d")};
    struct wire_alter_user_scram_credentials_request users = {
        .deletions = &gone, .deletions_count = 1, .upsertions = &come, .upsertions_count = 1};
    const struct wire_alter_user_scram_credentials_response *altered =
        refuse(&r, WIRE_API_ALTER_USER_SCRAM_CREDENTIALS, 0, &users, ERR_POLICY_VIOLATION);
    ck_assert_int_eq(altered->results_count, 2);
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(altered->results[i].error_code, ERR_POLICY_VIOLATION);
        ck_assert(slice_eq_str(altered->results[i].error_message,
                               "The request is too large to be written at once; split it."));
    }
    forget(&r);
}
END_TEST

START_TEST(an_election_of_the_first_version_has_only_partitions)
{
    struct refused r;
    int32_t partitions[] = {0, 4};
    struct wire_elect_leaders_request_topic_partitions topic = {
        .topic = slice_str("t"), .partitions = partitions, .partitions_count = 2};
    struct wire_elect_leaders_request elect = {.topic_partitions = &topic,
                                               .topic_partitions_count = 1};
    const struct wire_elect_leaders_response *elected =
        refuse(&r, WIRE_API_ELECT_LEADERS, 0, &elect, ERR_NOT_CONTROLLER);
    ck_assert_int_eq(elected->replica_election_results_count, 1);
    const struct wire_elect_leaders_response_replica_election_results *of_topic =
        elected->replica_election_results;
    ck_assert(slice_eq_str(of_topic->topic, "t"));
    ck_assert_int_eq(of_topic->partition_result_count, 2);
    ck_assert_int_eq(of_topic->partition_result[1].partition_id, 4);
    ck_assert_int_eq(of_topic->partition_result[1].error_code, ERR_NOT_CONTROLLER);
    forget(&r);
}
END_TEST

UNIT_MAIN("refuse", every_api_can_refuse, each_thing_that_was_asked_for_is_refused,
          an_election_of_the_first_version_has_only_partitions)
