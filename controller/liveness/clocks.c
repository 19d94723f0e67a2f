/* See clocks.h. */
#include "controller/liveness/clocks.h"

#include <stdlib.h>

#include "base/mem.h"

enum { JUMP_MS = 1000 }; /* less may be the time between the readings of the two clocks */

struct clock_report {
    int32_t broker_id;
    int64_t time_ms;
    int64_t received_ms; /* monotonic */
};

static bool is_steady(const struct controller_clocks *clocks, int64_t own_ms)
{
    int64_t moved_ms = own_ms - net_now_ms(clocks->loop) - clocks->own_offset_ms;
    return clocks->reports.count > 0 && max_i64(moved_ms, -moved_ms) < JUMP_MS;
}

void controller_clocks_note(struct controller_clocks *clocks, int32_t broker_id, int64_t time_ms)
{
    int64_t own_ms = net_wall_ms(clocks->loop);
    if (!is_steady(clocks, own_ms)) {
        clocks->steady_since_ms = net_now_ms(clocks->loop);
        clocks->own_offset_ms = own_ms - clocks->steady_since_ms;
    }
    struct clock_report *report = map_get(&clocks->reports, MAP_KEY(broker_id));
    if (report == NULL) {
        report = MEM_NEW(struct clock_report);
        report->broker_id = broker_id;
        map_put(&clocks->reports, MAP_KEY(report->broker_id), report);
    }
    report->time_ms = time_ms;
    report->received_ms = net_now_ms(clocks->loop);
}

struct witnesses {
    int64_t *times_ms;
    size_t count;
    bool lacks_unfenced; /* such a broker has not reported, and will or is fenced soon */
    bool lacks_fenced;
    bool has_older; /* a broker whose heartbeats carry no time */
};

static void add_witness(struct witnesses *w, const struct controller_clocks *clocks,
                        const struct metadata_broker *broker)
{
    const struct clock_report *report = map_get(&clocks->reports, MAP_KEY(broker->id));
    int64_t now_ms = net_now_ms(clocks->loop);
    if (report == NULL || now_ms - report->received_ms > clocks->session_timeout_ms) {
        *(broker->fenced ? &w->lacks_fenced : &w->lacks_unfenced) = true;
    } else if (wire_is_time(report->time_ms)) {
        w->times_ms[w->count++] = report->time_ms + now_ms - report->received_ms;
    } else {
        w->has_older = true;
    }
}

/* Of two middle values it takes the nearer one: the node itself breaks the tie. */
static int64_t median_ms(struct witnesses *w, int64_t own_ms)
{
    qsort(w->times_ms, w->count, sizeof *w->times_ms, order_i64);
    int64_t low_ms = w->times_ms[(w->count - 1) / 2];
    int64_t high_ms = w->times_ms[w->count / 2];
    return own_ms <= low_ms + (high_ms - low_ms) / 2 ? low_ms : high_ms;
}

struct wire_cluster_time controller_clocks_time_for(const struct controller_clocks *clocks,
                                                    const struct metadata_image *image,
                                                    int32_t node_id, int64_t own_ms)
{
    struct witnesses w = {.times_ms =
                              mem_zalloc(metadata_broker_count(image) + 1, sizeof(int64_t))};
    if (node_id != clocks->node_id) {
        w.times_ms[w.count++] = net_wall_ms(clocks->loop);
    }
    struct metadata_iter it = metadata_brokers(image);
    for (const struct metadata_broker *b; (b = metadata_broker_next(&it)) != NULL;) {
        if (b->id != node_id && b->id != clocks->node_id) {
            add_witness(&w, clocks, b);
        }
    }
    /* A new controller waits for all reports, as the first may come from its own host. A broker
     * that is starting has no earlier time to go by, and gets the best there is. */
    const struct metadata_broker *node = metadata_broker(image, node_id);
    bool is_starting = node != NULL && node->fenced;
    struct wire_cluster_time time = {WIRE_TIME_PENDING, WIRE_TIME_NONE, WIRE_TIME_NONE};
    if (w.count > 0 && (is_starting || !w.lacks_unfenced)) {
        time.median_ms = median_ms(&w, own_ms);
        bool has_controller =
            node_id != clocks->node_id && metadata_broker(image, clocks->node_id) == NULL;
        if (w.count - has_controller >= 2 && !w.lacks_unfenced) {
            time.slowest_ms = w.times_ms[0];
            time.fastest_ms = w.times_ms[w.count - 1];
        }
    } else if (!w.lacks_unfenced && (w.has_older || !w.lacks_fenced)) {
        time.median_ms = WIRE_TIME_NONE;
    }
    mem_free(w.times_ms);
    return time;
}

int64_t controller_clocks_expiry_now_ms(const struct controller_clocks *clocks,
                                        const struct metadata_image *image, int64_t age_ms)
{
    int64_t own_ms = net_wall_ms(clocks->loop);
    if (is_steady(clocks, own_ms) && net_now_ms(clocks->loop) - clocks->steady_since_ms >= age_ms) {
        return own_ms;
    }
    int64_t cluster_ms =
        controller_clocks_time_for(clocks, image, clocks->node_id, own_ms).median_ms;
    return cluster_ms == WIRE_TIME_NONE ? own_ms : min_i64(own_ms, cluster_ms);
}

void controller_clocks_clear(struct controller_clocks *clocks)
{
    map_free_values(&clocks->reports);
}
