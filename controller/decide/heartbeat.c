/* Heartbeats of brokers and fencing: the state machine of brokers.h. */
#include "controller/decide/brokers.h"
#include "controller/decide/drained.h"
#include "controller/decide/elect.h"
#include "controller/decide/isr.h"
#include "controller/decide/leaders.h"
#include "controller/decide/links.h"
#include "metadata/way_back.h"

enum decide_broker_state decide_broker_state(const struct metadata_broker *broker)
{
    if (broker->fenced) {
        return DECIDE_BROKER_FENCED;
    }
    return broker->in_controlled_shutdown ? DECIDE_BROKER_CONTROLLED_SHUTDOWN
                                          : DECIDE_BROKER_UNFENCED;
}

static bool leads_anything(const struct decide_input *in, int32_t broker_id)
{
    struct metadata_partition_iter it =
        metadata_partition_set(in->image, METADATA_SET_BROKER(broker_id));
    const struct metadata_partition *p;
    while ((p = metadata_partition_set_next(&it)) != NULL) {
        if (p->leader == broker_id) {
            return true;
        }
    }
    return false;
}

static bool is_caught_up(const struct metadata_broker *broker,
                         const struct wire_broker_heartbeat_request *request)
{
    return request->current_metadata_offset >= broker->registration_offset;
}

static enum decide_broker_state next_state(const struct decide_input *in,
                                           const struct metadata_broker *broker,
                                           const struct wire_broker_heartbeat_request *request,
                                           const struct decide_heartbeat_soft *soft)
{
    enum decide_broker_state now = decide_broker_state(broker);
    switch (now) {
    case DECIDE_BROKER_FENCED:
        if (request->want_shut_down || broker->in_controlled_shutdown) {
            /* There is no way back from a shutdown but a new incarnation. */
            return DECIDE_BROKER_SHUTDOWN_NOW;
        }
        return !request->want_fence && is_caught_up(broker, request) ? DECIDE_BROKER_UNFENCED
                                                                     : DECIDE_BROKER_FENCED;
    case DECIDE_BROKER_UNFENCED:
        if (request->want_fence && request->want_shut_down) {
            return DECIDE_BROKER_SHUTDOWN_NOW;
        }
        /* A disk that hangs is only a report (failover.h). */
        if (request->want_fence && request->fence_reason.len == 0) {
            return DECIDE_BROKER_FENCED;
        }
        if (request->want_shut_down) {
            return leads_anything(in, broker->id) ? DECIDE_BROKER_CONTROLLED_SHUTDOWN
                                                  : DECIDE_BROKER_SHUTDOWN_NOW;
        }
        return DECIDE_BROKER_UNFENCED;
    case DECIDE_BROKER_CONTROLLED_SHUTDOWN:
        /* The others must know the new leaders before the old one goes away. */
        return !leads_anything(in, broker->id) &&
                       soft->shutdown_offset <= soft->lowest_active_offset
                   ? DECIDE_BROKER_SHUTDOWN_NOW
                   : DECIDE_BROKER_CONTROLLED_SHUTDOWN;
    case DECIDE_BROKER_SHUTDOWN_NOW:
        break;
    }
    return DECIDE_BROKER_SHUTDOWN_NOW;
}

static struct metadata_broker_registration_change *
change_registration(const struct metadata_broker *broker, struct decision *out)
{
    struct metadata_record *record = decision_add(out, METADATA_RECORD_BROKER_REGISTRATION_CHANGE);
    record->broker_registration_change.broker_id = broker->id;
    record->broker_registration_change.broker_epoch = broker->epoch;
    return &record->broker_registration_change;
}

void decide_fence(const struct decide_input *in, int32_t broker_id, struct decision *out)
{
    const struct metadata_broker *broker = metadata_broker(in->image, broker_id);
    if (broker == NULL || broker->fenced) {
        return;
    }
    decide_remove_from_isrs(in, &(struct decide_leaver){.broker_id = broker_id}, out);
    change_registration(broker, out)->fenced = 1;
}

/* SIZE_MAX would overflow the bound; no image has so many partitions. */
#define ALL_PARTITIONS ((size_t)INT64_MAX)

static void enter(const struct decide_input *in, const struct metadata_broker *broker,
                  enum decide_broker_state next, struct decision *out)
{
    switch (next) {
    case DECIDE_BROKER_FENCED:
        out->reason = slice_str("the broker asks to be fenced");
        decide_fence(in, broker->id, out);
        break;
    case DECIDE_BROKER_SHUTDOWN_NOW:
        out->reason = slice_str("the broker shuts down");
        decide_fence(in, broker->id, out);
        break;
    case DECIDE_BROKER_UNFENCED:
        out->reason = slice_str("the broker has caught up");
        change_registration(broker, out)->fenced = -1;
        decide_elect_leaderless(in, broker->id, ALL_PARTITIONS, out);
        break;
    case DECIDE_BROKER_CONTROLLED_SHUTDOWN:
        out->reason = slice_str("the broker begins to shut down");
        change_registration(broker, out)->in_controlled_shutdown = 1;
        decide_remove_from_isrs(in, &(struct decide_leaver){.broker_id = broker->id}, out);
        break;
    }
}

/* Directories failed since the broker registered them: their replicas are as good as gone
 * (KIP-858). */
