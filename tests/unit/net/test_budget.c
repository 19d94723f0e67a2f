/* The budget under peers that announce much, send half, or all come at once. */
#include "net/stream/budget.h"
#include "net/server/conn_struct.h"
#include "net/stream/input.h"
#include "tests/unit/net/fixture.h"

enum { BUDGET = 4 << 20, LARGE = 2 << 20, READ_MAX = 256 << 10 };

/* A peer with bytes to send. */
struct peer {
    int fd;
    struct slice left;
};

/* What the sockets take now; true when all is sent. */
static bool send_some(struct peer *peers, int count, size_t bytes_each)
{
    bool all = true;
    for (int i = 0; i < count; i++) {
        struct peer *p = &peers[i];
        size_t want = min_size(p->left.len, bytes_each);
        ssize_t n =
            want == 0 ? 0 : os_send(p->fd, &(struct iovec){(void *)p->left.data, want}, 1, false);
        ck_assert(n >= 0 || errno == EAGAIN || errno == EPIPE || errno == ECONNRESET);
        if (n > 0) {
            p->left = slice_of(p->left.data + n, p->left.len - (size_t)n);
        }
        all = all && p->left.len == 0;
    }
    return all;
}

/* A small request on a new connection is answered. */
static void ask(struct fix *f)
{
    int fd = fix_connect(f);
    struct buf out = {0};
    fix_put_find(&out, 77, "k");
    fix_send(f, fd, buf_slice(&out));
    ck_assert_int_eq(fix_recv_id(f, fd), 77);
    buf_fini(&out);
    os_close(fd);
}

START_TEST(announcing_takes_no_room)
{
    struct fix f;
    struct net_budget *budget = net_budget_new(BUDGET);
    fix_init(&f, &(struct net_server_options){.budget = budget}, NULL);
    enum { LIARS = 20 };
    int liars[LIARS];
    struct buf out = {0};
    buf_put_i32(&out, 90 << 20);
    memset(buf_extend(&out, 100), 0, 100);
    for (int i = 0; i < LIARS; i++) {
        liars[i] = fix_connect(&f);
        fix_send(&f, liars[i], buf_slice(&out));
    }
    FIX_UNTIL(&f, net_budget_used(budget) == LIARS * 100);
    ask(&f);
    buf_reset(&out);
    fix_put_produce(&out, 1, -1, LARGE);
    int fd = fix_connect(&f);
    fix_send(&f, fd, buf_slice(&out));
    ck_assert_int_eq(fix_recv_id(&f, fd), 1);
    for (int i = 0; i < LIARS; i++) {
        os_close(liars[i]);
    }
    FIX_UNTIL(&f, net_budget_used(budget) == 0);
    buf_fini(&out);
    os_close(fd);
    fix_fini(&f);
    net_budget_free(budget);
}
END_TEST

/* More than the budget comes, all of it at the same time; small requests come in between. */
START_TEST(unfinished_frames_do_not_wait_for_one_another)
{
    struct fix f;
    struct net_budget *budget = net_budget_new(BUDGET);
    fix_init(&f, &(struct net_server_options){.budget = budget}, NULL);
    enum { PEERS = 8 };
    struct peer peers[PEERS];
    struct buf out = {0};
    fix_put_produce(&out, 1, -1, LARGE);
    for (int i = 0; i < PEERS; i++) {
        peers[i] = (struct peer){fix_connect(&f), buf_slice(&out)};
    }
    int64_t most = 0;
    int turn = 0;
    for (bool sent = false; !sent; turn++) {
        sent = send_some(peers, PEERS, 64 << 10);
        net_loop_step(f.loop, 1);
        most = net_budget_used(budget) > most ? net_budget_used(budget) : most;
        if (turn % 8 == 0 && net_budget_used(budget) >= BUDGET / 2) {
            ask(&f);
        }
    }
    for (int i = 0; i < PEERS; i++) {
        ck_assert_int_eq(fix_recv_id(&f, peers[i].fd), 1);
        os_close(peers[i].fd);
    }
    /* The rest waited: at most the budget, and the one that had the pass. */
    int loops = f.threads->count;
    ck_assert(loops > 0 || most >= BUDGET / 2); /* other loops may be too quick to be seen */
    /* There a single read may find a whole frame. */
    ck_assert_int_le(most, BUDGET + (loops > 0 ? 2 * loops * LARGE : LARGE + READ_MAX));
    FIX_UNTIL(&f, net_budget_used(budget) == 0);
    buf_fini(&out);
    fix_fini(&f);
    net_budget_free(budget);
}
END_TEST

