/* Loggers and trials in front of the controller's decision; see alter.h. */
#include "daemon/settings/alter.h"

#include <stdlib.h>

#include "base/map.h"
#include "base/mem.h"
#include "daemon/settings/limits.h"
#include "daemon/settings/loggers.h"
#include "daemon/settings/providers.h"
#include "daemon/settings/settings_load.h"
#include "metadata/settings/addresses.h"
#include "metadata/metadata.h"
#include "metadata/settings/rows.h"
#include "proto/kafka/wire.h"

/* Well within the 30 s that clients wait by default. */
enum { RELAY_TIMEOUT_MS = 15 * 1000, RELAY_VERSION = 0 };

static const char relay_client_id[] = "craft-trial";

/* One resource of either API. */
struct resource {
    int8_t type;
    struct slice name;
    struct metadata_config_change *changes;
    size_t count;
    int32_t asked; /* the last node that was asked to try it; -1: none */
    bool are_limits_tried;
    bool is_answered; /* here, with: */
    enum err error;
    struct slice message;
};

struct daemon_alter {
    struct daemon_alterer *alterer;
    struct daemon_alter_call call;
    struct arena *arena;
    bool is_incremental;
    bool validate_only;
    bool is_relayed; /* another node asks for a trial: it is never passed on */
    struct resource *resources;
    size_t count;
    size_t next; /* the first resource that has not been handled */
    size_t answered;
    struct list link; /* in alterer->waiting, while another node is asked */
    struct net_client *client;
    struct net_call *relay;
    struct buf limits_problem; /* written by the worker thread */
};

static void answer(struct daemon_alter *alter, struct resource *r, enum err e, struct slice message)
{
    alter->answered += !r->is_answered;
    r->is_answered = true;
    r->error = e;
    r->message = e == ERR_NONE ? SLICE_NULL : arena_dup(alter->arena, message);
}

/* ---- the two APIs ---- */

static struct resource *add_resource(struct daemon_alter *alter, int8_t type, struct slice name,
                                     size_t changes_max)
{
    struct resource *r = &alter->resources[alter->count++];
    *r = (struct resource){.type = type, .name = name, .asked = -1};
    r->changes = ARENA_ARRAY(alter->arena, changes_max, struct metadata_config_change);
    return r;
}

static void read_incremental(struct daemon_alter *alter)
{
    const struct wire_incremental_alter_configs_request *request = alter->call.body;
    alter->validate_only = request->validate_only;
    alter->resources = ARENA_ARRAY(alter->arena, (size_t)request->resources_count, struct resource);
    for (int32_t i = 0; i < request->resources_count; i++) {
        const struct wire_incremental_alter_configs_request_resources *in = &request->resources[i];
        struct resource *r =
            add_resource(alter, in->resource_type, in->resource_name, (size_t)in->configs_count);
        for (int32_t k = 0; k < in->configs_count; k++) {
            r->changes[r->count++] = (struct metadata_config_change){
                in->configs[k].name, in->configs[k].config_operation, in->configs[k].value};
        }
    }
}

static void read_legacy(struct daemon_alter *alter)
{
    const struct wire_alter_configs_request *request = alter->call.body;
    alter->validate_only = request->validate_only;
    alter->resources = ARENA_ARRAY(alter->arena, (size_t)request->resources_count, struct resource);
    for (int32_t i = 0; i < request->resources_count; i++) {
        const struct wire_alter_configs_request_resources *in = &request->resources[i];
        struct resource *r =
            add_resource(alter, in->resource_type, in->resource_name, (size_t)in->configs_count);
        for (int32_t k = 0; k < in->configs_count; k++) {
            r->changes[r->count++] = (struct metadata_config_change){
                in->configs[k].name, METADATA_CONFIG_SET, in->configs[k].value};
        }
    }
}

/* AlterConfigs deletes what it does not name. */
static void add_deletions(struct daemon_alter *alter, const struct metadata_image *image,
                          struct resource *r)
{
    const struct metadata_config_resource *now = metadata_config_resource(image, r->type, r->name);
    if (now == NULL) {
        return;
    }
    struct daemon_trial given = {.changes = r->changes, .count = r->count};
    r->changes = ARENA_ARRAY(alter->arena, r->count + now->count, struct metadata_config_change);
    for (size_t i = 0; i < given.count; i++) {
        r->changes[i] = given.changes[i];
    }
    for (size_t i = 0; i < now->count; i++) {
        const char *name = arena_str(alter->arena, now->entries[i].name);
        if (!daemon_trial_names(&given, name)) {
            r->changes[r->count++] = (struct metadata_config_change){
                slice_str(name), METADATA_CONFIG_DELETE, SLICE_NULL};
        }
    }
}

