/* Trees as JSON. */
#include "migrate/tree/tree_text.h"

#include <jansson.h>

#include "base/text.h"

static void put_json_text(struct buf *out, struct slice text)
{
    json_t *value = json_stringn((const char *)text.data, text.len);
    size_t room = 6 * text.len + 2; /* \u00XX for each byte, and quotes */
    out->len += json_dumpb(value, (char *)buf_room(out, room), room, JSON_ENCODE_ANY);
    json_decref(value);
}

static void print_znode(const struct migrate_znode *znode, struct buf *out)
{
    put_json_text(out, znode->path);
    buf_printf(out,
               ":{\"version\":%" PRId32 ",\"czxid\":%" PRId64 ",\"mtime\":%" PRId64
               ",\"ephemeral_owner\":%" PRId64,
               znode->version, znode->czxid, znode->modified_ms, znode->owner);
    if (!slice_is_null(znode->data) && text_is_utf8(znode->data)) {
        buf_put_str(out, ",\"data\":");
        put_json_text(out, znode->data);
    } else if (!slice_is_null(znode->data)) {
        buf_put_str(out, ",\"data_base64\":\"");
        text_put_base64(out, znode->data);
        buf_put_str(out, "\"");
    }
    buf_put_str(out, "}");
}

void migrate_tree_print(const struct migrate_tree *tree, struct buf *out)
{
    const char *before = "{\n";
    const struct migrate_znode *znode;
    for (size_t at = 0; (znode = map_next(&tree->znodes, &at)) != NULL;) {
        if (znode->is_seen) {
            buf_put_str(out, before);
            print_znode(znode, out);
            before = ",\n";
        }
    }
    buf_put_str(out, before[0] == '{' ? "{}\n" : "\n}\n");
}

static bool read_znode(struct migrate_tree *tree, const char *path, const json_t *from)
{
    struct migrate_znode *znode = migrate_tree_put(tree, slice_str(path));
    const json_t *data = json_object_get(from, "data");
    const json_t *bytes = json_object_get(from, "data_base64");
    if (znode == NULL || !json_is_object(from)) {
        return false;
    }
    znode->is_seen = true;
    znode->version = (int32_t)json_integer_value(json_object_get(from, "version"));
    znode->czxid = json_integer_value(json_object_get(from, "czxid"));
    znode->modified_ms = json_integer_value(json_object_get(from, "mtime"));
    znode->owner = json_integer_value(json_object_get(from, "ephemeral_owner"));
    if (json_is_string(data)) {
        znode->data =
            arena_dup(&tree->arena, slice_of(json_string_value(data), json_string_length(data)));
    } else if (json_is_string(bytes)) {
        struct buf plain = {0};
        bool good = text_take_base64(slice_str(json_string_value(bytes)), &plain);
        znode->data = arena_take(&tree->arena, &plain);
        return good;
    }
    return data == NULL || json_is_string(data);
}

enum err migrate_tree_parse(struct slice text, struct migrate_tree *tree, struct buf *why)
{
    json_error_t error;
    const char *path;
    json_t *znode;
    json_t *root = json_loadb((const char *)text.data, text.len, JSON_REJECT_DUPLICATES, &error);
    enum err e = json_is_object(root) ? ERR_NONE : ERR_MALFORMED;
    if (e != ERR_NONE) {
        buf_printf(why, "it is not a JSON object (line %d: %s)", error.line, error.text);
    }
    json_object_foreach(root, path, znode)
    {
        if (!read_znode(tree, path, znode)) {
            buf_printf(why, "\"%s\" is not a znode", path);
            e = ERR_MALFORMED;
            break;
        }
    }
    json_decref(root);
    return e;
}
