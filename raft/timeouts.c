/* The timeouts that wait for disks: those of a vote and of a leader. They grow for a slow voter.
 *
 * Before an epoch commits, each voter of its majority makes about seven syncs in a row, and later
 * up to four for one commit. With fixed timeouts a slow voter would miss them in every epoch. So
 * each new epoch beyond the second doubles them, and so does a commit that comes close to them.
 * They are as configured again once commits are quick.
 *
 * A failover and one split vote take two epochs, so they meet the configured timeouts. Nor do these
 * grow while there is no majority, since no epoch begins without pre-votes. */
#include "raft/private.h"

enum {
    PLAIN_EPOCHS = 2,
    DOUBLINGS_MAX = 3,
    /* Even on a slow disk some commits are quick. This spans two notes of the synced offset, whose
     * commits are the slowest. */
    SLOW_FOR_MS = 10 * 1000,
};

int64_t raft_timeout_ms(const struct raft *raft, int64_t configured_ms)
{
    ASSERT(raft->pace.level <= PLAIN_EPOCHS + DOUBLINGS_MAX);
    return configured_ms << max_i64(raft->pace.level - PLAIN_EPOCHS, 0);
}

int64_t raft_recent_ms(const struct raft *raft)
{
    return raft->options.fetch_timeout_ms * 3 / 2;
}

int64_t raft_check_quorum_timeout_ms(const struct raft *raft)
{
    return raft_timeout_ms(raft, raft_recent_ms(raft));
}

static void set_level(struct raft_pace *pace, int64_t level)
{
    pace->level = (int)min_i64(level, PLAIN_EPOCHS + DOUBLINGS_MAX);
}

void raft_pace_note_epoch(struct raft *raft)
{
    set_level(&raft->pace, raft->pace.level + 1);
    raft->pace.timed_end = 0; /* those records may be truncated */
}

void raft_pace_time_commit(struct raft *raft)
{
    struct raft_pace *pace = &raft->pace;
    if (pace->timed_end == 0 && raft->update->append.kind != RAFT_APPEND_NOTHING) {
        pace->timed_end = raft->log_end;
        pace->appended_ms = raft->now_ms;
    }
    if (pace->timed_end == 0 || raft->high_watermark < pace->timed_end) {
        return;
    }
    pace->timed_end = 0;
    int64_t took_ms = raft->now_ms - pace->appended_ms;
    int64_t slow_ms = raft->options.fetch_timeout_ms / 2;
    if (took_ms >= raft_timeout_ms(raft, slow_ms)) {
        set_level(pace, max_i64(pace->level, PLAIN_EPOCHS) + 1);
    }
    if (took_ms >= slow_ms) {
        pace->slow_until_ms = raft->now_ms + SLOW_FOR_MS;
    } else if (raft->now_ms >= pace->slow_until_ms) {
        pace->level = 0;
    }
}