/* The elements of `all` whose resources are not answered here. */
static void *unanswered(const struct daemon_alter *alter, const void *all, size_t size)
{
    char *rest = arena_alloc(alter->arena, (alter->count - alter->answered) * size);
    char *at = rest;
    for (size_t i = 0; i < alter->count; i++) {
        if (!alter->resources[i].is_answered) {
            memcpy(at, (const char *)all + i * size, size);
            at += size;
        }
    }
    return rest;
}

const void *daemon_alter_rest(const struct daemon_alter *alter)
{
    int32_t count = (int32_t)(alter->count - alter->answered);
    if (alter->answered == 0 || count == 0) {
        return alter->answered == 0 ? alter->call.body : NULL;
    }
    const struct wire_message *message = wire_request(alter->call.api);
    void *body = memcpy(wire_new(message, alter->arena), alter->call.body, wire_size(message));
    if (alter->is_incremental) {
        struct wire_incremental_alter_configs_request *rest = body;
        rest->resources = unanswered(alter, rest->resources, sizeof *rest->resources);
        rest->resources_count = count;
    } else {
        struct wire_alter_configs_request *rest = body;
        rest->resources = unanswered(alter, rest->resources, sizeof *rest->resources);
        rest->resources_count = count;
    }
    return body;
}

/* The responses of both APIs have the same fields. Those of the controller name their resources
 * themselves, and fill the gaps between ours. */
#define MERGE(alter, response) \
    do { \
        __typeof__((response)->responses) theirs = (response)->responses; \
        int32_t left = (response)->responses_count; \
        (response)->responses = ARENA_ARRAY((alter)->arena, (alter)->count, __typeof__(*theirs)); \
        (response)->responses_count = 0; \
        for (size_t i = 0; i < (alter)->count; i++) { \
            const struct resource *r = &(alter)->resources[i]; \
            if (r->is_answered) { \
                (response)->responses[(response)->responses_count++] = \
                    (__typeof__(*theirs)){.error_code = err_wire(r->error), \
                                          .error_message = r->message, \
                                          .resource_type = r->type, \
                                          .resource_name = r->name}; \
            } else if (left-- > 0) { \
                (response)->responses[(response)->responses_count++] = *theirs++; \
            } \
        } \
    } while (0)

const void *daemon_alter_response(const struct daemon_alter *alter, const void *to_rest)
{
    const struct wire_message *message = wire_response(alter->call.api);
    if (alter->answered == 0) {
        return to_rest;
    }
    void *body = wire_new(message, alter->arena);
    if (to_rest != NULL) {
        memcpy(body, to_rest, wire_size(message));
    }
    if (alter->is_incremental) {
        MERGE(alter, (struct wire_incremental_alter_configs_response *)body);
    } else {
        MERGE(alter, (struct wire_alter_configs_response *)body);
    }
    return body;
}

/* ---- a trial on this node ---- */

/* The value that the controller will store; null: none. It refuses what is not well-formed. */
static struct slice value_after(const struct metadata_image *image, const struct resource *r,
                                const struct metadata_config_change *change, struct arena *arena)
{
    struct slice now = metadata_config_get(image, r->type, r->name, change->name);
    if (change->op == METADATA_CONFIG_DELETE) {
        return SLICE_NULL;
    }
    if (slice_is_null(change->value) || change->value.len > METADATA_CONFIG_BYTES_MAX) {
        return now;
    }
    if (change->op == METADATA_CONFIG_SET) {
        return change->value;
    }
    now = metadata_config_list_start(image, r->name, change->name);
    return metadata_config_change_list(change, now, arena);
}

