/* The ACLs of an image, and the question that is asked of them at every request: which of them are
 * about this resource, and this principal.
 *
 * They are kept in order of resources and of principals, longer names first, so that whoever looks
 * for what covers "foobar" begins at "foobar" and jumps from there to "foo": what it costs depends
 * on the length of the name and on what is found, not on how many ACLs there are. */
#ifndef METADATA_SECURITY_ACLS_H
#define METADATA_SECURITY_ACLS_H

#include "metadata/image/image.h"
#include "metadata/security/network.h"

struct metadata_stored_acl {
    struct ref refs;
    struct uuid id;
    struct metadata_acl acl;
    struct metadata_network from; /* its host */
};

size_t metadata_acl_count(const struct metadata_image *image);

/* The offset at which ACLs last changed, −1: never. Equal numbers of two committed images: the same
 * ACLs. */
int64_t metadata_acls_offset(const struct metadata_image *image);

/* The one that says the same, or NULL. */
const struct metadata_stored_acl *metadata_acl_find(const struct metadata_image *image,
                                                    const struct metadata_acl *acl);

struct metadata_iter metadata_acls(const struct metadata_image *image);             /* by id */
struct metadata_iter metadata_acls_by_resource(const struct metadata_image *image); /* and rest */

/* Those of that principal, by resource; its iteration ends with it. */
struct metadata_iter metadata_acls_of(const struct metadata_image *image, struct slice principal);
const struct metadata_stored_acl *metadata_acl_next(struct metadata_iter *it);

/* For an operator: "DENY WRITE for User:shop on LITERAL TOPIC orders", and its host if it has one.
 */
const char *metadata_acl_text(const struct metadata_acl *acl, struct arena *arena);

/* The next higher resource type that has an ACL; INT8_MIN: none. */
int8_t metadata_acl_type_after(const struct metadata_image *image, int8_t type);

/* ACLs whose pattern covers the name: LITERAL and equal, LITERAL "*", PREFIXED and a beginning of
 * it. `principal` null: anybody's. The image, the name and the principal must outlive it. */
struct metadata_acl_cover {
    const struct pmap *map;
    struct pmap_iter at;
    struct slice principal;
    struct slice name;
    int8_t type;
    bool literal_wildcards; /* the names are done, those for "*" come */
};

struct metadata_acl_cover metadata_acls_covering(const struct metadata_image *image,
                                                 struct slice principal, int8_t type,
                                                 struct slice name);
const struct metadata_stored_acl *metadata_acl_cover_next(struct metadata_acl_cover *it);

/* Apache Kafka may store the same ACL under several ids. These are the other ids of the ACL that
 * metadata_acl_find() returns, in order; NULL: there are no more. */
struct metadata_iter metadata_acl_twins(const struct metadata_image *image,
                                        const struct metadata_stored_acl *of);
const struct metadata_stored_acl *metadata_acl_twin_next(struct metadata_iter *it,
                                                         const struct metadata_stored_acl *of);

#endif
