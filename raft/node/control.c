/* Control records: leader changes, versions and voters (KIP-595, KIP-853). */
#include "raft/node/private.h"

#include "base/mem.h"

/* Voters are records of the log, which is version 1 of KRaft. */
enum { KRAFT_VERSION = 1 };

static void add_record(struct wire_builder *builder, enum wire_control_type type,
                       struct slice value)
{
    struct buf key = {0};
    wire_control_key_encode(type, &key);
    node_batch_add(builder, buf_slice(&key), value);
    buf_fini(&key);
}

void node_control_add(struct wire_builder *builder, enum wire_control_type type,
                      const struct wire_message *message, const void *value)
{
    /* The record's own first field says in which version it is written. */
    int16_t version = *(const int16_t *)value;
    struct buf bytes = {0};
    enum err e = wire_encode(message, version, value, &bytes);
    ASSERT(e == ERR_NONE);
    add_record(builder, type, buf_slice(&bytes));
    buf_fini(&bytes);
}

static void add_kraft_version(struct wire_builder *builder)
{
    struct wire_kraft_version_record version = {.kraft_version = KRAFT_VERSION};
    node_control_add(builder, WIRE_CONTROL_KRAFT_VERSION, &wire_msg_kraft_version_record, &version);
}

void node_control_repeat_voters(struct wire_builder *builder, struct slice value)
{
    add_kraft_version(builder);
    add_record(builder, WIRE_CONTROL_KRAFT_VOTERS, value);
}

/* ---- the leader's own batches ---- */

/* What the change that is being made wants the record to say of the voter; NULL: nothing. */
static const struct wire_voters_record_voters *change_entry(const struct node *node,
                                                            struct raft_key key)
{
    const struct wire_voters_record_voters *entry = node->change_entry;
    bool fits =
        entry != NULL &&
        raft_key_matches((struct raft_key){entry->voter_id, entry->voter_directory_id}, key);
    return fits ? entry : NULL;
}

/* A record with this set: what the change under way, the newest record, or else the voter itself
 * says of each. */
static void add_voters(struct wire_builder *builder, const struct node *node,
                       const struct raft_voter_set *set)
{
    struct arena arena = {0};
    const struct wire_voters_record *before = node_voters_newest(&node->voter_records, &arena);
    struct wire_voters_record_voters entries[RAFT_VOTERS_MAX];
    for (int i = 0; i < set->count; i++) {
        const struct wire_voters_record_voters *entry = change_entry(node, set->voters[i]);
        if (entry == NULL) {
            entry = node_voters_entry(before, set->voters[i]);
        }
        if (entry == NULL) {
            entry = node_report_find(&node->reports, set->voters[i]);
        }
        ASSERT(entry != NULL);
        entries[i] = *entry;
    }
    struct wire_voters_record record = {.voters = entries, .voters_count = set->count};
    node_control_add(builder, WIRE_CONTROL_KRAFT_VOTERS, &wire_msg_voters_record, &record);
    arena_fini(&arena);
}

static void add_leader_change(struct wire_builder *builder, const struct node *node,
                              const struct raft_append *append)
{
    struct arena arena = {0};
    int n = append->voters.count;
    struct wire_leader_change_message message;
    wire_init(&wire_msg_leader_change_message, &message);
    /* Kafka up to 4.1 reads every LeaderChange as version 0, whatever version it says it has. So no
     * directory ids. */
    message.version = 0;
    message.leader_id = node->options.node_id;
    WIRE_ALLOC(message.voters, leader_change_message_voters, &arena, n);
    message.granting_voters =
        wire_new_array(&wire_msg_leader_change_message_granting_voters, &arena, n);
    message.granting_voters_count = 0;
    for (int i = 0; i < n; i++) {
        int32_t id = append->voters.voters[i].id;
        message.voters[i].voter_id = id;
        if ((append->granted >> i & 1) != 0) {
            message.granting_voters[message.granting_voters_count++].voter_id = id;
        }
    }
    node_control_add(builder, WIRE_CONTROL_LEADER_CHANGE, &wire_msg_leader_change_message,
                     &message);
    arena_fini(&arena);
}

void node_control_build(struct node *node, const struct raft_append *append, struct buf *out)
{
    bool begins_epoch = append->kind == RAFT_APPEND_LEADER_CHANGE;
    bool is_first_set = append->kind == RAFT_APPEND_UPGRADE || append->with_voters;
    ASSERT(begins_epoch || is_first_set || append->kind == RAFT_APPEND_VOTERS);
    struct raft_position at = {append->base_offset, append->epoch};
    struct wire_builder builder = node_batch_begin(out, at, true, net_wall_ms(node->options.loop));
    if (begins_epoch) {
        add_leader_change(&builder, node, append);
    }
    if (is_first_set) {
        add_kraft_version(&builder);
    }
    if (is_first_set || !begins_epoch) {
        add_voters(&builder, node, &append->voters);
    }
    wire_builder_finish(&builder);
}
