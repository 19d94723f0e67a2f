/* The state of a share session with one broker, and the requests that follow from it (KIP-932).
 * One request is in flight at a time; it carries the acknowledgements for the previous response.
 * Pure. */
#ifndef CLI_CLIENT_SHARE_SESSION_H
#define CLI_CLIENT_SHARE_SESSION_H

#include "base/uuid.h"
#include "cli/client/share/acquired.h"

struct share_session_partition {
    struct uuid topic_id;
    int32_t id;
    struct slice topic; /* borrowed */
    bool is_wanted;     /* false: the next request removes it from the session */
    struct buf acks;    /* struct share_ack_range that are not sent yet */
};

/* {0} is a session that is not open. */
struct share_session {
    int32_t epoch; /* of the next request; 0 opens the session */
    struct share_session_partition *partitions;
    int32_t count;
};

/* Marks all partitions as unwanted, and one as wanted, which is added if need be. */
void share_session_want_none(struct share_session *session);
void share_session_want(struct share_session *session, struct uuid topic_id, struct slice topic,
                        int32_t partition);

/* NULL: it is not in the session. */
struct share_session_partition *share_session_find(struct share_session *session,
                                                   struct uuid topic_id, int32_t partition);

bool share_session_wants_any(const struct share_session *session);
bool share_session_has_acks(const struct share_session *session);

/* Set the epoch and the partitions of a request, and move the acknowledgements into it. After a
 * fetch the unwanted partitions are gone; after the closing request the session is not open. */
void share_session_fill_fetch(struct share_session *session, struct arena *arena,
                              struct wire_share_fetch_request *request);
void share_session_fill_close(struct share_session *session, struct arena *arena,
                              struct wire_share_acknowledge_request *request);

/* Renews the locks of the records whose acknowledgements are not sent yet, and keeps those. */
void share_session_fill_renewal(struct share_session *session, struct arena *arena,
                                struct wire_share_acknowledge_request *request);

/* Discards the acknowledgements that are not sent. */
void share_session_drop_acks(struct share_session *session);

void share_session_fini(struct share_session *session);

#endif
