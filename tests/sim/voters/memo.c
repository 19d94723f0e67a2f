/* Few nodes and histories make many states. So a state is kept as their numbers, and a step is run
 * only once for the nodes that take part in it; see state.h. */
#include "tests/sim/voters/state.h"

/* `like` is the number of a value that is often the same. */
static uint32_t number_of(struct table *t, const void *value, uint32_t like)
{
    bool is_new;
    bool is_same = like < t->count && memcmp(table_at(t, like), value, t->size) == 0;
    return is_same ? like : (uint32_t)table_add(t, value, &is_new);
}

static struct key key_of(struct world *w, const struct state *s, unsigned nodes, struct key like)
{
    for (int id = 0; id < NODES; id++) {
        like.nodes[id] =
            has(nodes, id) ? number_of(&w->members, &s->nodes[id], like.nodes[id]) : UINT32_MAX;
    }
    like.history = number_of(&w->histories, &s->history, like.history);
    return like;
}

struct key memo_key(struct world *w, const struct state *s, struct key like)
{
    return key_of(w, s, (1u << NODES) - 1, like);
}

void memo_read(const struct world *w, const struct key *key, struct state *s)
{
    for (int id = 0; id < NODES; id++) {
        if (key->nodes[id] != UINT32_MAX) {
            memcpy(&s->nodes[id], table_at(&w->members, key->nodes[id]), sizeof s->nodes[id]);
        }
    }
    memcpy(&s->history, table_at(&w->histories, key->history), sizeof s->history);
}

static unsigned participants(const struct move *m, struct step step)
{
    if (step.kind == STEP_DELIVER) {
        return 1u << delayed_message(m)->from | 1u << delayed_message(m)->sent.to;
    }
    if (step.kind == STEP_UPGRADE) {
        return (1u << NODES) - 1;
    }
    unsigned peer = steps_operand(step) == OPERAND_NODE ? 1u << step.other : 0;
    return 1u << step.node | peer | step.pre_votes | step.votes;
}

/* A commit is never remembered, because its check reads the logs of all nodes. */
void memo_take(struct move *m, struct step step, struct key like)
{
    struct world *w = m->world;
    unsigned nodes = participants(m, step);
    struct cause cause = {key_of(w, m->s, nodes, like), step, 0};
    bool is_new;
    struct effect *effect = table_at(&w->effects, table_add(&w->effects, &cause, &is_new));
    if (!is_new && effect->is_known) {
        memo_read(w, &effect->after, m->s);
        return;
    }
    int committed = m->s->history.committed.count;
    steps_take(m, step);
    effect->is_known = m->violation == NULL && m->s->history.committed.count == committed;
    effect->after = key_of(w, m->s, nodes, like);
}
