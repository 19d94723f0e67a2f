/* Users and delegation tokens of an image, and the replay of their records; see users.h. */
#include "metadata/security/users.h"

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

bool metadata_token_belongs_to(const struct metadata_token *token, struct slice who)
{
    for (size_t i = 0; i < token->record.renewers.count; i++) {
        if (slice_eq(token->record.renewers.items[i], who)) {
            return true;
        }
    }
    return slice_eq(token->record.owner, who) || slice_eq(token->record.requester, who);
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

enum err metadata_replay_user(struct metadata_delta *d,
                              const struct metadata_user_scram_credential *r)
{
    if (r->mechanism != METADATA_SCRAM_SHA_256 && r->mechanism != METADATA_SCRAM_SHA_512) {
        return metadata_delta_fail(d, ERR_UNSUPPORTED,
                                   "a user has a SCRAM mechanism %d, which is not known to this "
                                   "version; upgrade it",
                                   r->mechanism);
    }
    struct metadata_user_scram_credential record = *r;
    struct metadata_scram *scram =
        metadata_body_keep(METADATA_RECORD_USER_SCRAM_CREDENTIAL, &record, sizeof *scram);
    ref_init(&scram->refs);
    scram->record = record;
    scram->key = (struct metadata_scram_key){record.name, record.mechanism};
    pmap_put(&d->image->scrams, scram);
    return ERR_NONE;
}

enum err metadata_replay_remove_user(struct metadata_delta *d,
                                     const struct metadata_remove_user_scram_credential *r)
{
    struct metadata_scram_key key = {.user = r->name, .mechanism = r->mechanism};
    if (pmap_get(&d->image->scrams, &key) == NULL) {
        return metadata_delta_fail(d, ERR_CORRUPT,
                                   "a user is removed that does not exist: %.*s, mechanism %d",
                                   SLICE_ARG(r->name), r->mechanism);
    }
    pmap_remove(&d->image->scrams, &key);
    return ERR_NONE;
}

enum err metadata_replay_token(struct metadata_delta *d, const struct metadata_delegation_token *r)
{
    struct metadata_delegation_token record = *r;
    struct metadata_token *token =
        metadata_body_keep(METADATA_RECORD_DELEGATION_TOKEN, &record, sizeof *token);
    ref_init(&token->refs);
    token->record = record;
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
