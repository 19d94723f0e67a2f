/* The brokers' reports of what they have copied; see progress.h. */
#include "controller/archive/progress.h"

#include "base/mem.h"
#include "metadata/image/delta.h"

struct report {
    int32_t broker_id;
    int64_t offset_min;      /* of the image in which the broker last gained a leadership */
    int64_t copied_up_to_ms; /* −1: no valid report */
};

void archive_progress_clear(struct archive_progress *p)
{
    size_t at = 0;
    for (struct report *report; (report = map_next(&p->brokers, &at)) != NULL;) {
        mem_free(report);
    }
    map_fini(&p->brokers);
    metadata_image_unref(p->image);
    *p = (struct archive_progress){0};
}

static struct report *report_of(struct archive_progress *p, int32_t broker_id)
{
    struct report *report = map_get(&p->brokers, MAP_KEY(broker_id));
    if (report == NULL) {
        report = MEM_NEW(struct report);
        *report = (struct report){broker_id, p->first_offset, -1};
        map_put(&p->brokers, MAP_KEY(report->broker_id), report);
    }
    return report;
}

static void on_partition(void *arg, const struct metadata_partition_diff *diff)
{
    struct archive_progress *p = arg;
    if (diff->after == NULL || diff->after->leader == METADATA_NO_LEADER ||
        (diff->before != NULL && diff->before->leader_epoch == diff->after->leader_epoch) ||
        metadata_remote(p->image, diff->topic->id, diff->index) == NULL) {
        return;
    }
    struct report *report = report_of(p, diff->after->leader);
    report->offset_min = metadata_image_offset(p->image);
    report->copied_up_to_ms = -1;
}

void archive_progress_follow(struct archive_progress *p, const struct metadata_image *image)
{
    const struct metadata_image *before = p->image;
    p->image = metadata_image_ref(image);
    if (before == NULL) {
        p->first_offset = metadata_image_offset(image);
        return;
    }
    metadata_diff(before, image, &(struct metadata_visitor){.arg = p, .partition = on_partition});
    metadata_image_unref(before);
}

void archive_progress_report(struct archive_progress *p, int32_t broker_id, int64_t metadata_offset,
                             int64_t copied_up_to_ms)
{
    struct report *report = report_of(p, broker_id);
    if (metadata_offset >= report->offset_min) {
        report->copied_up_to_ms = copied_up_to_ms;
    }
}

void archive_progress_copy(const struct archive_progress *from, struct archive_progress *to)
{
    to->image = metadata_image_ref(from->image);
    size_t at = 0;
    for (const struct report *report; (report = map_next(&from->brokers, &at)) != NULL;) {
        *report_of(to, report->broker_id) = *report;
    }
}

int64_t archive_progress_time_ms(const struct archive_progress *p, int64_t now_ms)
{
    int64_t time_ms = now_ms;
    struct metadata_iter it = metadata_pointers(p->image);
    for (const struct metadata_pointer *pointer; (pointer = metadata_pointer_next(&it)) != NULL;) {
        const struct metadata_topic *topic = metadata_topic_by_id(p->image, pointer->key.topic_id);
        const struct metadata_partition *partition =
            topic == NULL ? NULL : metadata_partition(topic, pointer->key.index);
        if (partition != NULL) {
            const struct report *report = map_get(&p->brokers, MAP_KEY(partition->leader));
            time_ms = min_i64(time_ms, report == NULL ? -1 : report->copied_up_to_ms);
        }
    }
    return time_ms;
}
