/* The ACLs and users of a restore; see restore_access.h. */
#include "controller/decide/restore_access.h"

#include "base/grow.h"
#include "metadata/security/acl_filter.h"

void decide_restore_warn(const struct decide_input *in, struct decision *out, struct slice text)
{
    struct wire_restore_archive_response *response = out->response;
    response->warnings = GROW(in->arena, response->warnings, response->warnings_count);
    response->warnings[response->warnings_count++] = text;
}

/* Two patterns of the old name may give the same ACL, which the image keeps as twins. */
void decide_restore_denials(const struct decide_input *in, struct slice old_name, struct slice name,
                            struct decision *out)
{
    ASSERT(out->records[0].type == METADATA_RECORD_BEGIN_TRANSACTION);
    struct metadata_acl_filter covers_name = {METADATA_RESOURCE_ANY, METADATA_PATTERN_MATCH,
                                              METADATA_OPERATION_ANY, METADATA_PERMISSION_ANY,
                                              .resource_name = name};
    struct metadata_acl_cover it =
        metadata_acls_covering(in->image, SLICE_NULL, METADATA_RESOURCE_TOPIC, old_name);
    for (const struct metadata_stored_acl *old; (old = metadata_acl_cover_next(&it)) != NULL;) {
        struct metadata_acl acl = old->acl;
        acl.pattern_type = METADATA_PATTERN_LITERAL;
        acl.resource_name = name;
        if (acl.permission == METADATA_PERMISSION_DENY &&
            !metadata_acl_filter_has(&covers_name, &old->acl) &&
            metadata_acl_find(in->image, &acl) == NULL) {
            decision_add(out, METADATA_RECORD_ACCESS_CONTROL_ENTRY)->access_control_entry =
                (struct metadata_access_control_entry){decide_new_id(in->prng), acl};
            RESTORE_WARN(in, out, "The new name gets an ACL of the old one: %s.",
                         metadata_acl_text(&acl, in->arena));
        }
    }
}

void decide_restore_compare_access(const struct decide_input *in,
                                   const struct decide_backup *backup, struct decision *out)
{
    const struct metadata_image *newest = backup->newest;
    if (newest == NULL) {
        if (backup->is_earlier) {
            RESTORE_WARN(in, out,
                         "The newest backup cannot be read. Check for users and "
                         "ACLs that were changed after this one.");
        }
        return;
    }
    for (const struct metadata_record *r = out->records; r < out->records + out->count; r++) {
        const struct metadata_user_scram_credential *user = &r->user_scram_credential;
        const struct metadata_acl *acl = &r->access_control_entry.acl;
        if (r->type == METADATA_RECORD_USER_SCRAM_CREDENTIAL) {
            const struct metadata_scram *now = metadata_scram(newest, user->name, user->mechanism);
            if (now == NULL || !slice_eq(now->record.stored_key, user->stored_key)) {
                RESTORE_WARN(in, out, "A password of user %.*s returns that was %s later.",
                             SLICE_ARG(user->name), now == NULL ? "removed" : "changed");
            }
        } else if (r->type == METADATA_RECORD_ACCESS_CONTROL_ENTRY &&
                   acl->permission == METADATA_PERMISSION_ALLOW &&
                   metadata_acl_find(newest, acl) == NULL) {
            RESTORE_WARN(in, out, "An ACL returns that was removed later: %s.",
                         metadata_acl_text(acl, in->arena));
        }
    }
    struct metadata_iter it = metadata_acls_by_resource(newest);
    for (const struct metadata_stored_acl *later; (later = metadata_acl_next(&it)) != NULL;) {
        if (later->acl.permission == METADATA_PERMISSION_DENY &&
            metadata_acl_find(backup->image, &later->acl) == NULL &&
            metadata_acl_find(in->image, &later->acl) == NULL) {
            RESTORE_WARN(in, out, "An ACL is missing that was added later: %s.",
                         metadata_acl_text(&later->acl, in->arena));
        }
    }
}
