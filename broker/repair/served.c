/* See served.h. */
#include "broker/repair/served.h"

#include "base/mem.h"
#include "broker/repair/private.h"
#include "store/log/served.h"

enum {
    STUCK_REPEATS = 2,
    STUCK_MS = 500,
    CHECK_AGAIN_MS = 600000,
    /* A connection watches so many of its partitions at a time, each until it advances or is idle.
     * A stuck one is in every response, so it soon gets a slot. */
    SLOTS = 16,
    IDLE_MS = 10000
};

struct slot {
    const struct replica *replica; /* only compared; NULL: free */
    int64_t served_ms;
    struct replica_reader reader;
};

struct served_connection {
    struct broker_repairs *repairs;
    struct net_conn *conn; /* the key */
    bool is_new;           /* this is its first response with records */
    struct slot slots[SLOTS];
};

/* ---- checking a response ---- */

struct served_check {
    struct broker_repairs *repairs;
    struct uuid topic_id;
    int32_t index;
    struct store_served served;
    enum err result;
};

static void run_check(void *arg)
{
    struct served_check *check = arg;
    check->result = store_served_check(&check->served);
}

static void checked(void *arg)
{
    struct served_check *check = arg;
    struct broker_repairs *repairs = check->repairs;
    int64_t offset = check->served.read.base_offset;
    repairs->checks_served = false;
    store_read_done(&check->served.read);
    struct replica *r =
        repairs->stops ? NULL : broker_replica(repairs->broker, check->topic_id, check->index);
    /* An I/O error may come from a truncation, so it is not held against the disk. */
    if (r != NULL && check->result != ERR_NONE) {
        (void)replica_suspect_damage(r, offset, offset + 1, ERR_CORRUPT);
    }
    mem_free(check);
}

/* False: not now. A reader that is stuck will come again. */
static bool start_check(struct replica *r, const struct store_read *read, int64_t base_min)
{
    struct broker_repairs *repairs = r->broker->repairs;
    int64_t now_ms = net_now_ms(r->broker->loop);
    if (repairs->checks_served || broker_throttle_exceeded(&repairs->served_throttle, now_ms)) {
        return false;
    }
    struct served_check *check = MEM_NEW(struct served_check);
    *check = (struct served_check){.repairs = repairs,
                                   .topic_id = r->topic_id,
                                   .index = r->index,
                                   .served = store_log_served(r->log, read, base_min)};
    repairs->checks_served = true;
    repairs->stats.rechecked_bytes += read->length;
    broker_throttle_take(&repairs->served_throttle, read->length, now_ms);
    repair_work(repairs, run_check, checked, check);
    return true;
}

/* ---- counting repeats ---- */

static bool is_stuck(struct replica_reader *reader, int64_t offset, int64_t now_ms)
{
    if (reader->offset != offset || reader->count == 0) {
        *reader = (struct replica_reader){.offset = offset, .check_ms = now_ms + STUCK_MS};
    }
    return ++reader->count > STUCK_REPEATS && now_ms >= reader->check_ms;
}

/* NULL: the connection does not watch this partition now. */
static struct replica_reader *watched_reader(struct served_connection *connection,
                                             struct replica *r, int64_t offset, int64_t now_ms)
{
    if (connection->is_new) {
        return &replica_damage_of(r)->newcomers;
    }
    struct slot *slot = &connection->slots[(r->topic_id.lo + (uint64_t)r->index) % SLOTS];
    if (slot->replica == NULL || (slot->replica != r && now_ms - slot->served_ms > IDLE_MS)) {
        *slot = (struct slot){.replica = r};
    } else if (slot->replica != r) {
        return NULL;
    } else if (slot->reader.offset != offset) {
        slot->replica = NULL;
        return NULL;
    }
    slot->served_ms = now_ms;
    return &slot->reader;
}

void served_note(struct served_connection *connection, struct replica *r, int64_t offset,
                 const struct store_read *read, bool is_follower)
{
    int64_t now_ms = net_now_ms(r->broker->loop);
    struct replica_reader *reader =
        connection == NULL ? NULL : watched_reader(connection, r, offset, now_ms);
    /* A consumer may fetch from inside a batch. */
    if (reader != NULL && is_stuck(reader, offset, now_ms) &&
        start_check(r, read, is_follower ? offset : 0)) {
        reader->check_ms = now_ms + CHECK_AGAIN_MS;
    }
}

/* ---- connections ---- */

static void on_closed(void *arg)
{
    struct served_connection *connection = arg;
    map_remove(&connection->repairs->connections, MAP_KEY(connection->conn));
    mem_free(connection);
}

struct served_connection *served_connection_of(struct broker *broker, struct net_conn *conn)
{
    struct broker_repairs *repairs = broker->repairs;
    if (repairs == NULL || net_conn_is_closed(conn)) {
        return NULL;
    }
    struct served_connection *connection = map_get(&repairs->connections, MAP_KEY(conn));
    if (connection != NULL) {
        connection->is_new = false;
        return connection;
    }
    connection = MEM_NEW(struct served_connection);
    *connection = (struct served_connection){.repairs = repairs, .conn = conn, .is_new = true};
    map_put(&repairs->connections, MAP_KEY(connection->conn), connection);
    net_conn_on_close(conn, on_closed, connection);
    return connection;
}

void served_connections_free(struct broker_repairs *repairs)
{
    size_t at = 0;
    for (struct served_connection *c; (c = map_next(&repairs->connections, &at)) != NULL;) {
        net_conn_off_close(c->conn, on_closed, c);
        mem_free(c);
    }
    map_fini(&repairs->connections);
}
