/* Finds a short cycle and says why it is one. */
#include "jepsen/check/array.h"
#include "jepsen/check/kafka/graph.h"

/* Nodes in the order in which they were reached, and from where. */
struct search {
    struct reached {
        uint32_t node;
        uint32_t from; /* its place in `all` */
    } * all;
    uint32_t count;
    uint32_t cap;
    struct numbers seen;
};

static void reach(struct search *search, uint32_t node, uint32_t from)
{
    if (numbers_get(&search->seen, node) != NUMBERS_NONE) {
        return;
    }
    search->all = array_reserve(search->all, search->count, &search->cap, sizeof *search->all);
    search->all[search->count] = (struct reached){node, from};
    numbers_put(&search->seen, node, search->count++);
}

/* The way from the first node to the last reached one leads to earlier operations: backwards it is
 * the order in which they came. */
static uint32_t take_way(const struct kafka_graph *graph, const struct search *search, uint32_t at,
                         uint32_t *ops, uint32_t max)
{
    uint32_t count = 0;
    for (;; at = search->all[at].from) {
        if (kafka_graph_is_op(graph, search->all[at].node)) {
            if (count == max) {
                return 0;
            }
            ops[count++] = search->all[at].node - graph->history->op_count;
        }
        if (at == 0) {
            return count;
        }
    }
}

uint32_t kafka_graph_cycle(const struct kafka_graph *graph, uint32_t op, uint32_t *ops,
                           uint32_t max, uint32_t *budget)
{
    struct search search = {0};
    uint32_t first = kafka_graph_node(graph, op);
    uint32_t count = 0;
    reach(&search, first, 0);
    for (uint32_t at = 0; at < search.count && count == 0 && *budget > 0; at++, --*budget) {
        struct scc_cursor cursor = {0};
        uint32_t next;
        while ((next = kafka_graph_next(graph, search.all[at].node, &cursor)) != SCC_END) {
            if (next == first) {
                count = take_way(graph, &search, at, ops, max);
                break;
            }
            reach(&search, next, at);
        }
    }
    mem_free(search.all);
    numbers_fini(&search.seen);
    return count;
}

/* A value of `a` that `b` polled; KAFKA_NONE. */
static uint32_t polled_of(const struct kafka_history *h, uint32_t a, uint32_t b)
{
    struct kafka_groups groups = kafka_polled(h, b);
    struct kafka_group group;
    while (kafka_group_next(&groups, &group)) {
        for (uint32_t i = 0; i < group.count; i++) {
            if (h->messages[group.messages[i]].writer == a) {
                return group.messages[i];
            }
        }
    }
    return KAFKA_NONE;
}

/* A value of `b` that stands right behind one of `a`; KAFKA_NONE. */
static uint32_t sent_behind(const struct kafka_graph *graph, uint32_t a, uint32_t b)
{
    const struct kafka_history *h = graph->history;
    struct kafka_groups groups = kafka_sent(h, b);
    struct kafka_group group;
    while (kafka_group_next(&groups, &group)) {
        for (uint32_t i = 0; i < group.count; i++) {
            const struct kafka_message *m = &h->messages[group.messages[i]];
            uint32_t at = graph->order->keys[m->key] + m->index;
            if (m->index != KAFKA_NONE && m->index > 0 &&
                h->messages[graph->order->versions[at - 1]].writer == a) {
                return group.messages[i];
            }
        }
    }
    return KAFKA_NONE;
}

void kafka_graph_explain(const struct kafka_graph *graph, struct kafka_check *check,
                         struct finding *finding, uint32_t a, uint32_t b)
{
    const struct kafka_history *h = graph->history;
    struct buf *text = &finding->text;
    uint32_t message = (graph->edges & EDGE_WW) != 0 ? sent_behind(graph, a, b) : KAFKA_NONE;
    bool is_ww = message != KAFKA_NONE;
    message = is_ww ? message : polled_of(h, a, b);
    buf_printf(text, "%" PRIu32 " ", h->ops[a].index);
    if (message != KAFKA_NONE) {
        buf_put_str(text, is_ww ? "sent the value right before " : "sent ");
        kafka_put_value(check, finding, message);
        buf_put_str(text, " in key ");
        op_put_scalar(text, check->names, h->keys[h->messages[message].key].name);
        buf_printf(text, ", which %" PRIu32 " %s", h->ops[b].index, is_ww ? "sent" : "polled");
    } else {
        buf_printf(text, "had ended when %" PRIu32 " began", h->ops[b].index);
    }
}
