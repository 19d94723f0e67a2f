/* What a lost batch had removed is removed again with the next records of its group. */
#include "broker/group/private.h"
#include "broker/group/records.h"

void group_lost_keep(struct group *g, const struct group_pending_append *p)
{
    for (size_t i = 0; i < p->effect.records_count; i++) {
        if (slice_is_null(p->effect.records[i].value)) {
            if (g->lost == NULL) {
                g->lost = group_append_new(p->shard);
            }
            struct slice key = arena_dup(&g->lost->arena, p->effect.records[i].key);
            group_append_record(g->lost, (struct shard_record){.key = key});
        }
    }
}

void group_lost_write(const struct group *g, struct group_pending_append *p)
{
    for (size_t i = 0; g->lost != NULL && i < g->lost->effect.records_count; i++) {
        struct slice key = arena_dup(&p->arena, g->lost->effect.records[i].key);
        group_append_record(p, (struct shard_record){.key = key});
    }
}

static void settle_lost(struct step *s, struct group_pending_append *p, enum err error)
{
    struct group *g = group_find(s->shard, p->group_id);
    if (g != NULL && error != ERR_NONE) {
        group_lost_keep(g, p);
    }
}

void group_lost_take(struct group *g, struct group_pending_append *p)
{
    p->group_id = arena_dup(&p->arena, g->id);
    if (g->lost != NULL) {
        /* They come first: the log may still have the group with another type. */
        size_t count = p->effect.records_count;
        struct shard_record *later = p->effect.records;
        p->effect.records = NULL;
        p->effect.records_count = 0;
        p->records_cap = 0;
        group_lost_write(g, p);
        for (size_t i = 0; i < count; i++) {
            group_append_record(p, later[i]);
        }
        mem_free(later);
        group_append_free(g->lost);
        g->lost = NULL;
    }
    if (p->settled == NULL) {
        p->settled = settle_lost;
    }
}

void group_append_classic(struct group *g, struct group_pending_append *p)
{
    if (g->lost != NULL) {
        group_lost_take(g, p);
    } else {
        p->group_id = arena_dup(&p->arena, g->id);
    }
    group_append_record(p, group_records_group(g, &p->arena));
    g->has_unwritten_removal = false;
}
