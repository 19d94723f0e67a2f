/* See zookeeper_wire.h. */
#include "migrate/zookeeper_wire.h"

#include <stdlib.h>

enum { MULTI_ERROR = -1 };

/* ---- requests ---- */

void zookeeper_put_bytes(struct buf *out, struct slice bytes)
{
    buf_put_i32(out, slice_is_null(bytes) ? -1 : (int32_t)bytes.len);
    buf_put_slice(out, bytes);
}

void zookeeper_put_acl(struct buf *out, struct zookeeper_acl acl)
{
    buf_put_i32(out, (int32_t)acl.count);
    for (size_t i = 0; i < acl.count; i++) {
        buf_put_i32(out, acl.items[i].permissions);
        zookeeper_put_bytes(out, acl.items[i].scheme);
        zookeeper_put_bytes(out, acl.items[i].id);
    }
}

void zookeeper_put_connect(struct buf *out, int64_t last_zxid,
                           const struct zookeeper_session *session)
{
    buf_put_i32(out, 0); /* the version of the protocol */
    buf_put_i64(out, last_zxid);
    buf_put_i32(out, session->timeout_ms);
    buf_put_i64(out, session->id);
    zookeeper_put_bytes(out, slice_of(session->password, sizeof session->password));
    buf_put_u8(out, 0); /* a read-only server will not do */
}

static void put_multi_header(struct buf *out, int32_t op, bool is_end)
{
    buf_put_i32(out, op);
    buf_put_u8(out, is_end);
    buf_put_i32(out, -1);
}

void zookeeper_put_multi_op(struct buf *out, enum zookeeper_op op)
{
    put_multi_header(out, op, false);
}

void zookeeper_put_multi_end(struct buf *out)
{
    put_multi_header(out, -1, true);
}

/* ---- responses ---- */

bool zookeeper_read_connect(struct reader *r, struct zookeeper_session *out)
{
    int32_t version = reader_i32(r);
    *out = (struct zookeeper_session){.timeout_ms = reader_i32(r)};
    out->id = reader_i64(r);
    struct slice password = zookeeper_read_bytes(r);
    if (password.len == sizeof out->password) {
        memcpy(out->password, password.data, password.len);
    }
    return !r->bad && version == 0 && out->timeout_ms > 0;
}

struct slice zookeeper_read_watch(struct reader *r)
{
    (void)reader_i32(r); /* what happened */
    (void)reader_i32(r); /* the state of the session */
    return zookeeper_read_bytes(r);
}

struct zookeeper_header zookeeper_read_header(struct reader *r)
{
    struct zookeeper_header header = {.xid = reader_i32(r)};
    header.zxid = reader_i64(r);
    header.code = reader_i32(r);
    return header;
}

struct slice zookeeper_read_bytes(struct reader *r)
{
    int32_t len = reader_i32(r);
    return len < 0 ? SLICE_NULL : reader_bytes(r, (size_t)len);
}

struct zookeeper_data zookeeper_read_data(struct reader *r)
{
    struct zookeeper_data out = {.code = ZOOKEEPER_OK, .data = zookeeper_read_bytes(r)};
    out.czxid = reader_i64(r);
    (void)reader_i64(r); /* mzxid */
    out.created_ms = reader_i64(r);
    out.modified_ms = reader_i64(r);
    out.version = reader_i32(r);
    (void)reader_i32(r); /* cversion */
    (void)reader_i32(r); /* aversion */
    out.owner = reader_i64(r);
    (void)reader_i32(r); /* dataLength */
    (void)reader_i32(r); /* numChildren */
    (void)reader_i64(r); /* pzxid */
    return out;
}

/* If one operation fails, all results are errors: those before it have the code 0. */
int32_t zookeeper_read_multi_code(struct reader *r)
{
    int32_t code = ZOOKEEPER_OK;
    for (bool is_first = true; code == ZOOKEEPER_OK && !r->bad; is_first = false) {
        int32_t op = reader_i32(r);
        bool is_end = reader_u8(r) != 0;
        (void)reader_i32(r);
        if (is_end || op != MULTI_ERROR) {
            r->bad |= is_end || !is_first;
            break;
        }
        code = reader_i32(r);
    }
    return code;
}

struct zookeeper_data zookeeper_read_multi_data(struct reader *r)
{
    int32_t op = reader_i32(r);
    bool is_end = reader_u8(r) != 0;
    (void)reader_i32(r); /* the error code, which follows once more */
    if (!is_end && op == ZOOKEEPER_GET_DATA) {
        return zookeeper_read_data(r);
    }
    struct zookeeper_data out = {.code = reader_i32(r)};
    r->bad |= is_end || op != MULTI_ERROR || out.code == ZOOKEEPER_OK;
    return out;
}

/* The length of a list. Each item takes at least four bytes, which bounds what is allocated. */
static size_t read_count(struct reader *r)
{
    int32_t count = reader_i32(r);
    r->bad |= count > 0 && (size_t)count > reader_left(r) / sizeof(int32_t);
    return r->bad || count < 0 ? 0 : (size_t)count;
}

struct zookeeper_names zookeeper_read_names(struct reader *r, struct arena *arena)
{
    size_t count = read_count(r);
    struct zookeeper_names names = {ARENA_ARRAY(arena, count + 1, struct slice), 0};
    while (names.count < count && !r->bad) {
        struct slice name = zookeeper_read_bytes(r);
        if (name.len == 0 || memchr(name.data, '/', name.len) != NULL ||
            memchr(name.data, '\0', name.len) != NULL) {
            r->bad = true;
        } else {
            names.items[names.count++] = arena_dup(arena, name);
        }
    }
    qsort(names.items, names.count, sizeof *names.items, order_slices);
    return names;
}

struct zookeeper_acl zookeeper_read_acl(struct reader *r, struct arena *arena)
{
    size_t count = read_count(r);
    struct zookeeper_acl acl = {ARENA_ARRAY(arena, count + 1, struct zookeeper_grant), 0};
    for (; acl.count < count && !r->bad; acl.count++) {
        struct zookeeper_grant *grant = &acl.items[acl.count];
        grant->permissions = reader_i32(r);
        grant->scheme = arena_dup(arena, zookeeper_read_bytes(r));
        grant->id = arena_dup(arena, zookeeper_read_bytes(r));
    }
    return acl;
}