/* The sockets hold more than the budget before the first read, as when a network thread has not run
 * for a while. Then the peers fall silent. In the second run each frame has begun by then. */
START_TEST(bytes_that_wait_in_sockets_leave_room_for_small_frames)
{
    enum { PEERS = 56, FIRST_BYTES = 100, SENT_BYTES = 80 << 10, SHARE = BUDGET / 4 * 3 };
    struct fix f;
    struct net_budget *budget = net_budget_new(BUDGET);
    fix_init(&f, &(struct net_server_options){.budget = budget}, NULL);
    struct peer peers[PEERS];
    struct buf out = {0};
    fix_put_produce(&out, 1, -1, LARGE);
    for (int i = 0; i < PEERS; i++) {
        peers[i] = (struct peer){fix_connect(&f), slice_of(out.data, SENT_BYTES)};
    }
    if (_i == 1) {
        send_some(peers, PEERS, FIRST_BYTES);
        FIX_UNTIL(&f, net_budget_used(budget) == PEERS * (FIRST_BYTES - 4));
    }
    FIX_UNTIL(&f, send_some(peers, PEERS, SENT_BYTES));
    FIX_UNTIL(&f, net_budget_used(budget) >= SHARE);
    fix_settle(&f);
    int short_reads = _i == 1 ? 1 : PEERS;
    ck_assert_int_le(net_budget_used(budget),
                     SHARE + short_reads * READ_AFTER_LARGE_BYTES + f.threads->count * SENT_BYTES);
    ask(&f);
    for (int i = 0; i < PEERS; i++) {
        os_close(peers[i].fd);
    }
    buf_fini(&out);
    fix_fini(&f);
    net_budget_free(budget);
}
END_TEST

/* Peers that send half of what they announce, as much as frames in progress may have, and fall
 * silent. Small requests are answered all the while, a large one when they are closed. */
START_TEST(silent_halves_starve_nobody)
{
    struct fix f;
    struct net_budget *budget = net_budget_new(BUDGET);
    fix_init(&f, &(struct net_server_options){.budget = budget, .frame_timeout_ms = 1000}, NULL);
    enum { LIARS = 6 };
    struct peer liars[LIARS + 1];
    struct buf out = {0};
    fix_put_produce(&out, 1, -1, LARGE);
    for (int i = 0; i < LIARS; i++) {
        liars[i] = (struct peer){fix_connect(&f), slice_of(out.data, out.len / 2)};
    }
    struct peer *honest = &liars[LIARS];
    *honest = (struct peer){fix_connect(&f), buf_slice(&out)};
    for (bool sent = false; !sent;) {
        sent = send_some(liars, LIARS + 1, 64 << 10);
        net_loop_step(f.loop, 1);
        ask(&f);
        /* A frame with the pass is charged when it is whole, so only after its last byte. */
        ck_assert_int_lt(net_budget_used(budget), BUDGET + (honest->left.len == 0 ? LARGE : 0));
    }
    ck_assert_int_eq(fix_recv_id(&f, honest->fd), 1);
    for (int i = 0; i < LIARS; i++) {
        ck_assert(fix_is_closed(&f, liars[i].fd));
        os_close(liars[i].fd);
    }
    FIX_UNTIL(&f, net_budget_used(budget) == 0);
    os_close(honest->fd);
    buf_fini(&out);
    fix_fini(&f);
    net_budget_free(budget);
}
END_TEST

