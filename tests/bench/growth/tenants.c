/* Many ACLs, SCRAM users, quotas and delegation tokens: what a request about a few of them costs.
 */
#include "tests/lib/tenants.h"

#include "controller/decide/acls.h"
#include "metadata/security/acl_filter.h"
#include "metadata/describe/quotas.h"
#include "metadata/describe/users.h"
#include "security/acl/authorizer.h"
#include "security/sasl/token.h"
#include "security/sasl/token_index.h"
#include "tests/bench/growth/growth.h"

enum { TENANTS = 100000, FEW = 100, ANY = 1 };

struct state {
    struct metadata_image *image;
    struct arena arena;
    struct slice names[FEW]; /* spread over all tenants */
    struct slice principals[FEW];
};

static struct state state_of(uint32_t size, unsigned kinds)
{
    struct state s = {.image = tenants_image(size, kinds)};
    for (uint32_t i = 0; i < FEW; i++) {
        s.names[i] = tenants_name(&s.arena, i * (size / FEW) + 1);
        s.principals[i] = slice_str(arena_printf(&s.arena, "User:%.*s", SLICE_ARG(s.names[i])));
    }
    return s;
}

static void state_fini(struct state *s)
{
    metadata_image_unref(s->image);
    arena_fini(&s->arena);
}

static void authorize(uint32_t size)
{
    struct state s = state_of(size, TENANTS_ACLS);
    struct acl_authorizer *authorizer = acl_authorizer_of(SLICE_NULL, false);
    growth_begin();
    for (int i = 0; i < FEW; i++) {
        struct acl_client client = {.principal = s.principals[i], .host = slice_str("127.0.0.1")};
        struct acl_question read = {METADATA_OPERATION_READ, METADATA_RESOURCE_TOPIC, s.names[i]};
        ASSERT(acl_may(authorizer, s.image, &client, &read));
        ASSERT(!acl_may_any(authorizer, s.image, &client, METADATA_OPERATION_WRITE, read.type));
    }
    growth_end();
    acl_authorizer_free(authorizer);
    state_fini(&s);
}

static int32_t describe_acls(struct state *s, struct slice name, struct slice principal)
{
    struct wire_describe_acls_request request = {.resource_type_filter = ANY,
                                                 .resource_name_filter = name,
                                                 .pattern_type_filter = METADATA_PATTERN_MATCH,
                                                 .principal_filter = principal,
                                                 .operation = ANY,
                                                 .permission_type = ANY};
    struct wire_describe_acls_response response = {0};
    growth_begin();
    metadata_describe_acls(s->image, &request, &s->arena, &response);
    growth_end();
    return response.resources_count;
}

static void describe_some_acls(uint32_t size)
{
    struct state s = state_of(size, TENANTS_ACLS);
    for (int i = 0; i < FEW; i += 10) {
        ck_assert_int_eq(describe_acls(&s, s.names[i], SLICE_NULL), 1);
        ck_assert_int_eq(describe_acls(&s, SLICE_NULL, s.principals[i]), 1);
    }
    state_fini(&s);
}

static void describe_all_acls(uint32_t size)
{
    struct state s = state_of(size, TENANTS_ACLS);
    ck_assert_int_eq(describe_acls(&s, SLICE_NULL, SLICE_NULL), size);
    state_fini(&s);
}

/* The decision and its replay, in a cluster where Apache Kafka has written one ACL twice. */
static void delete_acls(uint32_t size)
{
    struct state s = state_of(size, TENANTS_ACLS | TENANTS_TWIN);
    struct wire_delete_acls_request_filters filters[FEW];
    for (int i = 0; i < FEW; i++) {
        filters[i] = (struct wire_delete_acls_request_filters){.resource_type_filter = ANY,
                                                               .pattern_type_filter = ANY,
                                                               .principal_filter = s.principals[i],
                                                               .operation = ANY,
                                                               .permission_type = ANY};
    }
    struct wire_delete_acls_request request = {.filters = filters, .filters_count = FEW};
    struct decision decision;
    decision_init(&decision, &s.arena);
    growth_begin();
    decide_delete_acls(&(struct decide_input){.image = s.image, .arena = &s.arena}, &request,
                       &decision);
    struct metadata_delta *delta = metadata_delta_begin(s.image);
    for (size_t i = 0; i < decision.count; i++) {
        ASSERT(metadata_delta_replay(delta, 1, &decision.records[i]) == ERR_NONE);
    }
    struct metadata_image *after = metadata_delta_finish(delta);
    growth_end();
    ck_assert_uint_eq(metadata_acl_count(after), size - FEW);
    metadata_image_unref(after);
    state_fini(&s);
}

