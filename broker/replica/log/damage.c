/* See damage.h. */
#include "broker/replica/log/damage.h"

#include "base/mem.h"
#include "broker/replica/log/remote.h"
#include "broker/replica/replicas_private.h"
#include "store/log/served.h"

struct replica_damage *replica_damage_of(struct replica *r)
{
    if (r->damage == NULL) {
        r->damage = MEM_NEW(struct replica_damage);
        r->damage->replica = r;
        list_init(&r->damage->node);
    }
    return r->damage;
}

struct list *broker_damage_list(const struct broker *broker)
{
    return &broker->replicas->damaged;
}

struct replica_damage *replica_damage_enlist(struct replica *r)
{
    struct replica_damage *d = replica_damage_of(r);
    if (list_empty(&d->node)) {
        list_add_tail(broker_damage_list(r->broker), &d->node);
    }
    return d;
}

void replica_damage_free(struct replica *r)
{
    if (r->damage != NULL) {
        list_remove(&r->damage->node);
        buf_fini(&r->damage->replaced.paths);
        mem_free(r->damage);
        r->damage = NULL;
    }
}

static bool is_known(const struct replica *r, int64_t from, int64_t to)
{
    struct store_damaged_segment seg = store_log_damage(r->log, from);
    for (uint32_t i = 0; i < seg.count; i++) {
        if (seg.ranges[i].from < to && seg.ranges[i].to > from) {
            return true;
        }
    }
    return false;
}

bool replica_suspect_damage(struct replica *r, int64_t from, int64_t to, enum err e)
{
    if (r->log != NULL && store_log_is_offline(r->log)) {
        replica_offline(r, store_cause(e));
    }
    if (!replica_is_online(r)) {
        return false;
    }
    bool of_disk = replica_is_disk_error(r, e);
    if (!of_disk && e != ERR_CORRUPT && e != ERR_CORRUPT_MESSAGE) {
        return false;
    }
    struct replica_damage *d = replica_damage_of(r);
    if (d->suspicion.pending || (d->damaged && is_known(r, from, to))) {
        return true; /* a reader that is still stuck afterwards reports it again */
    }
    bool is_repeated =
        from == d->suspicion.from && net_now_ms(r->broker->loop) < d->suspicion.quiet_until_ms;
    if (is_repeated && (!of_disk || d->damaged)) {
        return d->damaged;
    }
    replica_damage_enlist(r);
    d->suspicion.pending = true;
    d->suspicion.of_disk = of_disk;
    d->suspicion.error_number = err_errno();
    d->suspicion.from = from;
    d->suspicion.to = to;
    d->suspicion.next = from;
    replica_tell(r, BROKER_NEWS_DAMAGE);
    return true;
}

enum err replica_read_failed(struct replica *r, int64_t offset, enum err e)
{
    bool of_disk = replica_is_disk_error(r, e);
    bool may_heal = replica_suspect_damage(r, offset, offset + 1, e) &&
                    r->part.state.isr_count > 1 && !r->damage->unrepairable;
    return of_disk || may_heal ? ERR_KAFKA_STORAGE_ERROR : e;
}

bool replica_suspect_gap(struct replica *r, int64_t offset, int64_t found)
{
    return found > offset && replica_is_gapless(r) &&
           store_log_segments_behind(r->log, offset) != store_log_segments_behind(r->log, found) &&
           !store_log_is_verified(r->log, offset) &&
           replica_suspect_damage(r, offset, offset + 1, ERR_CORRUPT) &&
           r->damage->suspicion.pending;
}

int64_t replica_intact_from(const struct replica *r, int64_t offset)
{
    if (replica_is_remote(r, offset)) {
        return offset;
    }
    offset = max_i64(offset, store_log_start_offset(r->log));
    for (struct store_damaged_segment seg = store_log_damage(r->log, offset);
         seg.count > 0 && seg.base <= offset; seg = store_log_damage(r->log, seg.end)) {
        for (uint32_t i = 0; i < seg.count && seg.ranges[i].from <= offset; i++) {
            offset = max_i64(offset, seg.ranges[i].to);
        }
    }
    return offset < store_log_end_offset(r->log) ? offset : INT64_MAX;
}
