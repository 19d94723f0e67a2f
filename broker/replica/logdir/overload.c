/* Drops the writes that an overloaded log directory would make in vain; see overload.h. */
#include "broker/replica/logdir/overload.h"

/* A shorter timeout is meant for replication only. Its client waits as long as most do. */
enum { TIMEOUT_MS_MIN = 1000, USUAL_TIMEOUT_MS = 30000 };

bool dir_overload_drops(struct broker_dir *dir, const struct dir_waiter *waiter)
{
    if (waiter->conn == NULL || !net_conn_is_closed(waiter->conn)) {
        return false;
    }
    int64_t now_ms = net_now_ms(dir->broker->loop);
    int64_t waited_ms = now_ms - waiter->since_ms;
    int64_t timeout_ms =
        waiter->timeout_ms < TIMEOUT_MS_MIN ? USUAL_TIMEOUT_MS : waiter->timeout_ms;
    bool is_overloaded = now_ms < dir->overloaded_until_ms;
    if (waited_ms <= timeout_ms * 2 / 3) {
        return is_overloaded;
    }
    if (!is_overloaded) {
        log_warn(dir->broker->log, "disk", "producers time out, so their writes are dropped",
                 "dir=%s waited_ms=%" PRId64 " client=%s", dir->path, waited_ms,
                 net_conn_peer(waiter->conn));
    }
    dir->overloaded_until_ms = max_i64(dir->overloaded_until_ms, now_ms + timeout_ms);
    return true;
}
