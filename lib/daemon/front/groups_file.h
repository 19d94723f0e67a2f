/* craft.authorizer.groups.file, which gives the authorizer its groups (security/acl/groups.h).
 *
 * A thread checks the file every second. Unknown groups must not count as none, or a DENY would
 * vanish: a node does not start without a valid file, and later keeps the last valid one. */
#ifndef DAEMON_GROUPS_FILE_H
#define DAEMON_GROUPS_FILE_H

#include "net/net.h"
#include "security/acl/groups.h"

struct daemon_groups_file;
struct settings;

struct daemon_groups_file_options {
    struct net_loop *loop;
    const struct log *log;
    const struct settings *settings;
    struct acl_authorizer *authorizer; /* NULL: there is none */
    net_fn *reloaded;                  /* may be NULL */
    void *arg;
};

/* *out is NULL without the setting, or after an error. Errors: CONFIG, with a sentence in `why`. */
enum err daemon_groups_file_new(const struct daemon_groups_file_options *options,
                                struct daemon_groups_file **out, struct buf *why) MUST_USE;

/* Before the authorizer. NULL is allowed. */
void daemon_groups_file_free(struct daemon_groups_file *file);

#endif
