/* The records of `__cluster_metadata`: plain structures, their encoding and their text.
 *
 * A record borrows all its strings and arrays: from the arena given to metadata_record_decode(), or
 * from whoever built it. The meaning of each field is Kafka's (KIP-631, KIP-746, KIP-858, KIP-966).
 *
 * Encoding of a record value: a frame that every Apache Kafka decoder from 3.4 on reads as a
 * NoOpRecord with one tagged field that it does not know; that field holds our protobuf message
 * (proto/metadata.proto). So Kafka nodes can follow our log and Kafka's tools can walk it:
 *
 *     01        frame version 1                  (unsigned varint)
 *     14        record type 20, NoOpRecord       (unsigned varint)
 *     00        version 0 of it                  (unsigned varint)
 *     01        one tagged field                 (unsigned varint)
 *     0c        its tag, METADATA_RECORD_TAG     (unsigned varint)
 *     size      bytes that follow                (unsigned varint)
 *     …         protobuf MetadataRecord
 *
 * The first record of a batch has a second tagged field, METADATA_CAUSE_TAG, that says why the
 * batch was written (cause.h). The frame itself is frozen; what evolves are the messages. */
#ifndef METADATA_RECORD_RECORD_H
#define METADATA_RECORD_RECORD_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/uuid.h"
#include "metadata/security/acl.h"
#include "metadata/record/cause.h"
#include "metadata/remote.h"
#include "metadata/security/quota_entity.h"

/* The tag of our field in the NoOpRecord. Apache Kafka defines no tagged field for it up to 4.4. */
#define METADATA_RECORD_TAG 12u

/* The values are Kafka's record type ids (they are not on our wire, but people know them). */
enum metadata_record_type {
    METADATA_RECORD_REGISTER_BROKER = 0,
    METADATA_RECORD_UNREGISTER_BROKER = 1,
    METADATA_RECORD_TOPIC = 2,
    METADATA_RECORD_PARTITION = 3,
    METADATA_RECORD_CONFIG = 4,
    METADATA_RECORD_PARTITION_CHANGE = 5,
    METADATA_RECORD_REMOVE_TOPIC = 9,
    METADATA_RECORD_DELEGATION_TOKEN = 10,
    METADATA_RECORD_USER_SCRAM_CREDENTIAL = 11,
    METADATA_RECORD_FEATURE_LEVEL = 12,
    METADATA_RECORD_CLIENT_QUOTA = 14,
    METADATA_RECORD_PRODUCER_IDS = 15,
    METADATA_RECORD_BROKER_REGISTRATION_CHANGE = 17,
    METADATA_RECORD_ACCESS_CONTROL_ENTRY = 18,
    METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY = 19,
    METADATA_RECORD_NO_OP = 20,
    METADATA_RECORD_REMOVE_USER_SCRAM_CREDENTIAL = 22,
    METADATA_RECORD_BEGIN_TRANSACTION = 23,
    METADATA_RECORD_END_TRANSACTION = 24,
    METADATA_RECORD_ABORT_TRANSACTION = 25,
    METADATA_RECORD_REMOVE_DELEGATION_TOKEN = 26,
    METADATA_RECORD_REGISTER_CONTROLLER = 27,
    METADATA_RECORD_CLEAR_ELR = 28,
    METADATA_RECORD_UNREGISTER_CONTROLLER = 29,
    /* Ours. They need METADATA_REMOTE_FEATURE, and have no form in Kafka's encoding. */
    METADATA_RECORD_ARCHIVE = 1000,
    METADATA_RECORD_REMOTE_POINTER = 1001,
    METADATA_RECORD_DELETED_TOPIC = 1002,
    METADATA_RECORD_FORGET_TOPIC = 1003,
    /* The same, with METADATA_MIRROR_FEATURE. */
    METADATA_RECORD_MIRROR = 1004,
    METADATA_RECORD_MIRROR_CHECKPOINT = 1005,
    METADATA_RECORD_MIRRORED_TOPIC = 1006,
    METADATA_RECORD_MIRRORED_PARTITION = 1007,
};

/* Values of the `leader` fields beside broker ids. */
enum { METADATA_NO_LEADER = -1, METADATA_LEADER_UNCHANGED = -2 };

