/* craft doctor: the object store of tiered storage, as each broker and the active controller see
 * it. A cluster without one has no findings here. */
#include "cli/commands/doctor/subjects.h"

#define FIX_THE_STORE \
    "check the endpoint, the bucket and the keys (craft.remote.*). Records stay on the disks " \
    "meanwhile, and those that are only in the store cannot be read"

enum { MISSED_BACKUPS_MAX = 3 };

static void judge_broker(struct arena *arena, const struct wire_describe_broker_stats_response *s,
                         struct finding *f)
{
    f->verdict = DOCTOR_BAD;
    if (slice_is_null(s->store_name)) {
        f->text = "the cluster has tiered storage, but this broker has no store";
        f->advice = "give it remote.log.storage.system.enable and the craft.remote.* settings of "
                    "the other nodes, and restart it";
    } else if (s->store_failing_since_ms >= 0) {
        f->text = arena_printf(
            arena, "%.*s has failed for %" PRId64 " s: %.*s", SLICE_ARG(s->store_name),
            (s->now_ms - s->store_failing_since_ms) / 1000, SLICE_ARG(s->store_last_error));
        f->advice = FIX_THE_STORE;
    } else if (s->copy_failing_partitions > 0) {
        f->text = arena_printf(arena, "%" PRId64 " partitions cannot be copied to %.*s",
                               s->copy_failing_partitions, SLICE_ARG(s->store_name));
        f->advice = "the broker's log names them, and the cause";
    } else if (s->has_archive && s->copy_lag_ms > s->max_lag_ms) {
        f->verdict = DOCTOR_DOUBTFUL;
        f->text =
            arena_printf(arena, "%" PRId64 " bytes wait for %.*s, the oldest for %" PRId64 " s",
                         s->copy_lag_bytes, SLICE_ARG(s->store_name), s->copy_lag_ms / 1000);
        f->advice = "a restore would lose them. Is the store slow, a transaction open, or "
                    "remote.log.manager.copy.max.bytes.per.second too low?";
    } else if (s->foreign_keys > 0) {
        f->verdict = DOCTOR_DOUBTFUL;
        f->text = arena_printf(arena, "%" PRId64 " objects in %.*s were not written by craft",
                               s->foreign_keys, SLICE_ARG(s->store_name));
        f->advice = "they are never deleted; the broker's log names them";
    } else {
        f->verdict = DOCTOR_GOOD;
        f->text = arena_str(arena, s->store_name);
    }
}

static void judge_archive(struct arena *arena, const struct wire_describe_archives_response *a,
                          struct finding *f)
{
    f->verdict = DOCTOR_BAD;
    if (slice_is_null(a->store)) {
        f->text = "brokers have a store, but the active controller has none";
        f->advice = "nothing is backed up or deleted until the controllers have the same "
                    "remote.log.storage.system.enable and craft.remote.* settings";
    } else if (a->superseded) {
        f->text = "a restored cluster has taken over the archive";
        f->advice = "this cluster copies nothing any more: move its clients, and shut it down";
    } else if (!slice_is_null(a->problem)) {
        f->text = arena_printf(arena, "%.*s: %.*s", SLICE_ARG(a->store), SLICE_ARG(a->problem));
        f->advice = "fix that; until then a restore would lack the latest changes";
    } else if (a->backup_age_ms > MISSED_BACKUPS_MAX * a->backup_interval_ms) {
        f->verdict = DOCTOR_DOUBTFUL;
        f->text = arena_printf(arena, "no backup has reached %.*s for %" PRId64 " s",
                               SLICE_ARG(a->store), a->backup_age_ms / 1000);
        f->advice = "the store is slow or stalls; a restore would lack the latest changes";
    } else {
        f->verdict = DOCTOR_GOOD;
        f->text = arena_str(arena, a->store);
    }
}

/* False: the broker knows nothing of tiered storage, or other findings say why it is silent. */
static bool examine_broker(struct doctor *d, int32_t id)
{
    struct finding f = {.check = "object store", .start_ms = doctor_begin(d)};
    const void *response;
    struct wire_describe_broker_stats_request request = {0};
    if (client_call_once(d->cli, CLIENT_CALL(id, DESCRIBE_BROKER_STATS, 0, &request), &response) !=
        ERR_NONE) {
        return false;
    }
    const struct wire_describe_broker_stats_response *stats = response;
    if (stats->error_code != ERR_NONE ||
        (slice_is_null(stats->store_name) && !stats->has_archive)) {
        return false;
    }
    f.target = arena_printf(&d->cli->arena, "broker %" PRId32, id);
    judge_broker(&d->cli->arena, stats, &f);
    doctor_add(d, &f);
    return true;
}

void doctor_store(struct doctor *d)
{
    const struct wire_metadata_response *metadata = d->cli->metadata;
    bool is_tiered = false;
    for (int32_t i = 0; i < metadata->brokers_count; i++) {
        is_tiered |= examine_broker(d, metadata->brokers[i].node_id);
    }
    if (!is_tiered) {
        return;
    }
    struct finding f = {.check = "object store", .target = "backups", .start_ms = doctor_begin(d)};
    const void *response;
    struct wire_describe_archives_request request = {0};
    enum err e =
        ask_try(d->cli, NULL, CLIENT_CALL(ASK_ACTIVE, DESCRIBE_ARCHIVES, 0, &request), &response);
    if (e != ERR_NONE) {
        doctor_add_failure(d, &f, e);
        return;
    }
    judge_archive(&d->cli->arena, response, &f);
    doctor_add(d, &f);
}
