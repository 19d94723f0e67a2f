/* Slots: from open requests to responses in order. */
#include "net/server/slot.h"

#include "base/mem.h"
#include "net/stream/budget.h"
#include "net/server/conn_struct.h"
#include "net/server/server_struct.h"
#include "net/stream/output.h"
#include "net/stream/stream.h"

enum { ANSWERS_AVERAGED = 8 };

static void slot_sent(struct output *out, bool sent);

struct slot *slot_new(struct net_conn *conn)
{
    struct slot *slot = MEM_NEW(struct slot);
    slot->req.conn = conn;
    slot->req.loop = conn->home;
    slot->req.server = conn->server;
    slot->budget = conn->stream.limits->budget;
    slot->out.done = slot_sent;
    slot->out.loop = conn->stream.loop;
    slot->out.home = conn->home;
    list_init(&slot->open_link);
    list_init(&slot->out.link);
    list_add_tail(&conn->slots, &slot->link);
    conn->open_slots++;
    return slot;
}

/* Most requests are small, and cheaper to leave out than to count. */
enum { CHARGED_FROM_BYTES = 16 << 10 };

void slot_charge(struct slot *slot)
{
    ASSERT(slot->charged == 0);
    if (slot->req.arena.total >= CHARGED_FROM_BYTES) {
        slot->charged = slot->req.arena.total;
        budget_charge(slot->budget, slot->charged);
    }
    if (slot->req.scratch.total > 0) {
        budget_charge(slot->budget, slot->req.scratch.total);
    }
}

static void drop_frame(void *arg)
{
    struct slot *slot = arg;
    frame_buf_unref(slot->frame);
    slot->frame = NULL;
    if (slot->req.scratch.total > 0) {
        budget_release(slot->budget, slot->req.scratch.total);
        arena_fini(&slot->req.scratch);
    }
}

static void free_request(struct slot *slot)
{
    if (slot->charged > 0) {
        budget_release(slot->budget, slot->charged);
        slot->charged = 0;
    }
    arena_fini(&slot->req.arena);
    drop_frame(slot);
}

static void free_slot(struct slot *slot)
{
    struct net_conn *conn = slot->req.conn;
    if (slot->state == SLOT_OPEN) {
        conn->open_slots--;
        free_request(slot);
    } else {
        conn->queued_bytes -= slot->weight;
    }
    list_remove(&slot->link);
    list_remove(&slot->open_link);
    frame_pool_give_buf(&conn->stream.loop->pool, &slot->out.bytes);
    mem_free(slot);
}

/* The response is in the socket or dropped. */
static void slot_sent(struct output *out, bool sent)
{
    (void)sent;
    struct slot *slot = container_of(out, struct slot, out);
    struct net_conn *conn = slot->req.conn;
    free_slot(slot);
    conn_settle(conn);
}

/* Hands the responses that are next to the stream. */
static void advance(struct net_conn *conn)
{
    while (!list_empty(&conn->slots)) {
        struct slot *slot = LIST_ENTRY(conn->slots.next, struct slot, link);
        if (slot->state == SLOT_OPEN) {
            break;
        }
        if (slot->silent) {
            free_slot(slot);
            continue;
        }
        slot->state = SLOT_SENDING;
        list_remove(&slot->link);
        list_add_tail(&conn->sending, &slot->link);
        stream_send(&conn->stream, &slot->out);
    }
}

/* Without the size in front. */
static size_t output_len(const struct output *out)
{
    size_t len = out->bytes.len - FRAME_SIZE_BYTES;
    for (size_t i = 0; i < output_file_count(out); i++) {
        len += out->files->each[i].file.len;
    }
    return len;
}

static void answered(void *arg)
{
    struct slot *slot = arg;
    struct net_conn *conn = slot->req.conn;
    ASSERT(slot->state == SLOT_OPEN);
    free_request(slot);
    conn->open_slots--;
    slot->state = SLOT_READY;
    slot->weight = sizeof *slot + slot->out.bytes.cap;
    conn->queued_bytes += slot->weight;
    if (stream_is_closed(&conn->stream)) {
        output_finish(&slot->out, false);
        return;
    }
    advance(conn);
    conn_settle(conn);
}

void slot_complete(struct slot *slot, bool silent)
{
    struct net_conn *conn = slot->req.conn;
    ASSERT(!list_empty(&slot->open_link));
    size_t bytes = silent ? 0 : output_len(&slot->out);
    conn->answer_bytes = (conn->answer_bytes * (ANSWERS_AVERAGED - 1) + bytes) / ANSWERS_AVERAGED;
    if (slot->entered) {
        struct net_door *door = conn->server->options.door;
        door->leave(door, &slot->req, bytes);
    }
    list_remove(&slot->open_link);
    slot->silent = silent;
    conn_tell_socket(conn, answered, slot);
    conn_let_go(conn);
}

void slot_drop_frame(struct slot *slot)
{
    size_t len = slot->req.frame.len; /* 0: this was called before */
    if (len > SLOT_COPY_BYTES_MAX || (len > 0 && slot->req.scratch.total > 0)) {
        conn_tell_socket(slot->req.conn, drop_frame, slot);
    }
}

void slots_follow_stream(struct net_conn *conn)
{
    ASSERT(list_empty(&conn->sending));
    LIST_EACH(node, &conn->slots)
    {
        struct slot *slot = LIST_ENTRY(node, struct slot, link);
        slot->out.loop = conn->stream.loop;
        frame_buf_adopt(slot->frame, &conn->stream.loop->pool);
    }
}

void slots_drop_ready(struct net_conn *conn)
{
    LIST_EACH(node, &conn->slots)
    {
        struct slot *slot = LIST_ENTRY(node, struct slot, link);
        if (slot->state == SLOT_READY) {
            output_finish(&slot->out, false);
        }
    }
}

void slots_call_hooks(struct net_conn *conn)
{
    /* A hook may answer this request and others, so look from the start after each. */
    for (bool again = true; again;) {
        again = false;
        LIST_EACH(node, &conn->open)
        {
            struct slot *slot = LIST_ENTRY(node, struct slot, open_link);
            if (slot->on_close != NULL) {
                net_fn *fn = slot->on_close;
                slot->on_close = NULL;
                fn(slot->on_close_arg);
                again = true;
                break;
            }
        }
    }
}

void slots_give_up(struct net_conn *conn)
{
    while (!list_empty(&conn->open)) {
        slot_complete(LIST_ENTRY(conn->open.next, struct slot, open_link), true);
    }
}

void slots_drop(struct net_conn *conn)
{
    ASSERT(list_empty(&conn->sending));
    while (!list_empty(&conn->slots)) {
        free_slot(LIST_ENTRY(conn->slots.next, struct slot, link));
    }
}