/* The end of the loop comes while streams wait and one has the pass. */
START_TEST(ends_in_the_middle)
{
    struct fix f;
    struct net_budget *budget = net_budget_new(BUDGET);
    fix_init(&f, &(struct net_server_options){.budget = budget}, NULL);
    enum { PEERS = 5 };
    struct peer peers[PEERS];
    struct buf out = {0};
    fix_put_produce(&out, 1, -1, LARGE);
    for (int i = 0; i < PEERS; i++) {
        peers[i] = (struct peer){fix_connect(&f), slice_of(out.data, out.len - 1)};
    }
    for (int i = 0; i < 500; i++) {
        send_some(peers, PEERS, 64 << 10);
        net_loop_step(f.loop, 0);
    }
    FIX_UNTIL(&f, (send_some(peers, PEERS, 64 << 10), net_budget_used(budget) >= BUDGET / 2));
    fix_fini(&f);
    ck_assert_int_eq(net_budget_used(budget), 0);
    for (int i = 0; i < PEERS; i++) {
        os_close(peers[i].fd);
    }
    buf_fini(&out);
    net_budget_free(budget);
}
END_TEST

/* There is room again, but by now its owner does not let it read. */
START_TEST(who_was_fed_in_vain_is_watched)
{
    enum { MUTED_MS = 10 * FIX_DEADLINE_MS };
    struct fix f;
    struct net_budget *budget = net_budget_new(BUDGET);
    fix_init(&f, &(struct net_server_options){.budget = budget}, NULL);
    int fd = fix_connect(&f);
    struct buf out = {0};
    fix_put_heartbeat(&out, 1);
    fix_send(&f, fd, buf_slice(&out));
    FIX_UNTIL(&f, f.parked_count == 1);
    struct net_conn *conn = f.parked[0]->conn;
    budget_charge(budget, 2 * BUDGET);
    buf_reset(&out);
    fix_put_produce(&out, 2, -1, LARGE);
    fix_send(&f, fd, slice_of(out.data, 2 * FRAME_TINY_BYTES));
    FIX_UNTIL(&f, conn->stream.mode == READ_HUNGRY);
    net_conn_mute(conn, MUTED_MS);
    budget_release(budget, 2 * BUDGET);
    fix_settle(&f);
    os_close(fd);
    FIX_UNTIL(&f, net_server_stats(f.server).connections == 0);
    fix_reply_parked(&f, 0);
    buf_fini(&out);
    fix_fini(&f);
    net_budget_free(budget);
}
END_TEST

/* A client that has to wait had begun a large request, and others wait for the memory that it has:
 * it is read to its end, and no further. */
START_TEST(who_is_muted_inside_of_a_frame_costs_nobody)
{
    enum { MUTED_MS = 10 * FIX_DEADLINE_MS };
    struct fix f;
    struct net_budget *budget = net_budget_new(BUDGET);
    fix_init(&f, &(struct net_server_options){.budget = budget}, NULL);
    int fd = fix_connect(&f);
    struct buf out = {0};
    fix_put_heartbeat(&out, 1);
    fix_send(&f, fd, buf_slice(&out));
    FIX_UNTIL(&f, f.parked_count == 1);
    struct net_conn *conn = f.parked[0]->conn;
    buf_reset(&out);
    fix_put_produce(&out, 2, -1, LARGE);
    size_t half = out.len / 2;
    fix_send(&f, fd, slice_of(out.data, half));
    FIX_UNTIL(&f, conn->stream.in.have > half / 2);
    net_conn_mute(conn, MUTED_MS);
    fix_send(&f, fd, slice_of(out.data + half, out.len - half));
    FIX_UNTIL(&f, f.last_records == LARGE);
    FIX_UNTIL(&f, net_budget_used(budget) == 0);
    fix_send(&f, fd, slice_of(out.data, 1000)); /* of the next, which nobody reads */
    fix_settle(&f);
    ck_assert_int_eq(f.handled, 2);
    ck_assert_int_eq(net_budget_used(budget), 0);
    fix_reply_parked(&f, 0);
    ck_assert_int_eq(fix_recv_id(&f, fd), 1);
    ck_assert_int_eq(fix_recv_id(&f, fd), 2);
    buf_fini(&out);
    os_close(fd);
    fix_fini(&f);
    net_budget_free(budget);
}
END_TEST

