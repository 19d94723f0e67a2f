/* See isr_log.h. */
#include "daemon/isr_log.h"

#include "metadata/defaults.h"
#include "base/text.h"

static const struct {
    enum log_level level;
    const char *event;
} kinds[ISR_CHANGES] = {
    [ISR_EXPANDED] = {LOG_INFO, "ISR expanded"},
    [ISR_REASSIGNED] = {LOG_INFO, "ISR reassigned"},
    [ISR_SHRUNK] = {LOG_INFO, "ISR shrunk"},
    [ISR_UNDER_MIN] = {LOG_WARN, "ISR shrunk below min.insync.replicas"},
};

struct walk {
    struct isr_log *log;
    const struct settings_view *view;
    const struct metadata_topic *topic; /* that `min_isr` is of */
    int32_t min_isr;
};

static void end_window(void *arg)
{
    struct isr_log *l = arg;
    for (int i = 0; i < ISR_CHANGES; i++) {
        if (l->in_window[i] > ISR_LOG_LINES_MAX) {
            LOG_AT(l->log, kinds[i].level, l->module, kinds[i].event, "more_changes=%" PRId64,
                   l->in_window[i] - ISR_LOG_LINES_MAX);
        }
        l->in_window[i] = 0;
    }
}

static enum isr_change classify(struct walk *walk, const struct metadata_partition_diff *diff)
{
    struct metadata_ids before = metadata_isr(diff->before);
    struct metadata_ids after = metadata_isr(diff->after);
    size_t kept = 0;
    size_t assigned = 0;
    for (size_t i = 0; i < before.count; i++) {
        kept += metadata_ids_contain(after, before.items[i]);
        assigned += metadata_ids_contain(metadata_replicas(diff->after), before.items[i]);
    }
    if (kept == before.count) {
        return after.count > kept ? ISR_EXPANDED : ISR_CHANGES;
    }
    if (walk->topic != diff->topic) {
        walk->topic = diff->topic;
        walk->min_isr = metadata_min_isr_setting(walk->view, diff->topic->name);
    }
    if ((int64_t)after.count < metadata_min_isr_of(walk->view->image, walk->min_isr, diff->after)) {
        return ISR_UNDER_MIN;
    }
    return kept < assigned ? ISR_SHRUNK : ISR_REASSIGNED;
}

static void put_isr(struct buf *out, const char *key, const struct metadata_partition *p)
{
    struct metadata_ids isr = metadata_isr(p);
    buf_printf(out, " %s=", key);
    text_put_ids(out, isr.items, isr.count);
}

static void see_partition(void *arg, const struct metadata_partition_diff *diff)
{
    struct walk *walk = arg;
    struct isr_log *l = walk->log;
    int32_t broker_id = walk->view->broker_id;
    if (diff->before == NULL || diff->after == NULL ||
        (broker_id >= 0 && diff->after->leader != broker_id)) {
        return;
    }
    enum isr_change change = classify(walk, diff);
    if (change == ISR_CHANGES) { /* the members are the same */
        return;
    }
    if (!net_timer_is_set(&l->window)) {
        net_timer_set(&l->window, ISR_LOG_WINDOW_MS);
    }
    l->totals[change]++;
    if (l->in_window[change]++ < ISR_LOG_LINES_MAX) {
        struct buf isrs = {0};
        put_isr(&isrs, "from", diff->before);
        put_isr(&isrs, "to", diff->after);
        LOG_AT(l->log, kinds[change].level, l->module, kinds[change].event,
               "partition=%.*s-%d leader=%d%.*s", SLICE_ARG(diff->topic->name), diff->index,
               diff->after->leader, SLICE_ARG(buf_slice(&isrs)));
        buf_fini(&isrs);
    }
}

void isr_log_changes(struct isr_log *l, const struct metadata_image *before,
                     const struct settings_view *after)
{
    struct walk walk = {.log = l, .view = after};
    metadata_diff(before, after->image,
                  &(struct metadata_visitor){.arg = &walk, .partition = see_partition});
}

void isr_log_init(struct isr_log *l, struct net_loop *loop, const struct log *log,
                  const char *module)
{
    *l = (struct isr_log){.log = log, .module = module};
    net_timer_init(&l->window, loop, end_window, l);
}

void isr_log_fini(struct isr_log *l)
{
    if (l->module != NULL) {
        net_timer_stop(&l->window);
        end_window(l);
    }
}
