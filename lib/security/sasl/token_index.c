/* Delegation tokens by their HMAC; see token_index.h. */
#include "security/sasl/token_index.h"

#include "base/mem.h"
#include "security/sasl/secret.h"
#include "security/sasl/token.h"

enum { HASH_BYTES = 32 };

struct entry {
    uint8_t hash[HASH_BYTES];
    size_t id_len;
    uint8_t id[];
};

struct update {
    struct token_index *index;
    struct slice secret;
};

static void hash_hmac(struct slice hmac, uint8_t out[HASH_BYTES])
{
    struct scram_key hash;
    scram_hash(SASL_SCRAM_SHA_256, hmac, &hash);
    memcpy(out, hash.bytes, HASH_BYTES);
}

static void on_difference(void *arg, void *before, void *after)
{
    struct update *update = arg;
    if (before != NULL && after != NULL) {
        return; /* renewed: the id is the same */
    }
    const struct metadata_token *token = after != NULL ? after : before;
    ASSERT(token != NULL);
    struct entry *entry = mem_alloc(sizeof *entry + token->record.token_id.len);
    struct scram_key hmac;
    token_hmac(update->secret, token->record.token_id, &hmac);
    update->index->hmacs++;
    hash_hmac(scram_key_slice(&hmac), entry->hash);
    secret_wipe(&hmac, sizeof hmac);
    if (after == NULL) {
        mem_free(map_remove(&update->index->by_hash, MAP_KEY(entry->hash)));
        mem_free(entry);
        return;
    }
    entry->id_len = token->record.token_id.len;
    memcpy(entry->id, token->record.token_id.data, token->record.token_id.len);
    map_put(&update->index->by_hash, MAP_KEY(entry->hash), entry);
}

const struct metadata_token *token_index_find(struct token_index *index,
                                              const struct metadata_image *image,
                                              struct slice secret, struct slice hmac)
{
    uint8_t hash[HASH_BYTES];
    metadata_tokens_follow(&index->tokens, image, on_difference, &(struct update){index, secret});
    hash_hmac(hmac, hash);
    const struct entry *entry = map_get(&index->by_hash, MAP_KEY(hash));
    return entry == NULL ? NULL : metadata_token(image, slice_of(entry->id, entry->id_len));
}

void token_index_fini(struct token_index *index)
{
    map_free_values(&index->by_hash);
    pmap_fini(&index->tokens);
}
