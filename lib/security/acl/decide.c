/* The rules; see authorizer.h, which numbers them. */
#include "security/acl/decide.h"

/* Rule 3: the principals whose ACLs count for a client. The list begins at `own`. */
struct subject {
    struct acl_principals own;
    struct acl_principals everybody;
    struct metadata_ip from;
};

static void subject_init(struct subject *who, const struct acl_rules *rules,
                         const struct acl_client *client)
{
    *who = (struct subject){.own = {.principal = client->principal, .next = &who->everybody},
                            .everybody = {.principal = slice_str(METADATA_ACL_EVERYBODY),
                                          .next = acl_groups_of(rules->groups, client->principal)},
                            .from = metadata_ip_parse(client->host)};
}

bool acl_rules_super_user(const struct acl_rules *rules, struct slice principal)
{
    for (size_t i = 0; i < rules->super_user_count; i++) {
        if (slice_eq(rules->super_users[i], principal)) {
            return true;
        }
    }
    return false;
}

/* Rule 5: what an ALLOW of `given` is good for. */
static bool implies(int8_t given, int8_t wanted)
{
    switch (given) {
    case METADATA_OPERATION_READ:
    case METADATA_OPERATION_WRITE:
    case METADATA_OPERATION_DELETE:
    case METADATA_OPERATION_ALTER:
        return wanted == METADATA_OPERATION_DESCRIBE;
    case METADATA_OPERATION_ALTER_CONFIGS:
        return wanted == METADATA_OPERATION_DESCRIBE_CONFIGS;
    default:
        return false;
    }
}

static bool is_of(const struct metadata_acl *acl, int8_t operation)
{
    return acl->operation == operation || acl->operation == METADATA_OPERATION_ALL ||
           (acl->permission == METADATA_PERMISSION_ALLOW && implies(acl->operation, operation));
}

/* ---- one resource ---- */

struct search {
    const struct metadata_image *image;
    const struct acl_question *question;
    struct metadata_ip from;
    const struct metadata_stored_acl *denies;
    const struct metadata_stored_acl *allows;
};

static void search_principal(struct search *s, const struct acl_principals *who)
{
    struct metadata_acl_cover it =
        metadata_acls_covering(s->image, who->principal, s->question->type, s->question->name);
    const struct metadata_stored_acl *stored;
    while (s->denies == NULL && (stored = metadata_acl_cover_next(&it)) != NULL) {
        if (!is_of(&stored->acl, s->question->operation) ||
            !metadata_network_has(&stored->from, &s->from)) {
            continue;
        }
        if (stored->acl.permission == METADATA_PERMISSION_DENY) {
            s->denies = stored;
        } else if (s->allows == NULL && !who->only_denies) {
            s->allows = stored;
        }
    }
}

static bool is_covered(const struct metadata_image *image, const struct acl_question *question)
{
    struct metadata_acl_cover it =
        metadata_acls_covering(image, SLICE_NULL, question->type, question->name);
    return metadata_acl_cover_next(&it) != NULL;
}

static bool is_loaded(const struct metadata_image *image)
{
    return image != NULL && metadata_image_offset(image) >= 0;
}

struct acl_answer acl_rules_decide(const struct acl_rules *rules,
                                   const struct metadata_image *image,
                                   const struct acl_client *client,
                                   const struct acl_question *question)
{
    if (acl_rules_super_user(rules, client->principal)) {
        return (struct acl_answer){true, ACL_SUPER_USER, NULL};
    }
    if (!is_loaded(image)) {
        return (struct acl_answer){false, ACL_NOT_LOADED, NULL};
    }
    struct subject who;
    subject_init(&who, rules, client);
    struct search s = {.image = image, .question = question, .from = who.from};
    for (const struct acl_principals *at = &who.own; at != NULL; at = at->next) {
        search_principal(&s, at);
    }
    if (s.denies != NULL) {
        return (struct acl_answer){false, ACL_DENIED, s.denies};
    }
    if (s.allows != NULL) {
        return (struct acl_answer){true, ACL_ALLOWED, s.allows};
    }
    if (is_covered(image, question)) {
        return (struct acl_answer){false, ACL_NONE_ALLOWS, NULL};
    }
    return (struct acl_answer){rules->allow_everyone,
                               rules->allow_everyone ? ACL_EVERYONE : ACL_NONE_FOUND, NULL};
}

/* ---- any resource of a type ---- */

static bool is_for_all(const struct metadata_acl *acl)
{
    return acl->pattern_type == METADATA_PATTERN_LITERAL &&
           slice_eq_str(acl->resource_name, METADATA_ACL_WILDCARD);
}

/* `deny` covers the text of the name of `allow`; does it cover all names that `allow` does? */
static bool covers_all_of(const struct metadata_acl *deny, const struct metadata_acl *allow)
{
    if (is_for_all(deny) || is_for_all(allow)) {
        return is_for_all(deny);
    }
    return deny->pattern_type == METADATA_PATTERN_PREFIXED ||
           allow->pattern_type == METADATA_PATTERN_LITERAL;
}

/* Does a DENY for the client cover every name that the pattern of `allow` covers? */
static bool is_denied_again(const struct metadata_image *image, const struct subject *who,
                            const struct metadata_acl *allow, int8_t operation)
{
    for (const struct acl_principals *at = &who->own; at != NULL; at = at->next) {
        struct metadata_acl_cover it = metadata_acls_covering(
            image, at->principal, allow->resource_type, allow->resource_name);
        const struct metadata_stored_acl *stored;
        while ((stored = metadata_acl_cover_next(&it)) != NULL) {
            if (covers_all_of(&stored->acl, allow) &&
                stored->acl.permission == METADATA_PERMISSION_DENY &&
                is_of(&stored->acl, operation) && metadata_network_has(&stored->from, &who->from)) {
                return true;
            }
        }
    }
    return false;
}

static bool some_allow(const struct metadata_image *image, const struct subject *who,
                       struct slice principal, const struct acl_question *question)
{
    struct metadata_iter it = metadata_acls_of(image, principal);
    const struct metadata_stored_acl *stored;
    while ((stored = metadata_acl_next(&it)) != NULL &&
           slice_eq(stored->acl.principal, principal)) {
        const struct metadata_acl *acl = &stored->acl;
        if (acl->resource_type == question->type && acl->permission == METADATA_PERMISSION_ALLOW &&
            is_of(acl, question->operation) && metadata_network_has(&stored->from, &who->from) &&
            !is_denied_again(image, who, acl, question->operation)) {
            return true;
        }
    }
    return false;
}

/* A name that nobody has, nor can give. */
#define NO_NAME "\x01"

bool acl_rules_any(const struct acl_rules *rules, const struct metadata_image *image,
                   const struct acl_client *client, int8_t operation, int8_t type)
{
    struct acl_question question = {operation, type, slice_str(NO_NAME)};
    struct acl_answer answer = acl_rules_decide(rules, image, client, &question);
    if (answer.allowed || answer.reason == ACL_NOT_LOADED) {
        return answer.allowed;
    }
    struct subject who;
    subject_init(&who, rules, client);
    for (const struct acl_principals *at = &who.own; at != NULL; at = at->next) {
        if (!at->only_denies && some_allow(image, &who, at->principal, &question)) {
            return true;
        }
    }
    return false;
}