/* What came in the same read as the request that went too far holds no memory either. */
START_TEST(what_was_read_before_a_client_was_muted_is_handled)
{
    struct fix f;
    fix_init(&f, NULL, NULL);
    int fd = fix_connect(&f);
    struct buf out = {0};
    fix_put_heartbeat(&out, 1);
    fix_send(&f, fd, buf_slice(&out));
    FIX_UNTIL(&f, f.parked_count == 1);
    struct net_conn *conn = f.parked[0]->conn;
    enum { FOLLOW = 20 }; /* more than may be in hand */
    buf_reset(&out);
    for (int i = 0; i < FOLLOW; i++) {
        fix_put_heartbeat(&out, 2 + i);
    }
    fix_send(&f, fd, buf_slice(&out));
    FIX_UNTIL(&f, conn->stream.in.held != NULL);
    net_conn_mute(conn, 10 * FIX_DEADLINE_MS);
    for (int i = 0; i <= FOLLOW; i++) {
        FIX_UNTIL(&f, f.parked_count > i);
        fix_reply_parked(&f, i);
        ck_assert_int_eq(fix_recv_id(&f, fd), 1 + i);
    }
    ck_assert_ptr_null(conn->stream.in.held);
    fix_send(&f, fd, buf_slice(&out));
    fix_settle(&f);
    ck_assert_int_eq(f.handled, 1 + FOLLOW);
    /* Whoever goes away meanwhile is not kept. */
    os_close(fd);
    FIX_UNTIL(&f, net_server_stats(f.server).connections == 0);
    buf_fini(&out);
    fix_fini(&f);
}
END_TEST

static void unfold(void *arg, struct net_request *req)
{
    (void)arg;
    req->prepared = arena_alloc(&req->scratch, LARGE);
}

START_TEST(what_was_made_of_a_frame_counts_and_goes_with_it)
{
    struct fix f;
    struct net_budget *budget = net_budget_new(BUDGET);
    fix_init(&f, &(struct net_server_options){.budget = budget, .prepare = unfold}, NULL);
    f.park_produce = true;
    int fd = fix_connect(&f);
    struct buf out = {0};
    fix_put_produce(&out, 1, 1, 10);
    fix_send(&f, fd, buf_slice(&out));
    FIX_UNTIL(&f, f.parked_count == 1);
    ck_assert_int_ge(net_budget_used(budget), LARGE);
    net_request_drop_body(f.parked[0]);
    FIX_UNTIL(&f, net_budget_used(budget) == 0);
    fix_produce_reply(f.parked[0]);
    ck_assert_int_eq(fix_recv_id(&f, fd), 1);
    buf_fini(&out);
    os_close(fd);
    fix_fini(&f);
    net_budget_free(budget);
}
END_TEST

