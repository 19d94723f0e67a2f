/* Quotas in the image; see quotas.h. */
#include "metadata/security/quotas.h"

#include "base/mem.h"
#include "metadata/security/network.h"
#include "metadata/image/private.h"

static const char *const key_names[METADATA_QUOTA_KEYS] = {
    [METADATA_QUOTA_PRODUCE] = "producer_byte_rate",
    [METADATA_QUOTA_FETCH] = "consumer_byte_rate",
    [METADATA_QUOTA_REQUEST] = "request_percentage",
    [METADATA_QUOTA_MUTATION] = "controller_mutation_rate",
    [METADATA_QUOTA_CONNECTIONS] = "connection_creation_rate",
};

const char *metadata_quota_key_name(enum metadata_quota_key key)
{
    return key_names[key];
}

int metadata_quota_key_parse(struct slice name)
{
    for (int i = 0; i < METADATA_QUOTA_KEYS; i++) {
        if (slice_eq_str(name, key_names[i])) {
            return i;
        }
    }
    return -1;
}

/* ---- order ---- */

static int part_order(const struct metadata_quota_part *a, const struct metadata_quota_part *b)
{
    return a->is_set != b->is_set ? a->is_set - b->is_set : slice_cmp(a->name, b->name);
}

/* Addresses are the same however they are written. */
static int ip_order(const struct metadata_quota_part *a, const struct metadata_quota_part *b)
{
    struct metadata_ip x = metadata_ip_parse(a->name);
    struct metadata_ip y = metadata_ip_parse(b->name);
    if (x.known && y.known) {
        return memcmp(x.bytes, y.bytes, sizeof x.bytes);
    }
    return x.known != y.known ? x.known - y.known : part_order(a, b);
}

static int quotas_compare(const void *key, const void *item)
{
    const struct metadata_quota_entity *a = key;
    const struct metadata_quota_entity *b = &((const struct metadata_quotas *)item)->entity;
    int order = a->ip.is_set || b->ip.is_set ? ip_order(&a->ip, &b->ip) : 0;
    order = order != 0 ? order : part_order(&a->user, &b->user);
    return order != 0 ? order : part_order(&a->client_id, &b->client_id);
}

static const void *quotas_key(const void *item)
{
    return &((const struct metadata_quotas *)item)->entity;
}

static void quotas_ref(void *item)
{
    ref_get(&((struct metadata_quotas *)item)->refs);
}

static void quotas_unref(void *item)
{
    if (ref_put(&((struct metadata_quotas *)item)->refs)) {
        mem_free(item);
    }
}

const struct pmap_ops metadata_quota_ops = {quotas_compare, quotas_key, quotas_ref, quotas_unref};

/* ---- reading ---- */

size_t metadata_quota_count(const struct metadata_image *image)
{
    return image->quotas.count;
}

int64_t metadata_quotas_offset(const struct metadata_image *image)
{
    return image->quotas_offset;
}

const struct metadata_quotas *metadata_quotas_of(const struct metadata_image *image,
                                                 const struct metadata_quota_entity *entity)
{
    return pmap_get(&image->quotas, entity);
}

struct metadata_iter metadata_quotas(const struct metadata_image *image)
{
    return (struct metadata_iter){.image = image, .at = pmap_first(&image->quotas)};
}

struct metadata_iter metadata_quotas_from(const struct metadata_image *image,
                                          const struct metadata_quota_entity *entity)
{
    return (struct metadata_iter){.image = image, .at = pmap_seek(&image->quotas, entity)};
}

const struct metadata_quotas *metadata_quotas_next(struct metadata_iter *it)
{
    void *item;
    return pmap_next(&it->at, &item) ? item : NULL;
}

/* ---- which one counts ---- */

enum of { OF_NOBODY, OF_NAME, OF_DEFAULT };

static const struct {
    enum of user;
    enum of client_id;
} levels[] = {
    {OF_NAME, OF_NAME},    {OF_NAME, OF_DEFAULT},    {OF_NAME, OF_NOBODY},
    {OF_DEFAULT, OF_NAME}, {OF_DEFAULT, OF_DEFAULT}, {OF_DEFAULT, OF_NOBODY},
    {OF_NOBODY, OF_NAME},  {OF_NOBODY, OF_DEFAULT},
};

static struct metadata_quota_part part_of(enum of of, struct slice name)
{
    return (struct metadata_quota_part){of != OF_NOBODY, of == OF_NAME ? name : SLICE_NULL};
}

double metadata_quota_for(const struct metadata_image *image, enum metadata_quota_key key,
                          struct slice user, struct slice client_id,
                          struct metadata_quota_entity *counted)
{
    for (size_t i = 0; image->quotas.count > 0 && i < ARRAY_LEN(levels); i++) {
        struct metadata_quota_entity entity = {.user = part_of(levels[i].user, user),
                                               .client_id =
                                                   part_of(levels[i].client_id, client_id)};
        const struct metadata_quotas *quotas = metadata_quotas_of(image, &entity);
        if (quotas != NULL && quotas->values[key] > 0) {
            /* A default is a quota for each of those that it is the default of. */
            counted->user = (struct metadata_quota_part){entity.user.is_set, user};
            counted->client_id = (struct metadata_quota_part){entity.client_id.is_set, client_id};
            counted->ip = (struct metadata_quota_part){0};
            return quotas->values[key];
        }
    }
    return 0;
}

bool metadata_quota_applies(const struct metadata_image *image, struct slice user,
                            struct slice client_id)
{
    for (size_t i = 0; i < ARRAY_LEN(levels); i++) {
        struct metadata_quota_entity entity = {.user = part_of(levels[i].user, user),
                                               .client_id =
                                                   part_of(levels[i].client_id, client_id)};
        if (metadata_quotas_of(image, &entity) != NULL) {
            return true;
        }
    }
    return false;
}

double metadata_quota_for_ip(const struct metadata_image *image, struct slice ip)
{
    struct metadata_quota_entity entity = {.ip = {true, ip}};
    const struct metadata_quotas *quotas = metadata_quotas_of(image, &entity);
    if (quotas == NULL) {
        entity.ip.name = SLICE_NULL;
        quotas = metadata_quotas_of(image, &entity);
    }
    return quotas == NULL ? 0 : quotas->values[METADATA_QUOTA_CONNECTIONS];
}