/* LeaderRecoveryState (KIP-704); UNCHANGED only in a partition change. */
enum metadata_recovery {
    METADATA_RECOVERY_UNCHANGED = -1,
    METADATA_RECOVERED = 0,
    METADATA_RECOVERING = 1, /* elected unclean and has not yet reported that it recovered */
};

/* What the last election that may have cost a partition committed records says of that loss.
 * Followers need it before they truncate (broker/replica/log/conflict.h). */
enum metadata_loss {
    METADATA_LOSS_NONE = 0,
    METADATA_LOSS_POSSIBLE = 1, /* no peer has confirmed the leader's log; nobody accepts a loss */
    METADATA_LOSS_ACCEPTED = 2, /* the leader's log stands, and what it lacks is to be set aside */
    METADATA_LOSS_UNCLEAN = 3,  /* the topic or an operator has allowed an unclean election */
};

/* ConfigResource types. METADATA_CONFIG_BROKER with an empty name is the cluster-wide default. */
enum metadata_config_type {
    METADATA_CONFIG_TOPIC = 2,
    METADATA_CONFIG_BROKER = 4,
    METADATA_CONFIG_BROKER_LOGGER = 8, /* never stored */
    METADATA_CONFIG_CLIENT_METRICS = 16,
    METADATA_CONFIG_GROUP = 32,
    METADATA_CONFIG_MIGRATION = 127, /* ours (way_back.h); no request can name it */
};

/* Kafka's SecurityProtocol ids. */
enum metadata_security_protocol {
    METADATA_PLAINTEXT = 0,
    METADATA_SSL = 1,
    METADATA_SASL_PLAINTEXT = 2,
    METADATA_SASL_SSL = 3,
};

/* Kafka's ScramMechanism ids. */
enum metadata_scram_mechanism {
    METADATA_SCRAM_SHA_256 = 1,
    METADATA_SCRAM_SHA_512 = 2,
};

/* Directory ids with a meaning of their own (KIP-858); all ids below 100 are reserved. */
#define METADATA_DIR_MIGRATING ((struct uuid){0, 0})
#define METADATA_DIR_UNASSIGNED ((struct uuid){0, 1})
#define METADATA_DIR_LOST ((struct uuid){0, 2})

/* Borrowed arrays. `items` may be NULL when `count` is 0. */
struct metadata_ids {
    const int32_t *items;
    size_t count;
};

struct metadata_dirs {
    const struct uuid *items;
    size_t count;
};

struct metadata_texts {
    const struct slice *items;
    size_t count;
};

struct metadata_endpoint {
    struct slice name; /* listener name */
    struct slice host;
    uint16_t port;
    int16_t security_protocol; /* enum metadata_security_protocol */
};

struct metadata_feature_range {
    struct slice name;
    int16_t min_version;
    int16_t max_version;
};

struct metadata_endpoints {
    const struct metadata_endpoint *items;
    size_t count;
};

struct metadata_feature_ranges {
    const struct metadata_feature_range *items;
    size_t count;
};

/* Since when something has been as it is, and why. */
struct metadata_since {
    int64_t timestamp_ms; /* -1: not known */
    struct metadata_cause cause;
};

struct metadata_register_broker {
    int32_t broker_id;
    bool is_migrating_zk_broker;
    struct uuid incarnation_id;
    int64_t broker_epoch; /* the offset of the record that began this incarnation */
    struct metadata_endpoints endpoints;
    struct metadata_feature_ranges features;
    struct slice rack; /* null: none */
    bool fenced;
    bool in_controlled_shutdown;
    struct metadata_dirs log_dirs;
    struct metadata_dirs cordoned_log_dirs; /* no new replicas are to come there (KIP-1066) */
    const struct metadata_since *since; /* of this state; NULL: since this record. In snapshots */
};

struct metadata_unregister_broker {
    int32_t broker_id;
    int64_t broker_epoch;
};

struct metadata_broker_registration_change {
    int32_t broker_id;
    int64_t broker_epoch;
    int8_t fenced;                 /* +1 fence, 0 unchanged, -1 unfence */
    int8_t in_controlled_shutdown; /* +1 begin, 0 unchanged */
    bool has_log_dirs;
    bool has_cordoned_log_dirs;
    struct metadata_dirs log_dirs;
    struct metadata_dirs cordoned_log_dirs;
};