/* As tiny frames are admitted, the first bytes of all large ones are read, and fill their share. */
START_TEST(many_beginnings_do_not_lift_the_bound)
{
    enum { SMALL_BUDGET = 64 << 10, PEERS = 40, FRAME = 20 << 10 };
    struct fix f;
    struct net_budget *budget = net_budget_new(SMALL_BUDGET);
    fix_init(&f, &(struct net_server_options){.budget = budget}, NULL);
    f.park_produce = true;
    struct buf out = {0};
    int fds[PEERS];
    fix_put_produce(&out, 1, -1, FRAME);
    budget_charge(budget, SMALL_BUDGET);
    for (int i = 0; i < PEERS; i++) {
        fds[i] = fix_connect(&f);
        fix_send(&f, fds[i], buf_slice(&out));
    }
    FIX_UNTIL(&f, net_budget_used(budget) >= SMALL_BUDGET + PEERS * (FRAME_TINY_BYTES - 4));
    ask(&f);
    ck_assert_int_eq(f.parked_count, 0);
    ck_assert_int_ge(net_server_pool(f.server, net_now_ms(f.loop) + 60000).full_ms, 50000);
    f.park_produce = false;
    budget_release(budget, SMALL_BUDGET);
    for (int i = 0; i < PEERS; i++) {
        ck_assert_int_eq(fix_recv_id(&f, fds[i]), 1);
        os_close(fds[i]);
    }
    FIX_UNTIL(&f, net_budget_used(budget) == 0);
    ck_assert_int_eq(net_server_pool(f.server, net_now_ms(f.loop) + 60000).full_ms, 0);
    buf_fini(&out);
    fix_fini(&f);
    net_budget_free(budget);
}
END_TEST

/* Announced bytes take at most half of the budget. Within that half, a frame keeps its pages, and
 * is read to its end even if the budget fills meanwhile. */
START_TEST(buffers_are_charged_ahead_up_to_half)
{
    enum {
        PEERS = 12,
        CAP = 512 << 10,
        FRAME = CAP - 1000,
        SENT = 10000,
        AHEAD = BUDGET / 2 / CAP
    };
    struct fix f;
    struct net_budget *budget = net_budget_new(BUDGET);
    fix_init(&f, &(struct net_server_options){.budget = budget}, NULL);
    struct buf out = {0};
    int fds[PEERS];
    fix_put_produce(&out, 1, -1, FRAME);
    int64_t expected = 0;
    for (int i = 0; i < PEERS; i++) {
        fds[i] = fix_connect(&f);
        fix_send(&f, fds[i], slice_of(out.data, 100));
        FIX_UNTIL(&f, net_budget_used(budget) == expected + 100 - FRAME_SIZE_BYTES);
        fix_send(&f, fds[i], slice_of(out.data + 100, SENT - 100));
        expected += i < AHEAD ? CAP : SENT - FRAME_SIZE_BYTES;
        FIX_UNTIL(&f, net_budget_used(budget) == expected);
    }
    budget_charge(budget, BUDGET);
    for (int i = 0; i < PEERS; i++) {
        if (i == AHEAD) {
            budget_release(budget, BUDGET);
        }
        fix_send(&f, fds[i], slice_of(out.data + SENT, out.len - SENT));
        ck_assert_int_eq(fix_recv_id(&f, fds[i]), 1);
        os_close(fds[i]);
    }
    FIX_UNTIL(&f, net_budget_used(budget) == 0);
    buf_fini(&out);
    fix_fini(&f);
    net_budget_free(budget);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("budget");
    TCase *tc = tcase_create("budget");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, announcing_takes_no_room);
    tcase_add_test(tc, unfinished_frames_do_not_wait_for_one_another);
    tcase_add_loop_test(tc, bytes_that_wait_in_sockets_leave_room_for_small_frames, 0, 2);
    tcase_add_test(tc, silent_halves_starve_nobody);
    tcase_add_test(tc, ends_in_the_middle);
    tcase_add_test(tc, who_was_fed_in_vain_is_watched);
    tcase_add_test(tc, who_is_muted_inside_of_a_frame_costs_nobody);
    tcase_add_test(tc, what_was_read_before_a_client_was_muted_is_handled);
    tcase_add_test(tc, what_was_made_of_a_frame_counts_and_goes_with_it);
    tcase_add_test(tc, many_beginnings_do_not_lift_the_bound);
    tcase_add_test(tc, buffers_are_charged_ahead_up_to_half);
    suite_add_tcase(suite, tc);
    return fix_run(suite);
}
