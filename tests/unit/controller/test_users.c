/* Users of SCRAM and delegation tokens, at a whole controller. */
#include "tests/unit/controller/server_fixture.h"

#include "security/sasl/client.h"
#include "security/sasl/token.h"

#define SECRET "only nodes know it"

static void begin(struct fixture *f)
{
    set_up(f);
    set(f, "delegation.token.secret.key=" SECRET);
    start(f);
    WAIT_FOR(f, controller_server_is_active(f->server));
}

/* ---- users ---- */

static struct wire_alter_user_scram_credentials_request_upsertions
user(const char *name, int8_t mechanism, int32_t iterations)
{
    static struct scram_key salted;
    enum sasl_mechanism m = mechanism == 1 ? SASL_SCRAM_SHA_256 : SASL_SCRAM_SHA_512;
    scram_salt_password(m, slice_str("secret"), slice_str("salt"), 4096, &salted);
    return (struct wire_alter_user_scram_credentials_request_upsertions){
        .name = slice_str(name),
        .mechanism = mechanism,
        .iterations = iterations,
        .salt = slice_str("salt"),
        .salted_password = scram_key_slice(&salted)};
}

/* The error of the first user in the answer. */
static int16_t alter(struct fixture *f,
                     struct wire_alter_user_scram_credentials_request_upsertions *puts,
                     int32_t put_count,
                     struct wire_alter_user_scram_credentials_request_deletions *deletions,
                     int32_t deletion_count)
{
    struct wire_alter_user_scram_credentials_request request = {.upsertions = puts,
                                                                .upsertions_count = put_count,
                                                                .deletions = deletions,
                                                                .deletions_count = deletion_count};
    struct answer a = ask(f, WIRE_API_ALTER_USER_SCRAM_CREDENTIALS, 0, &request);
    const struct wire_alter_user_scram_credentials_response *response = a.response;
    ck_assert_int_ge(response->results_count, 1);
    int16_t code = response->results[0].error_code;
    forget(&a);
    return code;
}

static int16_t put(struct fixture *f,
                   struct wire_alter_user_scram_credentials_request_upsertions one)
{
    return alter(f, &one, 1, NULL, 0);
}

static int16_t take_away(struct fixture *f, const char *name, int8_t mechanism)
{
    struct wire_alter_user_scram_credentials_request_deletions one = {slice_str(name), mechanism};
    return alter(f, NULL, 0, &one, 1);
}

START_TEST(what_is_no_credential_is_refused)
{
    struct fixture f;
    begin(&f);
    ck_assert_int_eq(put(&f, user("", 1, 4096)), ERR_UNACCEPTABLE_CREDENTIAL);
    ck_assert_int_eq(put(&f, user("alice", 0, 4096)), ERR_UNSUPPORTED_SASL_MECHANISM);
    ck_assert_int_eq(put(&f, user("alice", 3, 4096)), ERR_UNSUPPORTED_SASL_MECHANISM);
    ck_assert_int_eq(put(&f, user("alice", 1, 4095)), ERR_UNACCEPTABLE_CREDENTIAL);
    ck_assert_int_eq(put(&f, user("alice", 1, 16385)), ERR_UNACCEPTABLE_CREDENTIAL);
    struct wire_alter_user_scram_credentials_request_upsertions wrong = user("alice", 1, 4096);
    wrong.mechanism = 2; /* the salted password is that of the other one */
    ck_assert_int_eq(put(&f, wrong), ERR_UNACCEPTABLE_CREDENTIAL);
    ck_assert_int_eq(take_away(&f, "alice", 1), ERR_RESOURCE_NOT_FOUND);
    ck_assert_int_eq(put(&f, user("alice", 1, 4096)), 0);
    struct wire_alter_user_scram_credentials_request_upsertions twice[] = {user("alice", 1, 4096),
                                                                           user("alice", 2, 4096)};
    ck_assert_int_eq(alter(&f, twice, 2, NULL, 0), ERR_DUPLICATE_RESOURCE);
    twice[0].mechanism = 0;
    ck_assert_int_eq(alter(&f, twice, 2, NULL, 0), ERR_UNSUPPORTED_SASL_MECHANISM);
    tear_down(&f);
}
END_TEST

