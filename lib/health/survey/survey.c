/* Runs the visits of a survey; see survey.h. */
#include "base/grow.h"
#include "base/mem.h"
#include "health/survey/private.h"
#include "proto/kafka/diagnosis.h"

enum {
    IDLE_MS = 2 * 60 * 1000, /* longer than the usual scrape interval */
    REPEAT_MS = 200,
    LARGE_TIMEOUTS = 3,
};

/* ---- connections ---- */

struct connection {
    char *key;
    struct net_client *client;
};

static struct net_client *connect_to(struct visit *visit)
{
    struct health_survey *s = visit->survey;
    const char *key =
        arena_printf(&s->run.arena, "%" PRId32 "@%s", visit->seen.id, visit->seen.address);
    struct connection *c = map_get(&s->connections, slice_str(key));
    if (c == NULL) {
        c = MEM_NEW(struct connection);
        c->key = mem_strdup(key);
        struct net_client_options options = {.host = visit->seen.host,
                                             .port = visit->port,
                                             .client_id = s->options.client_id,
                                             .security = s->options.security,
                                             .idle_ms = IDLE_MS,
                                             .api_versions = true};
        c->client = net_client_new(s->options.loop, &options);
        map_put(&s->connections, slice_str(c->key), c);
    }
    return c->client;
}

/* Dropping those that have failed lets the next run dial without a backoff. */
static void drop_connections(struct health_survey *s, bool also_open)
{
    size_t at = 0;
    for (struct connection *c; (c = map_next(&s->connections, &at)) != NULL;) {
        if (also_open || !net_client_is_open(c->client)) {
            map_remove(&s->connections, slice_str(c->key));
            net_client_free(c->client);
            mem_free(c->key);
            mem_free(c);
        }
    }
}

/* ---- visits ---- */

static void end_visit(struct visit *visit)
{
    visit->survey->run.active_count--;
    net_timer_set(&visit->survey->timer, 0);
}

static void go_on(struct visit *visit, enum survey_next next)
{
    if (next == SURVEY_REPEAT) {
        visit->repeats++;
        net_timer_set(&visit->timer, REPEAT_MS);
    } else if (next == SURVEY_NEXT && visit->step[1].take != NULL) {
        visit->step++;
        net_timer_set(&visit->timer, 0);
        net_timer_set(&visit->survey->timer, 0); /* the step may have discovered brokers */
    } else {
        end_visit(visit);
    }
}

static void on_response(void *arg, enum err e, const void *response, struct net_response *raw)
{
    struct visit *visit = arg;
    struct survey_run *run = &visit->survey->run;
    visit->call = NULL;
    if (e == ERR_NONE) {
        struct slice message;
        run->kept = GROW(&run->arena, run->kept, run->kept_count);
        run->kept[run->kept_count++] = net_response_take(raw);
        e = wire_error(wire_response(visit->step->api), response, false, &message);
    } else if (e == ERR_TIMED_OUT && net_client_is_open(visit->client)) {
        net_client_disconnect(visit->client); /* later responses would queue behind this one */
    }
    go_on(visit, visit->step->take(visit, e, e == ERR_NONE ? response : NULL));
}

/* −1: the server has none that fits. The first step, ApiVersions, makes them known. */
static int16_t version_of(const struct visit *visit)
{
    const struct survey_step *step = visit->step;
    if (step->api == WIRE_API_API_VERSIONS) {
        return step->version;
    }
    if (net_client_min_version(visit->client, step->api) > step->version) {
        return -1;
    }
    return (int16_t)min_i64(net_client_max_version(visit->client, step->api), step->version);
}

