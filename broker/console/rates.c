/* What went in and out at this broker: in the last hour, and by topic since it started. From the
 * counters that metrics have, too.
 *
 *     {"seconds": 10, "samples": [[bytes in, bytes out, messages in], …], "nowMs": …,
 *      "topics": [[name, bytes in, bytes out, messages in], …]}
 *
 * Samples are what came in so many seconds each, the oldest first; topics have sums, of which the
 * page makes rates. */
#include "broker/console/private.h"
#include "broker/replica/replicas.h"
#include "metadata/record/quote.h"

enum { SAMPLE_S = 10 };

static struct traffic_counts all_counts(const struct broker *broker)
{
    const struct traffic *traffic = broker_replicas_traffic(broker);
    struct traffic_counts all = traffic->gone;
    size_t at = 0;
    for (const struct topic_traffic *topic; (topic = map_next(&traffic->topics, &at)) != NULL;) {
        traffic_add(&all, &topic->counts);
    }
    return all;
}

static void take_sample(void *arg)
{
    struct console_rates *rates = arg;
    struct traffic_counts now = all_counts(rates->broker);
    rates->samples[rates->count++ % CONSOLE_SAMPLES] = (struct console_sample){
        now.bytes_in - rates->last.bytes_in, now.bytes_out - rates->last.bytes_out,
        now.messages_in - rates->last.messages_in};
    rates->last = (struct console_sample){now.bytes_in, now.bytes_out, now.messages_in};
    net_timer_set(&rates->timer, SAMPLE_S * 1000);
}

void console_rates_start(struct console_rates *rates, const struct broker *broker)
{
    rates->broker = broker;
    net_timer_init(&rates->timer, broker->loop, take_sample, rates);
    net_timer_set(&rates->timer, SAMPLE_S * 1000);
}

void console_rates_stop(struct console_rates *rates)
{
    net_timer_stop(&rates->timer);
}

static void put_samples(const struct console_rates *rates, struct buf *out)
{
    int64_t first = max_i64(rates->count - CONSOLE_SAMPLES, 0);
    for (int64_t i = first; i < rates->count; i++) {
        const struct console_sample *sample = &rates->samples[i % CONSOLE_SAMPLES];
        buf_printf(out, "%s[%" PRId64 ",%" PRId64 ",%" PRId64 "]", i == first ? "" : ",",
                   sample->bytes_in, sample->bytes_out, sample->messages_in);
    }
}

static void put_topics(const struct viewer *viewer, struct buf *out)
{
    const struct traffic *traffic = broker_replicas_traffic(viewer->broker);
    const char *comma = "";
    size_t at = 0;
    for (const struct topic_traffic *topic; (topic = map_next(&traffic->topics, &at)) != NULL;) {
        if (viewer_may(viewer, WIRE_API_METADATA, "Topics.Name", slice_str(topic->topic))) {
            buf_printf(out, "%s[", comma);
            metadata_quote(out, slice_str(topic->topic));
            buf_printf(out, ",%" PRId64 ",%" PRId64 ",%" PRId64 "]",
                       (int64_t)topic->counts.bytes_in, (int64_t)topic->counts.bytes_out,
                       (int64_t)topic->counts.messages_in);
            comma = ",";
        }
    }
}

void console_say_rates(void *arg, struct net_http_request *req)
{
    struct broker_console *console = arg;
    struct viewer viewer;
    if (!viewer_of(&console->viewers, req, &viewer)) {
        return;
    }
    struct buf out = {0};
    buf_printf(&out, "{\"seconds\":%d,\"nowMs\":%" PRId64 ",\"samples\":[", SAMPLE_S,
               net_now_ms(console->broker->loop));
    if (viewer_may(&viewer, WIRE_API_DESCRIBE_QUORUM, NULL, SLICE_NULL)) {
        put_samples(&console->rates, &out);
    }
    buf_put_str(&out, "],\"topics\":[");
    put_topics(&viewer, &out);
    buf_put_str(&out, "]}\n");
    net_http_reply(req, NET_HTTP_OK, CONSOLE_JSON, buf_slice(&out));
    buf_fini(&out);
}
