/* The time that the active controller offers to each node. */
#include "controller/liveness/clocks.h"
#include "tests/unit/unit.h"

/* Clocks are in hours from the controller's, or one of these. */
enum { ABSENT = 1000, SILENT, FENCED, OLDER, NONE, PENDING };
enum { HOUR_MS = 3600 * 1000, BROKERS = 3, SEPARATE = 3001, COMBINED = 1 };

static const struct {
    int32_t controller_id;
    int clocks[BROKERS];
    int for_broker_1;
    int earliest;
} cases[] = {
    {SEPARATE, {200, 0, 0}, 0, 0},           {SEPARATE, {-200, -200, -200}, -200, -200},
    {SEPARATE, {200, 200, 200}, 200, 0},     {SEPARATE, {200, ABSENT, ABSENT}, 0, 0},
    {SEPARATE, {200, OLDER, FENCED}, 0, 0},  {SEPARATE, {0, SILENT, 0}, PENDING, PENDING},
    {COMBINED, {0, -200, -200}, -200, -200}, {COMBINED, {0, -200, 0}, 0, 0},
    {COMBINED, {0, 200, 0}, 0, 0},           {COMBINED, {0, FENCED, FENCED}, PENDING, PENDING},
    {COMBINED, {0, OLDER, FENCED}, NONE, 0}, {COMBINED, {0, ABSENT, ABSENT}, NONE, 0},
};

static struct metadata_image *image_of(const int *clocks)
{
    struct metadata_image *empty = metadata_image_new(slice_str("cluster"));
    struct metadata_delta *delta = metadata_delta_begin(empty);
    for (int i = 0; i < BROKERS && clocks[i] != ABSENT; i++) {
        struct metadata_record record = {
            METADATA_RECORD_REGISTER_BROKER,
            .register_broker = {.broker_id = i + 1, .fenced = clocks[i] == FENCED}};
        ck_assert_int_eq(metadata_delta_replay(delta, i, &record), ERR_NONE);
    }
    struct metadata_image *image = metadata_delta_finish(delta);
    metadata_image_unref(empty);
    return image;
}

static int64_t in_hours(int64_t time_ms, int64_t from_ms)
{
    if (!wire_is_time(time_ms)) {
        return time_ms == WIRE_TIME_NONE ? NONE : PENDING;
    }
    return (time_ms - from_ms + (time_ms < from_ms ? -HOUR_MS : HOUR_MS) / 2) / HOUR_MS;
}

START_TEST(a_node_gets_the_median_of_the_others)
{
    struct net_loop *loop = net_loop_new(NULL);
    int64_t now_ms = net_wall_ms(loop);
    for (size_t c = 0; c < ARRAY_LEN(cases); c++) {
        const int *hours = cases[c].clocks;
        struct metadata_image *image = image_of(hours);
        struct controller_clocks clocks = {
            .loop = loop, .node_id = cases[c].controller_id, .session_timeout_ms = HOUR_MS};
        for (int i = 0; i < BROKERS; i++) {
            if (hours[i] == OLDER) {
                controller_clocks_note(&clocks, i + 1, WIRE_TIME_NONE);
            } else if (hours[i] < ABSENT) {
                controller_clocks_note(&clocks, i + 1, now_ms + (int64_t)hours[i] * HOUR_MS);
            }
        }
        int64_t offered_ms =
            controller_clocks_time_for(&clocks, image, 1, now_ms + (int64_t)hours[0] * HOUR_MS)
                .median_ms;
        int64_t earliest_ms = controller_clocks_expiry_now_ms(&clocks, image, HOUR_MS);
        ck_assert_msg(in_hours(offered_ms, now_ms) == cases[c].for_broker_1, "case %zu", c);
        ck_assert_msg(in_hours(earliest_ms, now_ms) == cases[c].earliest, "case %zu", c);
        clocks.steady_since_ms -= HOUR_MS;
        ck_assert_int_eq(in_hours(controller_clocks_expiry_now_ms(&clocks, image, HOUR_MS), now_ms),
                         0);
        clocks.own_offset_ms -= HOUR_MS; /* as after a jump */
        ck_assert_int_eq(in_hours(controller_clocks_expiry_now_ms(&clocks, image, HOUR_MS), now_ms),
                         cases[c].earliest);
        controller_clocks_clear(&clocks);
        metadata_image_unref(image);
    }
    net_loop_free(loop);
}
END_TEST

UNIT_MAIN("clocks", a_node_gets_the_median_of_the_others)