static void send_step(void *arg)
{
    struct visit *visit = arg;
    const struct survey_step *step = visit->step;
    void *request = wire_new(wire_request(step->api), &visit->survey->run.arena);
    struct net_call_args args = {.api = step->api,
                                 .version = version_of(visit),
                                 .request = request,
                                 .timeout_ms = visit->survey->options.timeout_ms *
                                               (step->is_large ? LARGE_TIMEOUTS : 1),
                                 .done = on_response,
                                 .arg = visit};
    if (step->api == WIRE_API_DESCRIBE_BROKER_STATS) {
        args.timeout_ms += HEALTH_PROBE_TIMEOUT_MS;
    }
    if (step->fill != NULL && !step->fill(visit, request)) {
        go_on(visit, SURVEY_NEXT);
    } else if (args.version < 0) {
        bool is_open = net_client_is_open(visit->client);
        go_on(visit, step->take(visit, is_open ? ERR_UNSUPPORTED_VERSION : ERR_CLOSED, NULL));
    } else {
        visit->call = net_call(visit->client, &args);
    }
}

static void begin_visit(struct visit *visit, const struct survey_step *steps)
{
    if (!visit->has_begun) {
        visit->has_begun = true;
        visit->client = connect_to(visit);
        net_timer_init(&visit->timer, visit->survey->options.loop, send_step, visit);
    }
    visit->step = steps;
    visit->survey->run.active_count++;
    net_timer_set(&visit->timer, 0);
}

/* ---- a run ---- */

static int64_t epoch_of(const struct visit *visit)
{
    return visit->quorum.error == ERR_NONE ? visit->quorum.epoch : -1;
}

static int64_t offset_of(const struct visit *visit)
{
    return visit->seen.stats == NULL ? -1 : visit->seen.stats->metadata_offset;
}

/* A broker that is cut off from the controller would describe the past. */
static bool is_better_source(const struct visit *a, const struct visit *b)
{
    return epoch_of(a) != epoch_of(b) ? epoch_of(a) > epoch_of(b) : offset_of(a) > offset_of(b);
}

static struct visit *next_source(const struct survey_run *run)
{
    struct visit *best = NULL;
    for (size_t i = 0; i < run->visit_count; i++) {
        struct visit *visit = run->visits[i];
        if (!visit->was_source && health_broker_responds(&run->facts, &visit->seen) &&
            (best == NULL || is_better_source(visit, best))) {
            best = visit;
        }
    }
    return best;
}

/* That broker, or else the source. NULL: neither responds. */
static struct visit *broker_or_source(const struct survey_run *run, int64_t id)
{
    for (size_t i = 0; i < run->visit_count && id != HEALTH_BOOTSTRAP; i++) {
        struct visit *visit = run->visits[i];
        if (visit->seen.id == id && health_broker_responds(&run->facts, &visit->seen)) {
            return visit;
        }
    }
    return health_broker_responds(&run->facts, &run->source->seen) ? run->source : NULL;
}

/* False: there is none left. */
static bool visit_next_mirror(struct survey_run *run)
{
    struct health_facts *facts = &run->facts;
    const struct wire_describe_broker_stats_response *stats =
        run->source == NULL ? NULL : run->source->seen.stats;
    while (stats != NULL && run->next_condition < stats->conditions_count) {
        const struct wire_condition *c = &stats->conditions[run->next_condition++];
        if (c->kind != WIRE_CONDITION_MIRROR) {
            continue;
        }
        facts->mirrors = GROW(&run->arena, facts->mirrors, facts->mirror_count);
        facts->mirrors[facts->mirror_count++] =
            (struct health_mirror){.name = c->detail, .error = ERR_BROKER_NOT_AVAILABLE};
        struct visit *visit = broker_or_source(run, c->value);
        if (visit != NULL) {
            begin_visit(visit, survey_mirror_steps());
            return true;
        }
    }
    return false;
}

static void recheck(struct survey_run *run)
{
    run->has_rechecked = true;
    for (size_t i = 0; i < run->visit_count; i++) {
        struct visit *visit = run->visits[i];
        bool counts =
            visit->seen.id != HEALTH_BOOTSTRAP || (visit == run->source && run->metadata != NULL);
        if (counts && health_broker_responds(&run->facts, &visit->seen)) {
            begin_visit(visit, survey_last_steps());
        }
    }
}

