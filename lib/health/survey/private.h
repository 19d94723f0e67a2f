/* What the files of lib/health/survey share. */
#ifndef HEALTH_SURVEY_PRIVATE_H
#define HEALTH_SURVEY_PRIVATE_H

#include "base/map.h"
#include "health/survey/survey.h"

struct visit;

/* One request of a visit. */
struct survey_step {
    int16_t api;
    int16_t version; /* the highest wanted */
    bool is_large;   /* it is about all partitions */
    /* Fills a request that has its defaults; false skips the step. May be NULL. */
    bool (*fill)(struct visit *visit, void *request);
    /* Without an error, also of the response as a whole, that lives as long as the facts. */
    enum survey_next {
        SURVEY_NEXT,
        SURVEY_REPEAT,
        SURVEY_END
    } (*take)(struct visit *visit, enum err e, const void *response);
};

/* Steps, one after the other, at one address. */
struct visit {
    struct health_survey *survey;
    struct health_broker seen;
    int32_t port;
    struct health_quorum quorum; /* as described through this server */
    bool has_begun;
    bool was_source;
    const struct survey_step *step; /* in a list that ends with one without `take` */
    int repeats;
    int silent_addresses; /* of a bootstrap name */
    struct net_client *client;
    struct net_call *call;
    struct net_timer timer;
};

/* All of it is in `arena`. */
struct survey_run {
    struct arena arena;
    struct health_facts facts;
    struct visit **visits;
    size_t visit_count;
    size_t active_count;
    struct net_kept **kept;
    size_t kept_count;
    struct visit *source;                          /* of `metadata` */
    const struct wire_metadata_response *metadata; /* of all topics */
    const struct wire_describe_configs_response *topic_settings;
    const struct wire_list_partition_reassignments_response *reassignments;
    int32_t next_condition; /* of the source, which list the mirrors */
    bool has_rechecked;
    bool has_collected;
    const struct health_stop_request *stop; /* NULL: it is about no node's stop */
};

struct health_survey {
    struct health_survey_options options;
    struct map connections; /* of survey.c */
    struct net_timer timer;
    struct survey_run run;
};

/* steps.c: what every server is asked, and then what the best informed one is asked. */
const struct survey_step *survey_first_steps(const struct health_survey *survey);
const struct survey_step *survey_source_steps(const struct health_survey *survey);

/* A broker is asked about the last of facts.mirrors. */
const struct survey_step *survey_mirror_steps(void);

/* At last every broker is asked again, as one may have failed while the survey waited for others.
 */
const struct survey_step *survey_last_steps(void);

/* The source is asked for the lease of run->stop. */
const struct survey_step *survey_lease_steps(void);

/* collect.c: adds a visit that has not begun, unless that broker has one. */
void survey_add_visit(struct health_survey *survey, int32_t id, struct slice host, int32_t port);

/* Completes run->facts from the visits. */
void survey_collect(struct survey_run *run);

#endif
