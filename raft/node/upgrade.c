/* kraft.version 0 to 1 while the quorum runs (KIP-853, KAFKA-16538).
 *
 * The record of the voters needs of each what controller.quorum.voters does not say: its directory,
 * its listeners, the versions it knows. So every static voter tells each new leader of itself
 * (UpdateRaftVoter, own_entry.c, reports.c); when all have done so, the voters can become records.
 */
#include "base/mem.h"
#include "raft/node/change.h"
#include "raft/node/private.h"

/* ---- the upgrade ---- */

/* All voters with their directories, as they have reported them to this leader. */
static enum err gather(struct node *node, struct raft_voter_set *out, struct buf *why)
{
    const struct raft_voter_set *voters = raft_voters(node->raft);
    struct arena arena = {0};
    if (node->advertised_count > 0) {
        struct wire_voters_record_voters own = node_voters_own(node, &arena);
        node_report_put(node, &own);
    }
    arena_fini(&arena);
    *out = (struct raft_voter_set){0};
    for (int i = 0; i < voters->count; i++) {
        struct raft_key key = voters->voters[i];
        const struct wire_voters_record_voters *entry = node_report_find(&node->reports, key);
        if (entry == NULL || node->reports.epoch != raft_epoch(node->raft)) {
            buf_printf(why,
                       "voter %d has not sent this leader its directory id and addresses yet: it "
                       "does not run, has just begun to follow, or runs an older release",
                       key.id);
            return ERR_INVALID_UPDATE_VERSION;
        }
        if (entry->kraft_version_feature.max_supported_version < NODE_KRAFT_VERSION_MAX) {
            buf_printf(why, "voter %d supports kraft.version %d to %d", key.id,
                       entry->kraft_version_feature.min_supported_version,
                       entry->kraft_version_feature.max_supported_version);
            return ERR_INVALID_UPDATE_VERSION;
        }
        out->voters[out->count++] = (struct raft_key){key.id, entry->voter_directory_id};
    }
    return ERR_NONE;
}

enum err node_raise_kraft_version(struct node *node, int32_t epoch, bool dry_run, int64_t *offset,
                                  struct buf *why)
{
    struct raft_voter_set voters;
    const char *reason;
    if (!node->started || node->broken || node->shutdown_done != NULL || node->claimed != epoch ||
        raft_role(node->raft) != RAFT_ROLE_LEADER || raft_epoch(node->raft) != epoch) {
        return ERR_NOT_CONTROLLER;
    }
    if (node_kraft_version(node) == NODE_KRAFT_VERSION_MAX) {
        return ERR_EXISTS;
    }
    TRY(gather(node, &voters, why));
    if (raft_check_upgrade(node->raft, &voters, net_now_ms(node->options.loop), &reason) !=
        ERR_NONE) {
        buf_put_str(why, reason);
        return ERR_INVALID_UPDATE_VERSION;
    }
    if (!dry_run) {
        struct raft_event event = {.type = RAFT_EVENT_UPGRADE, .u.upgrade = {&voters}};
        node_step(node, &event, SLICE_NULL);
        return raft_voters_offset(node->raft, offset) ? ERR_NONE : ERR_NOT_CONTROLLER;
    }
    return ERR_NONE;
}
