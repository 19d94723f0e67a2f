/* Users and delegation tokens of an image, and the replay of their records; see users.h. */
#include "metadata/security/users.h"

#include "base/mem.h"
#include "metadata/image/private.h"

/* ---- looking up ---- */

static const void *next(struct metadata_iter *it)
{
    void *item;
    return pmap_next(&it->at, &item) ? item : NULL;
}

const struct metadata_scram *metadata_scram(const struct metadata_image *image, struct slice user,
                                            int8_t mechanism)
{
    struct metadata_scram_key key = {.user = user, .mechanism = mechanism};
    return pmap_get(&image->scrams, &key);
}

struct metadata_iter metadata_scrams(const struct metadata_image *image)
{
    return (struct metadata_iter){.image = image, .at = pmap_first(&image->scrams)};
}

const struct metadata_scram *metadata_scram_next(struct metadata_iter *it)
{
    return next(it);
}

const struct metadata_token *metadata_token(const struct metadata_image *image, struct slice id)
{
    return pmap_get(&image->tokens, &id);
}

struct metadata_iter metadata_tokens(const struct metadata_image *image)
{
    return (struct metadata_iter){.image = image, .at = pmap_first(&image->tokens)};
}

const struct metadata_token *metadata_token_next(struct metadata_iter *it)
{
    return next(it);
}

size_t metadata_token_count(const struct metadata_image *image)
{
    return image->tokens.count;
}

void metadata_tokens_follow(struct pmap *seen, const struct metadata_image *image,
                            void (*visit)(void *arg, void *before, void *after), void *arg)
{
    seen->ops = &metadata_token_ops;
    pmap_diff(seen, &image->tokens, visit, arg);
    pmap_fini(seen);
    *seen = pmap_copy(&image->tokens);
}

/* ---- replay ---- */

static struct slice put_text(uint8_t **at, struct slice text)
{
    struct slice copy = slice_of(*at, text.len);
    if (text.len > 0) {
        memcpy(*at, text.data, text.len);
    }
    *at += text.len;
    return copy;
}

enum err metadata_replay_user(struct metadata_delta *d,
                              const struct metadata_user_scram_credential *r)
{
    if (r->mechanism != METADATA_SCRAM_SHA_256 && r->mechanism != METADATA_SCRAM_SHA_512) {
        return metadata_delta_fail(d, ERR_UNSUPPORTED,
                                   "a user has a SCRAM mechanism %d, which is not known to this "
                                   "version; upgrade it",
                                   r->mechanism);
    }
    size_t text = r->name.len + r->salt.len + r->stored_key.len + r->server_key.len;
    struct metadata_scram *scram = mem_alloc(sizeof *scram + text);
    uint8_t *at = (uint8_t *)(scram + 1);
    ref_init(&scram->refs);
    scram->key.user = put_text(&at, r->name);
    scram->key.mechanism = r->mechanism;
    scram->salt = put_text(&at, r->salt);
    scram->stored_key = put_text(&at, r->stored_key);
    scram->server_key = put_text(&at, r->server_key);
    scram->iterations = r->iterations;
    pmap_put(&d->image->scrams, scram);
    return ERR_NONE;
}

enum err metadata_replay_remove_user(struct metadata_delta *d,
                                     const struct metadata_remove_user_scram_credential *r)
{
    struct metadata_scram_key key = {.user = r->name, .mechanism = r->mechanism};
    if (pmap_get(&d->image->scrams, &key) == NULL) {
        return metadata_delta_fail(d, ERR_CORRUPT,
                                   "a user is removed that is not there: %.*s, mechanism %d",
                                   SLICE_ARG(r->name), r->mechanism);
    }
    pmap_remove(&d->image->scrams, &key);
    return ERR_NONE;
}

enum err metadata_replay_token(struct metadata_delta *d, const struct metadata_delegation_token *r)
{
    size_t count = r->renewers.count;
    size_t text = r->token_id.len + r->owner.len + r->requester.len;
    for (size_t i = 0; i < count; i++) {
        text += r->renewers.items[i].len;
    }
    struct metadata_token *token = mem_alloc(sizeof *token + count * sizeof(struct slice) + text);
    struct slice *renewers = (struct slice *)(token + 1);
    uint8_t *at = (uint8_t *)(renewers + count);
    ref_init(&token->refs);
    token->id = put_text(&at, r->token_id);
    token->owner = put_text(&at, r->owner);
    token->requester = put_text(&at, r->requester);
    for (size_t i = 0; i < count; i++) {
        renewers[i] = put_text(&at, r->renewers.items[i]);
    }
    token->renewers = (struct metadata_texts){renewers, count};
    token->issued_ms = r->issue_timestamp_ms;
    token->max_ms = r->max_timestamp_ms;
    token->expires_ms = r->expiration_timestamp_ms;
    pmap_put(&d->image->tokens, token);
    return ERR_NONE;
}

/* Apache Kafka's controllers may remove one that has expired twice: they learn late of what they
 * wrote. */
enum err metadata_replay_remove_token(struct metadata_delta *d,
                                      const struct metadata_remove_delegation_token *r)
{
    pmap_remove(&d->image->tokens, &r->token_id);
    return ERR_NONE;
}
