/* SyncedIsOnDisk (G-DURABLE): what is below a replica's recovery point is on its disk, and not only
 * in the page cache. Recovery trusts those bytes, so their loss would show much later. */
#include "tests/sim/cluster/check/state.h"

struct scan {
    struct sim_disk *disk;
    int64_t to;
    int64_t lost; /* the offset of a batch that the disk lacks; −1: none */
    struct buf bytes;
};

static bool read_batch(void *arg, const struct store_batch *batch)
{
    struct scan *s = arg;
    struct wire_batch whole;
    if (batch->last_offset >= s->to) {
        return false;
    }
    sim_disk_bypass_cache(s->disk, true);
    s->lost = check_read_batch(batch, &s->bytes, &whole) == ERR_NONE ? -1 : batch->base_offset;
    sim_disk_bypass_cache(s->disk, false);
    return s->lost < 0 && batch->last_offset + 1 < s->to; /* a failed sync may have lost the next */
}

void check_synced(struct sim_machine *m, struct check_replica *replica,
                  const struct broker_server_partition *view)
{
    /* Only a failed call leaves pages that no sync will write. */
    if (sim_disk_struck(m->disk) == 0 || store_log_is_offline(view->log)) {
        return;
    }
    struct scan s = {.disk = m->disk, .to = store_log_recovery_point(view->log), .lost = -1};
    int64_t from = max_i64(replica->synced_to, store_log_start_offset(view->log));
    replica->synced_to = s.to;
    if (from >= s.to) {
        return;
    }
    check_look(m);
    enum err e = store_log_scan(view->log, from, read_batch, &s);
    check_look_done(m);
    buf_fini(&s.bytes);
    if (e != ERR_NONE || s.lost >= 0) {
        sim_fail(m->world, "SyncedIsOnDisk: the disk lacks a batch below the recovery point",
                 "%s %s-%d at offset %" PRId64 ", recovery point %" PRId64, m->name, view->topic,
                 view->index, max_i64(s.lost, from), s.to);
    }
}
