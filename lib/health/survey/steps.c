/* The requests of a survey, and the facts that each response gives. */
#include "base/version.h"
#include "health/exposure.h"
#include "health/survey/private.h"
#include "net/client/rotation.h"

enum { WATCH_REPEATS_MAX = 10 }; /* 2 s, in which a healthy voter fetches four times */

static struct arena *arena_of(const struct visit *visit)
{
    return &visit->survey->run.arena;
}

static bool is_bootstrap(const struct visit *visit)
{
    return visit->seen.id == HEALTH_BOOTSTRAP;
}

static bool offers(const struct visit *visit, int16_t api, int16_t version)
{
    return net_client_max_version(visit->client, api) >= version;
}

static int64_t ahead_ms(const struct visit *visit, int64_t time_ms)
{
    return max_i64(time_ms, 0) - net_wall_ms(visit->survey->options.loop);
}

static enum survey_next fail(struct visit *visit, enum err e)
{
    const char *why = net_client_failure(visit->client);
    if (why != NULL && strcmp(why, err_text(ERR_CLOSED)) == 0) {
        why =
            "it closes the connection at once, or does not speak the Kafka protocol in plain text";
    }
    enum net_step step = net_client_step(visit->client);
    visit->seen.is_unresolved = step == NET_STEP_LOOKUP;
    visit->seen.is_accepted =
        e == ERR_TIMED_OUT && (step == NET_STEP_TLS || step == NET_STEP_API_VERSIONS);
    if (visit->seen.is_unresolved && why == NULL) {
        why = "its DNS lookup gets no response";
    }
    visit->seen.error = e;
    visit->seen.failure =
        e == ERR_UNSUPPORTED_VERSION
            ? arena_printf(arena_of(visit), "%s does not support Metadata", visit->seen.address)
            : arena_printf(arena_of(visit), "cannot reach %s: %s", visit->seen.address,
                           why == NULL ? err_text(e) : why);
    return SURVEY_END;
}

/* A server that has stopped responding costs one timeout, not one for each step. */
static enum survey_next next_unless_silent(struct visit *visit, enum err e)
{
    return e == ERR_TIMED_OUT || e == ERR_CLOSED ? fail(visit, e) : SURVEY_NEXT;
}

/* ---- who is there ---- */

static enum survey_next take_versions(struct visit *visit, enum err e, const void *response)
{
    (void)response;
    if (e == ERR_TIMED_OUT && is_bootstrap(visit) &&
        ++visit->silent_addresses < net_client_address_count(visit->client)) {
        net_client_disconnect(visit->client);
        return SURVEY_REPEAT;
    }
    visit->seen.vendor = net_client_vendor(visit->client);
    if (e == ERR_NONE && !visit->survey->options.of_controllers &&
        !offers(visit, WIRE_API_METADATA, 0)) {
        e = ERR_UNSUPPORTED_VERSION;
    }
    return e == ERR_NONE ? SURVEY_NEXT : fail(visit, e);
}

static bool fill_features(struct visit *visit, void *body)
{
    struct wire_api_versions_request *request = body;
    request->client_software_name = slice_str("craft");
    request->client_software_version = slice_str(CRAFT_VERSION);
    (void)visit;
    return true;
}

static bool is_off(const struct wire_api_versions_response *response, const char *feature)
{
    bool off = response->finalized_features_count > 0;
    for (int32_t i = 0; off && i < response->finalized_features_count; i++) {
        off = !slice_eq_str(response->finalized_features[i].name, feature) ||
              response->finalized_features[i].max_version_level == 0;
    }
    return off;
}

/* Static voters are no fault that a node should raise an alert for. */
static enum survey_next take_features(struct visit *visit, enum err e, const void *body)
{
    if (e == ERR_NONE) {
        visit->quorum.has_static_voters =
            !visit->survey->options.by_node && visit->seen.vendor == WIRE_VENDOR_CRAFT &&
            visit->quorum.error == ERR_NONE && is_off(body, METADATA_KRAFT_FEATURE);
        health_read_features(body, &visit->survey->run.facts);
    }
    return SURVEY_NEXT;
}

