/* The commands of kafka-metadata-quorum. */
#ifndef CLI_KAFKA_QUORUM_TOOL_H
#define CLI_KAFKA_QUORUM_TOOL_H

#include "cli/kafka/tool.h"
#include "cli/client/admin/quorum.h"

void quorum_tool_add(struct cli *cli);
void quorum_tool_remove(struct cli *cli);

/* quorum_ask(), or the command ends. */
struct quorum quorum_tool_ask(struct cli *cli);

#endif
