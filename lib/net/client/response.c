/* Responses; see response.h. */
#include "net/client/response.h"

#include "base/mem.h"

enum {
    /* Responses up to this size are copied, so that one that is kept does not hold the shared
     * buffer that it was read into. */
    RESPONSE_COPY_BYTES_MAX = 4096
};

struct net_kept {
    struct arena arena;
    struct frame_buf *buf;
};

void response_read(struct net_response *raw, const struct response_form *form, struct slice frame,
                   struct frame_buf *buf)
{
    *raw = (struct net_response){.version = form->version, .inner_version = form->inner_version};
    if (frame.len <= RESPONSE_COPY_BYTES_MAX) {
        frame = arena_dup(&raw->arena, frame);
    } else {
        raw->buf = frame_buf_ref(buf);
    }
    struct reader r = reader_of(frame);
    int32_t correlation_id = -1;
    if (wire_response_header_decode(&r, form->api, form->version, &correlation_id) != ERR_NONE ||
        correlation_id != form->correlation_id) {
        raw->problem = "not the response that is next";
        return;
    }
    raw->body = reader_bytes(&r, reader_left(&r));
    if (form->raw) {
        return;
    }
    const struct wire_message *m = wire_response(form->api);
    void *decoded = arena_alloc(&raw->arena, wire_size(m));
    if (wire_decode(m, form->version, raw->body, &raw->arena, decoded) == ERR_NONE) {
        raw->decoded = decoded;
    } else {
        raw->problem = "malformed response";
    }
}

void response_check(struct net_response *raw, const struct response_form *form)
{
    raw->is_checked = raw->decoded != NULL && form->check != NULL && form->check(raw->decoded);
}

void response_fini(struct net_response *raw)
{
    if (!raw->taken) {
        arena_fini(&raw->arena);
        frame_buf_unref(raw->buf);
    }
}

bool net_response_is_checked(const struct net_response *raw)
{
    return raw->is_checked;
}

int16_t net_response_version(const struct net_response *raw)
{
    return raw->version;
}

int16_t net_response_inner_version(const struct net_response *raw)
{
    return raw->inner_version;
}

struct slice net_response_body(const struct net_response *raw)
{
    return raw->body;
}

struct net_kept *net_response_take(struct net_response *raw)
{
    ASSERT(!raw->taken);
    struct net_kept *kept = MEM_NEW(struct net_kept);
    kept->arena = raw->arena;
    kept->buf = raw->buf;
    raw->taken = true;
    return kept;
}

void net_kept_free(struct net_kept *kept)
{
    if (kept != NULL) {
        arena_fini(&kept->arena);
        frame_buf_unref(kept->buf);
        mem_free(kept);
    }
}
