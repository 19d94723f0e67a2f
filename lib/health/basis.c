/* What the nodes' settings mean for the exposure of all topics; see exposure.h. */
#include "base/grow.h"
#include "base/text.h"
#include "health/exposure.h"
#include "health/private.h"
#include "metadata/defaults.h"
#include "metadata/settings/lines.h"
#include "metadata/settings/rows.h"

#define FLUSH "log.flush.interval.messages"

static const struct rule {
    const char *name;
    enum health_cause cause;
    enum { INHERITED, FACTOR, MINIMUM } kind; /* the last two only shape new topics */
    const char *until;                        /* the topic exists; NULL: for good */
} rules[] = {
    {HEALTH_MIN_ISR, HEALTH_ONE_DISK, INHERITED, NULL},
    {FLUSH, HEALTH_POWER_CUT, INHERITED, NULL},
    {"unclean.leader.election.enable", HEALTH_LATE_REPLICA, INHERITED, NULL},
    {"default.replication.factor", HEALTH_ONE_DISK, FACTOR, NULL},
    {"offsets.topic.replication.factor", HEALTH_ONE_DISK, FACTOR, "__consumer_offsets"},
    {"transaction.state.log.replication.factor", HEALTH_ONE_DISK, FACTOR, "__transaction_state"},
    {"transaction.state.log.min.isr", HEALTH_ONE_DISK, MINIMUM, "__transaction_state"},
    {"share.coordinator.state.topic.replication.factor", HEALTH_ONE_DISK, FACTOR,
     "__share_group_state"},
    {"share.coordinator.state.topic.min.isr", HEALTH_ONE_DISK, MINIMUM, "__share_group_state"},
};

struct reading {
    const struct health_site *site;
    struct arena *arena;
    struct health_basis basis;
    bool is_moot[ARRAY_LEN(rules)];
};

/* A broker with its described settings, a dedicated controller, or else a view of the site. */
struct node {
    int32_t id;
    const struct wire_describe_configs_response_results *settings;
    bool is_controller;
    bool elects; /* its unclean.leader.election.enable counts */
    const struct settings_view *view;
};

const struct settings_line health_dev_flush = {
    .name = FLUSH, .value = "9223372036854775807", .origin = "craft dev", .line = 1};

bool health_is_dev(const struct settings *given)
{
    struct buf origin = {0};
    settings_put_origin(given, FLUSH, &origin);
    bool is_dev = slice_eq_str(buf_slice(&origin), "craft dev:1: ");
    buf_fini(&origin);
    return is_dev;
}

void health_read_features(const struct wire_api_versions_response *response,
                          struct health_facts *facts)
{
    facts->lacks_elr = facts->lacks_defaults = true;
    for (int32_t i = 0; i < response->finalized_features_count; i++) {
        struct slice name = response->finalized_features[i].name;
        if (response->finalized_features[i].max_version_level > 0) {
            facts->lacks_elr &= !slice_eq_str(name, METADATA_ELR_FEATURE);
            facts->lacks_defaults &= !slice_eq_str(name, METADATA_DEFAULTS_FEATURE);
        }
    }
}

static struct health_setting setting_at(const struct reading *r, const struct node *node,
                                        const char *name)
{
    if (r->site->facts != NULL) {
        return node->is_controller ? health_controller_setting(r->site->facts, node->id, name)
                                   : health_setting_of(node->settings, name);
    }
    struct settings_chain chain =
        settings_chain(node->view, SETTINGS_SERVER, SLICE_NULL, name, r->arena);
    struct health_setting found = {.value = slice_str(chain.links->value),
                                   .source = (int8_t)chain.links->source};
    for (size_t i = chain.count; i-- > 0;) {
        if (chain.links[i].source == SETTINGS_SOURCE_STATIC) {
            found.in_file = slice_str(chain.links[i].source_text);
            found.name_in_file = slice_str(chain.links[i].source_name);
        }
    }
    return found;
}

