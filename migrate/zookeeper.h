/* A client of ZooKeeper 3.4 and later: plain or over TLS, with SASL (DIGEST-MD5, Kerberos) or the
 * scheme "digest".
 *
 * Calls block. Requests are pipelined, and from ZooKeeper 3.6 on most znodes are read by hundreds
 * with one request, so a hundred thousand partitions take seconds. A lost connection is replaced,
 * to any server of the ensemble, and unanswered requests are sent again. A server, which needs
 * watches or an ephemeral znode, keeps its session instead (see the end). One thread.
 *
 * Errors of all calls, with a sentence in `why`: TIMED_OUT (no server, or no response),
 * SASL_AUTHENTICATION_FAILED (also when an ACL denies access), MALFORMED, IO. */
#ifndef MIGRATE_ZOOKEEPER_H
#define MIGRATE_ZOOKEEPER_H

#include "base/buf.h"
#include "base/err.h"
#include "migrate/tree/change.h"
#include "migrate/tree/tree.h"
#include "migrate/tree/calls.h"

struct migrate_zookeeper;
struct sasl_login;
struct tls;

/* Everything is borrowed until the client is closed. */
struct migrate_zookeeper_options {
    const char *connect; /* "host:port,host:port/chroot", as zookeeper.connect */
    int timeout_ms;      /* without any response */
    struct tls *tls;     /* NULL: plain text */
    const char *digest;  /* "user:password" of the scheme "digest", or NULL */
    const char *service; /* of SASL: "zookeeper" */
    const char *user;    /* of DIGEST-MD5, or NULL */
    const char *password;
    const struct sasl_login *kerberos; /* or NULL */
    int timeout_ms_min; /* a shorter session than requested lowers the timeout, down to this */
    int session_ms;     /* not 0: the session is kept, with this timeout */
};

/* Connects and authenticates. Further errors: CONFIG (`connect` is no list of addresses). */
enum err migrate_zookeeper_open(const struct migrate_zookeeper_options *options,
                                struct migrate_zookeeper **out, struct buf *why) MUST_USE;
void migrate_zookeeper_close(struct migrate_zookeeper *z); /* NULL is allowed */

/* A second client with the same options. Any thread may call this. */
enum err migrate_zookeeper_open_another(const struct migrate_zookeeper *z,
                                        struct migrate_zookeeper **out, struct buf *why) MUST_USE;

/* Whether two connect strings have a server in common. */
bool migrate_zookeeper_shares_server(const char *connect, const char *other);

/* ---- reading ---- */

/* Reads all that a Kafka cluster keeps there, except notifications. Of consumers that keep their
 * offsets in ZooKeeper only the names of the groups are read. */
enum err migrate_zookeeper_read(struct migrate_zookeeper *z, struct migrate_tree *tree,
                                struct buf *why) MUST_USE;

/* Only which brokers run, /controller and its epoch, the cluster id and /craft_rolling. */
enum err migrate_zookeeper_glance(struct migrate_zookeeper *z, struct migrate_tree *tree,
                                  struct buf *why) MUST_USE;

#define MIGRATE_CUTOVER_ZNODE "craft_migration"

/* Only that znode, then /controller and its epoch. */
enum err migrate_zookeeper_read_cutover(struct migrate_zookeeper *z, struct migrate_tree *tree,
                                        struct buf *why) MUST_USE;

/* Only its children (heartbeat.h). */
enum err migrate_zookeeper_read_heartbeats(struct migrate_zookeeper *z, struct migrate_tree *tree,
                                           struct buf *why) MUST_USE;

/* Only the notifications of changed settings, users and ACLs (tree/drift.h). */
enum err migrate_zookeeper_read_notifications(struct migrate_zookeeper *z,
                                              struct migrate_tree *tree, struct buf *why) MUST_USE;

/* ---- writing ---- */

/* Makes the changes: first the removals and the updates, then the creations, each in their order.
 * An interrupted call can be repeated.
 *
 * A new znode gets the ACL of its parent. One at the top gets that of /brokers, because Kafka
 * leaves the root open. Below a parent that is open for reading only, znodes with secrets are not
 * readable by everybody, as in Kafka.
 *
 * Further errors: EXISTS (of MIGRATE_MAKE). Some changes may have been made. */
enum err migrate_zookeeper_write(struct migrate_zookeeper *z, const struct migrate_change *changes,
                                 size_t count, struct buf *why) MUST_USE;

/* The same without MIGRATE_MAKE, but each change is made only while `fence` has the version that
 * was read. Further errors: BUSY, without a sentence. */
enum err migrate_zookeeper_write_fenced(struct migrate_zookeeper *z,
                                        const struct migrate_znode *fence,
                                        const struct migrate_changes *changes,
                                        struct buf *why) MUST_USE;

/* Sets the data of a znode that was read. Further errors: BUSY, without a sentence: it is gone, or
 * was set since; by this very call, if the connection was lost. */
enum err migrate_zookeeper_replace(struct migrate_zookeeper *z, const struct migrate_znode *znode,
                                   struct slice data, struct buf *why) MUST_USE;

/* All of them or none. Further errors: BUSY, as above. */
enum err migrate_zookeeper_commit(struct migrate_zookeeper *z, const struct migrate_op *ops,
                                  size_t count, struct buf *why) MUST_USE;

/* ---- a session that is kept ----
 * Nothing is sent twice. After an error all watches are lost, and writes may still take effect.
 * The next call connects again, and resumes the session unless it has expired. */

/* Runs the calls and fills in their results and `fired`. New znodes get ACLs as above. */
enum err migrate_zookeeper_call(struct migrate_zookeeper *z, struct migrate_calls *calls,
                                struct buf *why) MUST_USE;

/* After a call that succeeded: waits until a watch fires, `wake_fd` is readable or a ping was due,
 * and fills in `fired`. The session lives as long as this is repeated. */
enum err migrate_zookeeper_wait(struct migrate_zookeeper *z, int wake_fd,
                                struct migrate_calls *calls, struct buf *why) MUST_USE;

#endif
