/* What craft's defaults (metadata/defaults.h) will change in a cluster that still has Kafka's. It
 * is what `craft upgrade plan`, `migrate plan` and `migrate finalize` announce. Pure. */
#ifndef HEALTH_OUTLOOK_H
#define HEALTH_OUTLOOK_H

#include "health/health.h"

struct settings_view;

#define HEALTH_MIN_ISR "min.insync.replicas"

/* Either a survey, or the metadata with one broker's settings. */
struct health_site {
    const struct health_facts *facts;
    const struct settings_view *view;
    bool removes_leftover; /* the caller will remove what health_minimum_is_leftover() finds */
};

/* Appends a finding that passes for each change. Its target is a setting or a broker. */
void health_outlook(const struct health_site *site, struct health_report *report);

/* Appends those findings under a heading, if there are any. */
void health_outlook_print(const struct health_report *report, struct buf *out);

/* The cluster stores a minimum of 1 that no broker's file has. Apache Kafka stores that by itself
 * when it tracks eligible replicas, as it does from 4.1 on. */
bool health_minimum_is_leftover(const struct health_facts *facts);

#endif
