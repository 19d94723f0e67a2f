/* Appends of a leader, for scripts/bench/idempotence.py, which counts their instructions.
 *
 *     build/opt/tests/idempotence [PRODUCER_ID]     without an id: not idempotent
 *
 * The disk is memory. */
#include <stdlib.h>

#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

enum { BATCHES = 2000, RECORDS = 100, SIZE = 100 };

static int64_t producer_id = -1;

/* scripts/bench/idempotence.py counts the instructions of this function. */
static __attribute__((noipa)) enum err counted_append(struct replica *r,
                                                      struct replica_append *append)
{
    return append_and_wait(r, append);
}

static void append(struct replica_fixture *f, int32_t number)
{
    static const uint8_t value[SIZE];
    struct buf bytes = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    if (producer_id >= 0) {
        options.producer_id = producer_id;
        options.producer_epoch = 0;
        options.base_sequence = number * RECORDS;
    }
    wire_builder_init(&builder, &options, &bytes);
    for (int i = 0; i < RECORDS; i++) {
        struct wire_record record = {.timestamp = net_wall_ms(f->broker.loop),
                                     .value = slice_of(value, sizeof value)};
        wire_builder_add(&builder, &record);
    }
    struct replica_append append = {
        .batches = wire_builder_finish(&builder), .acks = 1, .kind = REPLICA_APPEND_CLIENT};
    ck_assert_int_eq(counted_append(f->r, &append), ERR_NONE);
    buf_fini(&bytes);
}

START_TEST(append_all)
{
    struct replica_fixture f;
    fixture_start(&f, FIXTURE_ME, "replica.lag.time.max.ms=3600000");
    for (int32_t i = 0; i < BATCHES; i++) {
        append(&f, i);
    }
    fixture_stop(&f);
}
END_TEST

/* The broker comes from a fixture of unit tests, so this is one for Check. */
int main(int argc, char **argv)
{
    producer_id = argc > 1 ? strtoll(argv[1], NULL, 10) : producer_id;
    return unit_run_alone("idempotence", append_all);
}
