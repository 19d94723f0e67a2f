/* RestoreArchive: a new cluster takes over the metadata of a backup, or a deleted topic comes back.
 * Either is one metadata transaction, so brokers and clients see all of it or nothing.
 *
 * Topics keep their ids, and so their objects. Their replicas are placed anew, begin empty, and
 * restart their logs at the pointers' ends. */
#ifndef CONTROLLER_DECIDE_RESTORE_H
#define CONTROLLER_DECIDE_RESTORE_H

#include "controller/decide/decision.h"
#include "proto/kafka/messages.h"

/* A backup that was read from the store. */
struct decide_backup {
    struct uuid archive_id;
    int32_t generation; /* that this cluster has claimed, or would */
    const struct metadata_image *image;
    int64_t time_ms;
    int64_t copied_up_to_ms;
    int32_t omitted_secrets;
    bool encrypted;
    bool is_fallback;       /* the newest backup is damaged, and this is the one before */
    int32_t groups;         /* whose offsets come back */
    int32_t damaged_shards; /* partitions of __consumer_offsets whose newest backup is damaged */
};

/* Has the cluster adopted this archive already? */
bool decide_is_restored(const struct metadata_image *image, struct uuid archive_id);

/* Why the cluster cannot adopt this archive, whatever is in it; null: it can. */
struct slice decide_restore_refusal(const struct metadata_image *image, struct uuid archive_id,
                                    struct arena *arena);

/* backup->image may be NULL if one of the two functions above settles the request. The response is
 * a struct wire_restore_archive_response. Errors in it: INVALID_REQUEST. */
void decide_restore(const struct decide_input *in, const struct decide_backup *backup,
                    bool validate_only, struct decision *out);

/* `topic` is the name or the id of a deleted topic. */
void decide_restore_topic(const struct decide_input *in, struct slice topic, bool validate_only,
                          struct decision *out);

#endif
