/* When a row of the table counts (needs.h). */
#ifndef SECURITY_ACL_CASES_H
#define SECURITY_ACL_CASES_H

#include "security/acl/needs.h"

extern const struct acl_case acl_case_transactional_batches;
extern const struct acl_case acl_case_on_controller;
extern const struct acl_case acl_case_replica_fetches;
extern const struct acl_case acl_case_consumer_fetches;
extern const struct acl_case acl_case_topic_would_be_created; /* asked for each topic, too */
extern const struct acl_case acl_case_topic_is_named;         /* the same */
extern const struct acl_case acl_case_one_group;
extern const struct acl_case acl_case_one_group_key;
extern const struct acl_case acl_case_one_transaction_key;
extern const struct acl_case acl_case_group_keys;
extern const struct acl_case acl_case_transaction_keys;
extern const struct acl_case acl_case_other_keys;
extern const struct acl_case acl_case_settings_are_told;
extern const struct acl_case acl_case_transactional;
extern const struct acl_case acl_case_may_write_nowhere;
extern const struct acl_case acl_case_of_one_transaction;
extern const struct acl_case acl_case_of_many_transactions;
extern const struct acl_case acl_case_for_another;
extern const struct acl_case acl_case_tokens_of_others;
extern const struct acl_case acl_case_found_by_expression;
extern const struct acl_case acl_case_topics_of_topology;
extern const struct acl_case acl_case_internal_topics_are_missing;
extern const struct acl_case acl_case_members_have_topics;
extern const struct acl_case acl_case_all_topics;

/* The owner of the token that a CreateDelegationToken requests, as ACLs name it: "User:alice". */
struct slice acl_token_owner(const struct acl_request *r);

#endif