/* The settings that would be in effect; to be freed. */
static enum err settings_after(struct daemon_alter *alter, const struct metadata_image *image,
                               const struct resource *r, struct settings **out, struct buf *why)
{
    struct metadata_delta *delta = metadata_delta_begin(image);
    enum err e = ERR_NONE;
    for (size_t i = 0; i < r->count && e == ERR_NONE; i++) {
        struct slice name = r->changes[i].name;
        struct slice value = value_after(image, r, &r->changes[i], alter->arena);
        struct metadata_record record = {.type = METADATA_RECORD_CONFIG,
                                         .config = {r->type, r->name, name, value}};
        if (!slice_is_null(value) && metadata_addresses_check(name, value, why) != ERR_NONE) {
            e = ERR_INVALID_CONFIG;
        } else if (metadata_delta_replay(delta, metadata_image_offset(image) + 1, &record) !=
                   ERR_NONE) {
            buf_put_str(why, metadata_delta_error(delta));
            e = ERR_INVALID_REQUEST;
        }
    }
    const struct daemon_alterer *alterer = alter->alterer;
    *out = e != ERR_NONE
               ? NULL
               : settings_in_effect(alterer->given, metadata_delta_image(delta), alterer->node_id);
    metadata_delta_drop(delta);
    return e;
}

/* A placeholder that cannot be resolved as it is keeps no other setting from changing. */
static enum err resolve(const struct daemon_alterer *alterer, const struct resource *r,
                        struct settings *settings, struct buf *why)
{
    const struct settings *given = alterer->given;
    if (providers_resolve_dynamic(settings, given, given, why) == ERR_NONE) {
        return ERR_NONE;
    }
    for (size_t i = 0; i < r->count; i++) {
        if (settings_has_placeholder(r->changes[i].value)) {
            return ERR_CONFIG;
        }
    }
    struct buf ignored = {0};
    struct settings *now =
        settings_in_effect(given, alterer->image(alterer->arg), alterer->node_id);
    bool was_broken = providers_resolve_dynamic(now, given, given, &ignored) != ERR_NONE;
    settings_free(now);
    buf_fini(&ignored);
    if (was_broken) {
        buf_reset(why);
    }
    return was_broken ? ERR_NONE : ERR_CONFIG;
}

static void try_here(struct daemon_alter *alter, const struct metadata_image *image,
                     struct resource *r)
{
    const struct daemon_alterer *alterer = alter->alterer;
    struct settings *settings;
    struct buf why = {0};
    enum err e = settings_after(alter, image, r, &settings, &why);
    bool is_secret = e == ERR_NONE && providers_in_dynamic(settings);
    e = e == ERR_NONE ? resolve(alterer, r, settings, &why) : e;
    if (e == ERR_NONE) {
        struct daemon_trial trial = {settings, r->changes, r->count};
        e = daemon_trial_moves_listeners(&trial) ? daemon_settings_check_jvm(settings, &why) : e;
        e = e == ERR_NONE ? alterer->try_here(alterer->arg, &trial, &why) : e;
    }
    if (e != ERR_NONE && is_secret) {
        /* The reason may quote what a provider has read, or tell which files exist. */
        log_warn(alterer->log, "settings", "a change is refused", "reason=\"%.*s\"",
                 SLICE_ARG(buf_slice(&why)));
        buf_reset(&why);
        buf_printf(&why,
                   "Node %" PRId32 " cannot apply this change. Its dynamic settings have "
                   "placeholders, so the reason is in its log only.",
                   alterer->node_id);
    }
    if (e != ERR_NONE) {
        answer(alter, r, e == ERR_INVALID_CONFIG ? e : ERR_INVALID_REQUEST, buf_slice(&why));
    }
    settings_free(settings);
    buf_fini(&why);
}

/* ---- a trial on another node ---- */

static void proceed(struct daemon_alter *alter);
static bool ask_next_broker(struct daemon_alter *alter, struct resource *r);

static bool changes_only_limits(const struct resource *r)
{
    for (size_t i = 0; i < r->count; i++) {
        struct daemon_trial one = {.changes = &r->changes[i], .count = 1};
        if (!daemon_trial_touches(&one, NULL, "max.connections")) {
            return false;
        }
    }
    return true;
}

/* Defaults and connection limits are stored anyway: they may make the broker reachable again. */
static void not_tried(struct daemon_alter *alter, struct resource *r, const char *reason)
{
    if (alter->alterer->insists && r->name.len > 0 && !changes_only_limits(r)) {
        const char *text =
            arena_printf(alter->arena,
                         "Only node %.*s can try this change, and it cannot be asked "
                         "from here (%s). Send the request to that node, or to a controller.",
                         SLICE_ARG(r->name), reason);
        answer(alter, r, ERR_INVALID_REQUEST, slice_str(text));
    } else {
        log_warn(alter->alterer->log, "settings", "a change was not validated by its node",
                 "node=%" PRId32 " reason=\"%s\"", r->asked, reason);
    }
}