struct metadata_topic_record {
    struct slice name;
    struct uuid topic_id;
};

struct metadata_partition_record {
    int32_t partition_id;
    struct uuid topic_id;
    struct metadata_ids replicas;
    struct metadata_ids isr;
    struct metadata_ids removing_replicas;
    struct metadata_ids adding_replicas;
    int32_t leader; /* METADATA_NO_LEADER: none */
    enum metadata_recovery leader_recovery;
    int32_t leader_epoch;
    int32_t partition_epoch;
    struct metadata_dirs directories; /* one per replica, or none: all unassigned */
    struct metadata_ids elr;          /* eligible leader replicas */
    struct metadata_ids last_known_elr;
    struct metadata_ids former_elr; /* see metadata_former_elr() */
    int8_t loss;                    /* enum metadata_loss */
    int32_t loss_epoch;             /* the leader epoch that began with that election */
    /* Refines an accepted or unclean loss. `loss_epoch`: a crash explains it. Negative: it is an
     * operator's unclean election of epoch -`crash_epoch`, or a crash or restart since that one. */
    int32_t crash_epoch;
};

/* Begin with METADATA_PARTITION_CHANGE(topic id, partition), which changes nothing. Each change
 * raises the partition epoch by one; `leader` ≠ UNCHANGED raises the leader epoch too, even if it
 * names the same leader. */
struct metadata_partition_change {
    int32_t partition_id;
    struct uuid topic_id;
    int32_t leader; /* METADATA_LEADER_UNCHANGED, METADATA_NO_LEADER or a broker */
    enum metadata_recovery leader_recovery;
    bool has_isr;
    bool has_replicas;
    bool has_removing_replicas;
    bool has_adding_replicas;
    bool has_directories;
    bool has_elr;
    bool has_last_known_elr;
    struct metadata_ids isr;
    struct metadata_ids replicas;
    struct metadata_ids removing_replicas;
    struct metadata_ids adding_replicas;
    struct metadata_dirs directories;
    struct metadata_ids elr;
    struct metadata_ids last_known_elr;
    /* Every change replaces it, so that of a controller which does not know the list empties it. */
    struct metadata_ids former_elr;
    int8_t loss; /* all three 0: unchanged */
    int32_t loss_epoch;
    int32_t crash_epoch;
};

#define METADATA_PARTITION_CHANGE(topic, partition) \
    ((struct metadata_partition_change){.topic_id = (topic), \
                                        .partition_id = (partition), \
                                        .leader = METADATA_LEADER_UNCHANGED, \
                                        .leader_recovery = METADATA_RECOVERY_UNCHANGED})

struct metadata_remove_topic {
    struct uuid topic_id;
};

struct metadata_config_record {
    int8_t resource_type; /* enum metadata_config_type */
    struct slice resource_name;
    struct slice name;
    struct slice value; /* null: the key is deleted */
};

struct metadata_feature_level {
    struct slice name;
    int16_t level; /* 0: the feature is removed */
};

struct metadata_producer_ids {
    int32_t broker_id;
    int64_t broker_epoch;
    int64_t next_producer_id; /* first id of the block after the one given out */
};

struct metadata_register_controller {
    int32_t controller_id;
    struct uuid incarnation_id;
    bool zk_migration_ready;
    struct metadata_endpoints endpoints;
    struct metadata_feature_ranges features;
};

struct metadata_unregister_controller {
    int32_t controller_id;
};

struct metadata_begin_transaction {
    struct slice name; /* null: none */
};

struct metadata_abort_transaction {
    struct slice reason; /* null: none */
};

/* min.insync.replicas has changed: who was eligible by the old number is not by the new one. */
struct metadata_clear_elr {
    struct slice topic_name; /* empty: of all topics */
};

/* What a user of SCRAM can be known by (security/sasl/scram.h). */
struct metadata_user_scram_credential {
    struct slice name;
    int8_t mechanism; /* enum metadata_scram_mechanism */
    struct slice salt;
    struct slice stored_key;
    struct slice server_key;
    int32_t iterations;
};

struct metadata_remove_user_scram_credential {
    struct slice name;
    int8_t mechanism;
};