static bool needs_lease(struct survey_run *run)
{
    return run->stop != NULL && run->stop->wants_lease && run->facts.leases.listed != NULL &&
           health_stop_is_allowed(health_judge_stop(&run->facts, run->stop, &run->arena),
                                  run->stop->accepts_outage);
}

/* A survey accepts any peer, to report which it is. The next run must resolve that name again. */
static void disconnect_wrong_peers(const struct survey_run *run)
{
    for (size_t i = 0; i < run->visit_count; i++) {
        const struct visit *visit = run->visits[i];
        if (run->facts.of_controllers
                ? visit->quorum.error != ERR_NONE
                : visit->seen.is_other_broker ||
                      !slice_eq(visit->seen.cluster_id, run->facts.cluster_id)) {
            net_client_disconnect(visit->client);
        }
    }
}

static void advance(void *arg)
{
    struct health_survey *s = arg;
    struct survey_run *run = &s->run;
    for (size_t i = 0; i < run->visit_count; i++) {
        if (!run->visits[i]->has_begun) {
            begin_visit(run->visits[i], survey_first_steps(s));
        }
    }
    if (run->active_count > 0) {
        return;
    }
    struct visit *source = run->source == NULL ? next_source(run) : NULL;
    if (source != NULL) {
        source->was_source = true;
        begin_visit(source, survey_source_steps(s));
        return;
    }
    if (!run->has_rechecked) {
        if (!visit_next_mirror(run)) {
            recheck(run);
        }
        net_timer_set(&s->timer, 0);
        return;
    }
    if (!run->has_collected) {
        run->has_collected = true;
        survey_collect(run);
        if (needs_lease(run)) {
            begin_visit(run->source, survey_lease_steps());
            return;
        }
    }
    disconnect_wrong_peers(run);
    drop_connections(s, false);
    s->options.done(s->options.arg, &run->facts);
}

void health_survey_add(struct health_survey *survey, int32_t id, struct slice host, int32_t port)
{
    survey_add_visit(survey, id, host, port);
}

void health_survey_about_stop(struct health_survey *survey,
                              const struct health_stop_request *request)
{
    struct health_stop_request *copy = ARENA_NEW(&survey->run.arena, struct health_stop_request);
    *copy = *request;
    survey->run.stop = copy;
}

void health_survey_start(struct health_survey *survey, struct slice cluster_id)
{
    health_survey_clear(survey);
    survey->run.facts =
        (struct health_facts){.by_node = survey->options.by_node,
                              .of_controllers = survey->options.of_controllers,
                              .cluster_id = arena_dup(&survey->run.arena, cluster_id)};
    net_timer_set(&survey->timer, 0);
}

void health_survey_clear(struct health_survey *survey)
{
    struct survey_run *run = &survey->run;
    net_timer_stop(&survey->timer);
    for (size_t i = 0; i < run->visit_count; i++) {
        if (run->visits[i]->call != NULL) {
            net_call_cancel(run->visits[i]->call);
        }
        if (run->visits[i]->has_begun) {
            net_timer_stop(&run->visits[i]->timer);
        }
    }
    for (size_t i = 0; i < run->kept_count; i++) {
        net_kept_free(run->kept[i]);
    }
    arena_fini(&run->arena);
    *run = (struct survey_run){0};
}

struct health_survey *health_survey_new(const struct health_survey_options *options)
{
    struct health_survey *survey = MEM_NEW(struct health_survey);
    survey->options = *options;
    net_timer_init(&survey->timer, options->loop, advance, survey);
    return survey;
}

void health_survey_free(struct health_survey *survey)
{
    if (survey != NULL) {
        health_survey_clear(survey);
        drop_connections(survey, true);
        map_fini(&survey->connections);
        mem_free(survey);
    }
}
