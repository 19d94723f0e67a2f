/* Finds a delegation token by its HMAC, which is how requests to renew or expire one name it,
 * without computing the HMAC of every token each time. The index holds hashes of the HMACs, so
 * neither its memory nor the time of a search gives one away. */
#ifndef SECURITY_SASL_TOKEN_INDEX_H
#define SECURITY_SASL_TOKEN_INDEX_H

#include "base/map.h"
#include "metadata/security/users.h"

/* Zero is an empty one. */
struct token_index {
    struct pmap tokens; /* of the last image */
    struct map by_hash;
    uint64_t hmacs; /* how many it has computed */
};

/* The token of the image, or NULL. First indexes the tokens that are new since the last call.
 * `secret` must be the same in all calls. */
const struct metadata_token *token_index_find(struct token_index *index,
                                              const struct metadata_image *image,
                                              struct slice secret, struct slice hmac);

void token_index_fini(struct token_index *index);

#endif