/* A new token, or one that is renewed. Principals are "User:alice". */
struct metadata_delegation_token {
    struct slice owner;
    struct slice requester;
    struct metadata_texts renewers;
    int64_t issue_timestamp_ms;
    int64_t max_timestamp_ms;
    int64_t expiration_timestamp_ms;
    struct slice token_id;
};

struct metadata_remove_delegation_token {
    struct slice token_id;
};

/* One permission or denial; `id` names it when it is removed. */
struct metadata_access_control_entry {
    struct uuid id;
    struct metadata_acl acl;
};

struct metadata_remove_access_control_entry {
    struct uuid id;
};

/* A quota of an entity comes, changes or goes. */
struct metadata_client_quota {
    struct metadata_quota_entity entity;
    struct slice key; /* "producer_byte_rate" */
    double value;
    bool remove;
};

/* Sets the pointer of a partition of a topic, or of a deleted topic. The partition need not exist
 * yet, so that a restore can write the pointer first. */
struct metadata_remote_pointer {
    struct uuid topic_id;
    int32_t partition_id;
    struct metadata_remote remote;
};

/* A deleted topic that had pointers. Removing such a topic implies this record; it is written in
 * snapshots and by a restore. */
struct metadata_deleted_topic_record {
    struct uuid topic_id;
    struct slice name;
    int64_t deleted_ms;
    int32_t partition_count;
    int32_t replication_factor;     /* of partition 0 */
    int32_t leader_epoch;           /* the highest of its partitions */
    struct metadata_texts settings; /* "name=value" */
};

/* Removes a deleted topic, and its pointers, from the image. */
struct metadata_forget_topic {
    struct uuid topic_id;
};

/* A mirror (metadata/mirror.h). */
struct metadata_mirror {
    struct uuid id;
    struct slice name;
    int32_t version;  /* rises with each record, and fences what the coordinator sends */
    int32_t state;    /* enum metadata_mirror_state */
    int64_t since_ms; /* of that state; STOPPED keeps that of STOPPING */
    struct slice source_cluster_id;
    struct slice servers;         /* host:port,host:port */
    struct slice client_settings; /* secret: a properties text */
    struct slice topics;          /* these four are regular expressions */
    struct slice excluded_topics;
    struct slice groups;
    struct slice excluded_groups;
    int64_t rate_bytes; /* a second, for each broker; 0: no limit */
    int32_t checkpoint_interval_ms;
    int32_t replication_factor;
    int64_t margin; /* of a failover */
    struct metadata_texts
        kept_groups; /* when it stops, these keep the offsets that they committed here */
    struct metadata_texts reset_groups; /* and these get the source's */
    bool copies_acls;
    bool own_retention;
    bool is_failover;          /* it stops, or has stopped, without the source */
    bool allows_active_groups; /* a promotion does not wait for the source's groups */
    bool may_have_frozen;      /* the source's topics, for a promotion */
};

/* All that the source had committed before that time is here, in the topics that it covers. */
struct metadata_mirror_checkpoint {
    struct uuid mirror_id;
    int64_t time_ms;     /* -1: there is none */
    int32_t topic_count; /* that the source had to mirror, covered or not */
};

/* A topic that is or was mirrored, or that a mirror of another cluster has made read-only. */
struct metadata_mirrored_topic {
    struct uuid topic_id;
    struct uuid mirror_id;
    struct uuid source_topic_id; /* zero: the source has no ids */
    int64_t complete_ms;         /* unless covered: when it last had all of the source; -1: never */
    struct uuid frozen_by;       /* the other cluster's mirror, and its version */
    int32_t frozen_version;
    bool is_frozen;
    bool is_covered;  /* by the mirror's checkpoint */
    int64_t since_ms; /* when the copy was created, or its source took over from it; 0: not known */
};

/* Written when a mirrored partition fails, skips records, stops or is reversed. Offsets: -1 if
 * none. */
