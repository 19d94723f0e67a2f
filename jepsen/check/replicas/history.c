/* Replicas have the records that clients saw at their offsets (G-OFFSET). */
#include "jepsen/check/array.h"
#include "jepsen/check/numbers.h"
#include "jepsen/check/op.h"
#include "jepsen/check/part.h"
#include "jepsen/check/replicas/replica.h"
#include "jepsen/check/replicas/replicas.h"
#include "jepsen/key/key.h"

enum { DIGITS_MAX = 18, NO_VALUE = -1 };

/* A record that was acknowledged or read. */
struct known {
    int64_t value;
    int64_t line;
};

struct comparison {
    struct report *report;
    bool has_gaps;
    struct known *known;
    uint32_t known_count;
    struct numbers by_place; /* by offset * KEYS_MAX + key */
    int64_t compared;
};

static void read_history(struct comparison *c, const char *path)
{
    struct edn edn;
    struct op op = OP_BEFORE_FIRST;
    edn_open(&edn, path);
    while (op_next(&edn, &op)) {
        bool has_parts = op.f == NAME_SEND || op.f == NAME_POLL || op.f == NAME_TXN;
        struct part part = part_first(&edn, has_parts ? op.value : 0);
        while (part_next(&edn, &part)) {
            if (part.offset == PART_NO_OFFSET || (part.is_send && op.type != OP_OK)) {
                continue;
            }
            int64_t place = part.offset * KEYS_MAX + part.key;
            if (numbers_get(&c->by_place, place) == NUMBERS_NONE) {
                c->known = array_room(c->known, c->known_count, sizeof *c->known);
                c->known[c->known_count] = (struct known){part.value, op.index};
                numbers_put(&c->by_place, place, c->known_count++);
            }
        }
    }
    edn_close(&edn);
}

/* The digits that its payload begins with, or the header of a tombstone (client/payload.h). */
static int64_t value_of(const struct wire_record *record)
{
    struct slice payload = record->value;
    if (slice_is_null(payload) && record->header_count > 0) {
        struct reader headers = reader_of(record->headers);
        payload = wire_record_header_next(&headers).value;
    }
    int64_t value = NO_VALUE;
    for (size_t i = 0; i < min_size(payload.len, DIGITS_MAX); i++) {
        if (payload.data[i] < '0' || payload.data[i] > '9') {
            break;
        }
        value = max_i64(value, 0) * 10 + (payload.data[i] - '0');
    }
    return value;
}

static void compare_value(struct comparison *c, const struct replica *replica, int64_t offset,
                          int64_t value)
{
    uint32_t at = numbers_get(&c->by_place, offset * KEYS_MAX + replica->key);
    if (at >= c->known_count || offset >= replica->high_watermark) {
        return;
    }
    c->compared++;
    if (c->known[at].value == value) {
        return;
    }
    struct finding *finding = report_find(
        c->report, "wrong-record", "a replica lacks what was acknowledged or read at an offset");
    if (finding != NULL) {
        buf_put_str(&finding->key, replica->name);
        buf_printf(&finding->text, "%s: offset %" PRId64 " does not hold %" PRId64, replica->dir,
                   offset, c->known[at].value);
        finding_add_op(finding, c->known[at].line);
    }
}

/* The replica has nothing at these offsets. */
static void compare_gap(struct comparison *c, const struct replica *replica, int64_t from,
                        int64_t to)
{
    int64_t end = c->has_gaps ? from : min_i64(to, replica->high_watermark);
    for (int64_t offset = from; offset < end; offset++) {
        compare_value(c, replica, offset, NO_VALUE);
    }
}

static void compare_replica(struct comparison *c, const struct replica *replica)
{
    struct replica_log log;
    struct arena arena = {0};
    replica_log_open(&log, replica->dir);
    int64_t next = replica_log_start(&log);
    while (replica_log_next(&log)) {
        struct wire_records records;
        struct wire_record record;
        bool is_control = wire_batch_has(&log.batch, WIRE_BATCH_CONTROL);
        bool got =
            wire_batch_check_crc(&log.batch) == ERR_NONE &&
            wire_records_open(&records, &log.batch, REPLICA_BATCH_BYTES_MAX, &arena) == ERR_NONE;
        while (got && wire_record_next(&records, &record, &got) == ERR_NONE && got) {
            compare_gap(c, replica, next, record.offset);
            compare_value(c, replica, record.offset, is_control ? NO_VALUE : value_of(&record));
            next = record.offset + 1;
        }
        arena_reset(&arena);
    }
    compare_gap(c, replica, next, INT64_MAX);
    replica_log_close(&log);
    arena_fini(&arena);
}

int64_t replicas_compare_history(struct report *report, const char *path,
                                 const struct replica *replicas, uint32_t count, bool has_gaps)
{
    struct comparison c = {.report = report, .has_gaps = has_gaps};
    read_history(&c, path);
    for (uint32_t i = 0; i < count; i++) {
        if (replicas[i].key >= 0) {
            compare_replica(&c, &replicas[i]);
        }
    }
    mem_free(c.known);
    numbers_fini(&c.by_place);
    return c.compared;
}
