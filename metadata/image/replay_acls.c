/* Replay of ACLs: each is in the image's map by id, and in its two orders or among the twins. */
#include "metadata/image/private.h"

#include "metadata/security/acls.h"

static struct metadata_stored_acl *stored_new(const struct metadata_access_control_entry *r)
{
    struct metadata_access_control_entry record = *r;
    struct metadata_stored_acl *stored =
        metadata_body_keep(METADATA_RECORD_ACCESS_CONTROL_ENTRY, &record, sizeof *stored);
    ref_init(&stored->refs);
    stored->id = record.id;
    stored->acl = record.acl;
    stored->from = metadata_network_parse(record.acl.host);
    return stored;
}

static void put_in_orders(struct metadata_image *image, struct metadata_stored_acl *stored)
{
    ref_get(&stored->refs);
    ref_get(&stored->refs);
    pmap_put(&image->acls_by_resource, stored);
    pmap_put(&image->acls_by_principal, stored);
}

static void forget(struct metadata_image *image, const struct uuid *id)
{
    struct metadata_stored_acl *stored = pmap_get(&image->acls, id);
    ref_get(&stored->refs); /* it holds the keys */
    pmap_remove(&image->acls, &stored->id);
    if (!pmap_remove(&image->acl_twins, stored)) {
        struct metadata_iter twins = metadata_acl_twins(image, stored);
        const struct metadata_stored_acl *twin = metadata_acl_twin_next(&twins, stored);
        pmap_remove(&image->acls_by_resource, &stored->acl);
        pmap_remove(&image->acls_by_principal, &stored->acl);
        if (twin != NULL) {
            put_in_orders(image, (struct metadata_stored_acl *)twin);
            pmap_remove(&image->acl_twins, twin);
        }
    }
    metadata_acl_id_ops.unref(stored);
}

/* As with Apache Kafka, an id may get another ACL, and an ACL may have several ids: it holds until
 * the last of them is removed. */
enum err metadata_replay_acl(struct metadata_delta *d,
                             const struct metadata_access_control_entry *r)
{
    struct metadata_image *image = d->image;
    if (pmap_get(&image->acls, &r->id) != NULL) {
        forget(image, &r->id);
    }
    struct metadata_stored_acl *stored = stored_new(r);
    if (pmap_get(&image->acls_by_resource, &r->acl) == NULL) {
        put_in_orders(image, stored);
    } else {
        ref_get(&stored->refs);
        pmap_put(&image->acl_twins, stored);
    }
    pmap_put(&image->acls, stored);
    image->acls_offset = d->offset;
    return ERR_NONE;
}

enum err metadata_replay_remove_acl(struct metadata_delta *d,
                                    const struct metadata_remove_access_control_entry *r)
{
    if (pmap_get(&d->image->acls, &r->id) == NULL) {
        return metadata_delta_fail(d, ERR_CORRUPT, "the ACL %s is removed, but not there",
                                   uuid_text(r->id).text);
    }
    forget(d->image, &r->id);
    d->image->acls_offset = d->offset;
    return ERR_NONE;
}
