/* The list of visits, and the facts that they add up to. */
#include <stdlib.h>

#include "base/grow.h"
#include "base/text.h"
#include "health/exposure.h"
#include "health/survey/private.h"
#include "metadata/defaults.h"
#include "metadata/settings/rows.h"
#include "metadata/settings/settings.h"

enum { VISITS_MAX = 4096 }; /* each is a connection, and the servers name them */

void survey_add_visit(struct health_survey *survey, int32_t id, struct slice host, int32_t port)
{
    struct survey_run *run = &survey->run;
    for (size_t i = 0; i < run->visit_count && id != HEALTH_BOOTSTRAP; i++) {
        if (run->visits[i]->seen.id == id) {
            return;
        }
    }
    if (run->visit_count == VISITS_MAX) {
        return;
    }
    struct visit *visit = ARENA_NEW(&run->arena, struct visit);
    visit->survey = survey;
    visit->port = port;
    visit->quorum.error = ERR_NOT_CONTROLLER;
    visit->seen.id = id;
    visit->seen.host = arena_str(&run->arena, host);
    visit->seen.address = strchr(visit->seen.host, ':') == NULL
                              ? arena_printf(&run->arena, "%s:%" PRId32, visit->seen.host, port)
                              : arena_printf(&run->arena, "[%s]:%" PRId32, visit->seen.host, port);
    run->visits = GROW(&run->arena, run->visits, run->visit_count);
    run->visits[run->visit_count++] = visit;
}

static void add_broker(struct survey_run *run, struct health_broker broker)
{
    struct health_facts *facts = &run->facts;
    facts->brokers = GROW(&run->arena, facts->brokers, facts->broker_count);
    size_t at = facts->broker_count++;
    for (; at > 0 && facts->brokers[at - 1].id > broker.id; at--) {
        facts->brokers[at] = facts->brokers[at - 1];
    }
    broker.is_fenced = run->metadata != NULL;
    for (int32_t i = 0; run->metadata != NULL && i < run->metadata->brokers_count; i++) {
        broker.is_fenced &= run->metadata->brokers[i].node_id != broker.id;
    }
    facts->brokers[at] = broker;
}

/* Apache Kafka before 4.0 lists no fenced brokers. */
static void add_unlisted(struct survey_run *run, struct metadata_ids replicas)
{
    for (size_t i = 0; i < replicas.count; i++) {
        if (replicas.items[i] >= 0 && health_find_broker(&run->facts, replicas.items[i]) == NULL) {
            add_broker(run, (struct health_broker){.id = replicas.items[i],
                                                   .host = "unknown",
                                                   .address = "unknown",
                                                   .error = ERR_NOT_FOUND,
                                                   .failure = "its address is not known"});
        }
    }
}

/* Leaves out the replicas that a reassignment is still copying, and notes its target. */
static void omit_adding(struct health_partition *p,
                        const struct wire_list_partition_reassignments_response_topics *moves,
                        struct arena *arena)
{
    struct metadata_ids adding = {0};
    struct metadata_ids removing = {0};
    for (int32_t i = 0; i < moves->partitions_count; i++) {
        if (moves->partitions[i].partition_index == p->index) {
            adding = (struct metadata_ids){moves->partitions[i].adding_replicas,
                                           (size_t)moves->partitions[i].adding_replicas_count};
            removing = (struct metadata_ids){moves->partitions[i].removing_replicas,
                                             (size_t)moves->partitions[i].removing_replicas_count};
        }
    }
    int32_t *kept = ARENA_ARRAY(arena, p->replicas.count, int32_t);
    int32_t *target = ARENA_ARRAY(arena, p->replicas.count, int32_t);
    size_t count = 0;
    size_t target_count = 0;
    for (size_t i = 0; i < p->replicas.count; i++) {
        int32_t id = p->replicas.items[i];
        if (!metadata_ids_contain(adding, id) || metadata_ids_contain(p->isr, id)) {
            kept[count++] = id;
        }
        if (adding.count > 0 && !metadata_ids_contain(removing, id)) {
            target[target_count++] = id;
        }
    }
    p->replicas = (struct metadata_ids){kept, count};
    p->target = (struct metadata_ids){target, target_count};
}

static void add_partitions(struct survey_run *run)
{
    struct health_facts *facts = &run->facts;
    struct map moves = {0};
    for (int32_t i = 0; run->reassignments != NULL && i < run->reassignments->topics_count; i++) {
        map_put(&moves, run->reassignments->topics[i].name, &run->reassignments->topics[i]);
    }
    struct map settings = {0};
    for (int32_t i = 0; run->topic_settings != NULL && i < run->topic_settings->results_count;
         i++) {
        map_put(&settings, run->topic_settings->results[i].resource_name,
                &run->topic_settings->results[i]);
    }
    for (int32_t i = 0; i < run->metadata->topics_count; i++) {
        const struct wire_metadata_response_topics *topic = &run->metadata->topics[i];
        struct slice name = slice_is_null(topic->name) ? slice_str("") : topic->name;
        struct health_setting min_isr = health_setting_of(map_get(&settings, name), HEALTH_MIN_ISR);
        struct health_value values[HEALTH_CAUSES];
        health_read_values(map_get(&settings, name), values);
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            const struct wire_metadata_response_topics_partitions *p = &topic->partitions[k];
            struct health_partition partition = {
                .topic = name,
                .index = p->partition_index,
                .leader = p->leader_id,
                .replicas = {p->replica_nodes, (size_t)p->replica_nodes_count},
                .isr = {p->isr_nodes, (size_t)p->isr_nodes_count},
                .min_isr = (int32_t)max_i64(text_digits(min_isr.value, INT32_MAX), 0)};
            memcpy(partition.values, values, sizeof values);
            if (partition.isr.count < partition.replicas.count && map_get(&moves, name) != NULL) {
                omit_adding(&partition, map_get(&moves, name), &run->arena);
            }
            /* A default is described for the whole topic, but follows each partition. */
            if (partition.min_isr > 1 && min_isr.source == SETTINGS_SOURCE_DEFAULT) {
                partition.min_isr =
                    metadata_min_isr(METADATA_MIN_ISR_UNSET, partition.replicas.count);
            }
            facts->partitions = GROW(&run->arena, facts->partitions, facts->partition_count);
            facts->partitions[facts->partition_count++] = partition;
            add_unlisted(run, partition.replicas);
        }
    }
    map_fini(&settings);
    map_fini(&moves);
}

void survey_collect(struct survey_run *run)
{
    struct health_facts *facts = &run->facts;
    for (size_t i = 0; i < run->visit_count; i++) {
        if (run->visits[i]->seen.id == HEALTH_BOOTSTRAP) {
            facts->bootstrap = GROW(&run->arena, facts->bootstrap, facts->bootstrap_count);
            facts->bootstrap[facts->bootstrap_count++] = run->visits[i]->seen;
        } else {
            add_broker(run, run->visits[i]->seen);
        }
    }
    if (run->source == NULL) {
        facts->quorum.error = ERR_TIMED_OUT;
        return;
    }
    facts->quorum = run->source->quorum;
    if (run->metadata != NULL) {
        facts->source = &run->source->seen;
        add_partitions(run);
    }
}
