/* What it costs a broker to look at the records that producers send, beside the CRC.
 *
 * For batches of 1 MB of text, in microseconds of CPU time, medians: the CRC of the batch as it
 * comes, decompressing it, and the pass over its records. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/mem.h"
#include "base/prng.h"
#include "proto/kafka/batch.h"

enum { RUNS = 101, BATCH_BYTES = 1000000, UNFOLDED_MAX = 4 * BATCH_BYTES, WORDS = 500 };

struct times {
    double crc[RUNS];
    double unfold[RUNS];
    double scan[RUNS];
};

static double now_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

/* Words of a small vocabulary: compresses as JSON and log lines do. */
static void fill(struct prng *prng, uint8_t *text, size_t len)
{
    for (size_t at = 0; at < len; at++) {
        uint64_t word = prng_below(prng, WORDS);
        for (int i = 0; i < 7 && at < len; i++, at++) {
            text[at] = (uint8_t)('a' + (word * 31 + (uint64_t)i * word * 7) % 26);
        }
        text[at < len ? at : len - 1] = ' ';
    }
}

static struct slice make_batch(enum wire_compression codec, size_t size, struct buf *out)
{
    struct prng prng;
    prng_init(&prng, 1);
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS, .compression = codec};
    wire_builder_init(&builder, &options, out);
    uint8_t *text = mem_alloc(size);
    for (size_t made = 0; made < BATCH_BYTES; made += size) {
        fill(&prng, text, size);
        struct wire_record record = {.timestamp = 1700000000000 + (int64_t)(made / 1000),
                                     .key = slice_of(text, 8),
                                     .value = slice_of(text, size)};
        wire_builder_add(&builder, &record);
    }
    mem_free(text);
    return wire_builder_finish(&builder);
}

static int compare(const void *a, const void *b)
{
    double x = *(const double *)a;
    double y = *(const double *)b;
    return (x > y) - (x < y);
}

static double median(double *values)
{
    qsort(values, RUNS, sizeof values[0], compare);
    return values[RUNS / 2];
}

static enum err run(const struct wire_batch *batch, double *crc, double *unfold, double *scan)
{
    struct buf plain = {0};
    struct wire_scan found;
    double start = now_us();
    TRY(wire_batch_check_crc(batch));
    double checked = now_us();
    TRY(wire_decompress(wire_batch_compression(batch), wire_batch_payload(batch), UNFOLDED_MAX,
                        &plain));
    double unfolded = now_us();
    enum err e = wire_records_scan(batch, buf_slice(&plain), &found);
    *scan = now_us() - unfolded;
    *unfold = unfolded - checked;
    *crc = checked - start;
    buf_fini(&plain);
    return e;
}

int main(void)
{
    static const size_t sizes[] = {100, 1000, 10000};
    static struct times t;
    printf("codec   record  batch bytes     CRC  decompress  records\n");
    for (int codec = WIRE_COMPRESSION_NONE; codec <= WIRE_COMPRESSION_ZSTD; codec++) {
        for (size_t s = 0; s < ARRAY_LEN(sizes); s++) {
            struct buf out = {0};
            struct wire_batch batch;
            enum err e =
                wire_batch_parse(make_batch((enum wire_compression)codec, sizes[s], &out), &batch);
            for (int i = 0; i < RUNS && e == ERR_NONE; i++) {
                e = run(&batch, &t.crc[i], &t.unfold[i], &t.scan[i]);
            }
            ASSERT(e == ERR_NONE);
            printf("%-6s  %6zu  %11zu  %6.0f  %10.0f  %7.0f\n",
                   wire_compression_name((enum wire_compression)codec), sizes[s], batch.bytes.len,
                   median(t.crc), codec == 0 ? 0 : median(t.unfold), median(t.scan));
            buf_fini(&out);
        }
    }
    return 0;
}
