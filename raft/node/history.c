/* The committed epochs, and the checks of marks against them; see history.h. */
#include "raft/node/history.h"

#include "base/mem.h"
#include "raft/node/private.h"
#include "raft/node/recover.h"

/* 20 KB in a snapshot. A broker that was away for more elections cannot be checked. */
enum { EPOCHS_MAX = 1000 };

/* ---- the history ---- */

static void add_epoch(struct node_history *h, struct wire_snapshot_header_record_epochs epoch)
{
    if (h->count == EPOCHS_MAX) {
        h->count--;
        memmove(h->epochs, h->epochs + 1, (size_t)h->count * sizeof epoch);
    }
    h->epochs = mem_realloc(h->epochs, (size_t)(h->count + 1) * sizeof epoch);
    h->epochs[h->count++] = epoch;
}

int32_t node_history_count_before(const struct node_history *h, int64_t end_offset)
{
    int32_t count = h->count;
    while (count > 0 && h->epochs[count - 1].start_offset >= end_offset) {
        count--;
    }
    return count;
}

static struct node_mark last_mark(const struct node_history *h)
{
    if (h->count == 0) {
        return (struct node_mark){0};
    }
    const struct wire_snapshot_header_record_epochs *last = &h->epochs[h->count - 1];
    return (struct node_mark){h->end_offset, last->epoch, last->timestamp};
}

/* Is another record known to be committed at the mark's offset? */
static bool contradicts(const struct node_history *h, struct node_mark mark)
{
    if (mark.end_offset <= 0 || mark.end_offset > h->end_offset) {
        return false;
    }
    int32_t count = node_history_count_before(h, mark.end_offset);
    if (count == 0) {
        return mark.epoch > h->epochs[0].epoch;
    }
    const struct wire_snapshot_header_record_epochs *found = &h->epochs[count - 1];
    return found->epoch != mark.epoch || (found->timestamp != 0 && mark.epoch_timestamp_ms != 0 &&
                                          found->timestamp != mark.epoch_timestamp_ms);
}

/* Is this very record known to be committed? Often neither this nor the opposite is known. */
static bool confirms(const struct node_history *h, struct node_mark mark)
{
    int32_t count = node_history_count_before(h, mark.end_offset);
    return count > 0 && mark.end_offset <= h->end_offset && mark.epoch_timestamp_ms != 0 &&
           h->epochs[count - 1].epoch == mark.epoch &&
           h->epochs[count - 1].timestamp == mark.epoch_timestamp_ms;
}

/* Half of the jump suffices, as the forced voter may have been some epochs behind the mark. */
static bool is_void(const struct node *node, struct node_mark mark)
{
    return (int64_t)raft_epoch(node->raft) - mark.epoch >= NODE_FORCED_EPOCHS / 2;
}

/* ---- the leader ---- */

enum node_mark_verdict node_history_judge(const struct node *node, struct node_mark mark)
{
    if (is_void(node, mark)) {
        return NODE_MARK_ACCEPTED;
    }
    if (mark.end_offset > node->history.end_offset) {
        return NODE_MARK_AHEAD;
    }
    return contradicts(&node->history, mark) ? NODE_MARK_LOST : NODE_MARK_ACCEPTED;
}

/* ---- a node that expects a mark ---- */

void node_expect(struct node *node, struct node_mark mark)
{
    ASSERT(!node->started);
    node->history.expects = true;
    node->history.expected = mark;
}

struct node_mark node_mark(const struct node *node)
{
    const struct node_history *h = &node->history;
    bool is_pending = node_history_judge(node, h->expected) != NODE_MARK_ACCEPTED;
    return is_pending ? h->expected : last_mark(h);
}

/* Returns `holds`. */
static bool require(struct node *node, bool holds)
{
    if (!holds) {
        node_break(node, NODE_ERR_FORGOTTEN,
                   "the controllers' log lacks records that are committed here");
    }
    return holds;
}

static bool check_expected(struct node *node)
{
    return require(node, node_history_judge(node, node->history.expected) != NODE_MARK_LOST);
}

bool node_check_new_offset(struct node *node, int64_t offset)
{
    struct node_mark mark = node->history.expected;
    return require(node, offset >= mark.end_offset || is_void(node, mark)) && !node->broken;
}

bool node_history_check_response(struct node *node, const struct raft_response *response)
{
    if (!node->history.expects || response->rpc != RAFT_RPC_FETCH) {
        return true;
    }
    int32_t leader_id = raft_leader(node->raft);
    bool reuses_epoch = response->leader_epoch == raft_epoch(node->raft) && leader_id >= 0 &&
                        response->leader_id >= 0 && response->leader_id != leader_id;
    return require(node, response->error != NODE_ERR_FORGOTTEN && !reuses_epoch);
}

/* An observer does not sync, so after a power cut its log may have an uncommitted record there. */
bool node_history_check_truncation(struct node *node, int64_t end_offset)
{
    const struct store_log *log = node->log.store;
    struct node_mark mark = node->history.expected;
    bool drops_mark = end_offset < mark.end_offset &&
                      mark.end_offset <= store_log_end_offset(log) &&
                      store_log_epoch_at(log, mark.end_offset - 1) == mark.epoch;
    return require(node, !drops_mark || is_void(node, mark));
}

/* ---- deliveries ---- */

struct node_mark node_history_last(const struct node *node)
{
    return last_mark(&node->history);
}

bool node_history_confirms(const struct node *node, struct node_mark mark)
{
    return confirms(&node->history, mark);
}

bool node_history_require(struct node *node, struct node_mark mark)
{
    return require(node, !contradicts(&node->history, mark));
}

bool node_history_add_batch(struct node *node, const struct node_batch *batch)
{
    struct node_history *h = &node->history;
    if (h->count == 0 || last_mark(h).epoch != batch->epoch) {
        add_epoch(h, (struct wire_snapshot_header_record_epochs){.epoch = batch->epoch,
                                                                 .start_offset = batch->base_offset,
                                                                 .timestamp =
                                                                     batch->append_timestamp_ms});
    }
    h->end_offset = batch->last_offset + 1;
    return check_expected(node);
}

bool node_history_load(struct node *node, const struct wire_snapshot_header_record *header,
                       struct raft_position place)
{
    struct node_history *h = &node->history;
    struct node_mark delivered = last_mark(h);
    h->count = 0;
    h->end_offset = place.offset;
    for (int32_t i = 0; i < header->epochs_count; i++) {
        add_epoch(h, header->epochs[i]);
    }
    if (h->count == 0 && place.offset > 0) {
        add_epoch(h, (struct wire_snapshot_header_record_epochs){.epoch = place.epoch,
                                                                 .start_offset = place.offset - 1});
    }
    h->continues = confirms(h, delivered);
    /* Even if the loss was accepted: the owner would take what is missing for deleted. */
    return require(node, !h->expects || !contradicts(h, delivered)) && check_expected(node);
}