struct metadata_mirrored_partition {
    struct uuid topic_id;
    int32_t partition_id;
    int32_t failure;     /* enum metadata_mirror_failure */
    int64_t accepted_ms; /* when an operator accepted what the copy has missed; 0: never */
    int64_t
        skipped_to; /* the source has deleted records below it before they were copied; 0: none */
    int64_t end_offset;         /* where mirroring has stopped */
    int64_t first_local_offset; /* no later write gets a lower one */
    int64_t fork_offset;        /* of a reverse: the source's end_offset */
    int64_t join_offset;        /* and its first_local_offset */
    int64_t tail_end_offset;    /* where this log ended, once that is checked */
    int64_t earlier_tail_end;   /* earlier reverses have kept tails below it; 0: none */
    bool is_tail_given_up;      /* by an operator: the log start may pass it */
};

/* NO_OP and END_TRANSACTION have no fields. */
struct metadata_record {
    enum metadata_record_type type;
    union {
        struct metadata_register_broker register_broker;
        struct metadata_unregister_broker unregister_broker;
        struct metadata_broker_registration_change broker_registration_change;
        struct metadata_topic_record topic;
        struct metadata_partition_record partition;
        struct metadata_partition_change partition_change;
        struct metadata_remove_topic remove_topic;
        struct metadata_config_record config;
        struct metadata_feature_level feature_level;
        struct metadata_producer_ids producer_ids;
        struct metadata_register_controller register_controller;
        struct metadata_unregister_controller unregister_controller;
        struct metadata_begin_transaction begin_transaction;
        struct metadata_abort_transaction abort_transaction;
        struct metadata_clear_elr clear_elr;
        struct metadata_client_quota client_quota;
        struct metadata_user_scram_credential user_scram_credential;
        struct metadata_remove_user_scram_credential remove_user_scram_credential;
        struct metadata_delegation_token delegation_token;
        struct metadata_remove_delegation_token remove_delegation_token;
        struct metadata_access_control_entry access_control_entry;
        struct metadata_remove_access_control_entry remove_access_control_entry;
        struct metadata_archive archive;
        struct metadata_remote_pointer remote_pointer;
        struct metadata_deleted_topic_record deleted_topic;
        struct metadata_forget_topic forget_topic;
        struct metadata_mirror mirror;
        struct metadata_mirror_checkpoint mirror_checkpoint;
        struct metadata_mirrored_topic mirrored_topic;
        struct metadata_mirrored_partition mirrored_partition;
    };
};

/* Appends the record's value to `out`. A record is built by us, so nothing can fail here; a NO_OP
 * becomes Kafka's plain NoOpRecord, 01 14 00 00. */
void metadata_record_encode(const struct metadata_record *record, struct buf *out);

/* Reads a record value. Strings borrow from `value`, arrays come from `arena`. `why` (may be NULL)
 * receives one sentence on failure. A NoOpRecord without our field is a NO_OP.
 * Errors: ERR_CORRUPT (not a frame, or broken protobuf, or a field that cannot be),
 * ERR_UNSUPPORTED (a record kind this version does not know; the sentence names it). */
enum err MUST_USE metadata_record_decode(struct slice value, struct arena *arena,
                                         struct metadata_record *out, struct buf *why);

/* Kafka's name, e.g. "PARTITION_CHANGE_RECORD"; "UNKNOWN" for a number that is no record type. */
const char *metadata_record_type_name(enum metadata_record_type type);

/* Appends one line without newline, fields that say nothing left out:
 * `PARTITION_CHANGE_RECORD topicId=… partitionId=3 leader=2 isr=[2,3]`. */
void metadata_record_print(const struct metadata_record *record, struct buf *out);

/* Reads such a line, all of it and nothing else: printing the record gives the same bytes again.
 * Texts are borrowed from the line or in the arena. `why` (may be NULL) receives a sentence on
 * failure. Errors: ERR_MALFORMED. */
enum err MUST_USE metadata_record_parse(struct slice line, struct arena *arena,
                                        struct metadata_record *out, struct buf *why);

/* Appends " name=value" for each field in which two records of one type differ, as "name=old ->
 * new"; with one of them NULL, all fields of the other. */
void metadata_record_print_changes(const struct metadata_record *before,
                                   const struct metadata_record *after, struct buf *out);

/* Appends one JSON object `{"type":"…","data":{…}}` with Kafka's field names, as kafka-dump-log
 * prints it. */
void metadata_record_print_json(const struct metadata_record *record, struct buf *out);

#endif
