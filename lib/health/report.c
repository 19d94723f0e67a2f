/* Findings; see health.h. */
#include <stdarg.h>
#include <stdio.h>

#include "base/grow.h"
#include "health/private.h"

enum { TEXT_BYTES_MAX = 1024 };

const char *health_check_name(enum health_check check)
{
    static const char *const names[HEALTH_CHECKS] = {
        [HEALTH_CONNECT] = "connect",
        [HEALTH_ADDRESS] = "advertised address",
        [HEALTH_CONTROLLER] = "controller",
        [HEALTH_COORDINATOR] = "group coordinator",
        [HEALTH_PARTITIONS] = "partitions",
        [HEALTH_BROKER] = "broker",
        [HEALTH_LINK] = "link",
        [HEALTH_FAILOVER] = "failover",
        [HEALTH_REPLICAS] = "replicas",
        [HEALTH_DISK] = "disk",
        [HEALTH_DAMAGE] = "damage",
        [HEALTH_SET_ASIDE] = "set aside",
        [HEALTH_STORE] = "object store",
        [HEALTH_MIRROR] = "mirror",
        [HEALTH_GROUP] = "group",
        [HEALTH_TRANSACTIONS] = "transactions",
        [HEALTH_SETTINGS] = "settings",
        [HEALTH_AUTHORIZER] = "authorizer",
        [HEALTH_CLOCK] = "clock",
        [HEALTH_CERTIFICATE] = "certificate",
        [HEALTH_CLIENT] = "client",
    };
    return names[check];
}

struct health_finding *health_add(struct health_report *report, enum health_check check,
                                  const char *target, const char *fmt, ...)
{
    char text[TEXT_BYTES_MAX];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    report->items = GROW(report->arena, report->items, report->count);
    report->items[report->count] = (struct health_finding){
        .check = check, .target = target, .text = arena_str(report->arena, slice_str(text))};
    return &report->items[report->count++];
}

void health_warn(struct health_finding *finding, const char *kind, int32_t node, const char *advice)
{
    finding->kind = kind;
    finding->severity = HEALTH_WARNING;
    finding->advice = advice;
    finding->nodes[0] = node;
    finding->node_count = node != HEALTH_NOBODY;
}

void health_fail(struct health_finding *finding, const char *kind, int32_t node, const char *advice)
{
    health_warn(finding, kind, node, advice);
    finding->severity = HEALTH_ERROR;
}

void health_advise(struct health_report *report, const char *text, struct hint command)
{
    ASSERT(report->count > 0);
    struct health_finding *f = &report->items[report->count - 1];
    ASSERT(f->advice != NULL);
    command.connection = report->connection;
    f->steps = GROW(report->arena, f->steps, f->step_count);
    f->steps[f->step_count++] = (struct health_step){text, hint_text(report->arena, command)};
}

const char *health_advice_line(const struct health_finding *finding, struct arena *arena)
{
    const char *line = finding->advice;
    for (size_t i = 0; i < finding->step_count; i++) {
        line = arena_printf(arena, "%s; %s: %s", line, finding->steps[i].text,
                            finding->steps[i].command);
    }
    return line;
}

void health_add_unchecked(struct health_report *report, enum health_check check, const char *target,
                          const char *why)
{
    struct health_finding *finding = health_add(report, check, target, "%s", why);
    health_warn(finding, "unchecked", HEALTH_NOBODY,
                "this check could not run: see the other findings, and try again");
    finding->severity = HEALTH_UNCHECKED;
}

void health_name_problem(struct health_report *report, const char *problem)
{
    ASSERT(report->count > 0);
    report->items[report->count - 1].problem = problem;
}

size_t health_count(const struct health_report *report, enum health_severity severity)
{
    size_t count = 0;
    for (size_t i = 0; i < report->count; i++) {
        count += report->items[i].severity == severity;
    }
    return count;
}

const char *health_node_name(const struct evaluation *e, int32_t id)
{
    return arena_printf(e->arena, "%s %" PRId32,
                        health_find_broker(e->facts, id) == NULL ? "controller" : "broker", id);
}

void health_note_missing(const struct evaluation *e, enum health_check check,
                         const struct health_broker *broker, enum err error)
{
    if (error != ERR_NONE && error != ERR_UNSUPPORTED_VERSION && !broker->is_fenced &&
        health_broker_responds(e->facts, broker)) {
        health_add_unchecked(e->report, check, health_node_name(e, broker->id), err_text(error));
    }
}
