/* Invariants after an operator has altered the files of a broker: one bad disk does not spread.
 *
 * An altered replica is lossy and may be damaged, until it is whole and in the ISR. Its partition
 * keeps all checks, unless it comes under X-ALL-LOSSY. PeersKeep holds even then: every committed
 * batch that an unaltered replica has on its disk is in all logs in the end. Only after an election
 * that waited for a replica in vain may it be in a .truncated file instead.
 *
 * It also holds in any scenario with the order `down`, unless the topic allows unclean elections.
 */
#include "store/segment/damage.h"
#include "tests/sim/cluster/check/model.h"

enum { FILE_BYTES_MAX = 64 << 20 };

void sim_check_note_altered(struct sim_checks *checks, struct sim_machine *m)
{
    sim_tally(checks->world->report, "cases with altered files", !m->altered);
    m->altered = true;
    m->disk_faults++;
    sim_note_loss(m);
    checks->nodes[m->index].directory_id = UUID_ZERO; /* its quorum-state may be an older one */
    checks->nodes[m->index].saved_epoch = -1;
    for (int i = 0; i < checks->partition_count; i++) {
        struct check_partition *p = checks->partitions[i];
        const struct metadata_partition *state = check_state_of(checks, p);
        if (state != NULL && metadata_ids_contain(metadata_replicas(state), m->node_id)) {
            p->was_altered = p->peers_keep = true;
            p->replicas[m->index].altered = true;
            p->replicas[m->index].kept_batches = 0;
        }
    }
    sim_check_blackout(checks);
}

static bool has_offset_of(const struct store_log *log, const struct check_batch *b)
{
    return b->last_offset < store_log_end_offset(log) &&
           store_log_epoch_at(log, b->last_offset) == b->epoch;
}

static bool covers_committed(const struct check_partition *p, const struct store_log *log)
{
    return store_log_start_offset(log) <= max_i64(p->deleted_to, check_remote_end(p)) &&
           store_log_end_offset(log) >= p->log.end;
}

void check_note_kept(const struct sim_machine *m, struct check_partition *p,
                     const struct store_log *log)
{
    struct check_replica *replica = &p->replicas[m->index];
    if (!p->peers_keep || m->altered) {
        return;
    }
    for (int64_t count = p->log.count; count > replica->kept_batches; count--) {
        if (has_offset_of(log, &p->log.at[count - 1])) {
            replica->kept_batches = count;
        }
    }
}

void check_note_if_whole(const struct sim_checks *checks, const struct sim_machine *m,
                         struct check_partition *p, const struct store_log *log)
{
    struct check_replica *replica = &p->replicas[m->index];
    const struct metadata_partition *state = replica->altered ? check_state_of(checks, p) : NULL;
    if (state != NULL && state->isr_count == state->replica_count &&
        broker_server_is_serving(m->broker) && store_log_damage(log, 0).count == 0 &&
        (p->standing != CHECK_KEPT || covers_committed(p, log))) {
        replica->altered = false;
        replica->checked_to = 0;
    }
}

/* ---- elections ---- */

static bool is_a_replica_away(const struct sim_checks *checks, struct metadata_ids replicas)
{
    for (size_t i = 0; i < replicas.count; i++) {
        if (!metadata_broker_is_active(metadata_broker(checks->image, replicas.items[i]))) {
            return true;
        }
    }
    return false;
}

void check_altered_election(struct sim_checks *checks, const struct metadata_partition_diff *d)
{
    enum { DEFAULT_WAIT_MS = 30000 };
    struct sim_world *world = checks->world;
    struct check_partition *p = check_partition_find(checks, d->topic->id, d->index);
    if (!p->peers_keep || d->before == NULL || d->before->leader >= 0 || d->after->leader < 0) {
        return;
    }
    int64_t wait_ms =
        sim_scenario_number(world->scenario, "craft.unclean.recovery.wait.ms", DEFAULT_WAIT_MS);
    bool has_waited = sim_now_us(world) - p->leaderless_us >= wait_ms * SIM_MS;
    if (!(has_waited || check_is_forced(p, d)) ||
        !is_a_replica_away(checks, metadata_replicas(d->after))) {
        return;
    }
    p->waited_in_vain = true;
    struct broker_server_partition view;
    const struct sim_machine *m = sim_machine_of_node(world, d->after->leader);
    if (p->was_altered && m->broker != NULL &&
        broker_server_partition_find(m->broker, p->topic_id, p->index, &view) && view.log != NULL &&
        !covers_committed(p, view.log) && !check_has_whole_holder(checks, p, d)) {
        p->may_have_lost = true;
        check_give_up(checks, p, CHECK_LOST, "X-LATE-REPLICA");
    }
}

/* ---- the end ---- */

struct search {
    struct sim_world *world;
    const struct check_partition *p;
    bool *found;              /* by batch of p->log */
    bool rewritten[SIM_KEYS]; /* since the partition was given up */
    struct buf bytes;
};

