/* Breadth-first search, so that the first trace of each kind of violation is a shortest one. A
 * state that violates an invariant is not searched further, but all others are.
 *
 * Recovery needs no search of its own. Each state notes where its first step that is no fault
 * leads. Those steps must end with a full ISR, and never come back to a state. */
#include <stdio.h>

#include "base/mem.h"
#include "tests/sim/elections/state.h"

#define NO_NODE UINT32_MAX

struct node {
    struct state state;
    struct step step; /* from the parent */
    uint32_t parent;
    uint32_t heals_to; /* NO_NODE: it is whole, or was not searched */
};

struct search {
    const struct config *config;
    struct controller *controller;
    struct table nodes;
    unsigned violations; /* as bits */
    unsigned excuses;
    bool shows_excuses;
};

static struct node *node_at(const struct search *x, size_t number)
{
    return table_at(&x->nodes, number);
}

/* ---- traces ---- */

/* A record is shown as the rank of its leader epoch. */
static void put_log(const struct log *log, struct buf *out)
{
    buf_put_str(out, "[");
    for (int i = 0; i < log->count; i++) {
        buf_printf(out, "%se%d", i == 0 ? "" : " ", log->epochs[i]);
    }
    buf_put_str(out, "]");
}

static void put_step(const struct search *x, struct state *s, struct step step, struct buf *out)
{
    steps_print(x->config, step, out);
    steps_take(&(struct move){x->config, x->controller, s, .notes = out}, step);
    buf_put_str(out, "\n");
}

/* Prints the steps to that node, and then `last` unless it is NULL. */
static void print_trace(const struct search *x, const char *title, size_t number,
                        const struct step *last)
{
    enum { DEPTH_MAX = 256 };
    struct step steps[DEPTH_MAX];
    int count = 0;
    if (last != NULL) {
        steps[count++] = *last;
    }
    for (; number != 0; number = node_at(x, number)->parent) {
        ASSERT(count < DEPTH_MAX);
        steps[count++] = node_at(x, number)->step;
    }
    struct buf text = {0};
    struct state s = node_at(x, 0)->state;
    for (int i = 1; i <= count; i++) {
        buf_printf(&text, "    %2d. ", i);
        put_step(x, &s, steps[count - i], &text);
    }
    buf_put_str(&text, "    the logs, by leader epoch:");
    for (int b = 0; b < BROKERS; b++) {
        if ((s.control.replicas & BIT(b)) != 0) {
            buf_printf(&text, " broker %d ", b + 1);
            put_log(&s.replicas[b].log, &text);
            buf_printf(&text, ", high watermark %d;", s.replicas[b].high_watermark);
        }
    }
    printf("%s: %s\n%.*s\n", x->config->name, title, SLICE_ARG(buf_slice(&text)));
    buf_fini(&text);
}

static void note_violation(struct search *x, enum violation violation, size_t number,
                           const struct step *last)
{
    if ((x->violations & (1U << violation)) == 0) {
        x->violations |= 1U << violation;
        char title[128];
        snprintf(title, sizeof title, "FAILED: %s", check_violation_text(violation));
        print_trace(x, title, number, last);
    }
}

static void note_excuses(struct search *x, unsigned excuses, size_t number, const struct step *last)
{
    for (enum excuse e = 0; x->shows_excuses && e < EXCUSES; e++) {
        if ((excuses & ~x->excuses & BIT(e)) != 0) {
            print_trace(x, check_excuse_text(e), number, last);
        }
    }
    x->excuses |= excuses;
}

/* ---- the search ---- */

static void expand(struct search *x, size_t number)
{
    struct step steps[STEPS_MAX];
    struct state from = node_at(x, number)->state;
    int benign;
    int count = steps_list(x->config, &from, steps, &benign);
    bool heals = steps_is_whole(&from);
    for (int i = 0; i < count; i++) {
        struct state s = from;
        struct move m = {.config = x->config, .controller = x->controller, .s = &s};
        steps_take(&m, steps[i]);
        if (m.violation != VIOLATION_NONE) {
            note_violation(x, m.violation, number, &steps[i]);
            heals |= i < benign;
            continue;
        }
        if (memcmp(&s, &from, sizeof s) == 0) {
            continue;
        }
        note_excuses(x, m.excuses, number, &steps[i]);
        bool is_new;
        size_t next = table_add(&x->nodes, &s, &is_new);
        if (is_new) {
            *node_at(x, next) = (struct node){s, steps[i], (uint32_t)number, NO_NODE};
        }
        if (!heals && i < benign) {
            node_at(x, number)->heals_to = (uint32_t)next;
            heals = true;
        }
    }
    if (!heals) {
        note_violation(x, VIOLATION_STUCK, number, NULL);
    }
}

static void find_circle(struct search *x)
{
    uint32_t *walk_of = mem_zalloc(x->nodes.count, sizeof *walk_of);
    for (uint32_t first = 0; first < x->nodes.count; first++) {
        uint32_t at = first;
        for (; at != NO_NODE && walk_of[at] == 0; at = node_at(x, at)->heals_to) {
            walk_of[at] = first + 1;
        }
        if (at != NO_NODE && walk_of[at] == first + 1) {
            note_violation(x, VIOLATION_ENDLESS, at, NULL);
        }
    }
    mem_free(walk_of);
}

struct result search_run(const struct config *config, struct controller *controller,
                         const struct search_options *options)
{
    struct search x = {.config = config,
                       .controller = controller,
                       .nodes = {.size = sizeof(struct node), .key_size = sizeof(struct state)},
                       .shows_excuses = options->shows_excuses};
    struct result result = {0};
    struct state first = steps_first_state(config);
    bool is_new;
    size_t at = table_add(&x.nodes, &first, &is_new);
    *node_at(&x, at) = (struct node){.state = first, .heals_to = NO_NODE};
    for (size_t level_end = 1; at < x.nodes.count && x.nodes.count < options->states_max &&
                               !(x.violations != 0 && options->ends_at_first);) {
        expand(&x, at++);
        if (at == level_end) {
            result.depth++;
            level_end = x.nodes.count;
        }
    }
    find_circle(&x);
    result.states = x.nodes.count;
    result.is_complete = at == x.nodes.count;
    result.violations = __builtin_popcount(x.violations);
    result.excuses = x.excuses;
    table_fini(&x.nodes);
    return result;
}
