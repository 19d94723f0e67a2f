/* Sockets on loan; see loan.h.
 *
 *     the client's loop                     the other loop
 *     loan_maybe_begin()              ->    take_up()
 *     loan_cancel(), perhaps          ->    recall()
 *     take_back()                     <-    give_back(): once, with a response or closed, or both
 */
#include "net/client/loan.h"

#include <stdio.h>

#include "base/mem.h"
#include "net/server/relief.h"
#include "net/stream/stream.h"
#include "net/stream/tls.h"

struct loan {
    atomic_int refs; /* the stream on its way there and back, and a recall */
    struct net_loop *home;
    struct net_loop *far;
    struct link *link; /* home's; NULL: cancelled */
    bool is_over;      /* the other loop's: give_back() comes, or has */

    /* Of the loop that has the socket. */
    struct stream stream;
    struct stream_limits limits;
    struct response_form form;
    struct net_response response;
    bool has_response;
    enum stream_end why;
    char reason[TLS_FAILURE_MAX];
};

static struct loan *loan_of(const struct stream *s)
{
    return container_of(s, struct loan, stream);
}

static void unref(void *arg)
{
    struct loan *loan = arg;
    if (--loan->refs == 0) {
        mem_free(loan);
    }
}

static void take_back(void *arg)
{
    struct loan *loan = arg;
    struct link *link = loan->link;
    bool is_open = !stream_is_closed(&loan->stream);
    frame_buf_adopt(loan->response.buf, &loan->home->pool);
    if (link != NULL) {
        link->loan = NULL;
        if (is_open) {
            stream_hand_on(&loan->stream, &link->stream);
            stream_attach(&link->stream, loan->home);
        }
        if (loan->has_response) {
            call_take_response(link->client, &loan->response);
        }
        if (!is_open) {
            stream_close(&link->stream, loan->why, loan->reason);
        }
    } else if (is_open) {
        stream_attach(&loan->stream, loan->home);
        stream_close(&loan->stream, STREAM_END_US, "closed by us");
    }
    response_fini(&loan->response);
    unref(loan);
}

/* ---- on the other loop ---- */

static void give_back(void *arg)
{
    struct loan *loan = arg;
    if (!stream_is_closed(&loan->stream)) {
        stream_detach(&loan->stream);
    }
    loop_post_duty(loan->home, take_back, loan);
}

/* Later, as the stream is our caller. */
static void end(struct loan *loan)
{
    if (!loan->is_over) {
        loan->is_over = true;
        loop_defer_duty(loan->far, give_back, loan);
    }
}

static void on_frame(struct stream *s, struct slice frame, struct frame_buf *buf)
{
    struct loan *loan = loan_of(s);
    response_read(&loan->response, &loan->form, frame, buf);
    response_check(&loan->response, &loan->form);
    loan->has_response = true;
    end(loan);
}

static void on_closed(struct stream *s, enum stream_end why, const char *reason)
{
    struct loan *loan = loan_of(s);
    loan->why = why;
    snprintf(loan->reason, sizeof loan->reason, "%s", reason);
    end(loan);
}

static bool waits(const struct stream *s)
{
    return !loan_of(s)->has_response;
}

static const struct stream_ops loan_ops = {
    .frame = on_frame,
    .closed = on_closed,
    .may_read = waits,
    .is_busy = waits,
};

static void take_up(void *arg)
{
    struct loan *loan = arg;
    stream_attach(&loan->stream, loan->far);
}

static void recall(void *arg)
{
    struct loan *loan = arg;
    if (!loan->is_over) {
        stream_close(&loan->stream, STREAM_END_US, "closed by us");
    }
    unref(loan);
}

/* ---- for the client ---- */

void loan_maybe_begin(struct link *link)
{
    struct stream *s = &link->stream;
    struct net_client *client = link->client;
    struct net_bulk *bulk = client->options.bulk;
    if (!net_bulk_is_due(bulk, s->loop, s->in.size - s->in.have) || client->state != CLIENT_OPEN ||
        list_empty(&client->sent) || !stream_may_detach(s)) {
        return;
    }
    struct loan *loan = link->loan = MEM_NEW(struct loan);
    loan->refs = 1;
    loan->home = s->loop;
    loan->far = bulk->loops[relief_next(bulk)];
    loan->link = link;
    loan->limits = client->limits;
    loan->form = LIST_ENTRY(client->sent.next, struct net_call, link)->form;
    /* Here, so that buffers go back to the pool that they came from. */
    s->in.buf = frame_buf_grow(s->in.buf, s->in.have, s->in.size);
    stream_detach(s);
    stream_init_detached(&loan->stream, s->fd, &loan_ops, &loan->limits);
    stream_hand_on(s, &loan->stream);
    loop_post_duty(loan->far, take_up, loan);
}

void loan_cancel(struct loan *loan)
{
    loan->link = NULL;
    loan->refs++;
    loop_post_duty(loan->far, recall, loan);
}
