/* Files that root writes for a node, which the package's units run as the user craft. */
#ifndef CLI_FRAME_NODE_USER_H
#define CLI_FRAME_NODE_USER_H

#include "base/err.h"

#define NODE_USER "craft"

/* Lets that user's group read a file or directory, if root calls and `parent` belongs to the group,
 * as /etc/craft does. Otherwise it changes nothing. Errors: ERR_IO, with errno. */
enum err node_user_share(const char *parent, const char *path) MUST_USE;

#endif