/* With few brokers, a factor or a minimum is as good as it can be. */
static bool is_weak(const struct reading *r, const struct rule *rule, struct slice value)
{
    size_t most = min_size(r->basis.broker_count, HEALTH_SAFE_REPLICAS);
    if (rule->kind == FACTOR) {
        int64_t factor = text_digits(settings_trim(value), INT32_MAX);
        return factor > 0 && factor < (int64_t)most;
    }
    return health_value_of(rule->cause, (struct health_setting){.value = value}).is_weak &&
           (rule->cause != HEALTH_ONE_DISK || most == HEALTH_SAFE_REPLICAS);
}

static void add_line(struct reading *r, struct health_line line)
{
    struct health_basis *b = &r->basis;
    for (size_t i = 0; i < b->line_count; i++) {
        const struct health_line *known = &b->lines[i];
        if (known->source == line.source && strcmp(known->name, line.name) == 0 &&
            (known->node == line.node || line.source == SETTINGS_SOURCE_CLUSTER)) {
            return;
        }
    }
    b->lines = GROW(r->arena, b->lines, b->line_count);
    b->lines[b->line_count++] = line;
}

/* A file's line counts unless a safe or a chosen stored value hides it. */
static void add_lines(struct reading *r, const struct node *node, const struct rule *rule,
                      struct health_setting s)
{
    bool is_chosen =
        rule->cause == HEALTH_POWER_CUT && (s.source == SETTINGS_SOURCE_CLUSTER || r->basis.is_dev);
    if (s.source == SETTINGS_SOURCE_DEFAULT || is_chosen || !is_weak(r, rule, s.value)) {
        return;
    }
    struct health_line line = {rule->cause,         s.source,   node->id,
                               node->is_controller, rule->name, arena_str(r->arena, s.value)};
    if (s.source != SETTINGS_SOURCE_STATIC) {
        add_line(r, line);
        if (!is_weak(r, rule, s.in_file)) {
            return;
        }
        line.source = SETTINGS_SOURCE_STATIC;
        line.value = arena_str(r->arena, s.in_file);
    }
    line.name = slice_is_null(s.name_in_file) ? rule->name : arena_str(r->arena, s.name_in_file);
    add_line(r, line);
}

/* One weak node is enough. Among those, a value that nobody chose says more. */
static void inherit(struct reading *r, const struct node *node, enum health_cause cause,
                    struct health_setting s)
{
    struct health_value *known = &r->basis.inherited[cause];
    struct health_value value = health_value_of(cause, s);
    value.is_of_controller = node->is_controller;
    value.is_weak &= value.source != SETTINGS_SOURCE_DEFAULT;
    if (known->source == SETTINGS_SOURCE_UNKNOWN ||
        (value.is_weak && (!known->is_weak || known->source == SETTINGS_SOURCE_CLUSTER)) ||
        (value.source == SETTINGS_SOURCE_DEFAULT && !known->is_weak)) {
        *known = value;
    }
}

/* Controllers must come first: a broker's line about elections has no effect, but it should go
 * together with theirs. */
static void read_node(struct reading *r, const struct node *node)
{
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        const struct rule *rule = &rules[i];
        struct health_setting s = setting_at(r, node, rule->name);
        bool is_election = rule->cause == HEALTH_LATE_REPLICA;
        bool acts = is_election ? node->elects : !node->is_controller;
        if (rule->kind == INHERITED && acts) {
            inherit(r, node, rule->cause, s);
        }
        if (!r->is_moot[i] && (!is_election || r->basis.inherited[rule->cause].is_weak)) {
            add_lines(r, node, rule, s);
        }
    }
}

static bool is_combined(const struct health_broker *broker)
{
    return settings_list_has(health_setting_of(broker->settings, "process.roles").value,
                             "controller");
}

/* A controller that is down elects nobody. Apache Kafka's and those before 0.11.0 respond, but
 * report no settings. */
static bool knows_controllers(const struct health_facts *facts, struct metadata_ids dedicated)
{
    bool has_links = false;
    bool has_any = dedicated.count > 0;
    for (size_t i = 0; i < facts->broker_count; i++) {
        const struct wire_describe_broker_stats_response *stats = facts->brokers[i].stats;
        has_links |= stats != NULL;
        has_any |= is_combined(&facts->brokers[i]);
        for (int32_t k = 0; stats != NULL && k < stats->links_count; k++) {
            const struct wire_probed_link *link = &stats->links[k];
            if (link->is_controller && link->round_trip_ms >= 0 &&
                !metadata_ids_contain(dedicated, link->node_id) &&
                health_find_broker(facts, link->node_id) == NULL) {
                return false;
            }
        }
    }
    return has_links && has_any;
}

