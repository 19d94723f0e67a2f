/* See quorum_report.h. */
#include "daemon/http/quorum_report.h"

#include <stdlib.h>

#include "raft/node/change.h"
#include "raft/node/node.h"

void daemon_quorum_report_write(int32_t node_id, const struct node *node, struct buf *out)
{
    struct node_glance glance = {.leader_id = -1};
    if (node != NULL) {
        node_glance(node, &glance);
    }
    buf_printf(out, "node=%d epoch=%" PRId64 " leader=%d synced=%" PRId64 " kraft.version=%d\n",
               node_id, max_i64(glance.epoch, glance.saved_epoch), glance.leader_id,
               glance.flushed_offset, node == NULL ? 0 : node_kraft_version(node));
}

static bool take_field(const char **text, const char *name, int64_t *out)
{
    if (strncmp(*text, name, strlen(name)) != 0) {
        return false;
    }
    const char *number = *text + strlen(name);
    char *end;
    *out = strtoll(number, &end, 10);
    *text = end;
    return end != number && (*end == ' ' || *end == '\n');
}

bool daemon_quorum_report_parse(const char *text, struct daemon_quorum_report *out)
{
    return take_field(&text, "node=", &out->node_id) && take_field(&text, " epoch=", &out->epoch) &&
           take_field(&text, " leader=", &out->leader_id) &&
           take_field(&text, " synced=", &out->synced_offset) &&
           take_field(&text, " kraft.version=", &out->kraft_version);
}
