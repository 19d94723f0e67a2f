/* The matches of subscription patterns, and the scans that update them; see patterns.h. */
#include "broker/group/patterns.h"

#include "broker/group/private.h"
#include "metadata/image/delta.h"
#include "metadata/pattern.h"

/* ---- on any thread ---- */

static void keep_existing(const struct buf *names, const struct metadata_image *image,
                          struct buf *out)
{
    const struct slice *name = (const void *)names->data;
    for (size_t i = 0; i < names->len / sizeof *name; i++) {
        const struct metadata_topic *t = metadata_topic_by_name(image, name[i]);
        if (t != NULL) {
            buf_put(out, &t->name, sizeof t->name);
        }
    }
}

static void list_if_new(void *arg, const struct metadata_topic *before,
                        const struct metadata_topic *after)
{
    (void)before;
    struct group_pattern *p = arg;
    if (after != NULL && metadata_topic_by_name(p->result.image, after->name) == NULL) {
        buf_put(&p->unmatched, &after->name, sizeof after->name);
    }
}

void group_pattern_run(struct group_pattern *p, bool (*has_time)(void *arg), void *arg)
{
    /* It is not kept between steps, because its matcher may hold megabytes. */
    struct metadata_pattern *compiled = metadata_pattern_new(p->text, NULL);
    p->next.is_invalid = compiled == NULL;
    if (compiled != NULL && !p->is_listed) {
        p->is_listed = true;
        keep_existing(&p->result.matched, p->next.image, &p->next.matched);
        keep_existing(&p->result.too_costly, p->next.image, &p->next.too_costly);
        metadata_diff(p->result.image, p->next.image,
                      &(struct metadata_visitor){.arg = p, .topic = list_if_new});
    }
    for (bool goes_on = compiled != NULL; goes_on && p->unmatched.len > 0;
         goes_on = has_time(arg)) {
        struct slice name;
        p->unmatched.len -= sizeof name;
        memcpy(&name, p->unmatched.data + p->unmatched.len, sizeof name);
        enum metadata_match match = metadata_pattern_match(compiled, name);
        if (match != METADATA_MATCH_NO) {
            buf_put(match == METADATA_MATCH_YES ? &p->next.matched : &p->next.too_costly, &name,
                    sizeof name);
        }
    }
    metadata_pattern_free(compiled);
}

/* ---- on the thread of the shards ---- */

static void matches_fini(struct group_matches *matches)
{
    metadata_image_unref(matches->image);
    buf_fini(&matches->matched);
    buf_fini(&matches->too_costly);
}

static void pattern_free(struct group_pattern *p)
{
    matches_fini(&p->result);
    matches_fini(&p->next);
    buf_fini(&p->unmatched);
    group_disown(&p->text);
    mem_free(p);
}

static void maybe_scan(struct group_pattern *p)
{
    if (p->next.image == NULL && !group_pattern_is_current(p)) {
        p->next.image = metadata_image_ref(p->all->image);
        p->next.serial = p->all->serial;
        p->is_listed = false;
        p->all->schedule(p);
    }
}

void group_pattern_ran(struct group_pattern *p)
{
    if (p->is_dropped) {
        pattern_free(p);
    } else if (p->unmatched.len > 0) {
        if (p->result.serial == 0) {
            buf_reset(&p->result.too_costly);
            buf_put_slice(&p->result.too_costly, buf_slice(&p->next.too_costly));
        }
        p->all->schedule(p);
    } else {
        matches_fini(&p->result);
        buf_fini(&p->unmatched);
        p->result = p->next;
        p->next = (struct group_matches){0};
        maybe_scan(p);
    }
}

struct group_pattern *group_patterns_get(struct group_patterns *all, struct slice text)
{
    struct group_pattern *p = map_get(&all->by_text, text);
    if (p == NULL) {
        p = MEM_NEW(struct group_pattern);
        p->all = all;
        p->text = group_own(text);
        p->result.image = metadata_image_new(slice_str(""));
        map_put(&all->by_text, p->text, p);
        maybe_scan(p);
    }
    p->was_requested = true;
    return p;
}

void group_patterns_set_image(struct group_patterns *all, const struct metadata_image *image,
                              bool topics_changed)
{
    const struct metadata_image *old = all->image;
    all->image = metadata_image_ref(image);
    if (topics_changed || old == NULL) {
        size_t at = 0;
        all->serial++;
        for (struct group_pattern *p; (p = map_next(&all->by_text, &at)) != NULL;) {
            maybe_scan(p);
        }
    }
    metadata_image_unref(old);
}

void group_patterns_sweep(struct group_patterns *all)
{
    struct map kept = {0};
    size_t at = 0;
    for (struct group_pattern *p; (p = map_next(&all->by_text, &at)) != NULL;) {
        p->is_dropped = p->holders == 0 && !p->was_requested;
        p->was_requested = false;
        if (!p->is_dropped) {
            map_put(&kept, p->text, p);
        } else if (p->next.image == NULL) {
            pattern_free(p);
        }
    }
    map_fini(&all->by_text);
    all->by_text = kept;
}

void group_patterns_fini(struct group_patterns *all)
{
    group_patterns_sweep(all);
    group_patterns_sweep(all); /* the first has kept those that were requested */
    ASSERT(all->by_text.count == 0);
    metadata_image_unref(all->image);
}
