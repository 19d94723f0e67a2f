/* Replay of registrations: brokers and controllers. */
#include "metadata/image/private.h"

#include <stdlib.h>

static int compare_ranges(const void *a, const void *b)
{
    const struct metadata_feature_range *x = a;
    const struct metadata_feature_range *y = b;
    return slice_cmp(x->name, y->name);
}

/* Sorted, so that equal registrations are equal arrays whatever order they were sent in. */
static void sort_features(struct metadata_feature_ranges owned)
{
    qsort((void *)owned.items, owned.count, sizeof *owned.items, compare_ranges);
}

static int compare_uuids(const void *a, const void *b)
{
    return uuid_cmp(*(const struct uuid *)a, *(const struct uuid *)b);
}

static void sort_dirs(struct metadata_dirs owned)
{
    qsort((void *)owned.items, owned.count, sizeof *owned.items, compare_uuids);
}

static struct metadata_since copy_since(struct arena *a, const struct metadata_since *from)
{
    return (struct metadata_since){from->timestamp_ms, metadata_cause_dup(&from->cause, a)};
}

/* When the broker came into its state: now, if that is another one than before. */
static struct metadata_since since_of(const struct metadata_delta *d,
                                      struct metadata_broker *broker,
                                      const struct metadata_broker *before)
{
    bool same = before != NULL && broker->epoch == before->epoch &&
                broker->fenced == before->fenced &&
                broker->in_controlled_shutdown == before->in_controlled_shutdown;
    return copy_since(&broker->memory, same ? &before->since : &d->now);
}

static void put_broker(struct metadata_delta *d, struct metadata_register_broker r,
                       const struct metadata_broker *before, int64_t registration_offset)
{
    struct metadata_broker *broker =
        metadata_body_keep(METADATA_RECORD_REGISTER_BROKER, &r, sizeof *broker);
    sort_features(r.features);
    sort_dirs(r.log_dirs);
    sort_dirs(r.cordoned_log_dirs);
    ref_init(&broker->refs);
    broker->record = r;
    broker->id = r.broker_id;
    broker->epoch = r.broker_epoch;
    broker->incarnation_id = r.incarnation_id;
    broker->endpoints = r.endpoints;
    broker->features = r.features;
    broker->rack = r.rack;
    broker->log_dirs = r.log_dirs;
    broker->cordoned_log_dirs = r.cordoned_log_dirs;
    broker->fenced = r.fenced;
    broker->in_controlled_shutdown = r.in_controlled_shutdown;
    broker->is_migrating_zk_broker = r.is_migrating_zk_broker;
    broker->registration_offset = registration_offset;
    broker->since =
        r.since != NULL ? copy_since(&broker->memory, r.since) : since_of(d, broker, before);
    broker->record.since = &broker->since;
    pmap_put(&d->image->brokers, broker);
}

enum err metadata_replay_register_broker(struct metadata_delta *d,
                                         const struct metadata_register_broker *r)
{
    const struct metadata_broker *before = metadata_broker(d->image, r->broker_id);
    if (r->broker_id < 0) {
        return metadata_delta_fail(d, ERR_CORRUPT, "broker id %" PRId32 " is registered",
                                   r->broker_id);
    }
    if (before != NULL && r->broker_epoch < before->epoch) {
        return metadata_delta_fail(d, ERR_CORRUPT,
                                   "broker %" PRId32 " is registered with epoch %" PRId64
                                   ", but has %" PRId64,
                                   r->broker_id, r->broker_epoch, before->epoch);
    }
    put_broker(d, *r, before, d->offset);
    return ERR_NONE;
}

/* The registration that a record speaks of, whose epoch must be the same. */
static enum err find_broker(struct metadata_delta *d, int32_t id, int64_t epoch,
                            const struct metadata_broker **out)
{
    *out = metadata_broker(d->image, id);
    if (*out == NULL) {
        return metadata_delta_fail(d, ERR_CORRUPT, "broker %" PRId32 " is changed, but not known",
                                   id);
    }
    if ((*out)->epoch != epoch) {
        return metadata_delta_fail(
            d, ERR_CORRUPT, "broker %" PRId32 " is changed in epoch %" PRId64 ", but has %" PRId64,
            id, epoch, (*out)->epoch);
    }
    return ERR_NONE;
}

enum err metadata_replay_unregister_broker(struct metadata_delta *d,
                                           const struct metadata_unregister_broker *r)
{
    const struct metadata_broker *broker;
    TRY(find_broker(d, r->broker_id, r->broker_epoch, &broker));
    pmap_remove(&d->image->brokers, &r->broker_id);
    return ERR_NONE;
}

enum err metadata_replay_registration_change(struct metadata_delta *d,
                                             const struct metadata_broker_registration_change *r)
{
    const struct metadata_broker *before;
    TRY(find_broker(d, r->broker_id, r->broker_epoch, &before));
    if (r->fenced < -1 || r->fenced > 1 || r->in_controlled_shutdown < 0 ||
        r->in_controlled_shutdown > 1) {
        return metadata_delta_fail(
            d, ERR_CORRUPT, "broker %" PRId32 " is changed to an unknown state", r->broker_id);
    }
    struct metadata_register_broker record = before->record;
    metadata_body_apply(METADATA_RECORD_BROKER_REGISTRATION_CHANGE, r, &record);
    record.fenced = r->fenced == 0 ? before->fenced : r->fenced > 0;
    record.in_controlled_shutdown = before->in_controlled_shutdown || r->in_controlled_shutdown > 0;
    record.since = NULL;
    put_broker(d, record, before, before->registration_offset);
    return ERR_NONE;
}

enum err metadata_replay_register_controller(struct metadata_delta *d,
                                             const struct metadata_register_controller *r)
{
    if (r->controller_id < 0) {
        return metadata_delta_fail(d, ERR_CORRUPT, "controller id %" PRId32 " is registered",
                                   r->controller_id);
    }
    struct metadata_register_controller record = *r;
    struct metadata_controller *controller =
        metadata_body_keep(METADATA_RECORD_REGISTER_CONTROLLER, &record, sizeof *controller);
    ref_init(&controller->refs);
    controller->record = record;
    sort_features(record.features);
    pmap_put(&d->image->controllers, controller);
    return ERR_NONE;
}

enum err metadata_replay_unregister_controller(struct metadata_delta *d,
                                               const struct metadata_unregister_controller *r)
{
    if (metadata_controller(d->image, r->controller_id) == NULL) {
        return metadata_delta_fail(d, ERR_CORRUPT,
                                   "controller %" PRId32 " is unregistered, but not known",
                                   r->controller_id);
    }
    pmap_remove(&d->image->controllers, &r->controller_id);
    return ERR_NONE;
}
