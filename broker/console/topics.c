/* Topics and their partitions: a partition is [leader, [replicas], [ISR]]. In pieces, as there may
 * be very many; all of them are of one image. */
#include "base/mem.h"
#include "broker/console/private.h"
#include "metadata/mirror.h"
#include "metadata/record/quote.h"
#include "base/text.h"

enum { PIECE_BYTES = 32 << 10 };

struct telling {
    struct viewer viewer; /* with texts of its own */
    char *principal;
    char *host;
    const struct metadata_image *image;
    struct metadata_iter it;
    const struct metadata_topic *topic; /* under way; NULL: all are told */
    int32_t index;                      /* its next partition */
    bool begun;
};

static void put_partition(struct buf *out, const struct metadata_partition *p)
{
    buf_printf(out, "[%d,", p->leader);
    text_put_ids(out, metadata_replicas(p).items, metadata_replicas(p).count);
    buf_put_str(out, ",");
    text_put_ids(out, metadata_isr(p).items, metadata_isr(p).count);
    buf_put_str(out, "]");
}

static void begin_topic(struct telling *t, struct buf *out)
{
    buf_put_str(out, t->begun ? ",{\"name\":" : "{\"topics\":[{\"name\":");
    t->begun = true;
    metadata_quote(out, t->topic->name);
    buf_printf(out, ",\"id\":\"%s\"", uuid_text(t->topic->id).text);
    if (metadata_mirror_of_topic(t->image, t->topic->id) != NULL) {
        buf_put_str(out, ",\"readOnly\":\"mirrored\"");
    } else if (metadata_mirrored_topic(t->image, t->topic->id).is_frozen) {
        buf_put_str(out, ",\"readOnly\":\"frozen\"");
    }
    buf_put_str(out, ",\"partitions\":[");
}

static const struct metadata_topic *next_topic(struct telling *t)
{
    const struct metadata_topic *topic;
    do {
        topic = metadata_topic_next(&t->it);
    } while (topic != NULL &&
             !viewer_may(&t->viewer, WIRE_API_METADATA, "Topics.Name", topic->name));
    return topic;
}

static bool fill(void *arg, struct buf *out)
{
    struct telling *t = arg;
    while (t->topic != NULL && out->len < PIECE_BYTES) {
        if (t->index == 0) {
            begin_topic(t, out);
        }
        if (t->index < t->topic->partition_count) {
            buf_put_str(out, t->index == 0 ? "" : ",");
            put_partition(out, metadata_partition(t->topic, t->index++));
            continue;
        }
        buf_put_str(out, "]}");
        t->topic = next_topic(t);
        t->index = 0;
    }
    if (t->topic != NULL) {
        return true;
    }
    buf_put_str(out, t->begun ? "]}\n" : "{\"topics\":[]}\n");
    return false;
}

static void done(void *arg)
{
    struct telling *t = arg;
    metadata_image_unref(t->image);
    mem_free(t->principal);
    mem_free(t->host);
    mem_free(t);
}

void console_say_topics(void *arg, struct net_http_request *req)
{
    struct broker_console *console = arg;
    struct viewer viewer;
    if (!viewer_of(&console->viewers, req, &viewer)) {
        return;
    }
    struct telling *t = MEM_NEW(struct telling);
    t->principal = slice_dup_str(viewer.client.principal);
    t->host = slice_dup_str(viewer.client.host);
    t->viewer = (struct viewer){viewer.broker, {slice_str(t->principal), slice_str(t->host)}};
    t->image = metadata_image_ref(console->broker->image);
    t->it = metadata_topics(t->image);
    t->topic = next_topic(t);
    net_http_reply_from(req, CONSOLE_JSON,
                        &(struct net_http_source){console->broker->loop, fill, done, t});
}
