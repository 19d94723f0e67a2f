/* The health of a store; see monitor.h. */
#include "objects/monitor.h"

#include <stdio.h>

#include "base/crc32c.h"
#include "net/net.h"

enum { WARNING_INTERVAL_MS = 60000, REMEMBERED_MS = 60000 };

static bool lasts(const struct objects_monitor *m, const struct objects_fault *fault)
{
    return net_now_ms(m->loop) < fault->until_ms;
}

static void prolong(struct objects_monitor *m, struct objects_fault *fault, int64_t until_ms,
                    const char *why)
{
    if (!lasts(m, fault)) {
        fault->since_ms = net_wall_ms(m->loop);
    }
    fault->until_ms = until_ms;
    snprintf(fault->why, sizeof fault->why, "%s", why);
    m->last = fault;
}

/* Keeps the one that has lasted longest. */
static void consider(const struct objects_monitor *m, const struct objects_fault *fault,
                     const struct objects_fault **oldest)
{
    if (lasts(m, fault) && (*oldest == NULL || fault->since_ms < (*oldest)->since_ms)) {
        *oldest = fault;
    }
}

/* NULL: all requests work. */
static const struct objects_fault *oldest_of_requests(const struct objects_monitor *m)
{
    const struct objects_fault *oldest = NULL;
    for (int verb = 0; verb < OBJECTS_VERBS; verb++) {
        consider(m, &m->verbs[verb], &oldest);
        if (m->refusals[verb].is_selective) {
            consider(m, &m->refusals[verb].fault, &oldest);
        }
    }
    return oldest;
}

struct objects_health objects_monitor_health(const struct objects_monitor *m)
{
    const struct objects_fault *fault = oldest_of_requests(m);
    consider(m, &m->damage, &fault);
    const struct objects_fault *shown = fault == NULL || lasts(m, m->last) ? m->last : fault;
    return (struct objects_health){.name = m->name,
                                   .failing_since_ms = fault == NULL ? -1 : fault->since_ms,
                                   .last_error = shown == NULL ? NULL : shown->why,
                                   .requests = m->requests,
                                   .errors = m->errors,
                                   .refuses_reads = m->is_read_refused};
}

static void count_error(struct objects_monitor *m, const char *why)
{
    m->errors++;
    if (log_is_due(&m->next_warning_ms, net_now_ms(m->loop), WARNING_INTERVAL_MS)) {
        m->has_warned = oldest_of_requests(m) != NULL;
        log_warn(m->log, "objects", "request failed", "store=\"%s\" reason=\"%s\"", m->name, why);
    }
}

void objects_monitor_note_damage(struct objects_monitor *m, const char *why)
{
    prolong(m, &m->damage, net_now_ms(m->loop) + REMEMBERED_MS, why);
    count_error(m, why);
}

static uint32_t folder_of(const struct objects_request *request)
{
    const char *key = request->verb == OBJECTS_DELETE ? request->keys[0] : request->key;
    const char *slash = strrchr(key, '/');
    return crc32c(0, key, slash == NULL ? 0 : (size_t)(slash - key));
}

/* One folder is watched at a time, which is enough for the verdict. */
static void note_refusal(struct objects_monitor *m, const struct objects_request *request,
                         const char *why)
{
    struct objects_refusal *refusal = &m->refusals[request->verb];
    if (!lasts(m, &refusal->fault)) {
        *refusal = (struct objects_refusal){.folder = folder_of(request)};
    }
    if (refusal->folder == folder_of(request)) {
        refusal->is_selective = refusal->others_work;
        prolong(m, &refusal->fault, net_now_ms(m->loop) + REMEMBERED_MS, why);
    }
}

static void note_success(struct objects_monitor *m, const struct objects_request *request)
{
    struct objects_refusal *refusal = &m->refusals[request->verb];
    m->verbs[request->verb].until_ms = 0;
    if (refusal->folder == folder_of(request)) {
        refusal->fault.until_ms = 0;
    } else {
        refusal->others_work = true;
    }
    if (m->has_warned && oldest_of_requests(m) == NULL) {
        m->has_warned = false;
        log_info(m->log, "objects", "requests succeed again", "store=\"%s\"", m->name);
    }
}

void objects_monitor_note(struct objects_monitor *m, const struct objects_request *request,
                          enum err e, const char *why)
{
    if (request->verb == OBJECTS_GET && e != ERR_IO) {
        m->is_read_refused = e == ERR_CONFIG;
    }
    if (e == ERR_NONE || e == ERR_NOT_FOUND) {
        note_success(m, request);
        return;
    }
    if (e == ERR_CONFIG) {
        note_refusal(m, request, why);
    }
    prolong(m, &m->verbs[request->verb], INT64_MAX, why);
    count_error(m, why);
}
