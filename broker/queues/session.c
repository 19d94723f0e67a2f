/* See session.h. */
#include "broker/queues/session.h"

#include "base/mem.h"
#include "broker/queues/private.h"
#include "metadata/settings/group.h"

/* ---- partitions ---- */

static void on_woken(struct queue_use *use)
{
    struct queue_fetcher *fetcher = container_of(use, struct queue_entry, use)->session->fetcher;
    fetcher->wake(fetcher);
}

static struct queue_entry *find_entry(const struct queue_session *session, struct uuid topic_id,
                                      int32_t index)
{
    struct queue_entry wanted = {.id = {topic_id, index}};
    return map_get(&session->entries, MAP_KEY(wanted.id));
}

struct queue_entry *queue_session_add(struct queue_session *session, struct uuid topic_id,
                                      int32_t index)
{
    struct queue_entry *entry = find_entry(session, topic_id, index);
    if (entry == NULL && (session->entries.count >= QUEUE_SESSION_PARTITIONS_MAX ||
                          session->queues->entries >= QUEUE_ENTRIES_MAX)) {
        return NULL;
    }
    if (entry == NULL) {
        entry = MEM_NEW(struct queue_entry);
        *entry = (struct queue_entry){.use = {.key = {session->group, topic_id, index},
                                              .owner = session->owner,
                                              .wake = on_woken},
                                      .session = session,
                                      .id = {topic_id, index}};
        session->queues->entries++;
        queue_use_init(&entry->use);
        list_add_tail(&session->order, &entry->in_order);
        map_put(&session->entries, MAP_KEY(entry->id), entry);
    }
    entry->fetches = true;
    return entry;
}

void queue_session_forget(struct queue_session *session, struct uuid topic_id, int32_t index)
{
    struct queue_entry *entry = find_entry(session, topic_id, index);
    if (entry != NULL) {
        entry->fetches = false;
    }
}

static void entry_free(struct queue_entry *entry)
{
    entry->session->queues->entries--;
    queue_use_fini(&entry->use);
    list_remove(&entry->in_order);
    map_remove(&entry->session->entries, MAP_KEY(entry->id));
    mem_free(entry);
}

void queue_session_prune(struct queue_session *session)
{
    LIST_EACH(node, &session->order)
    {
        struct queue_entry *entry = LIST_ENTRY(node, struct queue_entry, in_order);
        if (!entry->fetches && !queue_use_has_locks(&entry->use)) {
            entry_free(entry);
        }
    }
}

void queue_session_unpark(struct queue_session *session)
{
    session->fetcher = NULL;
    LIST_EACH(node, &session->order)
    {
        struct queue_entry *entry = LIST_ENTRY(node, struct queue_entry, in_order);
        queue_use_stop_waiting(&entry->use);
        entry->result = NULL;
    }
}

/* ---- sessions ---- */

static void end(void *arg)
{
    struct queue_session *session = arg;
    map_remove(&session->queues->sessions, slice_of(session->id, session->id_len));
    if (session->fetcher != NULL) {
        session->fetcher->evict(session->fetcher);
    }
    LIST_EACH(node, &session->order)
    {
        entry_free(LIST_ENTRY(node, struct queue_entry, in_order));
    }
    map_fini(&session->entries);
    mem_free(session);
}

void queue_session_close(struct queue_session *session)
{
    net_conn_off_close(session->conn, end, session);
    end(session);
}

static struct slice id_of(struct broker_queues *queues, const struct queue_session_request *request)
{
    buf_reset(&queues->scratch);
    buf_put_uvarint(&queues->scratch, (uint32_t)request->member.len);
    buf_put_slice(&queues->scratch, request->member);
    buf_put_slice(&queues->scratch, request->group);
    return buf_slice(&queues->scratch);
}

static struct queue_session *session_new(struct broker_queues *queues,
                                         const struct queue_session_request *request)
{
    struct slice id = id_of(queues, request);
    struct queue_session *session = mem_zalloc(1, sizeof *session + id.len);
    memcpy(session->id, id.data, id.len);
    session->id_len = id.len;
    session->queues = queues;
    session->group = slice_of(session->id + id.len - request->group.len, request->group.len);
    session->owner = ++queues->last_owner;
    session->settings_offset = INT64_MIN;
    list_init(&session->order);
    map_put(&queues->sessions, slice_of(session->id, session->id_len), session);
    return session;
}

/* The end of the earlier connection must not end the new session (KAFKA-19950). */
static void reopen(struct queue_session *session, struct net_conn *conn)
{
    if (session->conn != NULL) {
        net_conn_off_close(session->conn, end, session);
    }
    session->conn = conn;
    net_conn_on_close(conn, end, session);
    LIST_EACH(node, &session->order)
    {
        LIST_ENTRY(node, struct queue_entry, in_order)->fetches = false;
    }
}

static enum err check_epoch(struct broker_queues *queues, const struct queue_session *session,
                            int32_t epoch)
{
    if (session == NULL && epoch == QUEUE_EPOCH_OPEN) {
        int32_t limit = settings_int(queues->broker->settings, "group.share.max.share.sessions");
        bool is_full = queues->sessions.count >= (size_t)limit;
        queues->totals.sessions_refused += is_full;
        return is_full ? ERR_SHARE_SESSION_LIMIT_REACHED : ERR_NONE;
    }
    if (session == NULL) {
        return ERR_SHARE_SESSION_NOT_FOUND;
    }
    return epoch == QUEUE_EPOCH_OPEN || epoch == QUEUE_EPOCH_CLOSE || epoch == session->next_epoch
               ? ERR_NONE
               : ERR_INVALID_SHARE_SESSION_EPOCH;
}

enum err queue_session_get(struct broker_queues *queues,
                           const struct queue_session_request *request, struct queue_session **out)
{
    struct queue_session *session = map_get(&queues->sessions, id_of(queues, request));
    TRY(check_epoch(queues, session, request->epoch));
    if (session != NULL && session->fetcher != NULL) {
        session->fetcher->evict(session->fetcher);
        /* Its response may have closed its connection, and with that the session. */
        session = map_get(&queues->sessions, id_of(queues, request));
        TRY(check_epoch(queues, session, request->epoch));
    }
    session = session != NULL ? session : session_new(queues, request);
    if (request->epoch == QUEUE_EPOCH_OPEN) {
        reopen(session, request->conn);
    }
    session->next_epoch = request->epoch == INT32_MAX ? 1 : request->epoch + 1;
    *out = session;
    return ERR_NONE;
}

int32_t queue_session_lock_ms(struct queue_session *session)
{
    const struct broker *broker = session->queues->broker;
    if (session->settings_offset != metadata_image_offset(broker->image)) {
        struct settings_view view = broker_settings_view(broker);
        session->settings_offset = metadata_image_offset(broker->image);
        session->lock_ms =
            settings_group_int(&view, session->group, "share.record.lock.duration.ms");
    }
    return session->lock_ms;
}
