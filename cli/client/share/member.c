/* See member.h. */
#include "cli/client/share/member.h"

#include "base/mem.h"

enum {
    HEARTBEAT_VERSION = 1,
    EPOCH_JOIN = 0,
    EPOCH_LEAVE = -1,
    PAUSE_MS = 50,
    RESPONSE_MS = 15000, /* a third of the default session */
};

void share_member_init(struct share_member *m)
{
    m->id = uuid_text(uuid_random());
    m->coordinator = -1;
    m->pause_ms = PAUSE_MS;
    m->first_due_ms = client_now_ms(m->cli);
}

static void take_assignment(struct share_member *m,
                            const struct wire_share_group_heartbeat_response_assignment *given)
{
    size_t count = 0;
    for (int32_t i = 0; i < given->topic_partitions_count; i++) {
        count += (size_t)given->topic_partitions[i].partitions_count;
    }
    mem_free(m->assigned);
    m->assigned = mem_zalloc(count + 1, sizeof *m->assigned);
    m->assigned_count = 0;
    m->is_reassigned = true;
    for (int32_t i = 0; i < given->topic_partitions_count; i++) {
        for (int32_t k = 0; k < given->topic_partitions[i].partitions_count; k++) {
            m->assigned[m->assigned_count++] = (struct share_assigned){
                given->topic_partitions[i].topic_id, given->topic_partitions[i].partitions[k]};
        }
    }
}

/* A partition is assigned only once its state is initialized, some milliseconds after the join. So
 * a member without partitions doubles its pause up to the interval, instead of waiting that long.
 */
static void take_success(struct share_member *m,
                         const struct wire_share_group_heartbeat_response *response)
{
    m->epoch = response->member_epoch;
    m->sends_topics = false;
    if (response->assignment != NULL) {
        take_assignment(m, response->assignment);
    }
    int64_t interval_ms = max_i64(response->heartbeat_interval_ms, PAUSE_MS);
    m->pause_ms = m->assigned_count > 0 ? interval_ms : min_i64(2 * m->pause_ms, interval_ms);
    m->due_ms = m->first_due_ms = client_now_ms(m->cli) + m->pause_ms;
}

static void take_failure(struct share_member *m, enum err e, struct slice message)
{
    bool is_forgotten = e == ERR_UNKNOWN_MEMBER_ID || e == ERR_FENCED_MEMBER_EPOCH ||
                        (e == ERR_GROUP_ID_NOT_FOUND && m->epoch != EPOCH_JOIN);
    m->sends_topics = true;
    m->due_ms = client_now_ms(m->cli) + PAUSE_MS;
    if (is_forgotten) {
        m->epoch = EPOCH_JOIN;
    } else if (err_class(e) == ERR_CLASS_RETRY) {
        client_report_stall(m->cli, m->first_due_ms, "the group's coordinator: %s", err_text(e));
        m->coordinator = -1;
    } else {
        m->error = e;
        m->cli->message =
            e == ERR_UNSUPPORTED_VERSION
                ? slice_str("the cluster has no share groups; they need share.version 1 or more")
                : arena_dup(&m->cli->arena, message);
    }
}

static void responded(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct share_member *m = arg;
    const struct wire_share_group_heartbeat_response *response = body;
    m->call = NULL;
    if (e != ERR_NONE) {
        take_failure(m, e, SLICE_NULL);
    } else if (response->error_code != 0) {
        take_failure(m, (enum err)response->error_code, response->error_message);
    } else {
        take_success(m, response);
    }
}

static void send_heartbeat(struct share_member *m, int32_t epoch)
{
    bool with_topics = epoch == EPOCH_JOIN || (m->sends_topics && epoch != EPOCH_LEAVE);
    struct wire_share_group_heartbeat_request request = {
        .group_id = slice_str(m->group),
        .member_id = slice_str(m->id.text),
        .member_epoch = epoch,
        .rack_id = SLICE_NULL,
        .subscribed_topic_names = (struct slice *)m->topics,
        .subscribed_topic_names_count = with_topics ? m->topic_count : -1};
    m->call = net_call(client_coordinator_net(m->cli, m->coordinator),
                       &(struct net_call_args){.api = WIRE_API_SHARE_GROUP_HEARTBEAT,
                                               .version = HEARTBEAT_VERSION,
                                               .request = &request,
                                               .timeout_ms = RESPONSE_MS,
                                               .done = responded,
                                               .arg = m});
}

enum err share_member_step(struct share_member *m)
{
    bool is_due = m->error == ERR_NONE && m->call == NULL && client_now_ms(m->cli) >= m->due_ms;
    if (is_due && m->coordinator < 0) {
        client_restart_clock(m->cli);
        m->cli->message = SLICE_NULL;
        enum err e = ask_coordinator(m->cli, m->group, &m->coordinator);
        if (m->retries_forever && err_class(e) == ERR_CLASS_RETRY) {
            return ERR_NONE;
        }
        m->error = e;
    }
    if (m->error != ERR_NONE) {
        ask_complain(m->cli, m->group, m->error);
    } else if (is_due) {
        send_heartbeat(m, m->epoch);
    }
    return m->error;
}

static void wait_for_response(struct share_member *m, int64_t deadline_ms)
{
    while (m->call != NULL && client_now_ms(m->cli) < deadline_ms) {
        net_loop_step(client_loop(m->cli), PAUSE_MS);
    }
}

void share_member_leave(struct share_member *m, int64_t deadline_ms)
{
    wait_for_response(m, deadline_ms);
    if (m->call == NULL && m->coordinator >= 0 && m->epoch != EPOCH_JOIN) {
        send_heartbeat(m, EPOCH_LEAVE);
        wait_for_response(m, deadline_ms);
    }
}