static void read_facts(struct reading *r, const struct health_facts *facts)
{
    struct metadata_ids controllers = health_dedicated_controllers(facts, r->arena);
    r->basis.knows_controllers = knows_controllers(facts, controllers);
    r->basis.is_complete = facts->quorum.error == ERR_NONE;
    for (size_t i = 0; i < facts->quorum.voter_count; i++) {
        int32_t id = facts->quorum.voters[i].id;
        r->basis.is_complete &=
            metadata_ids_contain(controllers, id) || health_find_broker(facts, id) != NULL;
    }
    for (size_t i = 0; i < controllers.count; i++) {
        read_node(r, &(struct node){controllers.items[i], .is_controller = true, .elects = true});
    }
    for (size_t i = 0; i < facts->broker_count; i++) {
        const struct health_broker *broker = &facts->brokers[i];
        r->basis.is_complete &= broker->settings != NULL;
        /* Where no controller reports its settings, the brokers' stand in for them. */
        read_node(r, &(struct node){broker->id, broker->settings,
                                    .elects = controllers.count == 0 || is_combined(broker)});
    }
}

static bool has_topic(const struct health_site *site, const char *name)
{
    if (site->facts == NULL) {
        return metadata_topic_by_name(site->view->image, slice_str(name)) != NULL;
    }
    return health_has_topic(site->facts, name) || site->facts->source == NULL; /* it may exist */
}

/* A copy of ZooKeeper has no registrations, so its replicas stand in for them. It counts no more
 * of those than matter. */
static size_t count_brokers(const struct metadata_image *image)
{
    if (metadata_broker_count(image) > 0) {
        return metadata_broker_count(image);
    }
    int32_t ids[HEALTH_SAFE_REPLICAS] = {0};
    size_t count = 0;
    struct metadata_iter it = metadata_topics(image);
    for (const struct metadata_topic *topic; (topic = metadata_topic_next(&it)) != NULL;) {
        for (int32_t i = 0; i < topic->partition_count; i++) {
            struct metadata_ids replicas = metadata_replicas(metadata_partition(topic, i));
            for (size_t k = 0; k < replicas.count && count < HEALTH_SAFE_REPLICAS; k++) {
                if (!metadata_ids_contain((struct metadata_ids){ids, count}, replicas.items[k])) {
                    ids[count++] = replicas.items[k];
                }
            }
        }
    }
    return count;
}

struct health_basis health_basis_of(const struct health_site *site, struct arena *arena)
{
    struct reading r = {.site = site, .arena = arena};
    const struct health_facts *facts = site->facts;
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        r.is_moot[i] = rules[i].until != NULL && has_topic(site, rules[i].until);
    }
    if (facts == NULL) {
        const struct metadata_image *image = site->view->image;
        r.basis = (struct health_basis){
            .broker_count = count_brokers(image),
            .has_defaults = metadata_has_safe_defaults(image),
            .has_elr = metadata_feature_level(image, slice_str(METADATA_ELR_FEATURE)) > 0,
            .is_dev = health_is_dev(site->view->settings)};
        for (size_t i = 0; i <= site->more_views; i++) {
            const struct settings_view *view = &site->view[i];
            read_node(&r, &(struct node){view->broker_id, .elects = true, .view = view});
        }
        return r.basis;
    }
    r.basis = (struct health_basis){.broker_count = facts->broker_count,
                                    .has_defaults = !facts->lacks_defaults,
                                    .has_elr = !facts->lacks_elr};
    for (size_t i = 0; i < facts->broker_count; i++) {
        r.basis.is_dev |=
            health_condition_of(facts, facts->brokers[i].id, WIRE_CONDITION_DEV) != NULL;
    }
    read_facts(&r, facts);
    return r.basis;
}
