/* Images of many tenants; see tenants.h. */
#include "tests/lib/tenants.h"

#include "base/arena.h"

struct slice tenants_name(struct arena *arena, uint32_t number)
{
    return slice_str(arena_printf(arena, "t%" PRIu32, number));
}

static void replay(struct metadata_delta *delta, const struct metadata_record *record)
{
    enum err e = metadata_delta_replay(delta, 0, record);
    ASSERT(e == ERR_NONE);
}

static void add_acl(struct metadata_delta *delta, struct uuid id, struct slice name,
                    struct slice principal)
{
    struct metadata_acl acl = {.resource_type = METADATA_RESOURCE_TOPIC,
                               .pattern_type = METADATA_PATTERN_LITERAL,
                               .operation = METADATA_OPERATION_READ,
                               .permission = METADATA_PERMISSION_ALLOW,
                               .resource_name = name,
                               .principal = principal,
                               .host = slice_str("*")};
    replay(delta, &(struct metadata_record){.type = METADATA_RECORD_ACCESS_CONTROL_ENTRY,
                                            .access_control_entry = {id, acl}});
}

static void add_tenant(struct metadata_delta *delta, uint32_t number, unsigned kinds)
{
    struct arena arena = {0};
    struct slice name = tenants_name(&arena, number);
    struct slice principal = slice_str(arena_printf(&arena, "User:%.*s", SLICE_ARG(name)));
    struct metadata_user_scram_credential user = {
        .name = name, .mechanism = METADATA_SCRAM_SHA_256, .iterations = 4096};
    struct metadata_client_quota quota = {
        {.user = {true, name}}, slice_str("producer_byte_rate"), 1000, false};
    struct metadata_delegation_token token = {
        .token_id = name, .owner = principal, .requester = principal};
    if ((kinds & TENANTS_ACLS) != 0) {
        add_acl(delta, (struct uuid){1, number}, name, principal);
    }
    if ((kinds & TENANTS_TWIN) != 0 && number == 0) {
        add_acl(delta, (struct uuid){2, 0}, name, principal);
    }
    if ((kinds & TENANTS_USERS) != 0) {
        replay(delta, &(struct metadata_record){.type = METADATA_RECORD_USER_SCRAM_CREDENTIAL,
                                                .user_scram_credential = user});
    }
    if ((kinds & TENANTS_QUOTAS) != 0) {
        replay(delta, &(struct metadata_record){.type = METADATA_RECORD_CLIENT_QUOTA,
                                                .client_quota = quota});
    }
    if ((kinds & TENANTS_TOKENS) != 0) {
        replay(delta, &(struct metadata_record){.type = METADATA_RECORD_DELEGATION_TOKEN,
                                                .delegation_token = token});
    }
    arena_fini(&arena);
}

struct metadata_image *tenants_image(uint32_t count, unsigned kinds)
{
    struct metadata_image *empty = metadata_image_new(slice_str("cluster"));
    struct metadata_delta *delta = metadata_delta_begin(empty);
    for (uint32_t i = 0; i < count; i++) {
        add_tenant(delta, i, kinds);
    }
    struct metadata_image *image = metadata_delta_finish(delta);
    metadata_image_unref(empty);
    return image;
}