static void lose_directories(const struct decide_input *in, const struct metadata_broker *broker,
                             const struct decide_dirs_split *dirs, struct decision *out)
{
    out->reason = slice_str("log directories of the broker failed");
    struct decide_leaver leaver = {broker->id, &dirs->named, .lost = true};
    decide_remove_from_isrs(in, &leaver, out);
    struct metadata_broker_registration_change *change = change_registration(broker, out);
    change->has_log_dirs = true;
    change->log_dirs = dirs->others;
}

/* The next state of the broker, with the records that lead there. */
static enum decide_broker_state step(const struct decide_input *in,
                                     const struct metadata_broker *broker,
                                     const struct wire_broker_heartbeat_request *request,
                                     const struct decide_heartbeat_soft *soft, struct decision *out)
{
    enum decide_broker_state now = decide_broker_state(broker);
    enum decide_broker_state next = DECIDE_BROKER_FENCED;
    struct decide_dirs_split dirs = decide_split_dirs(in->arena, broker, request->offline_log_dirs,
                                                      request->offline_log_dirs_count);
    if (dirs.named.count == 0) {
        next = next_state(in, broker, request, soft);
    } else if (dirs.others.count > 0) {
        /* One thing at a time: a change of state would decide on the same partitions from the same
         * old image. */
        lose_directories(in, broker, &dirs, out);
        return now;
    }
    /* A broker without any directory is fenced for as long as it says so. */
    if (next != now) {
        enter(in, broker, next, out);
        if (dirs.named.count > 0) {
            out->reason = slice_str("all log directories of the broker failed");
        }
    }
    return next;
}

static bool says_the_same(const struct metadata_broker *broker, const struct uuid *dirs,
                          size_t count)
{
    struct metadata_dirs known = broker->cordoned_log_dirs;
    size_t found = 0;
    for (size_t i = 0; i < known.count; i++) {
        for (size_t k = 0; k < count; k++) {
            found += uuid_eq(known.items[i], dirs[k]);
        }
    }
    return known.count == count && found == count;
}

/* A broker that is still starting does not say which of its directories are cordoned (KIP-1066). */
static void note_cordoned(const struct decide_input *in, const struct metadata_broker *broker,
                          const struct wire_broker_heartbeat_request *request, struct decision *out)
{
    bool says =
        request->cordoned_log_dirs_count >= 0 && decide_level(in->image) >= METADATA_LEVEL_4_3_IV0;
    size_t count = says ? (size_t)request->cordoned_log_dirs_count : 0;
    if (says && !says_the_same(broker, request->cordoned_log_dirs, count)) {
        struct metadata_broker_registration_change *change = change_registration(broker, out);
        change->has_cordoned_log_dirs = true;
        change->cordoned_log_dirs = (struct metadata_dirs){request->cordoned_log_dirs, count};
    }
}

static void respond(const struct metadata_broker *broker,
                    const struct wire_broker_heartbeat_request *request,
                    enum decide_broker_state next, struct wire_broker_heartbeat_response *response)
{
    response->is_caught_up = is_caught_up(broker, request);
    response->is_fenced = next == DECIDE_BROKER_FENCED || next == DECIDE_BROKER_SHUTDOWN_NOW;
    response->should_shut_down = next == DECIDE_BROKER_SHUTDOWN_NOW;
}

void decide_heartbeat(const struct decide_input *in,
                      const struct wire_broker_heartbeat_request *request,
                      const struct decide_heartbeat_soft *soft, struct decision *out,
                      enum decide_broker_state *next)
{
    struct wire_broker_heartbeat_response *response =
        wire_new(&wire_msg_broker_heartbeat_response, in->arena);
    out->response = response;
    *next = DECIDE_BROKER_FENCED;
    enum err e = decide_check_epoch(in, request->broker_id, request->broker_epoch);
    response->error_code = err_wire(e);
    if (e != ERR_NONE) {
        return;
    }
    const struct metadata_broker *broker = metadata_broker(in->image, request->broker_id);
    if (metadata_follows_zookeeper(in->image)) { /* its session there fences and unfences it */
        *next = broker->fenced && request->want_shut_down ? DECIDE_BROKER_SHUTDOWN_NOW
                                                          : decide_broker_state(broker);
        respond(broker, request, *next, response);
        return;
    }
    *next = step(in, broker, request, soft, out);
    bool gives_way = request->full_log_dirs_count > 0 || request->damaged_replicas_count > 0 ||
                     decide_is_demoted(in, broker->id);
    if (gives_way && *next == DECIDE_BROKER_UNFENCED && out->count == 0) {
        decide_give_way(in, broker->id, out);
    }
    if (*next == DECIDE_BROKER_UNFENCED && out->count == 0) {
        decide_takeovers(in, request, out);
    }
    struct metadata_ids held = decide_links_held(in);
    response->held_down = (int32_t *)(uintptr_t)held.items;
    response->held_down_count = (int32_t)held.count;
    response->wants_disk_probe = decide_links_has_other_stall(in, broker->id);
    response->resolves_conflicts = true;
    note_cordoned(in, broker, request, out);
    response->is_unreached = !decide_links_confirm(in, broker->id, false);
    respond(broker, request, *next, response);
}