static void find_users(uint32_t size)
{
    struct state s = state_of(size, TENANTS_USERS | TENANTS_QUOTAS);
    growth_begin();
    for (int i = 0; i < FEW; i++) {
        struct metadata_quota_entity counted;
        ASSERT(metadata_scram(s.image, s.names[i], METADATA_SCRAM_SHA_256) != NULL);
        ASSERT(metadata_quota_for(s.image, METADATA_QUOTA_PRODUCE, s.names[i], slice_str("c"),
                                  &counted) > 0);
    }
    growth_end();
    state_fini(&s);
}

static void describe_users_by_name(uint32_t size)
{
    struct state s = state_of(size, TENANTS_USERS);
    struct wire_describe_user_scram_credentials_request request = {.users_count = (int32_t)size};
    struct wire_describe_user_scram_credentials_response response = {0};
    request.users = arena_array(&s.arena, size, sizeof *request.users);
    for (uint32_t i = 0; i < size; i++) {
        request.users[i].name = tenants_name(&s.arena, i);
    }
    growth_begin();
    metadata_describe_users(s.image, &request, &s.arena, &response);
    growth_end();
    ck_assert_int_eq(response.results_count, size);
    state_fini(&s);
}

static void describe_quotas(uint32_t size)
{
    struct state s = state_of(size, TENANTS_QUOTAS);
    growth_begin();
    for (int i = 0; i < FEW; i += 10) {
        struct wire_describe_client_quotas_request_components user = {slice_str("user"), 0,
                                                                      s.names[i]};
        struct wire_describe_client_quotas_request request = {.components = &user,
                                                              .components_count = 1};
        struct wire_describe_client_quotas_response response = {0};
        metadata_describe_quotas(s.image, &request, &s.arena, &response);
        ASSERT(response.entries_count == 1);
    }
    growth_end();
    state_fini(&s);
}

/* The first search of a controller, which indexes all tokens, is not counted. */
static void find_tokens(uint32_t size)
{
    struct state s = state_of(size, TENANTS_TOKENS);
    struct token_index index = {0};
    struct slice secret = slice_str("secret");
    ASSERT(token_index_find(&index, s.image, secret, secret) == NULL);
    for (int i = 0; i < FEW; i++) {
        struct scram_key hmac;
        token_hmac(secret, s.names[i], &hmac);
        growth_begin();
        ASSERT(token_index_find(&index, s.image, secret, scram_key_slice(&hmac)) != NULL);
        growth_end();
    }
    token_index_fini(&index);
    state_fini(&s);
}

const struct growth_case growth_tenants[] = {
    {"acls/authorize", TENANTS, GROWTH_FLAT, authorize},
    {"acls/describe-some", TENANTS, GROWTH_FLAT, describe_some_acls},
    {"acls/describe-all", TENANTS, GROWTH_LINEAR, describe_all_acls},
    {"acls/delete-some", TENANTS, GROWTH_FLAT, delete_acls},
    {"users/credential-and-quota", TENANTS, GROWTH_FLAT, find_users},
    {"users/describe-all-by-name", TENANTS, GROWTH_LINEAR, describe_users_by_name},
    {"quotas/describe-some", TENANTS, GROWTH_FLAT, describe_quotas},
    {"tokens/find-by-hmac", TENANTS, GROWTH_FLAT, find_tokens},
    {0},
};