/* False: it is another cluster. */
static bool take_cluster_id(struct visit *visit, struct slice id)
{
    struct health_facts *facts = &visit->survey->run.facts;
    visit->seen.cluster_id = slice_is_null(id) ? slice_str("") : id;
    if (slice_is_null(facts->cluster_id)) {
        facts->cluster_id = visit->seen.cluster_id;
    }
    return slice_cmp(facts->cluster_id, visit->seen.cluster_id) == 0;
}

/* Unlike Metadata it lists fenced brokers, and a broker that knows it is fenced responds to it. */
static bool fill_cluster(struct visit *visit, void *request)
{
    ((struct wire_describe_cluster_request *)request)->include_fenced_brokers = true;
    return offers(visit, WIRE_API_DESCRIBE_CLUSTER, 2);
}

static enum survey_next take_cluster(struct visit *visit, enum err e, const void *body)
{
    const struct wire_describe_cluster_response *response = body;
    if (e != ERR_NONE) {
        return fail(visit, e);
    }
    bool is_ours = take_cluster_id(visit, response->cluster_id);
    for (int32_t i = 0; i < response->brokers_count; i++) {
        const struct wire_describe_cluster_response_brokers *broker = &response->brokers[i];
        visit->seen.broker_count += !broker->is_fenced;
        if (is_ours && broker->broker_id >= 0) {
            survey_add_visit(visit->survey, broker->broker_id, broker->host, broker->port);
        }
    }
    return is_ours ? SURVEY_NEXT : SURVEY_END;
}

static bool fill_brokers(struct visit *visit, void *request)
{
    (void)request;
    return slice_is_null(visit->seen.cluster_id);
}

static enum survey_next take_brokers(struct visit *visit, enum err e, const void *body)
{
    const struct wire_metadata_response *response = body;
    if (e != ERR_NONE) {
        return fail(visit, e);
    }
    bool is_ours = take_cluster_id(visit, response->cluster_id);
    visit->seen.broker_count = response->brokers_count;
    for (int32_t i = 0; i < response->brokers_count && is_ours; i++) {
        const struct wire_metadata_response_brokers *broker = &response->brokers[i];
        if (broker->node_id >= 0) {
            survey_add_visit(visit->survey, broker->node_id, broker->host, broker->port);
        }
    }
    return is_ours ? SURVEY_NEXT : SURVEY_END;
}

/* ---- how it is ---- */

static bool fill_settings(struct visit *visit, void *body)
{
    struct wire_describe_configs_request *request = body;
    health_request_settings(visit->seen.id, arena_of(visit), request);
    request->include_synonyms = !visit->survey->options.by_node;
    return !is_bootstrap(visit);
}

/* A broker describes only its own settings, which shows who is behind the address. */
static enum survey_next take_settings(struct visit *visit, enum err e, const void *body)
{
    const struct wire_describe_configs_response *response = body;
    if (e == ERR_NONE) {
        e = response->results_count == 1 ? (enum err)response->results->error_code : ERR_MALFORMED;
    }
    visit->seen.settings = e == ERR_NONE ? response->results : NULL;
    visit->seen.settings_error = e;
    visit->seen.is_other_broker = e == ERR_INVALID_REQUEST;
    return visit->seen.is_other_broker ? SURVEY_END : next_unless_silent(visit, e);
}

static bool fill_dirs(struct visit *visit, void *request)
{
    ((struct wire_describe_log_dirs_request *)request)->topics_count =
        visit->survey->options.by_node ? 0 : -1;
    return !is_bootstrap(visit);
}

