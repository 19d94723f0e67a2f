/* The parts of the codec: one file per API, its requests and responses both ways. */
#ifndef RAFT_NODE_CODEC_H
#define RAFT_NODE_CODEC_H

#include "raft/node/private.h"

/* ---- what they share (codec.c) ---- */

/* The messages are alike, but of different types. */

/* Exactly one topic with one partition? */
#define CODEC_HAS_ONE(topics, count) ((count) == 1 && (topics)->partitions_count == 1)

/* … and it is the metadata log. */
#define CODEC_IS_METADATA(wire) \
    (CODEC_HAS_ONE((wire)->topics, (wire)->topics_count) && \
     slice_eq_str((wire)->topics->topic_name, NODE_TOPIC) && \
     (wire)->topics->partitions->partition_index == 0)

/* Gives a message of that type the metadata log as its only partition. */
#define CODEC_PUT_PARTITION(wire, type, arena) \
    (WIRE_ALLOC((wire)->topics, type##_topics, arena, 1), \
     (wire)->topics->topic_name = slice_str(NODE_TOPIC), \
     WIRE_ALLOC((wire)->topics->partitions, type##_topics_partitions, arena, 1))

/* Puts the leader's address into a response of that type; see codec_reply_endpoint(). */
#define CODEC_PUT_NODE(node, request, wire, type, leader_id) \
    do { \
        struct node_endpoint at_; \
        if (codec_reply_endpoint(node, request, leader_id, &at_)) { \
            WIRE_ALLOC((wire)->node_endpoints, type##_node_endpoints, &(request)->arena, 1); \
            (wire)->node_endpoints->node_id = (leader_id); \
            (wire)->node_endpoints->host = at_.host; \
            (wire)->node_endpoints->port = at_.port; \
        } \
    } while (0)

/* Takes note of the addresses in a response. */
#define CODEC_LEARN_NODES(node, wire) \
    do { \
        for (int32_t i_ = 0; i_ < (wire)->node_endpoints_count; i_++) { \
            node_learn_address(node, (wire)->node_endpoints[i_].node_id, \
                               (wire)->node_endpoints[i_].host, (wire)->node_endpoints[i_].port); \
        } \
    } while (0)

/* Takes note of where the leader that sends a request is. */
#define CODEC_LEARN_LEADER(node, wire, leader_id) \
    do { \
        for (int32_t i_ = 0; i_ < (wire)->leader_endpoints_count; i_++) { \
            node_learn_listener(node, leader_id, (wire)->leader_endpoints[i_].name, \
                                (wire)->leader_endpoints[i_].host, \
                                (wire)->leader_endpoints[i_].port); \
        } \
    } while (0)

/* Copies an array of listeners into one of another message. The strings stay borrowed. */
#define CODEC_COPY_LISTENERS(to, from, arena) \
    do { \
        to##_count = (int32_t)max_i64(from##_count, 0); \
        (to) = ARENA_ARRAY(arena, (size_t)to##_count, __typeof__(*(to))); \
        for (int32_t i_ = 0; i_ < to##_count; i_++) { \
            (to)[i_] = (__typeof__(*(to))){ \
                .name = (from)[i_].name, .host = (from)[i_].host, .port = (from)[i_].port}; \
        } \
    } while (0)

/* The envelope of a response: the error at its top. False: there is nothing in it to be read. */
bool codec_open(struct raft_response *out, int16_t error_code, bool has_one);

/* The envelope of a request: our cluster (a null id passes), exactly our partition. */
enum err codec_check(const struct node *node, struct slice cluster_id, bool is_metadata) MUST_USE;

struct node_endpoint {
    struct slice host;
    uint16_t port;
};

/* The listeners of a member, as far as they are known; only `endpoints` is to be used. A leader's
 * requests have all of them, as voters may dial different ones. */
struct wire_voters_record_voters codec_listeners(const struct node *node, int32_t id,
                                                 struct arena *arena);

/* Where the leader has the listener that `request` came in on: the sender will dial it with the
 * same protocol. False: not known, or the version of the response has no field for it. */
bool codec_reply_endpoint(const struct node *node, struct net_request *request, int32_t leader_id,
                          struct node_endpoint *out);
struct slice codec_cluster_id(const struct node *node);

/* ---- Vote ---- */

const void *codec_vote_request(struct node *node, const struct raft_request *request,
                               struct arena *arena);
enum err codec_vote_request_read(struct node *node, const struct wire_vote_request *wire,
                                 struct raft_request *out) MUST_USE;
void codec_vote_response_read(struct node *node, const struct wire_vote_response *wire,
                              struct raft_response *out);
void codec_vote_reply(struct node *node, struct net_request *request,
                      const struct raft_response *response);

/* ---- BeginQuorumEpoch ---- */

const void *codec_begin_request(struct node *node, const struct raft_request *request,
                                struct arena *arena);
enum err codec_begin_request_read(struct node *node,
                                  const struct wire_begin_quorum_epoch_request *wire,
                                  struct raft_request *out) MUST_USE;
void codec_begin_response_read(struct node *node,
                               const struct wire_begin_quorum_epoch_response *wire,
                               struct raft_response *out);
void codec_begin_reply(struct node *node, struct net_request *request,
                       const struct raft_response *response);

/* ---- EndQuorumEpoch ---- */

const void *codec_end_request(struct node *node, const struct raft_request *request,
                              struct arena *arena);
enum err codec_end_request_read(struct node *node, const struct wire_end_quorum_epoch_request *wire,
                                struct raft_request *out) MUST_USE;
void codec_end_response_read(struct node *node, const struct wire_end_quorum_epoch_response *wire,
                             struct raft_response *out);
void codec_end_reply(struct node *node, struct net_request *request,
                     const struct raft_response *response);

/* ---- Fetch ---- */

const void *codec_fetch_request(struct node *node, const struct raft_request *request,
                                struct arena *arena);
enum err codec_fetch_request_read(struct node *node, const struct net_request *request,
                                  struct raft_request *out, int32_t *bytes_max) MUST_USE;
void codec_fetch_response_read(struct node *node, const struct wire_fetch_response *wire,
                               struct raft_response *out, struct slice *records);
void codec_fetch_reply(struct node *node, struct net_request *request,
                       const struct raft_response *response, struct slice records);

/* ---- FetchSnapshot ---- */

const void *codec_snapshot_request(struct node *node, const struct raft_request *request,
                                   struct arena *arena);
enum err codec_snapshot_request_read(struct node *node,
                                     const struct wire_fetch_snapshot_request *wire,
                                     struct raft_request *out, int32_t *bytes_max) MUST_USE;
void codec_snapshot_response_read(struct node *node,
                                  const struct wire_fetch_snapshot_response *wire,
                                  struct raft_response *out, struct slice *piece);

/* UNKNOWN_TOPIC_OR_PARTITION, beside the partition that was asked for. */
void codec_snapshot_refuse_topic(struct net_request *request);

/* `piece` NULL: no bytes. */
void codec_snapshot_reply(struct node *node, struct net_request *request,
                          const struct raft_response *response, const struct net_file *piece);

#endif
