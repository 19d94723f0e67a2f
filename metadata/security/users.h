/* Whom the cluster knows: users of SCRAM, and delegation tokens. Of passwords and tokens there is
 * only what recognises them (security/sasl/scram.h). Read as all of an image: image.h. */
#ifndef METADATA_SECURITY_USERS_H
#define METADATA_SECURITY_USERS_H

#include "metadata/image/image.h"

struct metadata_scram_key {
    struct slice user;
    int8_t mechanism; /* enum metadata_scram_mechanism */
};

struct metadata_scram {
    struct ref refs;
    struct metadata_scram_key key;
    struct metadata_user_scram_credential record;
};

/* NULL: the user has no password for that mechanism. */
const struct metadata_scram *metadata_scram(const struct metadata_image *image, struct slice user,
                                            int8_t mechanism);

struct metadata_iter metadata_scrams(const struct metadata_image *image); /* by user, mechanism */
const struct metadata_scram *metadata_scram_next(struct metadata_iter *it);

struct metadata_token {
    struct ref refs;
    struct metadata_delegation_token record;
};

/* NULL: there is none. */
const struct metadata_token *metadata_token(const struct metadata_image *image, struct slice id);

struct metadata_iter metadata_tokens(const struct metadata_image *image); /* by id */
const struct metadata_token *metadata_token_next(struct metadata_iter *it);
size_t metadata_token_count(const struct metadata_image *image);

/* Is that principal its owner, its requester or one of its renewers? */
bool metadata_token_belongs_to(const struct metadata_token *token, struct slice who);

/* For an index of tokens. Calls visit(arg, before, after) for each struct metadata_token in which
 * the image differs from `seen`, with NULL where one has none, and makes `seen` the image's tokens.
 * The cost follows the differences. `seen` is zero at first; pmap_fini() it in the end. */
void metadata_tokens_follow(struct pmap *seen, const struct metadata_image *image,
                            void (*visit)(void *arg, void *before, void *after), void *arg);

#endif