static void end_relay(struct daemon_alter *alter)
{
    list_remove(&alter->link);
    net_client_free(alter->client);
}

static void on_relayed(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct daemon_alter *alter = arg;
    struct resource *r = &alter->resources[alter->next - 1];
    const struct wire_incremental_alter_configs_response *response = body;
    if (e == ERR_NONE && response->responses_count != 1) {
        e = ERR_MALFORMED;
    }
    enum err verdict = e == ERR_NONE ? (enum err)response->responses->error_code : e;
    if (e == ERR_NONE && (verdict == ERR_INVALID_REQUEST || verdict == ERR_INVALID_CONFIG)) {
        struct slice why = response->responses->error_message;
        answer(alter, r, verdict,
               r->name.len > 0 ? why
                               : slice_str(arena_printf(alter->arena, "Broker %" PRId32 ": %.*s",
                                                        r->asked, SLICE_ARG(why))));
    } else if (verdict == ERR_BROKER_NOT_AVAILABLE || net_client_is_misdirected(alter->client)) {
        not_tried(alter, r, "another node responds at its advertised address");
    } else if (verdict != ERR_NONE && verdict != ERR_NOT_CONTROLLER) { /* a standby has agreed */
        const char *failure = net_client_failure(alter->client);
        not_tried(alter, r, failure != NULL ? failure : err_text(verdict));
    }
    end_relay(alter);
    if (r->is_answered || r->name.len > 0 || !ask_next_broker(alter, r)) {
        proceed(alter);
    }
}

static bool has_tls(const struct net_security *security)
{
    return security != NULL && security->tls != NULL;
}

/* True: the node is being asked. */
static bool relay(struct daemon_alter *alter, struct resource *r,
                  const struct daemon_alter_route *route)
{
    struct daemon_alterer *alterer = alter->alterer;
    if (route->at == NULL || (has_tls(alterer->to_controllers) && !has_tls(route->security))) {
        not_tried(alter, r,
                  "there is no way to it that is as secure as the one to the controllers");
        return false;
    }
    struct wire_incremental_alter_configs_request_resources resource = {
        .resource_type = r->type, .resource_name = r->name, .configs_count = (int32_t)r->count};
    resource.configs = wire_new_array(&wire_msg_incremental_alter_configs_request_resources_configs,
                                      alter->arena, resource.configs_count);
    for (size_t i = 0; i < r->count; i++) {
        resource.configs[i].name = r->changes[i].name;
        resource.configs[i].config_operation = r->changes[i].op;
        resource.configs[i].value = r->changes[i].value;
    }
    struct wire_incremental_alter_configs_request request = {
        .resources = &resource, .resources_count = 1, .validate_only = true};
    struct net_client_options options = {.host = arena_str(alter->arena, route->at->host),
                                         .port = route->at->port,
                                         .client_id = relay_client_id,
                                         .log = alterer->log,
                                         .security = route->security,
                                         .negotiate = true};
    alter->client = net_client_new(alterer->loop, &options);
    net_client_expect(alter->client, metadata_image_cluster_id(alterer->image(alterer->arg)),
                      r->asked);
    alter->relay =
        net_call(alter->client, &(struct net_call_args){.api = WIRE_API_INCREMENTAL_ALTER_CONFIGS,
                                                        .version = RELAY_VERSION,
                                                        .request = &request,
                                                        .timeout_ms = RELAY_TIMEOUT_MS,
                                                        .done = on_relayed,
                                                        .arg = alter});
    list_add_tail(&alterer->waiting, &alter->link);
    return true;
}

/* The lowest id of a registered broker above `after`; -1: none. */
static int32_t next_broker(const struct metadata_image *image, int32_t after)
{
    int32_t next = -1;
    struct metadata_iter it = metadata_brokers(image);
    for (const struct metadata_broker *b; (b = metadata_broker_next(&it)) != NULL;) {
        next = b->id > after && (next < 0 || b->id < next) ? b->id : next;
    }
    return next;
}

/* The running brokers try a default in turn. False: none is left. */
static bool ask_next_broker(struct daemon_alter *alter, struct resource *r)
{
    const struct daemon_alterer *alterer = alter->alterer;
    while ((r->asked = next_broker(alterer->image(alterer->arg), r->asked)) >= 0) {
        struct daemon_alter_route route =
            alterer->route(alterer->arg, r->asked, alter->call.forwarded);
        if (route.who == DAEMON_ALTER_THERE && relay(alter, r, &route)) {
            return true;
        }
    }
    return false;
}

