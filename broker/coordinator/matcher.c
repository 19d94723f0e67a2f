/* The thread for regular expressions; see matcher.h. */
#include "broker/coordinator/matcher.h"

enum {
    STEP_US = 20 * 1000,
    SWEEP_MS = 15 * 1000,   /* longer than a client's pause between two attempts to join */
    AWAITED_SCANS_MAX = 25, /* their steps take half a second */
};

struct scan_step {
    const struct matcher *matcher;
    int64_t began_us;
};

bool matcher_has_time(const struct matcher *matcher, int64_t began_us)
{
    return !matcher->is_stopping && net_now_us(matcher->loop) - began_us < STEP_US;
}

static struct matcher *matcher_of(const struct group_pattern *pattern)
{
    return container_of(pattern->all, struct matcher, patterns);
}

static bool has_time(void *arg)
{
    const struct scan_step *step = arg;
    return matcher_has_time(step->matcher, step->began_us);
}

static void run_step(void *pattern)
{
    const struct matcher *matcher = matcher_of(pattern);
    group_pattern_run(pattern, has_time, &(struct scan_step){matcher, net_now_us(matcher->loop)});
}

static void on_step_done(void *pattern)
{
    matcher_of(pattern)->scans--;
    group_pattern_ran(pattern);
}

static void schedule(struct group_pattern *pattern)
{
    struct matcher *matcher = matcher_of(pattern);
    matcher->scans++;
    net_work_on(matcher->thread, run_step, on_step_done, pattern);
    if (!net_timer_is_set(&matcher->sweep)) {
        net_timer_set(&matcher->sweep, SWEEP_MS);
    }
}

static void sweep(void *arg)
{
    struct matcher *matcher = arg;
    group_patterns_sweep(&matcher->patterns);
    if (matcher->patterns.by_text.count > 0) {
        net_timer_set(&matcher->sweep, SWEEP_MS);
    }
}

bool matcher_scans_soon(struct matcher *matcher, struct slice text)
{
    return text.len > 0 && text.len <= GROUP_PATTERN_BYTES_MAX &&
           matcher->scans <= AWAITED_SCANS_MAX &&
           !group_pattern_is_current(group_patterns_get(&matcher->patterns, text));
}

void matcher_init(struct matcher *matcher, struct net_loop *loop)
{
    *matcher = (struct matcher){.loop = loop,
                                .thread = net_work_queue_new(loop, "craft-match", 1),
                                .patterns.schedule = schedule};
    net_timer_init(&matcher->sweep, loop, sweep, matcher);
}

void matcher_fini(struct matcher *matcher)
{
    matcher->is_stopping = true;
    group_patterns_fini(&matcher->patterns);
    net_work_queue_free(matcher->thread);
    net_timer_stop(&matcher->sweep);
}
