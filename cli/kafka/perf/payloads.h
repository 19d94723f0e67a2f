/* The keys and values of kafka-producer-perf-test, as its options ask for them. */
#ifndef CLI_KAFKA_PERF_PAYLOADS_H
#define CLI_KAFKA_PERF_PAYLOADS_H

#include "base/prng.h"
#include "cli/kafka/tool.h"
#include "proto/kafka/batch.h"

enum { PAYLOADS_BYTES_MAX = 1 << 30 }; /* of one value; no batch can be much larger */

struct payloads {
    struct prng prng;
    int32_t key_range; /* 0: no keys */
    bool has_random_keys;
    struct slice *of_file;
    size_t file_count;
    uint8_t *letters; /* of --record-size */
    size_t letter_count;
    char key[24];
    char counter[24];
};

/* Reads the options and the file, or the command ends. */
void payloads_init(struct payloads *payloads, struct cli *cli);

/* The record is valid until the next call. */
struct wire_record payloads_next(struct payloads *payloads, int64_t index);

#endif