/* ---- resources ---- */

/* Could the node refuse what the controller accepts? What is too long to be stored is left to the
 * controller, which refuses it. */
static bool is_worth_a_relay(const struct resource *r)
{
    struct daemon_trial trial = {.changes = r->changes, .count = r->count};
    for (size_t i = 0; i < r->count; i++) {
        if (r->changes[i].name.len > METADATA_CONFIG_BYTES_MAX ||
            r->changes[i].value.len > METADATA_CONFIG_BYTES_MAX) {
            return false;
        }
    }
    return daemon_trial_moves_listeners(&trial) || daemon_trial_touches(&trial, NULL, "ssl.") ||
           daemon_trial_touches(&trial, NULL, "sasl.") ||
           daemon_trial_touches(&trial, NULL, "config.providers") ||
           daemon_trial_touches(&trial, NULL, "max.connections.per.ip") ||
           daemon_trial_names(&trial, "cordoned.log.dirs");
}

/* The default of all brokers is tried here first. */
static struct daemon_alter_route route_of(struct daemon_alter *alter, struct resource *r)
{
    const struct daemon_alterer *alterer = alter->alterer;
    if (r->name.len == 0) {
        return (struct daemon_alter_route){.who = DAEMON_ALTER_HERE};
    }
    char *end;
    long id = strtol(arena_str(alter->arena, r->name), &end, 10);
    if (*end != '\0' || id < 0 || id > INT32_MAX) {
        return (struct daemon_alter_route){.who = DAEMON_ALTER_NOBODY};
    }
    r->asked = (int32_t)id;
    return alterer->route(alterer->arg, r->asked, alter->call.forwarded);
}

static bool sets_overrides(const struct metadata_config_change *change)
{
    return change->op == METADATA_CONFIG_SET && !slice_is_null(change->value) &&
           change->value.len <= METADATA_CONFIG_BYTES_MAX &&
           daemon_limits_are_overrides(change->name);
}

/* On a worker thread; the loop does not touch the request meanwhile. */
static void try_limits(void *arg)
{
    struct daemon_alter *alter = arg;
    const struct resource *r = &alter->resources[alter->next];
    enum err e = ERR_NONE;
    for (size_t i = 0; i < r->count && e == ERR_NONE; i++) {
        if (sets_overrides(&r->changes[i])) {
            char *value = slice_dup_str(r->changes[i].value);
            e = daemon_limits_try(value, &alter->limits_problem);
            mem_free(value);
        }
    }
}

static void on_limits_tried(void *arg)
{
    struct daemon_alter *alter = arg;
    if (alter->limits_problem.len > 0) {
        answer(alter, &alter->resources[alter->next], ERR_INVALID_CONFIG,
               buf_slice(&alter->limits_problem));
    }
    buf_fini(&alter->limits_problem);
    if (alter->alterer->is_ending) {
        net_request_close(alter->call.request);
    } else {
        proceed(alter);
    }
}

/* Any node can tell whether limits can be read. True: a worker thread looks their hosts up. */
static bool maybe_try_limits(struct daemon_alter *alter, struct resource *r)
{
    struct daemon_alterer *alterer = alter->alterer;
    bool has_overrides = false;
    for (size_t i = 0; i < r->count; i++) {
        has_overrides = has_overrides || sets_overrides(&r->changes[i]);
    }
    if (r->type != METADATA_CONFIG_BROKER || !has_overrides || r->is_answered ||
        r->are_limits_tried || alter->call.forwarded) {
        return false;
    }
    r->are_limits_tried = true;
    if (alterer->lookups == NULL) {
        alterer->lookups = net_work_queue_new(alterer->loop, "lookup", 1);
    }
    net_work_on(alterer->lookups, try_limits, on_limits_tried, alter);
    return true;
}

/* True: another node is being asked. */
static bool try_settings(struct daemon_alter *alter, struct resource *r)
{
    const struct daemon_alterer *alterer = alter->alterer;
    const struct metadata_image *image = alterer->image(alterer->arg);
    struct daemon_alter_route route = route_of(alter, r);
    if (alter->is_relayed && route.who != DAEMON_ALTER_HERE) {
        /* Two nodes advertise one address; passing it on would never end. */
        answer(alter, r, ERR_BROKER_NOT_AVAILABLE, slice_str("This is another node."));
        return false;
    }
    if (!alter->is_incremental) {
        add_deletions(alter, image, r);
    }
    /* Before the trial, whose result would tell what such a provider has read. */
    const char *refusal = metadata_config_providers_refusal(image, r->name, r->changes, r->count);
    if (refusal != NULL) {
        answer(alter, r, ERR_INVALID_REQUEST, slice_str(refusal));
    } else if (route.who == DAEMON_ALTER_HERE) {
        try_here(alter, image, r);
    }
    if (r->is_answered || alter->is_relayed || !is_worth_a_relay(r)) {
        return false;
    }
    return r->name.len == 0 ? ask_next_broker(alter, r)
                            : route.who == DAEMON_ALTER_THERE && relay(alter, r, &route);
}