static enum survey_next take_dirs(struct visit *visit, enum err e, const void *response)
{
    visit->seen.dirs = response;
    visit->seen.dirs_error = e;
    return next_unless_silent(visit, e);
}

static bool fill_stats(struct visit *visit, void *request)
{
    ((struct wire_describe_broker_stats_request *)request)->probe = !is_bootstrap(visit);
    return true;
}

static enum survey_next take_stats(struct visit *visit, enum err e, const void *body)
{
    const struct wire_describe_broker_stats_response *response = body;
    if (e == ERR_NONE && !is_bootstrap(visit) && response->node_id >= 0 &&
        response->node_id != visit->seen.id) {
        visit->seen.is_other_broker = true;
        visit->seen.dirs = NULL;
        return SURVEY_END;
    }
    visit->seen.stats = response;
    visit->seen.stats_error = e;
    visit->seen.clock_ahead_ms = e == ERR_NONE ? ahead_ms(visit, response->now_ms) : 0;
    return next_unless_silent(visit, e);
}

static bool fill_stats_again(struct visit *visit, void *request)
{
    (void)request;
    return visit->seen.stats != NULL;
}

/* The lower count of partitions is kept, so that neither a creation nor a deletion in between looks
 * like a hidden topic. */
static enum survey_next take_stats_again(struct visit *visit, enum err e, const void *body)
{
    const struct wire_describe_broker_stats_response *response = body;
    if (e != ERR_NONE) {
        return fail(visit, e);
    }
    struct wire_describe_broker_stats_response *stats = arena_alloc(arena_of(visit), sizeof *stats);
    *stats = *response;
    stats->links = visit->seen.stats->links;
    stats->links_count = visit->seen.stats->links_count;
    stats->partition_count = min_i64(stats->partition_count, visit->seen.stats->partition_count);
    visit->seen.stats = stats;
    return SURVEY_NEXT;
}

/* ---- the quorum ---- */

static bool fill_quorum(struct visit *visit, void *body)
{
    struct wire_describe_quorum_request *request = body;
    request->topics = ARENA_NEW(arena_of(visit), struct wire_describe_quorum_request_topics);
    request->topics_count = 1;
    request->topics->topic_name = slice_str("__cluster_metadata");
    request->topics->partitions =
        ARENA_NEW(arena_of(visit), struct wire_describe_quorum_request_topics_partitions);
    request->topics->partitions_count = 1;
    return true;
}

/* A replaced disk is listed for a while too, so both must fetch during the observation. A leader's
 * former disk cannot have fetched from it. */
static void find_duplicates(struct health_quorum *quorum,
                            const struct wire_describe_quorum_response_topics_partitions *p,
                            struct arena *arena)
{
    int32_t *ids = ARENA_ARRAY(arena, quorum->voter_count + 1, int32_t);
    quorum->duplicates.items = ids;
    for (size_t i = 0; i < quorum->voter_count && quorum->now_ms >= 0; i++) {
        const struct health_voter *voter = &quorum->voters[i];
        int64_t other_ms = -1;
        for (int32_t k = 0; k < p->observers_count; k++) {
            if (p->observers[k].replica_id == voter->id) {
                other_ms = max_i64(other_ms, p->observers[k].last_fetch_timestamp);
            }
        }
        int64_t both_ms = min_i64(other_ms, voter->fetched_ms);
        if (both_ms < 0 || quorum->now_ms - both_ms > HEALTH_VOTER_LATE_MS) {
            continue;
        }
        if (voter->id == quorum->leader_id || both_ms > quorum->watched_ms) {
            ids[quorum->duplicates.count++] = voter->id;
        } else {
            quorum->may_have_duplicates = true;
        }
    }
}

