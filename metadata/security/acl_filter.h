/* Which ACLs a client means, when it lists or deletes them (KIP-140, KIP-290), and the answer to
 * the former, by brokers and controllers alike. */
#ifndef METADATA_SECURITY_ACL_FILTER_H
#define METADATA_SECURITY_ACL_FILTER_H

#include "base/buf.h"
#include "metadata/security/acls.h"
#include "proto/kafka/messages.h"

/* Numbers: ANY is every one. Names: null is every one. The pattern type ANY: patterns of that name;
 * MATCH: those that cover it, as a decision would find them. */
struct metadata_acl_filter {
    int8_t resource_type;
    int8_t pattern_type;
    int8_t operation;
    int8_t permission;
    struct slice resource_name;
    struct slice principal;
    struct slice host;
};

/* False: a number in it is none. */
bool metadata_acl_filter_known(const struct metadata_acl_filter *filter);

bool metadata_acl_filter_has(const struct metadata_acl_filter *filter,
                             const struct metadata_acl *acl);

/* Appends to `found` a pointer to each struct metadata_stored_acl that the filter has, those of one
 * resource together. Returns how many it has examined: all of them if the filter names neither a
 * resource nor a principal. */
size_t metadata_acl_filter_collect(const struct metadata_image *image,
                                   const struct metadata_acl_filter *filter, struct buf *found);

/* The ACLs of the image that `request` means, by resource. */
void metadata_describe_acls(const struct metadata_image *image,
                            const struct wire_describe_acls_request *request, struct arena *arena,
                            struct wire_describe_acls_response *response);

#endif
