/* Makes and checks the bytes of records. */
#include "jepsen/client/payload.h"

#include <inttypes.h>

#include "base/prng.h"

enum { DIGITS_MAX = 18, SMALL_BYTES_MAX = 200 };

void payload_put(struct buf *out, const struct options *options, int64_t value)
{
    size_t start = out->len;
    buf_printf(out, "%" PRId64, value);
    if (options->record_bytes == 0) {
        return;
    }
    struct prng random;
    prng_init(&random, (uint64_t)value);
    bool large = prng_chance(&random, 1, (uint64_t)options->large_one_in);
    int64_t bytes_max =
        large ? options->record_bytes : min_i64(options->record_bytes, SMALL_BYTES_MAX);
    size_t end = max_size(out->len, start + (size_t)prng_range(&random, 1, bytes_max));
    while (out->len < end) {
        /* Eight of the letters from @ to O: a codec halves them. */
        uint64_t letters = (prng_next(&random) & 0x0f0f0f0f0f0f0f0f) | 0x4040404040404040;
        buf_put(out, &letters, min_size(sizeof letters, end - out->len));
    }
}

int64_t payload_value(const struct options *options, struct slice payload)
{
    int64_t value = 0;
    for (size_t i = 0; i < min_size(payload.len, DIGITS_MAX); i++) {
        if (payload.data[i] < '0' || payload.data[i] > '9') {
            break;
        }
        value = value * 10 + (payload.data[i] - '0');
    }
    struct buf expected = {0};
    payload_put(&expected, options, value);
    bool same = slice_eq(buf_slice(&expected), payload);
    buf_fini(&expected);
    return same ? value : -1;
}
