/* See spelling.h. */
#include "broker/group/spelling.h"

#include "base/text.h"
#include "broker/group/private.h"

bool group_id_has_two_spellings(struct slice id)
{
    return !text_is_utf8(id) || text_has(id, TEXT_REPLACEMENT);
}

static struct slice replaced(struct slice id, struct buf *scratch)
{
    buf_reset(scratch);
    text_put_utf8(scratch, id);
    return buf_slice(scratch);
}

static const struct group *find_only_original(const struct group_shard *shard, struct slice id,
                                              struct buf *scratch)
{
    const struct group *found = NULL;
    size_t count = 0;
    size_t at = 0;
    for (const struct group *g; (g = map_next(&shard->groups, &at)) != NULL;) {
        if (!text_is_utf8(g->id) && slice_eq(replaced(g->id, scratch), id)) {
            found = g;
            count++;
        }
    }
    return count == 1 ? found : NULL;
}

struct slice group_shard_other_spelling(const struct group_shard *shard, struct slice id)
{
    if (shard->phase == GROUP_SHARD_LOADING || group_find(shard, id) != NULL) {
        return SLICE_NULL;
    }
    struct buf scratch = {0};
    const struct group *g = text_is_utf8(id) ? find_only_original(shard, id, &scratch)
                                             : group_find(shard, replaced(id, &scratch));
    buf_fini(&scratch);
    return g == NULL ? SLICE_NULL : g->id;
}
