/* Finds an operation's parts among the tokens of its line. */
#include "base/buf.h"
#include "jepsen/check/op.h"

static const char *const type_names[] = {"invoke", "ok", "fail", "info"};

const char *op_type_name(enum op_type type)
{
    return type_names[type];
}

static enum op_type type_of(const struct edn *edn, uint32_t at)
{
    const struct edn_token *token = &edn->tokens[at];
    if (token->kind == EDN_KEYWORD && token->name == NAME_INVOKE) {
        return OP_INVOKE;
    }
    if (token->kind == EDN_KEYWORD && token->name == NAME_OK) {
        return OP_OK;
    }
    if (token->kind == EDN_KEYWORD && token->name == NAME_FAIL) {
        return OP_FAIL;
    }
    if (token->kind == EDN_KEYWORD && token->name == NAME_INFO) {
        return OP_INFO;
    }
    edn_refuse(edn, at, ":type is :invoke, :ok, :fail or :info");
}

static int64_t process_of(const struct edn *edn, uint32_t at)
{
    const struct edn_token *token = &edn->tokens[at];
    if (token->kind == EDN_INT && token->number >= 0) {
        return token->number;
    }
    if (token->kind == EDN_KEYWORD) {
        return OP_NEMESIS; /* :nemesis and its like: none is a client */
    }
    edn_refuse(edn, at, ":process is a number or :nemesis");
}

static int64_t number_of(const struct edn *edn, uint32_t at, const char *what)
{
    const struct edn_token *token = &edn->tokens[at];
    if (token->kind == EDN_INT) {
        return token->number;
    }
    edn_refuse(edn, at, "%s is an integer", what);
}

static void take(const struct edn *edn, struct op *op, uint32_t key, uint32_t seen[NAME_VALUE + 1])
{
    uint32_t name = edn->tokens[key].name;
    uint32_t at = key + 1;
    if (name <= NAME_VALUE && seen[name]++ > 0) {
        edn_refuse(edn, key, "this key appears twice in its map");
    }
    switch (name) {
    case NAME_INDEX:
        op->index = edn->tokens[at].kind == EDN_NIL ? op->index : number_of(edn, at, ":index");
        break;
    case NAME_TIME:
        op->time = edn->tokens[at].kind == EDN_NIL ? 0 : number_of(edn, at, ":time");
        break;
    case NAME_TYPE:
        op->type = type_of(edn, at);
        break;
    case NAME_PROCESS:
        op->process = process_of(edn, at);
        break;
    case NAME_F:
        if (edn->tokens[at].kind != EDN_KEYWORD) {
            edn_refuse(edn, at, ":f is a keyword");
        }
        op->f = edn->tokens[at].name;
        break;
    case NAME_VALUE:
        op->value = edn->tokens[at].kind == EDN_NIL ? 0 : at;
        break;
    case NAME_REBALANCE_LOG:
        op->rebalance = edn->tokens[at].kind == EDN_NIL ? 0 : at;
        break;
    case NAME_START_OFFSETS:
        if (edn->tokens[at].kind != EDN_MAP) {
            edn_refuse(edn, at, ":start-offsets is a map");
        }
        op->starts = at;
        break;
    case NAME_SEEK_TO_BEGINNING:
        op->rewinds = edn->tokens[at].kind == EDN_BOOL && edn->tokens[at].number != 0;
        break;
    default:
        break;
    }
}

bool op_next(struct edn *edn, struct op *op)
{
    int64_t index = op->index + 1;
    if (!edn_next(edn)) {
        return false;
    }
    if (edn->tokens[0].kind != EDN_MAP) {
        edn_refuse(edn, 0, "this is not an operation: a map with :process, :type and :f");
    }
    *op = (struct op){.index = index, .keys = edn->tokens[0].in.count / 2};
    uint32_t seen[NAME_VALUE + 1] = {0};
    for (uint32_t at = 1; at < edn->token_count; at = edn_after(edn, at + 1)) {
        if (edn->tokens[at].kind == EDN_KEYWORD) {
            take(edn, op, at, seen);
        } else if (edn->tokens[at].kind >= EDN_VECTOR) {
            edn_refuse(edn, at, "the keys of an operation are keywords");
        }
    }
    if (seen[NAME_TYPE] == 0 || seen[NAME_PROCESS] == 0 || seen[NAME_F] == 0) {
        edn_refuse(edn, 0, "this operation lacks :process, :type or :f");
    }
    return true;
}

/* Below all integers that histories have: kind and name of a scalar. */
#define SCALARS (INT64_MIN / 2)

int64_t op_nil(void)
{
    return SCALARS - ((int64_t)EDN_NIL << 32 | NAME_NONE);
}

int64_t op_scalar(const struct edn *edn, uint32_t at)
{
    const struct edn_token *token = &edn->tokens[at];
    if (token->kind == EDN_INT && token->number > SCALARS) {
        return token->number;
    }
    if (token->kind == EDN_INT || token->kind == EDN_BOOL || token->kind >= EDN_VECTOR) {
        edn_refuse(edn, at, "keys and values are integers, keywords, strings or nil");
    }
    uint32_t name = token->kind == EDN_NIL ? NAME_NONE : token->name;
    return SCALARS - ((int64_t)token->kind << 32 | name);
}

void op_put_scalar(struct buf *out, const struct names *names, int64_t scalar)
{
    if (scalar > SCALARS) {
        buf_printf(out, "%" PRId64, scalar);
        return;
    }
    uint64_t what = (uint64_t)(SCALARS - scalar);
    struct slice text = names_text(names, (uint32_t)what);
    switch (what >> 32) {
    case EDN_NIL:
        buf_put_str(out, "nil");
        break;
    case EDN_KEYWORD:
        buf_printf(out, ":%.*s", SLICE_ARG(text));
        break;
    case EDN_STRING:
        buf_printf(out, "\"%.*s\"", SLICE_ARG(text));
        break;
    default:
        buf_put_slice(out, text);
        break;
    }
}