static struct health_quorum
read_quorum(const struct visit *visit,
            const struct wire_describe_quorum_response_topics_partitions *p)
{
    size_t voter_count = (size_t)max_i64(p->current_voters_count, 0);
    size_t observer_count = (size_t)max_i64(p->observers_count, 0);
    struct health_voter *voters =
        ARENA_ARRAY(arena_of(visit), voter_count + 1, struct health_voter);
    int32_t *observers = ARENA_ARRAY(arena_of(visit), observer_count + 1, int32_t);
    int64_t now_ms = -1;
    for (size_t i = 0; i < voter_count; i++) {
        voters[i] = (struct health_voter){p->current_voters[i].replica_id,
                                          p->current_voters[i].last_fetch_timestamp,
                                          p->current_voters[i].last_caught_up_timestamp};
        if (voters[i].id == p->leader_id) { /* which is caught up at any time */
            now_ms = max_i64(voters[i].caught_up_ms, -1);
        }
    }
    for (size_t i = 0; i < observer_count; i++) {
        observers[i] = p->observers[i].replica_id;
    }
    bool is_same = visit->quorum.error == ERR_NONE && visit->quorum.epoch == p->leader_epoch;
    struct health_quorum quorum = {
        .leader_id = p->leader_id,
        .epoch = p->leader_epoch,
        .now_ms = now_ms,
        .watched_ms = is_same ? visit->quorum.watched_ms : now_ms,
        .clock_ahead_ms = ahead_ms(visit, now_ms),
        .voters = voters,
        .voter_count = voter_count,
        .observers = {observers, observer_count},
        .full_disks = {p->full_disks, (size_t)max_i64(p->full_disks_count, 0)},
        .damaged_logs = {p->damaged_logs, (size_t)max_i64(p->damaged_logs_count, 0)}};
    find_duplicates(&quorum, p, arena_of(visit));
    return quorum;
}

static enum survey_next take_quorum(struct visit *visit, enum err e, const void *body)
{
    const struct wire_describe_quorum_response *response = body;
    if (e == ERR_NONE) {
        bool has_one = response->topics_count == 1 && response->topics->partitions_count == 1;
        e = has_one ? (enum err)response->topics->partitions->error_code : ERR_MALFORMED;
    }
    visit->quorum = e == ERR_NONE ? read_quorum(visit, response->topics->partitions)
                                  : (struct health_quorum){.error = e};
    visit->seen.quorum_error = e;
    return SURVEY_NEXT;
}

static bool fill_watch(struct visit *visit, void *request)
{
    return visit->quorum.error == ERR_NONE && fill_quorum(visit, request);
}

/* Until each voter has fetched again, except for those that have long been silent. */
static enum survey_next take_watch(struct visit *visit, enum err e, const void *response)
{
    const struct health_quorum *quorum = &visit->quorum;
    take_quorum(visit, e, response);
    for (size_t i = 0; i < quorum->voter_count && visit->repeats < WATCH_REPEATS_MAX; i++) {
        const struct health_voter *voter = &quorum->voters[i];
        bool is_gone =
            voter->fetched_ms >= 0 &&
            health_voter_state(voter, quorum->now_ms, HEALTH_VOTER_LATE_MS) == HEALTH_VOTER_SILENT;
        if (quorum->may_have_duplicates ||
            (!is_gone && !health_voter_is_confirmed(quorum, voter))) {
            return SURVEY_REPEAT;
        }
    }
    if (visit->survey->options.of_controllers) {
        visit->survey->run.source = visit;
    }
    return SURVEY_NEXT;
}

/* ---- leases to stop, recent failovers and quarantines ---- */

static bool fill_leases(struct visit *visit, void *request)
{
    ((struct wire_describe_brokers_request *)request)->broker_ids_count = -1; /* all */
    /* If the step is skipped. An older broker would close the connection under Kafka's quorum. */
    visit->survey->run.facts.leases = (struct health_leases){.error = ERR_UNSUPPORTED_VERSION};
    return visit->quorum.error == ERR_NONE && offers(visit, WIRE_API_RESERVE_STOP, 0);
}

