/* Which machines the words of an order name; see orders.h. */
#include "tests/sim/cluster/orders.h"

#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/cluster/check/check.h"

/* "TOPIC-N" in the newest metadata that is committed. */
static const struct metadata_partition *word_partition(struct sim_world *world, const char *word)
{
    const struct metadata_image *image = sim_checks_image(world->checks);
    const char *dash = strrchr(word, '-');
    int64_t index;
    if (dash == NULL || !sim_parse_number(dash + 1, &index)) {
        return NULL;
    }
    const struct metadata_topic *topic =
        metadata_topic_by_name(image, slice_of(word, (size_t)(dash - word)));
    return topic == NULL || index >= topic->partition_count
               ? NULL
               : metadata_partition(topic, (int32_t)index);
}

static const char *const role_leader = "leader-of:";
static const char *const role_follower = "follower-of:";
static const char *const role_standby = "standby:";

static bool is_standby(const char *word)
{
    return strncmp(word, role_standby, strlen(role_standby)) == 0;
}

static struct sim_machine *find_standby(struct sim_world *world, long number)
{
    const struct sim_machine *active = sim_active_controller(world);
    for (int i = 0; i < world->count; i++) {
        struct sim_machine *m = &world->machines[i];
        if (m->votes && m != active && --number == 0) {
            return m;
        }
    }
    return NULL;
}

static bool is_role(const char *word)
{
    return strcmp(word, "active") == 0 || strncmp(word, role_leader, strlen(role_leader)) == 0 ||
           strncmp(word, role_follower, strlen(role_follower)) == 0 || is_standby(word);
}

struct sim_machine *sim_word_machine(struct sim_world *world, const char *word)
{
    if (!is_role(word)) {
        return sim_machine_find(world, word);
    }
    if (strcmp(word, "active") == 0) {
        return sim_active_controller(world);
    }
    if (is_standby(word)) {
        return find_standby(world, strtol(word + strlen(role_standby), NULL, 10));
    }
    const struct metadata_partition *p = word_partition(world, strchr(word, ':') + 1);
    if (p == NULL || p->leader < 0) {
        return NULL;
    }
    if (strncmp(word, role_leader, strlen(role_leader)) == 0) {
        return sim_machine_of_node(world, p->leader);
    }
    struct metadata_ids replicas = metadata_replicas(p);
    for (size_t i = 0; i < replicas.count; i++) {
        if (replicas.items[i] != p->leader) {
            return sim_machine_of_node(world, replicas.items[i]);
        }
    }
    return NULL;
}

static void add_machine(struct sim_machines *list, struct sim_machine *m)
{
    for (int i = 0; i < list->count; i++) {
        if (list->at[i] == m) {
            return;
        }
    }
    if (m != NULL) {
        list->at[list->count++] = m;
    }
}

bool sim_machines_contain(const struct sim_machines *list, const struct sim_machine *m)
{
    for (int i = 0; list != NULL && i < list->count; i++) {
        if (list->at[i] == m) {
            return true;
        }
    }
    return false;
}

static bool add_group(struct sim_world *world, const char *word, const struct sim_machines *besides,
                      struct sim_machines *out)
{
    static const char *const groups[] = {"controllers", "brokers", "clients", "all", "others"};
    size_t group = 0;
    while (group < ARRAY_LEN(groups) && strcmp(groups[group], word) != 0) {
        group++;
    }
    for (int i = 0; group < ARRAY_LEN(groups) && i < world->count; i++) {
        struct sim_machine *m = &world->machines[i];
        bool others = group == 4 && !sim_machines_contain(besides, m);
        bool of_kind = group == SIM_CONTROLLER ? m->votes : m->kind == (enum sim_kind)group;
        if (others || group == 3 || of_kind) {
            add_machine(out, m);
        }
    }
    return group < ARRAY_LEN(groups);
}

void sim_word_machines(struct sim_world *world, const char *word,
                       const struct sim_machines *besides, struct sim_machines *out)
{
    out->count = 0;
    while (*word != '\0') {
        char name[64];
        size_t len = strcspn(word, ",");
        snprintf(name, sizeof name, "%.*s", (int)len, word);
        if (!add_group(world, name, besides, out)) {
            add_machine(out, sim_word_machine(world, name));
        }
        word += len + (word[len] == ',' ? 1 : 0);
    }
}

/* Could the word ever name a machine? */
bool sim_word_may_name(struct sim_world *world, const char *word)
{
    struct sim_machines list;
    while (*word != '\0') {
        char name[64];
        size_t len = strcspn(word, ",");
        snprintf(name, sizeof name, "%.*s", (int)len, word);
        list.count = 0;
        if (!is_role(name) && !add_group(world, name, NULL, &list) &&
            sim_machine_find(world, name) == NULL) {
            return false;
        }
        word += len + (word[len] == ',' ? 1 : 0);
    }
    return true;
}
