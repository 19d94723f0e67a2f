/* Replay of client quotas. */
#include "metadata/image/private.h"

#include "base/mem.h"

static void put_part(struct metadata_quota_part *part, char **at)
{
    size_t len = part->name.len;
    if (slice_is_null(part->name)) {
        return;
    }
    if (len > 0) {
        memcpy(*at, part->name.data, len);
    }
    part->name = slice_of(*at, len);
    *at += len;
}

static struct metadata_quotas *quotas_new(const struct metadata_quota_entity *entity)
{
    size_t text = entity->user.name.len + entity->client_id.name.len + entity->ip.name.len;
    struct metadata_quotas *quotas = mem_zalloc(1, sizeof *quotas + text);
    char *at = (char *)(quotas + 1);
    ref_init(&quotas->refs);
    quotas->entity = *entity;
    put_part(&quotas->entity.user, &at);
    put_part(&quotas->entity.client_id, &at);
    put_part(&quotas->entity.ip, &at);
    return quotas;
}

static bool is_empty(const struct metadata_quotas *quotas)
{
    for (int i = 0; i < METADATA_QUOTA_KEYS; i++) {
        if (quotas->values[i] > 0) {
            return false;
        }
    }
    return true;
}

enum err metadata_replay_quota(struct metadata_delta *d, const struct metadata_client_quota *r)
{
    int key = metadata_quota_key_parse(r->key);
    if (key < 0) {
        return metadata_delta_fail(d, ERR_UNSUPPORTED,
                                   "the quota \"%.*s\" is not known to this version; upgrade it",
                                   SLICE_ARG(r->key));
    }
    struct metadata_quotas *quotas = quotas_new(&r->entity);
    const struct metadata_quotas *before = pmap_get(&d->image->quotas, &r->entity);
    if (before != NULL) {
        memcpy(quotas->values, before->values, sizeof quotas->values);
    }
    quotas->values[key] = r->remove ? 0 : r->value;
    if (is_empty(quotas)) {
        pmap_remove(&d->image->quotas, &r->entity);
        metadata_quota_ops.unref(quotas);
    } else {
        pmap_put(&d->image->quotas, quotas);
    }
    d->image->quotas_offset = d->offset;
    return ERR_NONE;
}
