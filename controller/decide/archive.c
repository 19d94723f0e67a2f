/* The archive's records; see archive.h. */
#include "controller/decide/archive.h"

#include "controller/decide/remote.h"

struct slice decide_archive_create(const struct decide_input *in,
                                   const struct decide_quorum *quorum, struct uuid id,
                                   struct decision *out)
{
    struct slice why = SLICE_NULL;
    if (metadata_archive(in->image) != NULL) {
        return SLICE_NULL;
    }
    decision_atomic_begin(out);
    if (decide_remote_enable(in, quorum, out, &why) == ERR_NONE) {
        decision_add(out, METADATA_RECORD_ARCHIVE)->archive =
            (struct metadata_archive){.id = id, .generation = 1, .backup_offset = -1};
    }
    decision_atomic_end(out);
    return why;
}

void decide_archive_update(const struct decide_input *in, const struct metadata_archive *update,
                           struct decision *out)
{
    const struct metadata_archive *now = metadata_archive(in->image);
    if (now == NULL || !uuid_eq(now->id, update->id) || now->generation != update->generation ||
        now->superseded) {
        return;
    }
    if (update->superseded || update->backup_offset > now->backup_offset) {
        decision_add(out, METADATA_RECORD_ARCHIVE)->archive = *update;
    }
}

void decide_archive_forget_topics(const struct decide_input *in, int64_t deleted_ms,
                                  struct decision *out)
{
    struct metadata_iter it = metadata_deleted_topics(in->image);
    const struct metadata_deleted_topic *topic;
    while (out->count < DECIDE_RECORDS_MAX && (topic = metadata_deleted_topic_next(&it)) != NULL) {
        if (topic->record.deleted_ms <= deleted_ms) {
            decision_add(out, METADATA_RECORD_FORGET_TOPIC)->forget_topic.topic_id =
                topic->record.topic_id;
        }
    }
}
