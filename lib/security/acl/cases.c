/* When a row of the table counts; see cases.h. */
#include "security/acl/cases.h"

#include "security/security.h"
#include "proto/kafka/messages.h"

/* Not every case looks at both. */
#define MAYBE __attribute__((unused))

#define CASE(name, words) \
    static bool name(const struct acl_guard *guard, const struct acl_request *r); \
    const struct acl_case acl_case_##name = {words, name}; \
    static bool name(MAYBE const struct acl_guard *guard, MAYBE const struct acl_request *r)

/* ---- transactions ---- */

/* Where a v2 batch has its attributes, and the bit of them that says so. */
enum { ATTRIBUTES_AT = 21, ATTRIBUTES_END = 23, TRANSACTIONAL = 0x10 };

/* Each batch says by itself whether it is part of a transaction; what the request says of it is not
 * to be believed (CVE-2018-17196). A broker takes one batch a partition. */
static bool is_transactional(struct slice records)
{
    return records.len >= ATTRIBUTES_END &&
           (load_u16(records.data + ATTRIBUTES_AT) & TRANSACTIONAL) != 0;
}

CASE(transactional_batches, "a batch is transactional")
{
    const struct wire_produce_request *request = r->body;
    for (int32_t t = 0; t < request->topic_data_count; t++) {
        const struct wire_produce_request_topic_data *topic = &request->topic_data[t];
        for (int32_t p = 0; p < topic->partition_data_count; p++) {
            if (is_transactional(topic->partition_data[p].records)) {
                return true;
            }
        }
    }
    return false;
}

CASE(transactional, "with a TransactionalId")
{
    return !slice_is_null(
        ((const struct wire_init_producer_id_request *)r->body)->transactional_id);
}

CASE(may_write_nowhere, "without one; WRITE on any topic will do, too")
{
    return !transactional(guard, r) &&
           !acl_may_any(guard->authorizer, r->image, &r->client, METADATA_OPERATION_WRITE,
                        METADATA_RESOURCE_TOPIC);
}

enum { ADD_PARTITIONS_MANY = 4 };

CASE(of_one_transaction, "up to version 3")
{
    return r->version < ADD_PARTITIONS_MANY;
}

CASE(of_many_transactions, "from version 4 on")
{
    return r->version >= ADD_PARTITIONS_MANY;
}

/* ---- fetches ---- */

CASE(on_controller, "asked of a controller")
{
    return guard->on_controller;
}

/* Whoever names a replica is one, or poses as one (CVE-2018-1288). */
CASE(replica_fetches, "with a ReplicaId of 0 or more")
{
    const struct wire_fetch_request *request = r->body;
    return !guard->on_controller &&
           (request->replica_id >= 0 || request->replica_state.replica_id >= 0);
}

CASE(consumer_fetches, "with none")
{
    return !guard->on_controller && !replica_fetches(guard, r);
}

/* ---- coordinators ---- */

enum { KEY_GROUP = 0, KEY_TRANSACTION = 1, FIND_MANY = 4, FETCH_GROUPS = 8 };

static int8_t key_type(const struct acl_request *r)
{
    return ((const struct wire_find_coordinator_request *)r->body)->key_type;
}

CASE(one_group, "up to version 7")
{
    return r->version < FETCH_GROUPS;
}

CASE(one_group_key, "for a group")
{
    return r->version < FIND_MANY && key_type(r) == KEY_GROUP;
}

CASE(one_transaction_key, "for a transaction")
{
    return r->version < FIND_MANY && key_type(r) == KEY_TRANSACTION;
}

CASE(group_keys, "for groups")
{
    return r->version >= FIND_MANY && key_type(r) == KEY_GROUP;
}

CASE(transaction_keys, "for transactions")
{
    return r->version >= FIND_MANY && key_type(r) == KEY_TRANSACTION;
}

CASE(other_keys, "for anything else")
{
    return key_type(r) != KEY_GROUP && key_type(r) != KEY_TRANSACTION;
}

/* ---- topics ---- */

enum { METADATA_MAY_REFUSE_CREATION = 4 };

CASE(topic_would_be_created, "it does not exist, and would be created")
{
    const struct wire_metadata_request *request = r->body;
    return guard->creates_topics &&
           (r->version < METADATA_MAY_REFUSE_CREATION || request->allow_auto_topic_creation);
}

CASE(topic_is_named, "by its name, not its id")
{
    return true;
}

CASE(settings_are_told, "for the settings in the response")
{
    return true;
}

CASE(found_by_expression, "for all topics that it finds")
{
    return true;
}

CASE(topics_of_topology, "for all topics of the topology")
{
    return true;
}

CASE(internal_topics_are_missing, "for all internal topics that are missing")
{
    return true;
}

CASE(members_have_topics, "for all topics that members have")
{
    return true;
}

CASE(all_topics, "for all topics")
{
    return ((const struct wire_describe_topic_partitions_request *)r->body)->topics_count == 0;
}

/* ---- delegation tokens ---- */

struct slice acl_token_owner(const struct acl_request *r)
{
    const struct wire_create_delegation_token_request *request = r->body;
    if (request->owner_principal_name.len == 0) {
        return r->client.principal;
    }
    return slice_str(arena_printf(r->arena, "%.*s:%.*s", SLICE_ARG(request->owner_principal_type),
                                  SLICE_ARG(request->owner_principal_name)));
}

/* A client that can have no token at all gets DELEGATION_TOKEN_REQUEST_NOT_ALLOWED from the
 * handler, whatever the ACLs say. */
CASE(for_another, "for another owner")
{
    return !r->by_token && !slice_eq_str(r->client.principal, SECURITY_ANONYMOUS) &&
           !slice_eq(acl_token_owner(r), r->client.principal);
}

CASE(tokens_of_others,
     "of tokens that are neither own nor renewable; DESCRIBE_TOKENS on USER will do, too")
{
    return true;
}
