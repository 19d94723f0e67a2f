/* A load: makes sure that a topic exists, or exists for a while. */
#include "base/mem.h"
#include "tests/sim/cluster/load.h"

enum { PAUSE_MS = 200, VERSION = 5, TIMEOUT_MS = 5000, CONFIGS_MAX = 8 };

struct maker {
    struct sim_worker worker;
    bool exists;
    bool is_deleted;
};

static int64_t ms_left(const struct maker *m)
{
    return sim_load_int(m->worker.load, "until", INT32_MAX) -
           sim_now_us(m->worker.client->world) / SIM_MS;
}

static bool is_temporary(const struct sim_load *load)
{
    return sim_load_str(load, "until", NULL) != NULL;
}

static void on_created(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct maker *m = arg;
    const struct wire_create_topics_response *r = response;
    m->worker.call = NULL;
    e = e == ERR_NONE ? (enum err)r->topics[0].error_code : e;
    m->exists = e == ERR_NONE || e == ERR_TOPIC_ALREADY_EXISTS;
    if (!m->exists) {
        net_timer_set(&m->worker.timer, PAUSE_MS);
    } else if (is_temporary(m->worker.load)) {
        net_timer_set(&m->worker.timer, max_i64(ms_left(m), 0));
    }
}

static void on_deleted(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct maker *m = arg;
    const struct wire_delete_topics_response *r = response;
    m->worker.call = NULL;
    e = e == ERR_NONE ? (enum err)r->responses[0].error_code : e;
    m->is_deleted = e == ERR_NONE || e == ERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (!m->is_deleted) {
        net_timer_set(&m->worker.timer, PAUSE_MS);
    }
}

static void delete_topic(struct maker *m)
{
    struct slice name = slice_str(sim_load_str(m->worker.load, "topic", "a"));
    struct wire_delete_topics_request request;
    wire_init(&wire_msg_delete_topics_request, &request);
    request.topic_names = &name;
    request.topic_names_count = 1;
    request.timeout_ms = TIMEOUT_MS;
    m->worker.call =
        sim_client_ask(sim_client_any(m->worker.client),
                       &(struct sim_ask){WIRE_API_DELETE_TOPICS, VERSION, &request, on_deleted, m});
}

static bool is_config(const char *word)
{
    return strncmp(word, "topic=", 6) != 0 && strncmp(word, "partitions=", 11) != 0 &&
           strncmp(word, "replicas=", 9) != 0 && strncmp(word, "after=", 6) != 0 &&
           strncmp(word, "until=", 6) != 0;
}

static void create(struct maker *m)
{
    const struct sim_load *load = m->worker.load;
    const char *group = sim_load_str(load, "after", NULL);
    if (group != NULL && !sim_client_group_is_set(m->worker.client, group)) {
        net_timer_set(&m->worker.timer, PAUSE_MS);
        return;
    }
    struct wire_create_topics_request_topics_configs configs[CONFIGS_MAX];
    struct wire_create_topics_request_topics topic;
    wire_init(&wire_msg_create_topics_request_topics, &topic);
    topic.name = slice_str(sim_load_str(load, "topic", "a"));
    topic.num_partitions = (int32_t)sim_load_int(load, "partitions", 1);
    topic.replication_factor = (int16_t)sim_load_int(load, "replicas", -1);
    topic.configs = configs;
    for (int i = 0; i < load->argc && topic.configs_count < CONFIGS_MAX; i++) {
        const char *equals = strchr(load->argv[i], '=');
        if (is_config(load->argv[i])) {
            configs[topic.configs_count++] = (struct wire_create_topics_request_topics_configs){
                slice_of(load->argv[i], (size_t)(equals - load->argv[i])), slice_str(equals + 1)};
        }
    }
    struct wire_create_topics_request request;
    wire_init(&wire_msg_create_topics_request, &request);
    request.topics = &topic;
    request.topics_count = 1;
    request.timeout_ms = TIMEOUT_MS;
    m->worker.call =
        sim_client_ask(sim_client_any(m->worker.client),
                       &(struct sim_ask){WIRE_API_CREATE_TOPICS, VERSION, &request, on_created, m});
}

static void tick(void *arg)
{
    if (ms_left(arg) > 0) {
        create(arg);
    } else {
        delete_topic(arg);
    }
}

static void start(struct sim_worker *w)
{
    net_timer_set(&w->timer, 0);
}

static bool is_idle(const struct sim_worker *w)
{
    const struct maker *m = (const struct maker *)w;
    return is_temporary(w->load) ? m->is_deleted : m->exists;
}

static void check(const struct sim_load *load, const struct metadata_image *image)
{
    const char *name = sim_load_str(load, "topic", "a");
    if (!is_temporary(load) && metadata_topic_by_name(image, slice_str(name)) == NULL) {
        sim_fail(load->machine->world, "Durability: a topic that was made is not there", "%s",
                 name);
    }
}

static const char *const options[] = {"*", NULL};

const struct sim_load_kind sim_load_topic = {
    .name = "topic",
    .options = options,
    .size = sizeof(struct maker),
    .start = start,
    .tick = tick,
    .is_idle = is_idle,
    .check = check,
};
