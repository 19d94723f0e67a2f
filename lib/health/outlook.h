/* What craft's defaults (metadata/defaults.h) will change in a cluster that still has Kafka's. It
 * is what `craft upgrade plan`, `migrate plan` and `migrate finalize` announce. Pure. */
#ifndef HEALTH_OUTLOOK_H
#define HEALTH_OUTLOOK_H

#include "health/health.h"

struct settings_view;

#define HEALTH_MIN_ISR "min.insync.replicas"

struct health_setting {
    struct slice value;        /* in effect; null: not known */
    int8_t source;             /* enum settings_source; the default if it is not known */
    struct slice in_file;      /* null: it is not there, or a node has made the survey */
    struct slice name_in_file; /* it may be that of a fallback; null: not known */
};

/* One setting of a broker or a topic. `all` may be NULL. */
struct health_setting health_setting_of(const struct wire_describe_configs_response_results *all,
                                        const char *name);

/* Fills a DescribeConfigs request for all settings of that node. */
void health_request_settings(int32_t id, struct arena *arena,
                             struct wire_describe_configs_request *request);

/* Either a survey, or the metadata with one broker's settings. */
struct health_site {
    const struct health_facts *facts;
    const struct settings_view *view;
    size_t more_views;     /* of other brokers, which follow `view`; only the exposure reads them */
    bool removes_leftover; /* the caller will remove what health_minimum_is_leftover() finds */
};

/* Appends a finding that passes for each change. Its target is a setting or a broker. */
void health_outlook(const struct health_site *site, struct health_report *report);

/* Why the default factor of level 1 would refuse a new topic, with the remedy; or NULL. */
const char *health_foresee_refusal(const struct health_facts *facts, struct arena *arena);

/* Has a share group been used? */
bool health_has_queues(const struct health_facts *facts);

/* Appends what level 2 changes for the share groups with these settings. NULL: they are not known.
 */
void health_outlook_of_queues(const struct wire_describe_configs_response *groups,
                              struct health_report *report);

/* Appends those findings under a heading, if there are any. */
void health_outlook_print(const struct health_report *report, struct buf *out);

/* The cluster stores a minimum of 1 that no broker's file has. Apache Kafka stores that by itself
 * when it tracks eligible replicas, as it does from 4.1 on. */
bool health_minimum_is_leftover(const struct health_facts *facts);

#endif
