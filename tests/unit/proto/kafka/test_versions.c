/* A request is converted to another version only if it means the same there. */
#include "proto/kafka/versions.h"
#include "tests/unit/unit.h"

static struct arena arena;

static void *request_of(int16_t api)
{
    return wire_new(wire_request(api), &arena);
}

/* What the peer decodes; NULL: the conversion is refused. */
static void *convert(int16_t api, int16_t from, int16_t to, const void *request)
{
    struct buf before = {0};
    struct buf after = {0};
    void *decoded = NULL;
    ck_assert_int_eq(wire_encode(wire_request(api), from, request, &before), ERR_NONE);
    if (wire_convert_request(api, from, to, buf_slice(&before), &after) == ERR_NONE) {
        struct slice bytes = arena_dup(&arena, buf_slice(&after));
        decoded = request_of(api);
        ck_assert_int_eq(wire_decode(wire_request(api), to, bytes, &arena, decoded), ERR_NONE);
    }
    buf_fini(&before);
    buf_fini(&after);
    return decoded;
}

START_TEST(weaker_versions_are_refused)
{
    static const int16_t rows[][3] = {
        {WIRE_API_ALTER_PARTITION, 3, 2},   {WIRE_API_BROKER_REGISTRATION, 4, 2},
        {WIRE_API_LIST_OFFSETS, 6, 3},      {WIRE_API_FETCH, 15, 12},
        {WIRE_API_UPDATE_FEATURES, 2, 1},   {WIRE_API_ADD_PARTITIONS_TO_TXN, 5, 3},
        {WIRE_API_WRITE_TXN_MARKERS, 2, -1}};
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        ck_assert_ptr_null(convert(rows[i][0], rows[i][1], rows[i][2], request_of(rows[i][0])));
    }
    arena_fini(&arena);
}
END_TEST

START_TEST(a_pre_vote_never_becomes_a_vote)
{
    struct wire_vote_request_topics_partitions partition = {.pre_vote = true};
    struct wire_vote_request_topics topic = {.partitions = &partition, .partitions_count = 1};
    struct wire_vote_request request = {.topics = &topic, .topics_count = 1};
    ck_assert_ptr_null(convert(WIRE_API_VOTE, 2, 1, &request));
    partition.pre_vote = false;
    ck_assert_ptr_nonnull(convert(WIRE_API_VOTE, 2, 1, &request));
    arena_fini(&arena);
}
END_TEST

START_TEST(a_fetch_keeps_its_replica_and_broker_epoch)
{
    struct wire_fetch_request *request = request_of(WIRE_API_FETCH);
    request->replica_state.replica_id = 3;
    const struct wire_fetch_request *sent = convert(WIRE_API_FETCH, 18, 13, request);
    ck_assert_int_eq(sent->replica_id, 3);
    request->replica_state.replica_epoch = 7;
    ck_assert_ptr_null(convert(WIRE_API_FETCH, 15, 14, request));
    sent = convert(WIRE_API_FETCH, 15, 17, request);
    ck_assert_int_eq(sent->replica_state.replica_id, 3);
    ck_assert_int_eq(sent->replica_state.replica_epoch, 7);
    arena_fini(&arena);
}
END_TEST

START_TEST(a_resignation_keeps_its_successors)
{
    struct wire_end_quorum_epoch_request_topics_partitions_preferred_candidates next = {
        .candidate_id = 5};
    struct wire_end_quorum_epoch_request_topics_partitions partition = {
        .preferred_candidates = &next, .preferred_candidates_count = 1};
    struct wire_end_quorum_epoch_request_topics topic = {.partitions = &partition,
                                                         .partitions_count = 1};
    struct wire_end_quorum_epoch_request request = {.topics = &topic, .topics_count = 1};
    const struct wire_end_quorum_epoch_request *sent =
        convert(WIRE_API_END_QUORUM_EPOCH, 1, 0, &request);
    ck_assert_int_eq(sent->topics->partitions->preferred_successors_count, 1);
    ck_assert_int_eq(sent->topics->partitions->preferred_successors[0], 5);
    arena_fini(&arena);
}
END_TEST

START_TEST(an_older_registration_has_no_level_zero)
{
    struct wire_broker_registration_request_features features[] = {
        {slice_str("kraft.version"), 0, 1}, {slice_str("metadata.version"), 7, 21}};
    struct wire_broker_registration_request request = {.features = features, .features_count = 2};
    const struct wire_broker_registration_request *sent =
        convert(WIRE_API_BROKER_REGISTRATION, 4, 3, &request);
    ck_assert_int_eq(sent->features_count, 1);
    ck_assert_int_eq(sent->features->min_supported_version, 7);
    arena_fini(&arena);
}
END_TEST

UNIT_MAIN("versions", weaker_versions_are_refused, a_pre_vote_never_becomes_a_vote,
          a_fetch_keeps_its_replica_and_broker_epoch, a_resignation_keeps_its_successors,
          an_older_registration_has_no_level_zero)