static enum survey_next take_leases(struct visit *visit, enum err e, const void *body)
{
    const struct wire_describe_brokers_response *response = body;
    if (e == ERR_NONE) {
        visit->survey->run.facts.failovers = response->failovers;
        visit->survey->run.facts.failover_count = response->failovers_count;
    }
    if (e == ERR_NONE && response->stop_lease_version < 0) {
        e = ERR_UNSUPPORTED_VERSION;
    }
    visit->survey->run.facts.leases =
        (struct health_leases){.listed = e == ERR_NONE ? response : NULL, .error = e};
    return SURVEY_NEXT;
}

static bool fill_reserve(struct visit *visit, void *body)
{
    const struct survey_run *run = &visit->survey->run;
    struct wire_reserve_stop_request *request = body;
    request->node_id = run->stop->node;
    request->stop_lease_version = run->facts.leases.listed->stop_lease_version;
    return true;
}

static enum survey_next take_reserve(struct visit *visit, enum err e, const void *response)
{
    (void)response;
    visit->survey->run.facts.leases.error = e;
    return SURVEY_END;
}

/* ---- the whole cluster ---- */

static bool fill_topics(struct visit *visit, void *request)
{
    (void)visit;
    ((struct wire_metadata_request *)request)->topics_count = -1;
    return true;
}

static enum survey_next take_topics(struct visit *visit, enum err e, const void *response)
{
    if (e != ERR_NONE || take_brokers(visit, e, response) == SURVEY_END) {
        return SURVEY_END;
    }
    visit->survey->run.source = visit;
    visit->survey->run.metadata = response;
    return SURVEY_NEXT;
}

static bool fill_min_isr(struct visit *visit, void *body)
{
    struct wire_describe_configs_request *request = body;
    health_request_values(visit->survey->run.metadata, arena_of(visit), request);
    return request->resources_count > 0;
}

/* Without a response the next source is tried: the partitions are of no use alone. */
static enum survey_next take_min_isr(struct visit *visit, enum err e, const void *response)
{
    struct survey_run *run = &visit->survey->run;
    run->topic_settings = response;
    if (e != ERR_NONE) {
        run->source = NULL;
        run->metadata = NULL;
    }
    return e == ERR_NONE ? SURVEY_NEXT : SURVEY_END;
}

/* Replicas that are being added make a partition look under-replicated. */
static bool fill_reassignments(struct visit *visit, void *request)
{
    (void)request;
    const struct wire_metadata_response *metadata = visit->survey->run.metadata;
    for (int32_t i = 0; i < metadata->topics_count && visit->quorum.error == ERR_NONE; i++) {
        for (int32_t k = 0; k < metadata->topics[i].partitions_count; k++) {
            const struct wire_metadata_response_topics_partitions *p =
                &metadata->topics[i].partitions[k];
            if (p->isr_nodes_count < p->replica_nodes_count) {
                return true;
            }
        }
    }
    return false;
}

static enum survey_next take_reassignments(struct visit *visit, enum err e, const void *response)
{
    (void)e;
    visit->survey->run.reassignments = response;
    return SURVEY_NEXT;
}

static bool fill_archive(struct visit *visit, void *request)
{
    (void)request;
    struct survey_run *run = &visit->survey->run;
    bool is_tiered = false;
    for (size_t i = 0; i < run->visit_count; i++) {
        is_tiered |= health_broker_is_tiered(&run->visits[i]->seen);
    }
    run->facts.archive_error = is_tiered ? visit->quorum.error : ERR_NONE;
    return is_tiered && visit->quorum.error == ERR_NONE;
}

static enum survey_next take_archive(struct visit *visit, enum err e, const void *response)
{
    visit->survey->run.facts.archive = response;
    visit->survey->run.facts.archive_error = e;
    return SURVEY_NEXT;
}

static struct health_mirror *last_mirror(const struct visit *visit)
{
    const struct health_facts *facts = &visit->survey->run.facts;
    return &facts->mirrors[facts->mirror_count - 1];
}

