/* Lines about who was denied what, and who changed what others may do.
 *
 *     INFO  audit: denied principal=User:eve host=10.0.0.7 request=Fetch operation=READ
 *           resource=TOPIC:payments
 *     INFO  audit: changed principal=User:admin host=10.0.0.1 request=CreateAcls
 *           record="ACCESS_CONTROL_ENTRY_RECORD …"
 *
 * Secrets are not shown. Clients repeat what is refused, often many times a second: the same denial
 * is one line a minute, and all together are at most a hundred in ten seconds; the next line tells
 * how many there were meanwhile. */
#ifndef DAEMON_AUDIT_H
#define DAEMON_AUDIT_H

#include "metadata/record/cause.h"

struct acl_client;
struct acl_denial;
struct log;
struct metadata_record;
struct net_loop;

/* What was told lately, by its hash: two that share one are told more rarely, no harm is done. */
enum { DAEMON_AUDIT_KNOWN = 1024 };

struct daemon_audit {
    struct net_loop *loop;
    const struct log *log;
    struct {
        uint64_t hash;
        int64_t told_ms;
        int64_t since; /* how often it was denied and not told */
    } known[DAEMON_AUDIT_KNOWN];
    int64_t window_ms; /* when the present ten seconds began */
    int lines;         /* written in them */
    int64_t dropped;   /* and not written, for there were too many */
};

/* `arg` is the struct daemon_audit; for struct acl_guard. */
void daemon_audit_denied(void *arg, const struct acl_denial *denial);

/* A warning about a request that is refused because of its version; limited as denials are. */
void daemon_audit_unsupported(struct daemon_audit *audit, const struct metadata_cause *request);

/* Logs that a client exceeds the quota of that name; limited as denials are. */
void daemon_audit_throttled(struct daemon_audit *audit, const struct metadata_cause *client,
                            const char *quota, int64_t delay_ms);

/* A record that was committed for somebody, of a user, an ACL, a quota or a setting; of others
 * nothing is said. */
void daemon_audit_changed(struct daemon_audit *audit, const struct metadata_cause *cause,
                          const struct metadata_record *record);

/* A change that a user of the console requested, with its result. These are never dropped. */
void daemon_audit_console(const struct daemon_audit *audit, const struct acl_client *client,
                          int16_t api, struct slice resource, enum err result);

#endif
