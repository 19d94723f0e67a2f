/* Leases to stop; see stop_leases.h. */
#include "controller/decide/stop_leases.h"

#include "base/text.h"
#include "metadata/settings/rows.h"
#include "metadata/way_back.h"

#define RESOURCE "stop-leases"

enum role { ROLE_BROKER, ROLE_VOTER, ROLES };

static const char *const role_names[ROLES] = {"broker", "voter"};

struct lease {
    int64_t version; /* 0: there has never been one */
    int64_t node_id;
    int64_t remaining_ms; /* 0: it has ended */
};

/* Zero for a voter that is not registered, whose lease can only expire. */
static struct uuid_text incarnation_of(const struct metadata_image *image, enum role role,
                                       int32_t id)
{
    const struct metadata_broker *broker = metadata_broker(image, id);
    const struct metadata_controller *controller = metadata_controller(image, id);
    if (role == ROLE_BROKER && broker != NULL) {
        return uuid_text(broker->incarnation_id);
    }
    if (role == ROLE_VOTER && controller != NULL) {
        return uuid_text(controller->record.incarnation_id);
    }
    return uuid_text((struct uuid){0});
}

static bool read_number(struct slice *rest, int64_t *number)
{
    struct slice item;
    return settings_next_item(rest, &item) && text_signed(item, number) && *number >= 0;
}

static struct lease lease_of(const struct metadata_image *image, enum role role, int64_t now_ms)
{
    struct slice rest = metadata_config_get(image, METADATA_CONFIG_BROKER, slice_str(RESOURCE),
                                            slice_str(role_names[role]));
    struct lease lease = {0};
    int64_t granted_ms;
    struct slice incarnation;
    if (slice_is_null(rest) || !read_number(&rest, &lease.version) ||
        !read_number(&rest, &lease.node_id) || !read_number(&rest, &granted_ms) ||
        !settings_next_item(&rest, &incarnation)) {
        return (struct lease){0};
    }
    /* A clock that was ahead at the grant must not block all stops until the others catch up. */
    int64_t age_ms = now_ms - granted_ms;
    if (age_ms > -DECIDE_STOP_LEASE_MS && age_ms < DECIDE_STOP_LEASE_MS &&
        slice_eq_str(incarnation, incarnation_of(image, role, (int32_t)lease.node_id).text)) {
        lease.remaining_ms = DECIDE_STOP_LEASE_MS - age_ms;
    }
    return lease;
}

static int64_t newest_version(const struct metadata_image *image)
{
    return max_i64(lease_of(image, ROLE_BROKER, 0).version, lease_of(image, ROLE_VOTER, 0).version);
}

void decide_describe_stop_leases(const struct metadata_image *image, int64_t now_ms,
                                 struct arena *arena,
                                 struct wire_describe_brokers_response *response)
{
    /* Settings of brokers may be written back to ZooKeeper. `craft migrate` has its own
     * reservation. */
    response->stop_lease_version = metadata_awaits_finalize(image) ? -1 : newest_version(image);
    response->stop_leases =
        wire_new_array(&wire_msg_describe_brokers_response_stop_leases, arena, ROLES);
    for (enum role role = ROLE_BROKER; role < ROLES; role++) {
        struct lease lease = lease_of(image, role, now_ms);
        if (lease.remaining_ms > 0) {
            response->stop_leases[response->stop_leases_count++] =
                (struct wire_describe_brokers_response_stop_leases){
                    .node_id = (int32_t)lease.node_id,
                    .is_voter = role == ROLE_VOTER,
                    .remaining_ms = (int32_t)lease.remaining_ms};
        }
    }
}

void decide_reserve_stop(const struct decide_input *in,
                         const struct wire_reserve_stop_request *request, bool is_voter,
                         int64_t now_ms, struct decision *out)
{
    struct wire_reserve_stop_response *response =
        wire_new(&wire_msg_reserve_stop_response, in->arena);
    out->response = response;
    if (metadata_awaits_finalize(in->image)) {
        response->error_code = ERR_POLICY_VIOLATION;
        response->error_message = slice_str("The migration from ZooKeeper is not finalized.");
        return;
    }
    int32_t id = request->node_id;
    const bool needs[ROLES] = {metadata_broker(in->image, id) != NULL, is_voter};
    for (enum role role = ROLE_BROKER; role < ROLES; role++) {
        struct lease lease = lease_of(in->image, role, now_ms);
        bool is_taken = lease.remaining_ms > 0 ? lease.node_id != id
                                               : lease.version > request->stop_lease_version;
        if (needs[role] && is_taken) {
            response->error_code = ERR_INVALID_UPDATE_VERSION;
            response->error_message =
                decide_text(in->arena, "Node %" PRId64 " got the lease first.", lease.node_id);
            return;
        }
    }
    decision_atomic_begin(out);
    for (enum role role = ROLE_BROKER; role < ROLES; role++) {
        if (needs[role]) {
            decision_add(out, METADATA_RECORD_CONFIG)->config = (struct metadata_config_record){
                METADATA_CONFIG_BROKER, slice_str(RESOURCE), slice_str(role_names[role]),
                decide_text(in->arena, "%" PRId64 ",%" PRId32 ",%" PRId64 ",%s",
                            newest_version(in->image) + 1, id, now_ms,
                            incarnation_of(in->image, role, id).text)};
        }
    }
    decision_atomic_end(out);
}
