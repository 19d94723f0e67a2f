/* See damage.h. */
#include "broker/replica/log/damage.h"

#include "base/mem.h"
#include "broker/replica/replicas_private.h"

/* Several readers of one slot get the same records within moments; a stuck one goes on. */
enum { STUCK_REPEATS = 2, STUCK_MS = 500, STUCK_AGAIN_MS = 600000 };

static struct replica_damage *damage_of(struct replica *r)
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
    struct replica_damage *d = damage_of(r);
    if (list_empty(&d->node)) {
        list_add_tail(broker_damage_list(r->broker), &d->node);
    }
    return d;
}

void replica_damage_free(struct replica *r)
{
    if (r->damage != NULL) {
        list_remove(&r->damage->node);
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
        replica_offline(r, err_text(e));
    }
    if (!replica_is_online(r)) {
        return false;
    }
    bool of_disk = replica_is_disk_error(r, e);
    if (!of_disk && e != ERR_CORRUPT && e != ERR_CORRUPT_MESSAGE) {
        return false;
    }
    struct replica_damage *d = damage_of(r);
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
           replica_suspect_damage(r, offset, offset + 1, ERR_CORRUPT) &&
           r->damage->suspicion.pending;
}

void replica_note_served(struct replica *r, int32_t replica_id, uint32_t client_hash,
                         int64_t offset)
{
    struct replica_damage *d = damage_of(r);
    const struct partition_remote *follower = partition_follower(&r->part, replica_id);
    struct replica_reader *reader =
        follower != NULL ? &d->followers[(follower - r->part.remotes) % REPLICA_READER_SLOTS]
                         : &d->consumers[client_hash % REPLICA_READER_SLOTS];
    int64_t now_ms = net_now_ms(r->broker->loop);
    if (reader->offset != offset || reader->since_ms == 0) {
        *reader = (struct replica_reader){.offset = offset, .since_ms = now_ms};
    } else if (++reader->repeats >= STUCK_REPEATS && now_ms - reader->since_ms >= STUCK_MS &&
               !d->suspicion.pending) {
        reader->since_ms = now_ms + STUCK_AGAIN_MS;
        (void)replica_suspect_damage(r, offset, offset + 1, ERR_CORRUPT);
    }
}
