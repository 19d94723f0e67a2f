/* Strict reading of JSON. */
#include "migrate/tree/doc.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"

void doc_refuse(struct doc *doc, const char *fmt, ...)
{
    char text[512];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    if (!doc->bad) {
        migrate_find(doc->findings, MIGRATE_STOP, doc->path, "%s", text);
    }
    doc->bad = true;
}

json_t *doc_parse(const struct migrate_znode *znode)
{
    return znode == NULL || znode->data.len == 0
               ? NULL
               : json_loadb((const char *)znode->data.data, znode->data.len, 0, NULL);
}

bool doc_open(struct doc *doc, const struct migrate_znode *znode, int newest,
              struct migrate_findings *findings)
{
    json_error_t error;
    *doc = (struct doc){.path = znode->path, .findings = findings};
    if (znode->is_denied) {
        doc_refuse(doc, DOC_DENIED);
        return false;
    }
    if (znode->data.len == 0) {
        doc_refuse(doc, "the znode is empty: Apache Kafka does not leave it so; restore it, or "
                        "delete it if nothing needs it");
        return false;
    }
    doc->root =
        json_loadb((const char *)znode->data.data, znode->data.len, JSON_REJECT_DUPLICATES, &error);
    if (!json_is_object(doc->root)) {
        doc_refuse(doc, "the znode holds no JSON object (%s)",
                   doc->root == NULL ? error.text : "but something else");
        return false;
    }
    /* /cluster/id has it as a text. */
    const json_t *version = json_object_get(doc->root, "version");
    doc->version = (int)(json_is_string(version) ? doc_number_text(doc, doc->root, "version")
                                                 : doc_number(doc, doc->root, "version"));
    if (!doc->bad && (doc->version < 1 || doc->version > newest)) {
        doc_refuse(doc, "its version is %d, but only those up to %d are known", doc->version,
                   newest);
    }
    return !doc->bad;
}

void doc_close(struct doc *doc)
{
    json_decref(doc->root);
    doc->root = NULL;
}

static json_t *field(struct doc *doc, const json_t *in, const char *name, json_type type)
{
    static const char *const names[] = {[JSON_OBJECT] = "an object",
                                        [JSON_ARRAY] = "an array",
                                        [JSON_STRING] = "a text",
                                        [JSON_INTEGER] = "a whole number"};
    json_t *found = json_object_get(in, name);
    if (found == NULL || json_typeof(found) != type) {
        doc_refuse(doc, "\"%s\" %s %s", name, found == NULL ? "is missing:" : "is not",
                   names[type]);
        return NULL;
    }
    return found;
}

json_t *doc_object(struct doc *doc, const json_t *in, const char *name)
{
    return field(doc, in, name, JSON_OBJECT);
}

json_t *doc_array(struct doc *doc, const json_t *in, const char *name)
{
    return field(doc, in, name, JSON_ARRAY);
}

struct slice doc_text(struct doc *doc, const json_t *in, const char *name)
{
    const json_t *found = field(doc, in, name, JSON_STRING);
    return found == NULL ? SLICE_NULL : doc_slice(found);
}

int64_t doc_number(struct doc *doc, const json_t *in, const char *name)
{
    const json_t *found = field(doc, in, name, JSON_INTEGER);
    return found == NULL ? 0 : json_integer_value(found);
}

int64_t doc_number_text(struct doc *doc, const json_t *in, const char *name)
{
    const json_t *found = field(doc, in, name, JSON_STRING);
    if (found == NULL) {
        return 0;
    }
    char *end;
    errno = 0;
    long long value = strtoll(json_string_value(found), &end, 10);
    if (end == json_string_value(found) || *end != '\0' || errno != 0) {
        doc_refuse(doc, "\"%s\" is \"%s\", which is not a whole number", name,
                   json_string_value(found));
    }
    return value;
}

struct doc_ids doc_ids(struct doc *doc, const json_t *array, struct arena *arena)
{
    struct doc_ids ids = {ARENA_ARRAY(arena, json_array_size(array) + 1, int32_t), 0};
    for (size_t i = 0; i < json_array_size(array); i++) {
        const json_t *id = json_array_get(array, i);
        if (!json_is_integer(id) || json_integer_value(id) < 0 ||
            json_integer_value(id) > INT32_MAX) {
            doc_refuse(doc, "a broker id is not a whole number from 0 on");
            break;
        }
        ids.items[ids.count++] = (int32_t)json_integer_value(id);
    }
    return ids;
}

bool doc_can_hold(struct slice text)
{
    return text.len == 0 || (text_is_utf8(text) && memchr(text.data, '\0', text.len) == NULL);
}

json_t *doc_lossy_text(struct slice text)
{
    struct buf valid = {0};
    for (size_t at = 0; at < text.len;) {
        struct slice rest = slice_of(text.data + at, text.len - at);
        size_t len = rest.data[0] == '\0' ? 0 : text_utf8_len(rest);
        buf_put_slice(&valid, len == 0 ? slice_str("\ufffd") : slice_of(rest.data, len));
        at += max_size(len, 1);
    }
    json_t *json = json_stringn(valid.len == 0 ? "" : (const char *)valid.data, valid.len);
    buf_fini(&valid);
    return json;
}
