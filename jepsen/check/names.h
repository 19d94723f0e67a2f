/* Words of a history as small numbers: keywords and other text, each once.
 *
 * `struct names names; names_init(&names); … names_fini(&names);` Those that the checkers know have
 * the numbers of `enum name` in every table. */
#ifndef JEPSEN_CHECK_NAMES_H
#define JEPSEN_CHECK_NAMES_H

#include "base/slice.h"

/* X(constant, text) */
#define NAMES_KNOWN(X) \
    X(NONE, "") \
    X(INDEX, "index") \
    X(TIME, "time") \
    X(TYPE, "type") \
    X(PROCESS, "process") \
    X(F, "f") \
    X(VALUE, "value") \
    X(ERROR, "error") \
    X(REBALANCE_LOG, "rebalance-log") \
    X(KEYS, "keys") \
    X(INVOKE, "invoke") \
    X(OK, "ok") \
    X(FAIL, "fail") \
    X(INFO, "info") \
    X(SEND, "send") \
    X(POLL, "poll") \
    X(TXN, "txn") \
    X(ASSIGN, "assign") \
    X(SUBSCRIBE, "subscribe") \
    X(READ, "read") \
    X(WRITE, "write") \
    X(NEMESIS, "nemesis") \
    X(CAS, "cas") \
    X(PROTOCOL_2, "protocol-2?") \
    X(START_OFFSETS, "start-offsets") \
    X(SEEK_TO_BEGINNING, "seek-to-beginning?")

enum name {
#define NAMES_ENUM(name, text) NAME_##name,
    NAMES_KNOWN(NAMES_ENUM)
#undef NAMES_ENUM
};

struct names {
    struct name_text {
        uint32_t at; /* in `text` */
        uint32_t len;
    } * known;
    uint32_t count;
    struct name_slot {
        uint64_t head; /* the first eight bytes: most words have no more */
        uint32_t len;
        uint32_t number; /* and 1; 0: the slot is free */
    } * slots;
    uint32_t slot_count;
    char *text;
    size_t text_len;
    size_t text_cap;
};

void names_init(struct names *names);
void names_fini(struct names *names);

/* The number of a word; a new one gets the next number. At least 8 bytes behind the word can be
 * read. */
uint32_t names_number(struct names *names, const char *word, size_t len);

/* Valid until the next new word. */
struct slice names_text(const struct names *names, uint32_t number);

#endif