static bool fill_mirror(struct visit *visit, void *request)
{
    ((struct wire_describe_mirror_request *)request)->name = last_mirror(visit)->name;
    return true;
}

/* An error says nothing about the broker, so it has no effect on whether a node may stop. */
static enum survey_next take_mirror(struct visit *visit, enum err e, const void *response)
{
    last_mirror(visit)->status = response;
    last_mirror(visit)->error = e;
    return SURVEY_END;
}

/* ---- the lists ---- */

const struct survey_step *survey_first_steps(const struct health_survey *survey)
{
    static const struct survey_step of_broker[] = {
        {WIRE_API_API_VERSIONS, 0, false, NULL, take_versions},
        {WIRE_API_DESCRIBE_CLUSTER, 2, false, fill_cluster, take_cluster},
        {WIRE_API_METADATA, 12, false, fill_brokers, take_brokers},
        {WIRE_API_DESCRIBE_CONFIGS, 4, false, fill_settings, take_settings},
        {WIRE_API_DESCRIBE_LOG_DIRS, 4, true, fill_dirs, take_dirs},
        {WIRE_API_DESCRIBE_BROKER_STATS, 0, false, fill_stats, take_stats},
        {WIRE_API_DESCRIBE_QUORUM, 1, false, fill_quorum, take_quorum},
        {0}};
    static const struct survey_step of_controller[] = {
        {WIRE_API_API_VERSIONS, 0, false, NULL, take_versions},
        {WIRE_API_DESCRIBE_QUORUM, 1, false, fill_quorum, take_quorum},
        {0}};
    return survey->options.of_controllers ? of_controller : of_broker;
}

const struct survey_step *survey_source_steps(const struct health_survey *survey)
{
    static const struct survey_step of_broker[] = {
        {WIRE_API_DESCRIBE_QUORUM, 1, false, fill_watch, take_watch},
        {WIRE_API_DESCRIBE_BROKERS, 0, false, fill_leases, take_leases},
        {WIRE_API_API_VERSIONS, 0, false, NULL, take_versions}, /* reconnects after a timeout */
        {WIRE_API_API_VERSIONS, 4, false, fill_features, take_features},
        {WIRE_API_METADATA, 12, true, fill_topics, take_topics},
        {WIRE_API_DESCRIBE_CONFIGS, 4, true, fill_min_isr, take_min_isr},
        {WIRE_API_LIST_PARTITION_REASSIGNMENTS, 0, false, fill_reassignments, take_reassignments},
        {WIRE_API_DESCRIBE_ARCHIVES, 0, false, fill_archive, take_archive},
        {0}};
    static const struct survey_step of_controller[] = {
        {WIRE_API_DESCRIBE_QUORUM, 1, false, fill_watch, take_watch},
        {WIRE_API_DESCRIBE_BROKERS, 0, false, fill_leases, take_leases},
        {0}};
    return survey->options.of_controllers ? of_controller : of_broker;
}

const struct survey_step *survey_mirror_steps(void)
{
    static const struct survey_step steps[] = {
        {WIRE_API_API_VERSIONS, 0, false, NULL, take_versions},
        {WIRE_API_DESCRIBE_MIRROR, 0, true, fill_mirror, take_mirror},
        {0}};
    return steps;
}

const struct survey_step *survey_lease_steps(void)
{
    static const struct survey_step steps[] = {
        {WIRE_API_RESERVE_STOP, 0, false, fill_reserve, take_reserve}, {0}};
    return steps;
}

const struct survey_step *survey_last_steps(void)
{
    static const struct survey_step steps[] = {
        {WIRE_API_API_VERSIONS, 0, false, NULL, take_versions},
        {WIRE_API_DESCRIBE_BROKER_STATS, 0, false, fill_stats_again, take_stats_again},
        {0}};
    return steps;
}