static void alter_loggers(struct daemon_alter *alter, struct resource *r)
{
    struct buf why = {0};
    enum err e = daemon_loggers_check_name(r->name, alter->alterer->node_id, &why);
    if (e == ERR_NONE) {
        e = daemon_loggers_alter(alter->alterer->log, r->changes, r->count, alter->validate_only,
                                 &why);
    }
    answer(alter, r, e, buf_slice(&why));
    buf_fini(&why);
}

static void proceed(struct daemon_alter *alter)
{
    while (alter->next < alter->count) {
        struct resource *r = &alter->resources[alter->next];
        if (maybe_try_limits(alter, r)) {
            return;
        }
        alter->next++;
        if (r->is_answered) {
            continue;
        }
        if (r->type == METADATA_CONFIG_BROKER_LOGGER && alter->is_incremental) {
            alter_loggers(alter, r);
        } else if (r->type == METADATA_CONFIG_BROKER && try_settings(alter, r)) {
            return;
        }
    }
    alter->call.done(alter->call.arg, alter);
}

/* Two changes of one node could each pass their trial and not go together. */
static void refuse_repeated(struct daemon_alter *alter, int8_t type)
{
    static const char text[] = "Each resource must appear at most once.";
    struct map seen = {0};
    for (size_t i = 0; i < alter->count; i++) {
        struct resource *r = &alter->resources[i];
        struct resource *earlier = r->type == type ? map_put(&seen, r->name, r) : NULL;
        if (earlier != NULL) {
            answer(alter, earlier, ERR_INVALID_REQUEST, slice_str(text));
            answer(alter, r, ERR_INVALID_REQUEST, slice_str(text));
        }
    }
    map_fini(&seen);
}

/* A trial takes time in the square of its changes. A broker has a few hundred settings. */
static void refuse_oversized(struct daemon_alter *alter)
{
    enum { CHANGES_MAX = 2000 };
    for (size_t i = 0; i < alter->count; i++) {
        struct resource *r = &alter->resources[i];
        if (r->type == METADATA_CONFIG_BROKER && r->count > CHANGES_MAX) {
            const char *text = arena_printf(
                alter->arena, "A request may change at most %d settings of a broker.", CHANGES_MAX);
            answer(alter, r, ERR_INVALID_REQUEST, slice_str(text));
        }
    }
}

void daemon_alter_begin(struct daemon_alterer *alterer, const struct daemon_alter_call *call)
{
    struct arena *arena = &call->request->arena;
    struct daemon_alter *alter = ARENA_NEW(arena, struct daemon_alter);
    *alter = (struct daemon_alter){.alterer = alterer,
                                   .call = *call,
                                   .arena = arena,
                                   .is_incremental = call->api != WIRE_API_ALTER_CONFIGS};
    if (alter->is_incremental) {
        read_incremental(alter);
    } else {
        read_legacy(alter);
    }
    alter->is_relayed =
        alter->validate_only && slice_eq_str(call->request->header.client_id, relay_client_id);
    refuse_repeated(alter, METADATA_CONFIG_BROKER);
    refuse_repeated(alter, METADATA_CONFIG_BROKER_LOGGER);
    refuse_oversized(alter);
    proceed(alter);
}

/* ---- life ---- */

void daemon_alterer_init(struct daemon_alterer *alterer)
{
    list_init(&alterer->waiting);
}

void daemon_alterer_fini(struct daemon_alterer *alterer)
{
    alterer->is_ending = true;
    net_work_queue_free(alterer->lookups);
    alterer->lookups = NULL;
    while (alterer->loop != NULL && !list_empty(&alterer->waiting)) {
        struct daemon_alter *alter = LIST_ENTRY(alterer->waiting.next, struct daemon_alter, link);
        net_call_cancel(alter->relay);
        end_relay(alter);
        net_request_close(alter->call.request);
    }
}
