/* The handlers of the broker's APIs; `arg` of net_api is the struct broker. Each lives in a file
 * named after it. */
#ifndef BROKER_API_API_H
#define BROKER_API_API_H

#include "broker/broker.h"

/* For struct net_server_options: finds out about a Produce's batches (replica/inspect.h), one after
 * the other in req->prepared. On any thread. */
void broker_prepare(void *broker, struct net_request *req);

/* The data plane. */
void broker_api_produce(void *broker, struct net_request *req);
void broker_api_fetch(void *broker, struct net_request *req);
void broker_api_share_fetch(void *broker, struct net_request *req);
void broker_api_share_acknowledge(void *broker, struct net_request *req);
void broker_api_list_offsets(void *broker, struct net_request *req);
void broker_api_offset_for_leader_epoch(void *broker, struct net_request *req);
void broker_api_describe_producers(void *broker, struct net_request *req);
void broker_api_describe_log_dirs(void *broker, struct net_request *req);
void broker_api_alter_replica_log_dirs(void *broker, struct net_request *req);
void broker_api_delete_records(void *broker, struct net_request *req);

/* The cluster. */
void broker_api_api_versions(void *broker, struct net_request *req);
void broker_api_describe_cluster(void *broker, struct net_request *req);
void broker_api_describe_quotas(void *broker, struct net_request *req);
void broker_api_describe_acls(void *broker, struct net_request *req);
void broker_api_list_config_resources(void *broker, struct net_request *req);
void broker_api_describe_quorum(void *broker, struct net_request *req);
void broker_api_find_coordinator(void *broker, struct net_request *req);
void broker_api_share_state(void *arg, struct net_request *req); /* 83 to 87 */
void broker_api_init_producer_id(void *broker, struct net_request *req);

/* CreateTopics, DeleteTopics, CreatePartitions, …: to the controller. */
void broker_api_forward(void *broker, struct net_request *req);
void broker_api_alter_configs(void *broker, struct net_request *req);

/* Users of SCRAM and delegation tokens. */
void broker_api_describe_user_scram_credentials(void *broker, struct net_request *req);
void broker_api_describe_delegation_token(void *broker, struct net_request *req);
void broker_api_delegation_token(void *broker, struct net_request *req);

/* SaslHandshake and SaslAuthenticate of who has logged in, or need not (net/server/server.h). */
void broker_api_sasl(void *broker, struct net_request *req);

/* What clients say of themselves. */
void broker_api_get_telemetry_subscriptions(void *broker, struct net_request *req);
void broker_api_push_telemetry(void *broker, struct net_request *req);

/* JoinGroup, SyncGroup, Heartbeat, LeaveGroup. */
void broker_api_group(void *broker, struct net_request *req);

void broker_api_offset_commit(void *broker, struct net_request *req);
void broker_api_offset_delete(void *broker, struct net_request *req);
void broker_api_delete_groups(void *broker, struct net_request *req);
void broker_api_offset_fetch(void *broker, struct net_request *req);
/* For one whose only group is not coordinated here. `may_wait`: for open transactions. */
void broker_api_relay_offset_fetch(struct broker *broker, struct net_request *req, bool may_wait);
void broker_api_consumer_group_describe(void *broker, struct net_request *req);
void broker_api_streams_group_heartbeat(void *broker, struct net_request *req);
void broker_api_streams_group_describe(void *broker, struct net_request *req);
void broker_api_streams_topology_description_update(void *broker, struct net_request *req);
/* Does group.coordinator.rebalance.protocols allow it? */
bool broker_api_offers_protocol(const struct settings *settings, const char *protocol);
void broker_api_describe_groups(void *broker, struct net_request *req);
void broker_api_list_groups(void *broker, struct net_request *req);

/* ShareGroupHeartbeat, AlterShareGroupOffsets, DeleteShareGroupOffsets. */
void broker_api_share_group(void *broker, struct net_request *req);
void broker_api_share_group_describe(void *broker, struct net_request *req);
void broker_api_describe_share_group_offsets(void *broker, struct net_request *req);

/* Transactions, as their producers see them ... */
void broker_api_add_partitions_to_txn(void *broker, struct net_request *req);
void broker_api_add_offsets_to_txn(void *broker, struct net_request *req);
void broker_api_end_txn(void *broker, struct net_request *req);
void broker_api_txn_offset_commit(void *broker, struct net_request *req);

/* ... and others. */
void broker_api_write_txn_markers(void *broker, struct net_request *req);
void broker_api_describe_transactions(void *broker, struct net_request *req);
void broker_api_list_transactions(void *broker, struct net_request *req);

#endif
