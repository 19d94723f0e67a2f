/* jepsen-check merge: histories that were written side by side become one, in the order of time. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "jepsen/check/array.h"
#include "jepsen/check/check.h"
#include "jepsen/check/op.h"

/* One file, of which the next operation is read. */
struct source {
    struct edn edn;
    struct op op;
    bool has_op;
};

static void advance(struct source *source)
{
    int64_t last = source->op.time;
    source->has_op = op_next(&source->edn, &source->op);
    if (source->has_op && source->op.time < last) {
        edn_refuse(&source->edn, 0, ":time goes back: each file must be in its order");
    }
}

/* Whether the next operation of `a` comes first. At the same time those that begin do: then nothing
 * is taken to have ended before what began with it. */
static bool is_earlier(const struct source *a, const struct source *b)
{
    if (a->op.time != b->op.time) {
        return a->op.time < b->op.time;
    }
    return a->op.type == OP_INVOKE && b->op.type != OP_INVOKE;
}

static struct source *earliest(struct source *sources, uint32_t count)
{
    struct source *first = NULL;
    for (uint32_t i = 0; i < count; i++) {
        if (sources[i].has_op && (first == NULL || is_earlier(&sources[i], first))) {
            first = &sources[i];
        }
    }
    return first;
}

/* The map with another :index, which comes first. */
static void write_op(const struct source *source, int64_t index, FILE *out)
{
    const struct edn *edn = &source->edn;
    const char *text = edn->data + edn->form;
    size_t len = (size_t)(edn->at - text);
    if (memchr(text, '\n', len) != NULL) {
        edn_refuse(edn, 0, "an operation must be on one line");
    }
    fprintf(out, "{:index %" PRId64, index);
    uint32_t next;
    for (uint32_t key = 1; key < edn->token_count; key = next) {
        next = edn_after(edn, key + 1);
        size_t begin = edn->tokens[key].at;
        size_t end = next < edn->token_count ? edn->tokens[next].at : len - 1;
        while (end > begin && strchr(" ,", text[end - 1]) != NULL) {
            end--;
        }
        if (edn->tokens[key].kind != EDN_KEYWORD || edn->tokens[key].name != NAME_INDEX) {
            fputs(", ", out);
            fwrite(text + begin, 1, end - begin, out);
        }
    }
    fputs("}\n", out);
}

enum verdict check_merge(const struct check_options *options)
{
    FILE *out = options->output == NULL ? stdout : fopen(options->output, "w");
    uint32_t count = 0;
    struct source *sources = NULL;
    for (; options->paths[count] != NULL; count++) {
        sources = array_room(sources, count, sizeof *sources);
        sources[count] = (struct source){.op = OP_BEFORE_FIRST};
        edn_open(&sources[count].edn, options->paths[count]);
        advance(&sources[count]);
    }
    int64_t index = 0;
    struct source *source;
    while (out != NULL && (source = earliest(sources, count)) != NULL) {
        write_op(source, index++, out);
        advance(source);
    }
    if (out == NULL || ferror(out) != 0 || fclose(out) != 0) {
        fprintf(stderr, "%s: %s\n", options->output == NULL ? "-" : options->output,
                strerror(errno));
        exit(VERDICT_UNKNOWN);
    }
    for (uint32_t i = 0; i < count; i++) {
        edn_close(&sources[i].edn);
    }
    mem_free(sources);
    return VERDICT_VALID;
}