/* KAFKA-15243: names come back as they were given. */
START_TEST(users_are_described_and_survive_a_restart)
{
    static const char odd[] = "a=b,c %\xc3\xbc";
    struct fixture f;
    begin(&f);
    ck_assert_int_eq(put(&f, user(odd, 1, 4096)), 0);
    ck_assert_int_eq(put(&f, user(odd, 2, 8192)), 0);
    ck_assert_int_eq(put(&f, user("zoe", 2, 4096)), 0);
    stop(&f);
    start(&f);
    WAIT_FOR(&f, controller_server_is_active(f.server));
    struct wire_describe_user_scram_credentials_request request = {.users_count = -1};
    struct answer a = ask(&f, WIRE_API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0, &request);
    const struct wire_describe_user_scram_credentials_response *all = a.response;
    ck_assert_int_eq(all->results_count, 2);
    ck_assert(slice_eq_str(all->results[0].user, odd));
    ck_assert_int_eq(all->results[0].credential_infos_count, 2);
    ck_assert_int_eq(all->results[0].credential_infos[1].iterations, 8192);
    forget(&a);
    struct wire_describe_user_scram_credentials_request_users named[] = {
        {slice_str("zoe")}, {slice_str("nobody")}, {slice_str(odd)}, {slice_str(odd)}};
    request = (struct wire_describe_user_scram_credentials_request){named, 4};
    a = ask(&f, WIRE_API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0, &request);
    all = a.response;
    ck_assert_int_eq(all->results_count, 3);
    ck_assert_int_eq(all->results[0].error_code, 0);
    ck_assert_int_eq(all->results[1].error_code, ERR_RESOURCE_NOT_FOUND);
    ck_assert_int_eq(all->results[2].error_code, ERR_DUPLICATE_RESOURCE);
    forget(&a);
    ck_assert_int_eq(take_away(&f, "zoe", 2), 0);
    ck_assert_ptr_null(metadata_scram(controller_server_image(f.server), slice_str("zoe"), 2));
    tear_down(&f);
}
END_TEST

START_TEST(they_log_in_at_controllers)
{
    struct fixture f;
    set_up(&f);
    set(&f, "listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT");
    set(&f, "sasl.mechanism.controller.protocol=PLAIN");
    set(&f, "listener.name.controller.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256");
    set(&f, "listener.name.controller.plain.sasl.jaas.config="
            "org.apache.kafka.common.security.plain.PlainLoginModule required username=node "
            "password=x user_node=x;");
    start(&f);
    WAIT_FOR(&f, controller_server_is_active(f.server));
    struct sasl_login logins[] = {
        {.mechanism = SASL_PLAIN, .user = (char *)"node", .password = (char *)"x"},
        {.mechanism = SASL_SCRAM_SHA_256, .user = (char *)"alice", .password = (char *)"secret"}};
    for (size_t i = 0; i < ARRAY_LEN(logins); i++) {
        struct net_security security = {.login = &logins[i]};
        net_client_free(f.client);
        f.client = net_client_new(
            f.loop, &(struct net_client_options){.host = "127.0.0.1",
                                                 .port = controller_server_port(f.server),
                                                 .security = &security,
                                                 .api_versions = true});
        ck_assert_int_eq(put(&f, user("alice", 1, 4096)), 0); /* the second time by herself */
    }
    tear_down(&f);
}
END_TEST

/* ---- delegation tokens ---- */

/* The body of the answer that a client of a broker gets; in the fixture's arena. */
static const void *ask_by(struct fixture *f, struct wire_default_principal_data principal,
                          int16_t api, const void *body)
{
    struct wire_header header = {api, 2, 1, slice_str("a client")};
    struct buf data = {0};
    struct buf who = {0};
    uint8_t address[] = {127, 0, 0, 1};
    ck_assert_int_eq(wire_header_encode(&header, &data), ERR_NONE);
    ck_assert_int_eq(wire_encode(wire_request(api), 2, body, &data), ERR_NONE);
    buf_put_i16(&who, 0);
    ck_assert_int_eq(wire_encode(&wire_msg_default_principal_data, 0, &principal, &who), ERR_NONE);
    struct wire_envelope_request request = {.request_data = buf_slice(&data),
                                            .request_principal = buf_slice(&who),
                                            .client_host_address = slice_of(address, 4)};
    struct answer a = ask(f, WIRE_API_ENVELOPE, 0, &request);
    const struct wire_envelope_response *envelope = a.response;
    ck_assert_msg(envelope->error_code == 0, "%s", err_name((enum err)envelope->error_code));
    struct slice response = arena_dup(&f->arena, envelope->response_data);
    struct reader r = reader_of(response);
    int32_t correlation_id;
    void *out = wire_new(wire_response(api), &f->arena);
    ck_assert_int_eq(wire_response_header_decode(&r, api, 2, &correlation_id), ERR_NONE);
    ck_assert_int_eq(
        wire_decode(wire_response(api), 2, slice_of(r.p, reader_left(&r)), &f->arena, out),
        ERR_NONE);
    forget(&a);
    buf_fini(&data);
    buf_fini(&who);
    return out;
}

static const void *ask_as(struct fixture *f, const char *name, int16_t api, const void *body)
{
    struct wire_default_principal_data principal = {slice_str("User"), slice_str(name), false};
    return ask_by(f, principal, api, body);
}

static int64_t renew(struct fixture *f, const char *who, struct slice hmac, int16_t *code)
{
    struct wire_renew_delegation_token_request request = {hmac, 5000};
    const struct wire_renew_delegation_token_response *response =
        ask_as(f, who, WIRE_API_RENEW_DELEGATION_TOKEN, &request);
    *code = response->error_code;
    return response->expiry_timestamp_ms;
}

static int16_t expire(struct fixture *f, const char *who, struct slice hmac, int64_t period_ms)
{
    struct wire_expire_delegation_token_request request = {hmac, period_ms};
    const struct wire_expire_delegation_token_response *response =
        ask_as(f, who, WIRE_API_EXPIRE_DELEGATION_TOKEN, &request);
    return response->error_code;
}