static void note_batch(struct search *s, const struct wire_batch *batch)
{
    const struct check_batch *known = check_log_find(&s->p->log, batch->base_offset);
    if (known != NULL && known->epoch == batch->leader_epoch) {
        s->found[known - s->p->log.at] = true;
        return;
    }
    struct wire_records records;
    struct wire_record record;
    struct sim_record decoded;
    bool got = s->p->model != NULL && wire_records_open(&records, batch, SIM_BATCH_BYTES_MAX,
                                                        &s->world->arena) == ERR_NONE;
    while (got && wire_record_next(&records, &record, &got) == ERR_NONE && got) {
        if (sim_record_decode(&record, &decoded) == ERR_NONE && decoded.key >= 0) {
            s->rewritten[decoded.key] = true;
        }
    }
}

static bool note_stored(void *arg, const struct store_batch *batch)
{
    struct search *s = arg;
    struct wire_batch whole;
    if (check_read_batch(batch, &s->bytes, &whole) == ERR_NONE) {
        note_batch(s, &whole);
    }
    return true;
}

static void search_set_aside(struct search *s, struct sim_machine *m, const char *dir)
{
    struct store_names names = sim_list_dir(m, dir);
    check_look(m);
    for (size_t i = 0; i < names.count; i++) {
        const char *path = arena_printf(&s->world->arena, "%s/%s", dir, names.at[i]);
        buf_reset(&s->bytes);
        bool got = sim_ends_with(path, ".truncated") &&
                   store_fs_read_file(sim_disk_store(m->disk), path, FILE_BYTES_MAX, &s->bytes) ==
                       ERR_NONE;
        struct wire_batches it = wire_batches_of(buf_slice(&s->bytes));
        struct wire_batch batch;
        while (got && wire_batch_next(&it, &batch, &got) == ERR_NONE && got &&
               wire_batch_check_crc(&batch) == ERR_NONE) {
            note_batch(s, &batch);
        }
    }
    check_look_done(m);
    store_names_fini(&names);
}

/* X-DELETED, X-COMPACTED, or the remote part has this very batch. */
static bool may_be_gone(const struct search *s, const struct check_batch *b)
{
    const struct check_partition *p = s->p;
    int64_t age_ms = SIM_WALL_MS + sim_now_us(s->world) / SIM_MS - b->max_timestamp;
    const struct check_batch *copied = check_log_find(&p->copied, b->base_offset);
    bool is_copied =
        b->last_offset < check_remote_end(p) && copied != NULL && copied->epoch == b->epoch;
    if (b->last_offset < p->deleted_to || is_copied ||
        (p->retention_ms >= 0 && age_ms > p->retention_ms)) {
        return true;
    }
    for (int64_t offset = b->base_offset; p->model != NULL && offset <= b->last_offset; offset++) {
        if (sim_check_need(p, offset) == CHECK_NEEDED &&
            !s->rewritten[p->model->entries[offset].record.key]) {
            return false;
        }
    }
    return p->compacted;
}

/* NULL: the machine has no open log of the partition. */
static struct store_log *log_on(const struct sim_machine *m, const struct check_partition *p)
{
    struct broker_server_partition view;
    bool is_hosted =
        m->broker != NULL && broker_server_partition_find(m->broker, p->topic_id, p->index, &view);
    return is_hosted ? view.log : NULL;
}

void check_peers_keep(struct sim_machine *m, const struct check_partition *p)
{
    struct sim_world *world = m->world;
    struct store_log *log = log_on(m, p);
    if (log == NULL) {
        return;
    }
    struct search s = {.world = world, .p = p};
    s.found = ARENA_ARRAY(&world->arena, (size_t)p->log.count + 1, bool);
    check_look(m);
    enum err e = store_log_scan(log, store_log_start_offset(log), note_stored, &s);
    check_look_done(m);
    int64_t kept = 0;
    for (struct sim_machine *peer = world->machines; peer < world->machines + world->count;
         peer++) {
        kept = max_i64(kept, p->replicas[peer->index].kept_batches);
        if (p->waited_in_vain && log_on(peer, p) != NULL) {
            search_set_aside(&s, peer, store_log_dir(log_on(peer, p)));
        }
    }
    buf_fini(&s.bytes);
    sim_tally(world->report, "batches of unaltered peers checked", (uint64_t)kept);
    for (int64_t i = 0; i < kept && !world->failed; i++) {
        if (!s.found[i] && !may_be_gone(&s, &p->log.at[i])) {
            sim_fail(world, "PeersKeep: a committed record of an unaltered replica is destroyed",
                     "%s %s at offset %" PRId64 ", read error %s", m->name, store_log_dir(log),
                     p->log.at[i].base_offset, err_name(e));
        }
    }
}
