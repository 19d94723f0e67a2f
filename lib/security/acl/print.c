/* The table of needs.h for the manual. */
#include "security/acl/needs.h"
#include "proto/kafka/wire.h"

static void put_operation(struct buf *out, int8_t operation, int8_t type)
{
    if (type == ACL_OF_SETTINGS) {
        buf_printf(out, "%s on the topic, the group, or else the cluster",
                   metadata_acl_operation_name(operation));
    } else {
        buf_printf(out, "%s on %s", metadata_acl_operation_name(operation),
                   metadata_acl_resource_name(type));
    }
}

static void put_need(struct buf *out, const struct acl_need *need)
{
    if (need->way == ACL_FREE) {
        buf_put_str(out, "nothing");
        return;
    }
    if (need->way == ACL_OPERATIONS) {
        buf_printf(out, "`%s`", need->bits);
        return;
    }
    put_operation(out, need->operation, need->type);
    if (need->or_cluster != 0) {
        buf_put_str(out, ", or ");
        put_operation(out, need->or_cluster, METADATA_RESOURCE_CLUSTER);
    }
    if (need->names != NULL) {
        buf_printf(out, ": `%s`", need->names);
    }
    if (need->when != NULL) {
        buf_printf(out, " (%s)", need->when->text);
    }
}

static void put_denied(struct buf *out, const struct acl_need *need)
{
    const char *error = "";
    if (need->way == ACL_WHOLE || need->way == ACL_ALL_ITEMS || need->way == ACL_ITEMS ||
        need->way == ACL_ITEMS_ALL) {
        error = need->error != ERR_NONE         ? err_name(need->error)
                : need->type == ACL_OF_SETTINGS ? "the resource's error"
                                                : err_name(acl_error_of(need->type));
    }
    switch (need->way) {
    case ACL_FREE:
        return;
    case ACL_WHOLE:
        buf_put_str(out, error);
        return;
    case ACL_ALL_ITEMS:
        buf_printf(out, "%s for every item", error);
        return;
    case ACL_ITEMS:
        buf_printf(out, "%s for the item", error);
        return;
    case ACL_ITEMS_ALL:
        buf_printf(out, "%s for the item, OPERATION_NOT_ATTEMPTED for the others", error);
        return;
    case ACL_LEFT_OUT:
        buf_put_str(out, "omitted");
        return;
    case ACL_OPERATIONS:
        buf_put_str(out, "only the allowed operations");
        return;
    case ACL_AT_THE_END:
    case ACL_HANDLER:
        buf_put_str(out, need->told);
        return;
    }
    UNREACHABLE();
}

void acl_needs_print(struct buf *out)
{
    buf_put_str(out, "| API | needs | if denied |\n|---|---|---|\n");
    for (size_t i = 0; i < acl_needs_count; i++) {
        const struct acl_need *need = &acl_needs[i];
        bool same = i > 0 && acl_needs[i - 1].api == need->api;
        buf_printf(out, "| %s | ", same ? "" : wire_api(need->api)->name);
        put_need(out, need);
        buf_put_str(out, " | ");
        put_denied(out, need);
        buf_put_str(out, " |\n");
    }
}
