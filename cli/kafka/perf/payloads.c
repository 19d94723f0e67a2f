/* See payloads.h. */
#include "cli/kafka/perf/payloads.h"

#include <stdio.h>
#include <unistd.h>

#include "base/grow.h"
#include "base/text.h"
#include "store/fs/cause.h"

static void read_keys(struct payloads *payloads, struct cli *cli)
{
    const char *usage = cli->verb->more;
    const char *kind =
        cli_has(cli, "key-distribution") ? cli_text(cli, "key-distribution") : "none";
    bool has_keys = strcmp(kind, "none") != 0;
    bool has_range = cli_has(cli, "record-key-range");
    payloads->key_range = tool_int(cli, "record-key-range", 0);
    payloads->has_random_keys = strcmp(kind, "random") == 0;
    cli_require(cli, tool_lists("none,range,random", slice_str(kind)),
                "%sargument --key-distribution: invalid choice: '%s' (choose from "
                "{none,range,random})",
                usage, kind);
    cli_require(cli, !has_range || payloads->key_range > 0,
                "%s--record-key-range should be greater than zero.", usage);
    cli_require(cli, !has_keys || has_range,
                "%s--record-key-range is required when --key-distribution is 'range' or 'random'.",
                usage);
    cli_require(cli, has_keys || !has_range,
                "%s--key-distribution must be 'range' or 'random' when --record-key-range is "
                "specified.",
                usage);
}

static void read_file(struct payloads *payloads, struct cli *cli, const char *path)
{
    const char *given = cli_text(cli, "payload-delimiter");
    struct slice delimiter = slice_str(given == NULL || strcmp(given, "\\n") == 0 ? "\n" : given);
    cli_require(cli, delimiter.len > 0, "%s--payload-delimiter is empty.", cli->verb->more);
    char here[4096];
    bool is_relative = path[0] != '/' && getcwd(here, sizeof here) != NULL;
    printf("Reading payloads from: %s%s%s\n", is_relative ? here : "", is_relative ? "/" : "",
           path);
    struct slice rest;
    enum err e = cli_read_file(cli, path, &rest);
    if (e != ERR_NONE || rest.len == 0) {
        cli_fail(cli, "%s",
                 e == ERR_NONE || e == ERR_NOT_FOUND ? "File does not exist or empty file provided."
                                                     : store_cause(e));
    }
    while (rest.len > 0) {
        payloads->of_file = GROW(&cli->arena, payloads->of_file, payloads->file_count);
        (void)text_split_at(rest, delimiter, &payloads->of_file[payloads->file_count++], &rest);
    }
    printf("Number of records read: %zu\n", payloads->file_count);
}

void payloads_init(struct payloads *payloads, struct cli *cli)
{
    int32_t size = tool_int(cli, "record-size", 0);
    cli_require(cli, !cli_has(cli, "record-size") || size > 0,
                "%s--record-size should be greater than zero.", cli->verb->more);
    cli_require(cli, size <= PAYLOADS_BYTES_MAX, "%s--record-size is more than 1 GiB.",
                cli->verb->more);
    *payloads = (struct payloads){.letter_count = (size_t)size};
    payloads->letters = arena_alloc(&cli->arena, (size_t)size + sizeof(uint64_t));
    prng_init(&payloads->prng, (uint64_t)tool_long(cli, "random-seed", 0));
    read_keys(payloads, cli);
    if (cli_has(cli, "payload-file")) {
        read_file(payloads, cli, cli_text(cli, "payload-file"));
    }
}

/* New capital letters for each record, so that codecs compress them as they do Kafka's. */
static struct slice random_letters(struct payloads *payloads)
{
    for (size_t at = 0; at < payloads->letter_count; at += sizeof(uint64_t)) {
        uint64_t bits = prng_next(&payloads->prng);
        for (size_t i = 0; i < sizeof bits; i++) {
            payloads->letters[at + i] = (uint8_t)('A' + ((bits >> 8 * i & 0xff) * 26 >> 8));
        }
    }
    return slice_of(payloads->letters, payloads->letter_count);
}

struct wire_record payloads_next(struct payloads *payloads, int64_t index)
{
    struct wire_record record = {.timestamp = -1, .key = SLICE_NULL};
    if (payloads->file_count > 0) {
        record.value = payloads->of_file[prng_below(&payloads->prng, payloads->file_count)];
    } else if (payloads->letter_count > 0) {
        record.value = random_letters(payloads);
    } else {
        snprintf(payloads->counter, sizeof payloads->counter, "%" PRId64, index);
        record.value = slice_str(payloads->counter);
    }
    if (payloads->key_range > 0) {
        int64_t key = payloads->has_random_keys
                          ? (int64_t)prng_below(&payloads->prng, (uint64_t)payloads->key_range)
                          : index % payloads->key_range;
        snprintf(payloads->key, sizeof payloads->key, "%" PRId64, key);
        record.key = slice_str(payloads->key);
    }
    return record;
}
