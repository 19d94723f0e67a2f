/* One line of a history: an operation begins, or it ends.
 *
 * Jepsen's form: {:index 3 :time 12 :process 0 :type :ok :f :send :value [[:send 5 [272 140]]]}, as
 * a plain map or as #jepsen.history.Op{…}, with any other keys. */
#ifndef JEPSEN_CHECK_OP_H
#define JEPSEN_CHECK_OP_H

#include "jepsen/check/edn.h"

enum op_type {
    OP_INVOKE,
    OP_OK,
    OP_FAIL, /* it did not happen */
    OP_INFO, /* nobody knows, or it is the nemesis */
};

#define OP_NEMESIS (-1)

struct op {
    int64_t index; /* the one before and 1, if it does not say one */
    int64_t time;  /* ns from the start; 0: unknown */
    int64_t process;
    enum op_type type;
    uint32_t f;         /* a name */
    uint32_t value;     /* tokens; 0: it has none */
    uint32_t rebalance; /* :rebalance-log */
    uint32_t starts;    /* :start-offsets {key offset …}, of the keys that are newly assigned */
    bool rewinds;       /* :seek-to-beginning? true */
    uint32_t keys;      /* how many keys the map has */
};

/* `struct op op = OP_BEFORE_FIRST; while (op_next(&edn, &op)) …` What is no operation ends the
 * program. */
#define OP_BEFORE_FIRST ((struct op){.index = -1})
bool op_next(struct edn *edn, struct op *op);

const char *op_type_name(enum op_type type);

/* Keys and values: an integer stands for itself, other scalars for a number below
 * -(2^62), by which op_put_scalar() writes them again. */
int64_t op_scalar(const struct edn *edn, uint32_t token);
int64_t op_nil(void);

struct buf;
void op_put_scalar(struct buf *out, const struct names *names, int64_t scalar);

#endif
