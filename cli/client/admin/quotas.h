/* The quotas of clients, as commands see them. */
#ifndef CLI_CLIENT_ADMIN_QUOTAS_H
#define CLI_CLIENT_ADMIN_QUOTAS_H

#include "cli/client/ask.h"
#include "metadata/security/quotas.h"

#define QUOTA_ENTRY struct wire_describe_client_quotas_response_entries

enum { QUOTA_CHANGES_MAX = 16 };

struct quota_change {
    struct slice key;
    double value; /* ≤ 0: the quota is removed */
};

struct quota_changes {
    struct metadata_quota_entity entity;
    struct quota_change items[QUOTA_CHANGES_MAX];
    int count;
};

/* Which quotas: of entities that have each part that is set: by its name, or with a null one any.
 * Nothing set: all. */
struct quota_query {
    struct metadata_quota_entity entity;
    bool user_default; /* the default alone, where the name is null */
    bool client_id_default;
    bool ip_default;
    bool strict; /* and no other part */
};

/* Errors: of ask_try(). */
enum err quotas_list(struct cli *cli, const struct quota_query *query,
                     const struct wire_describe_client_quotas_response **out) MUST_USE;
enum err quotas_alter(struct cli *cli, const struct quota_changes *changes) MUST_USE;

/* The name of that part of an entry ("user"): *found false: it has none; null: the default. */
struct slice quotas_part(const QUOTA_ENTRY *entry, const char *type, bool *found);

#endif