START_TEST(tokens_are_made_renewed_and_ended)
{
    struct fixture f;
    int16_t code;
    begin(&f);
    struct wire_create_delegation_token_request_renewers bob = {slice_str("User"),
                                                                slice_str("bob")};
    struct wire_create_delegation_token_request request = {
        .renewers = &bob, .renewers_count = 1, .max_lifetime_ms = 60000};
    const struct wire_create_delegation_token_response *token =
        ask_as(&f, "alice", WIRE_API_CREATE_DELEGATION_TOKEN, &request);
    ck_assert_int_eq(token->error_code, 0);
    ck_assert_int_eq(token->max_timestamp_ms, token->issue_timestamp_ms + 60000);
    ck_assert_int_eq(token->expiry_timestamp_ms, token->max_timestamp_ms);
    struct scram_key hmac;
    token_hmac(slice_str(SECRET), token->token_id, &hmac);
    ck_assert(slice_eq(token->hmac, scram_key_slice(&hmac)));
    int64_t expires_ms = renew(&f, "bob", token->hmac, &code);
    ck_assert_int_eq(code, 0);
    ck_assert_int_lt(expires_ms, token->max_timestamp_ms);
    (void)renew(&f, "eve", token->hmac, &code);
    ck_assert_int_eq(code, ERR_DELEGATION_TOKEN_OWNER_MISMATCH);
    (void)renew(&f, "alice", slice_str("x"), &code);
    ck_assert_int_eq(code, ERR_DELEGATION_TOKEN_NOT_FOUND);
    ck_assert_int_eq(expire(&f, "alice", token->hmac, 0), 0);
    net_loop_step(f.loop, 5);
    (void)renew(&f, "alice", token->hmac, &code);
    ck_assert_int_eq(code, ERR_DELEGATION_TOKEN_EXPIRED);
    /* KAFKA-7742, KAFKA-17315: it is gone for good, and at once. */
    ck_assert_int_eq(expire(&f, "alice", token->hmac, -1), 0);
    ck_assert_int_eq(expire(&f, "alice", token->hmac, -1), ERR_DELEGATION_TOKEN_NOT_FOUND);
    ck_assert_uint_eq(metadata_token_count(controller_server_image(f.server)), 0);
    tear_down(&f);
}
END_TEST

START_TEST(who_has_no_name_has_no_token)
{
    struct fixture f;
    begin(&f);
    struct wire_create_delegation_token_request request = {.max_lifetime_ms = -1};
    const struct wire_create_delegation_token_response *token =
        ask_as(&f, "ANONYMOUS", WIRE_API_CREATE_DELEGATION_TOKEN, &request);
    ck_assert_int_eq(token->error_code, ERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    /* Nor does he get one who has only another token. */
    struct wire_default_principal_data alice = {slice_str("User"), slice_str("alice"), true};
    token = ask_by(&f, alice, WIRE_API_CREATE_DELEGATION_TOKEN, &request);
    ck_assert_int_eq(token->error_code, ERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    struct wire_create_delegation_token_request_renewers group = {slice_str("Group"),
                                                                  slice_str("staff")};
    request.renewers = &group;
    request.renewers_count = 1;
    token = ask_as(&f, "alice", WIRE_API_CREATE_DELEGATION_TOKEN, &request);
    ck_assert_int_eq(token->error_code, ERR_INVALID_PRINCIPAL_TYPE);
    tear_down(&f);
}
END_TEST

START_TEST(tokens_with_the_longest_lifetime_have_not_expired)
{
    struct fixture f;
    int16_t code;
    set_up(&f);
    set(&f, "delegation.token.secret.key=" SECRET);
    set(&f, "delegation.token.max.lifetime.ms=9223372036854775807");
    set(&f, "delegation.token.expiry.time.ms=9223372036854775807");
    set(&f, "leader.imbalance.check.interval.seconds=9223372036854775807");
    start(&f);
    WAIT_FOR(&f, controller_server_is_active(f.server));
    struct wire_create_delegation_token_request request = {.max_lifetime_ms = -1};
    const struct wire_create_delegation_token_response *token =
        ask_as(&f, "alice", WIRE_API_CREATE_DELEGATION_TOKEN, &request);
    ck_assert_int_eq(token->error_code, 0);
    ck_assert_int_eq(token->max_timestamp_ms, INT64_MAX);
    ck_assert_int_eq(token->expiry_timestamp_ms, INT64_MAX);
    ck_assert_int_gt(renew(&f, "alice", token->hmac, &code), token->issue_timestamp_ms);
    ck_assert_int_eq(code, 0);
    tear_down(&f);
}
END_TEST

UNIT_MAIN("users", what_is_no_credential_is_refused, users_are_described_and_survive_a_restart,
          they_log_in_at_controllers, tokens_are_made_renewed_and_ended,
          who_has_no_name_has_no_token, tokens_with_the_longest_lifetime_have_not_expired)
