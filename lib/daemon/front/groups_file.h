/* craft.authorizer.groups.file, which gives the authorizer its groups (security/acl/groups.h).
 *
 * A thread checks the file every second. Unknown groups must not count as none, or a DENY would
 * vanish: a node does not start without a valid file, and later keeps the last one that it has
 * accepted. It refuses a file that is invalid, or that leaves out a present group which a DENY
 * names. A group that was never there blocks no reload, and is only reported.
 *
 * The rule holds across a restart, as the node stores a copy of what it has accepted. At the start,
 * before the ACLs are known, the groups of that copy which the file lacks keep their DENYs. */
#ifndef DAEMON_GROUPS_FILE_H
#define DAEMON_GROUPS_FILE_H

#include "net/net.h"
#include "security/acl/groups.h"

struct daemon_groups_file;
struct settings;

struct daemon_groups_state {
    /* Returns an image with the cluster's ACLs, or NULL while they may be incomplete. */
    const struct metadata_image *(*acls)(void *arg);
    const char *dir; /* for the copy */
};

struct daemon_groups_file_options {
    struct net_loop *loop;
    const struct log *log;
    const struct settings *settings;
    struct acl_authorizer *authorizer; /* NULL: there is none */
    net_fn *reloaded;                  /* may be NULL */
    struct daemon_groups_state state;  /* zeroed: the ACLs are never known, and no copy is kept */
    const char *role;                  /* names the copy, as a node's roles share a directory */
    void *arg;
};

/* *out is NULL without the setting, or after an error. Errors: CONFIG, with a sentence in `why`. */
enum err daemon_groups_file_new(const struct daemon_groups_file_options *options,
                                struct daemon_groups_file **out, struct buf *why) MUST_USE;

/* Returns why the file on disk is not in use, or an empty slice. NULL is allowed. */
struct slice daemon_groups_file_refusal(const struct daemon_groups_file *file);

/* Returns a group that a DENY names and the node does not know, or a null slice. NULL is allowed.
 */
struct slice daemon_groups_file_unknown_group(const struct daemon_groups_file *file);

/* Before the authorizer. NULL is allowed. */
void daemon_groups_file_free(struct daemon_groups_file *file);

#endif
