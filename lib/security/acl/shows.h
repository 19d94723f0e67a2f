/* The table of needs.h for who answers without a request of the protocol, as the console does. */
#ifndef SECURITY_ACL_SHOWS_H
#define SECURITY_ACL_SHOWS_H

#include "security/acl/guard.h"

/* Would the client be given that name by `r`, whose body has its defaults? `names` is a row's of
 * needs.h ("Topics.Name"; NULL: the cluster, and `name` does not count). */
bool acl_guard_shows(struct acl_guard *guard, const struct acl_request *r, const char *names,
                     struct slice name);

#endif
