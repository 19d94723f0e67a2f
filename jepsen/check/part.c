/* Takes sends and polls apart. */
#include "jepsen/check/op.h"
#include "jepsen/check/part.h"

struct part part_first(const struct edn *edn, uint32_t value)
{
    if (value == 0) {
        return (struct part){0};
    }
    if (edn->tokens[value].kind != EDN_VECTOR) {
        edn_refuse(edn, value, "the value of a send, poll or txn is [[:send …] [:poll …] …]");
    }
    return (struct part){.next_mop = value + 1, .mops_end = edn->tokens[value].in.end};
}

/* [offset value]: the offset is nil or a number. */
static void take_pair(const struct edn *edn, struct part *part, uint32_t at)
{
    const struct edn_token *pair = &edn->tokens[at];
    if (pair->kind != EDN_VECTOR || pair->in.count != 2) {
        edn_refuse(edn, at, "this is not a pair of offset and value");
    }
    const struct edn_token *offset = &edn->tokens[at + 1];
    if (offset->kind != EDN_NIL && (offset->kind != EDN_INT || offset->number < 0)) {
        edn_refuse(edn, at + 1, "an offset is a number from 0, or nil");
    }
    part->offset = offset->kind == EDN_NIL ? PART_NO_OFFSET : offset->number;
    part->token = at + 2;
    part->value = op_scalar(edn, at + 2);
}

static void take_send(const struct edn *edn, struct part *part, uint32_t at)
{
    if (edn->tokens[at].in.count != 3) {
        edn_refuse(edn, at, "a send is [:send key value] or [:send key [offset value]]");
    }
    part->is_send = true;
    part->key = op_scalar(edn, at + 2);
    if (edn->tokens[at + 3].kind == EDN_VECTOR) {
        take_pair(edn, part, at + 3);
    } else {
        part->offset = PART_NO_OFFSET;
        part->token = at + 3;
        part->value = op_scalar(edn, at + 3);
    }
}

static void begin_poll(const struct edn *edn, struct part *part, uint32_t at)
{
    if (edn->tokens[at].in.count < 2 || edn->tokens[at + 2].kind == EDN_NIL) {
        return;
    }
    if (edn->tokens[at + 2].kind != EDN_MAP) {
        edn_refuse(edn, at + 2, "a poll is [:poll {key [[offset value] …]}]");
    }
    part->is_send = false;
    part->next_key = at + 3;
    part->keys_end = edn->tokens[at + 2].in.end;
}

static void begin_key(const struct edn *edn, struct part *part)
{
    part->key = op_scalar(edn, part->next_key);
    uint32_t pairs = part->next_key + 1;
    if (edn->tokens[pairs].kind != EDN_VECTOR) {
        edn_refuse(edn, pairs, "what was polled of a key is [[offset value] …]");
    }
    part->next_pair = pairs + 1;
    part->pairs_end = edn->tokens[pairs].in.end;
    part->next_key = part->pairs_end;
}

bool part_next(const struct edn *edn, struct part *part)
{
    for (;;) {
        if (part->next_pair < part->pairs_end) {
            take_pair(edn, part, part->next_pair);
            part->next_pair += 3;
            return true;
        }
        if (part->next_key < part->keys_end) {
            begin_key(edn, part);
            continue;
        }
        if (part->next_mop >= part->mops_end) {
            return false;
        }
        uint32_t at = part->next_mop;
        part->next_mop = edn_after(edn, at);
        const struct edn_token *f = &edn->tokens[at + 1];
        bool is_list = edn->tokens[at].kind == EDN_VECTOR && edn->tokens[at].in.count > 0;
        if (is_list && f->kind == EDN_KEYWORD && f->name == NAME_SEND) {
            take_send(edn, part, at);
            return true;
        }
        if (!is_list || f->kind != EDN_KEYWORD || f->name != NAME_POLL) {
            edn_refuse(edn, at, "this is neither [:send …] nor [:poll …]");
        }
        begin_poll(edn, part, at);
    }
}
