/* See registration.h. */
#include "migrate/rolling/registration.h"

#include <stdlib.h>

#include "base/mem.h"
#include "metadata/metadata.h"
#include "migrate/tree/doc.h"

enum { WRITTEN_VERSION = 4 /* every release reads it */, NEWEST_VERSION = 5 };

#define PROCESS_FIELD "craftIncarnation"
#define PROTOCOLS_FIELD "listener_security_protocol_map"

void migrate_registration_encode(const struct metadata_register_broker *broker, int64_t wall_ms,
                                 struct buf *out)
{
    struct arena arena = {0};
    json_t *endpoints = json_array();
    json_t *protocols = json_object();
    const struct metadata_endpoint *plain = NULL; /* for tools that read only host and port */
    for (size_t i = 0; i < broker->endpoints.count; i++) {
        const struct metadata_endpoint *e = &broker->endpoints.items[i];
        const char *name = arena_str(&arena, e->name);
        const char *host = arena_str(&arena, e->host);
        const char *url = arena_printf(
            &arena, strchr(host, ':') == NULL ? "%s://%s:%d" : "%s://[%s]:%d", name, host, e->port);
        json_array_append_new(endpoints, doc_lossy_text(slice_str(url)));
        json_t *key = doc_lossy_text(e->name);
        json_object_set_new(protocols, json_string_value(key),
                            json_string(metadata_protocol_name(
                                (enum metadata_security_protocol)e->security_protocol)));
        json_decref(key);
        plain = plain == NULL && e->security_protocol == METADATA_PLAINTEXT ? e : plain;
    }
    json_t *root = json_pack("{s:i, s:o, s:o, s:i, s:s, s:s}", "version", WRITTEN_VERSION,
                             "endpoints", endpoints, PROTOCOLS_FIELD, protocols, "jmx_port", -1,
                             "timestamp", arena_printf(&arena, "%" PRId64, wall_ms), PROCESS_FIELD,
                             uuid_text(broker->incarnation_id).text);
    json_object_set_new(root, "host", plain == NULL ? json_null() : doc_lossy_text(plain->host));
    json_object_set_new(root, "port", json_integer(plain == NULL ? -1 : plain->port));
    if (!slice_is_null(broker->rack)) {
        json_object_set_new(root, "rack", doc_lossy_text(broker->rack));
    }
    char *text = json_dumps(root, JSON_COMPACT);
    buf_put_slice(out, slice_str(text));
    mem_free(text);
    json_decref(root);
    arena_fini(&arena);
}

struct uuid migrate_registration_process(struct slice data)
{
    json_t *root = doc_parse(&(struct migrate_znode){.data = data});
    struct uuid id;
    bool is_craft = uuid_parse(doc_slice(json_object_get(root, PROCESS_FIELD)), &id);
    json_decref(root);
    return is_craft ? id : UUID_ZERO;
}

static bool read_endpoint(const char *url, const json_t *protocols, struct arena *arena,
                          struct metadata_endpoint *out)
{
    const char *separator = url == NULL ? NULL : strstr(url, "://");
    struct metadata_address address;
    enum metadata_security_protocol protocol;
    if (separator == NULL || !metadata_address_parse(arena, slice_str(separator + 3), &address)) {
        return false;
    }
    const char *name = arena_str(arena, slice_of(url, (size_t)(separator - url)));
    const char *mapped = json_string_value(json_object_get(protocols, name));
    if (!metadata_protocol_parse(mapped == NULL ? name : mapped, &protocol)) {
        return false;
    }
    *out = (struct metadata_endpoint){slice_str(name), slice_str(address.host),
                                      (uint16_t)address.port, (int16_t)protocol};
    return true;
}

bool migrate_registration_read(const struct migrate_znode *znode, struct arena *arena,
                               struct metadata_register_broker *out,
                               struct migrate_findings *findings)
{
    struct doc doc;
    if (doc_open(&doc, znode, NEWEST_VERSION, findings)) {
        const json_t *urls = doc_array(&doc, doc.root, "endpoints");
        size_t count = json_array_size(urls);
        struct metadata_endpoint *all = ARENA_ARRAY(arena, count + 1, struct metadata_endpoint);
        for (size_t i = 0; i < count; i++) {
            if (!read_endpoint(json_string_value(json_array_get(urls, i)),
                               json_object_get(doc.root, PROTOCOLS_FIELD), arena, &all[i])) {
                doc_refuse(&doc, "an endpoint is not NAME://HOST:PORT with a known protocol");
            }
        }
        *out = (struct metadata_register_broker){
            .broker_id = (int32_t)strtol(arena_str(arena, znode->name), NULL, 10),
            .endpoints = {all, count},
            .rack = arena_dup(arena, doc_slice(json_object_get(doc.root, "rack")))};
        if (out->broker_id < 0 ||
            !slice_eq_str(znode->name, arena_printf(arena, "%" PRId32, out->broker_id))) {
            doc_refuse(&doc, "its name is not a broker id");
        }
    }
    doc_close(&doc);
    return !doc.bad;
}
