/* The subjects that both daemons have, in their order on the page. */
#include "daemon/metrics/metrics.h"

#include "base/mem.h"

void daemon_metrics_init(struct daemon_metrics *m, struct net_loop *loop)
{
    *m = (struct daemon_metrics){.loop = loop, .started_s = (double)net_wall_ms(loop) / 1000};
}

void daemon_metrics_fini(struct daemon_metrics *m)
{
    for (int i = 0; i < DAEMON_KINDS; i++) {
        mem_free(m->before[i]);
    }
}

void daemon_metrics_gather(struct daemon_metrics *m, struct metrics_page *page)
{
    static void (*const subjects[])(struct daemon_metrics *, struct metrics_page *) = {
        daemon_metrics_process,
        daemon_metrics_loop,
        daemon_metrics_quorum,
        daemon_metrics_requests,
    };
    for (size_t i = 0; i < ARRAY_LEN(subjects); i++) {
        subjects[i](m, page);
    }
}
