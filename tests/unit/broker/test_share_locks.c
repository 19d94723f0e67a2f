/* Which records of a share partition free their locks before their outcome is stored. */
#include "broker/share/window.h"

#include "tests/unit/unit.h"

enum { RECORDS = 100, END = 20000, OWNER = 1 };

/* Fetches the next batch, and acknowledges it. False: it was not delivered. */
static bool consume(struct share_window *w, int8_t type)
{
    struct share_batch batch = {w->end, w->end + RECORDS - 1, 1000, false};
    struct share_demand demand = {.owner = OWNER,
                                  .end_offset = END,
                                  .records_max = RECORDS,
                                  .range_records = RECORDS,
                                  .bytes_max = 1000};
    struct buf ranges = {0};
    struct share_acquired got = {.ranges = &ranges};
    share_window_acquire(w, &demand, &batch, 1, &got);
    buf_fini(&ranges);
    struct share_ack ack = {batch.first, batch.last, &type, 1};
    struct share_acked acked;
    return got.records > 0 &&
           share_window_acknowledge(w, &(struct share_acks){OWNER, 0, &ack, 1, false}, &acked) ==
               ERR_NONE;
}

static const struct {
    int32_t locks_max;
    int8_t type;
    int64_t delivered;
} rows[] = {
    {100, SHARE_ACK_ACCEPT, 400},    {2000, SHARE_ACK_ACCEPT, 8000},
    {4000, SHARE_ACK_ACCEPT, 10000}, {10000, SHARE_ACK_ACCEPT, 10000},
    {100, SHARE_ACK_RELEASE, 100},   {100, SHARE_ACK_REJECT, 100},
    {100, SHARE_ACK_GAP, 100},
};

START_TEST(only_accepted_records_free_locks_and_a_failed_write_locks_them_again)
{
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct share_window w = {
            .rules = {.lock_ms = 1000, .delivery_limit = 5, .locks_max = rows[i].locks_max}};
        share_window_load(&w, &(struct share_state){0}, true, 0);
        while (consume(&w, rows[i].type)) {
        }
        ck_assert_int_eq(w.end, rows[i].delivered);
        struct buf ranges = {0};
        share_window_write_begin(&w, &ranges, &(struct share_state){0});
        share_window_write_end(&w, false, 0);
        ck_assert_int_eq(share_window_census(&w, END, 0).acquired, rows[i].delivered);
        ck_assert(!consume(&w, rows[i].type));
        buf_fini(&ranges);
        share_window_fini(&w);
    }
}
END_TEST

UNIT_MAIN("share locks", only_accepted_records_free_locks_and_a_failed_write_locks_them_again)
