/* The lines; see audit.h. */
#include "daemon/front/audit.h"

#include "base/log.h"
#include "base/map.h"
#include "daemon/front/refused.h"
#include "metadata/record/quote.h"
#include "metadata/record/record.h"
#include "metadata/record/redact.h"
#include "net/net.h"
#include "security/acl/guard.h"
#include "proto/kafka/wire.h"

enum { REPEAT_MS = 60 * 1000, WINDOW_MS = 10 * 1000, WINDOW_LINES = 100 };

static uint64_t hash_of(const struct acl_denial *d)
{
    uint64_t numbers =
        (uint64_t)(uint16_t)d->api << 16 | (uint64_t)d->operation << 8 | (uint64_t)d->type;
    return map_hash(d->client->principal) ^ 3 * map_hash(d->client->host) ^ 5 * map_hash(d->name) ^
           7 * map_hash(MAP_KEY(numbers));
}

/* Is it time for a line? *repeated: how often it was not. */
static bool is_due(struct daemon_audit *audit, uint64_t hash, int64_t *repeated)
{
    int64_t now = net_now_ms(audit->loop);
    size_t slot = hash % DAEMON_AUDIT_KNOWN;
    bool known = audit->known[slot].hash == hash;
    if (known && now - audit->known[slot].told_ms < REPEAT_MS) {
        audit->known[slot].since++;
        return false;
    }
    if (now - audit->window_ms >= WINDOW_MS) {
        audit->window_ms = now;
        audit->lines = 0;
    }
    if (audit->lines == WINDOW_LINES) {
        audit->dropped++;
        return false;
    }
    audit->lines++;
    *repeated = known ? audit->known[slot].since : 0;
    audit->known[slot].hash = hash;
    audit->known[slot].told_ms = now;
    audit->known[slot].since = 0;
    return true;
}

/* Can it stand in a line without quotation marks? */
static bool is_plain(struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] <= ' ' || strchr("\"\\=\x7f", text.data[i]) != NULL) {
            return false;
        }
    }
    return text.len > 0;
}

static void put(struct buf *out, const char *name, struct slice text)
{
    buf_printf(out, " %s=", name);
    if (is_plain(text)) {
        buf_put_slice(out, text);
    } else {
        metadata_quote(out, text);
    }
}

static void put_client(struct buf *out, struct slice principal, struct slice host, int16_t api)
{
    put(out, "principal", principal);
    put(out, "host", slice_is_null(host) ? slice_str("") : host);
    put(out, "request", slice_str(wire_api(api)->name));
}

static void put_omitted(struct daemon_audit *audit, int64_t repeated, struct buf *line)
{
    if (repeated > 0) {
        buf_printf(line, " repeated=%" PRId64, repeated);
    }
    if (audit->dropped > 0) {
        buf_printf(line, " others_not_told=%" PRId64, audit->dropped);
        audit->dropped = 0;
    }
}

static void write_line(const struct daemon_audit *audit, enum log_level level, const char *event,
                       struct buf *line)
{
    buf_put_u8(line, 0);
    LOG_AT(audit->log, level, "audit", event, "%s", (const char *)line->data + 1);
    buf_fini(line);
}

void daemon_audit_denied(void *arg, const struct acl_denial *denial)
{
    struct daemon_audit *audit = arg;
    int64_t repeated;
    if (!log_wants(audit->log, LOG_INFO) || !is_due(audit, hash_of(denial), &repeated)) {
        return;
    }
    struct buf line = {0};
    struct buf resource = {0};
    put_client(&line, denial->client->principal, denial->client->host, denial->api);
    put(&line, "operation", slice_str(metadata_acl_operation_name(denial->operation)));
    buf_printf(&resource, "%s:%.*s", metadata_acl_resource_name(denial->type),
               SLICE_ARG(denial->name));
    put(&line, "resource", buf_slice(&resource));
    put_omitted(audit, repeated, &line);
    write_line(audit, LOG_INFO, "denied", &line);
    buf_fini(&resource);
}

void daemon_audit_unsupported(struct daemon_audit *audit, const struct metadata_cause *request)
{
    struct slice client_id = daemon_refused_client_id(request);
    int16_t numbers[] = {request->api_key, request->api_version};
    uint64_t hash =
        map_hash(client_id) ^ 3 * map_hash(request->host) ^ 5 * map_hash(MAP_KEY(numbers));
    int64_t repeated;
    if (!log_wants(audit->log, LOG_WARN) || !is_due(audit, hash, &repeated)) {
        return;
    }
    struct buf line = {0};
    put_client(&line, metadata_principal_name(request->principal), request->host, request->api_key);
    buf_printf(&line, " version=%d", request->api_version);
    put(&line, "client_id", client_id);
    put_omitted(audit, repeated, &line);
    write_line(audit, LOG_WARN, "unsupported version", &line);
}

void daemon_audit_throttled(struct daemon_audit *audit, const struct metadata_cause *client,
                            const char *quota, int64_t delay_ms)
{
    struct slice principal = metadata_principal_name(client->principal);
    struct slice client_id = daemon_refused_client_id(client);
    uint64_t hash = map_hash(principal) ^ 3 * map_hash(client_id) ^ 5 * map_hash(client->host) ^
                    7 * map_hash(slice_str(quota));
    int64_t repeated;
    if (!log_wants(audit->log, LOG_INFO) || !is_due(audit, hash, &repeated)) {
        return;
    }
    struct buf line = {0};
    buf_printf(&line, " quota=%s throttle_ms=%" PRId64, quota, delay_ms);
    put(&line, "principal", principal);
    put(&line, "client_id", client_id);
    put(&line, "host", client->host);
    put_omitted(audit, repeated, &line);
    write_line(audit, LOG_INFO, "throttled", &line);
}

static bool is_told(enum metadata_record_type type)
{
    return type == METADATA_RECORD_ACCESS_CONTROL_ENTRY ||
           type == METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY || type == METADATA_RECORD_CONFIG ||
           type == METADATA_RECORD_USER_SCRAM_CREDENTIAL ||
           type == METADATA_RECORD_REMOVE_USER_SCRAM_CREDENTIAL ||
           type == METADATA_RECORD_DELEGATION_TOKEN || type == METADATA_RECORD_CLIENT_QUOTA ||
           type == METADATA_RECORD_REMOVE_DELEGATION_TOKEN || type == METADATA_RECORD_MIRROR;
}

void daemon_audit_changed(struct daemon_audit *audit, const struct metadata_cause *cause,
                          const struct metadata_record *record)
{
    /* AlterMirror also freezes and thaws topics; checkpoints change the same record. */
    bool is_freeze =
        record->type == METADATA_RECORD_MIRRORED_TOPIC && cause->api_key == WIRE_API_ALTER_MIRROR;
    if (!log_wants(audit->log, LOG_INFO) || !(is_told(record->type) || is_freeze)) {
        return;
    }
    struct metadata_record shown = *record;
    struct buf line = {0};
    struct buf text = {0};
    metadata_record_redact(&shown);
    metadata_record_print(&shown, &text);
    put_client(&line, metadata_principal_name(cause->principal), cause->host, cause->api_key);
    put(&line, "record", buf_slice(&text));
    write_line(audit, LOG_INFO, "changed", &line);
    buf_fini(&text);
}

void daemon_audit_console(const struct daemon_audit *audit, const struct acl_client *client,
                          int16_t api, struct slice resource, enum err result)
{
    struct buf line = {0};
    put_client(&line, client->principal, client->host, api);
    put(&line, "resource", resource);
    put(&line, "result", slice_str(err_name(result)));
    write_line(audit, LOG_INFO, "console", &line);
}
