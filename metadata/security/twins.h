/* ACLs that say the same under another id: ours are written once, Apache Kafka's may be twice. */
#ifndef METADATA_SECURITY_TWINS_H
#define METADATA_SECURITY_TWINS_H

#include "metadata/security/acls.h"

/* The other ids of the ACL that metadata_acl_find() returns, in order; NULL: there are no more. */
struct metadata_iter metadata_acl_twins(const struct metadata_image *image,
                                        const struct metadata_stored_acl *of);
const struct metadata_stored_acl *metadata_acl_twin_next(struct metadata_iter *it,
                                                         const struct metadata_stored_acl *of);

#endif
