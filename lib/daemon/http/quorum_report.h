/* What a node knows of the metadata quorum, as one line of text at /health/quorum. A controller on
 * an empty volume reads those of its peers before it formats (craft run --peers). */
#ifndef DAEMON_QUORUM_REPORT_H
#define DAEMON_QUORUM_REPORT_H

#include "base/buf.h"

#define DAEMON_QUORUM_REPORT_PATH "/health/quorum"

struct node;

struct daemon_quorum_report {
    int64_t node_id;
    int64_t epoch;         /* 0: it has never seen an election */
    int64_t leader_id;     /* -1: none is known */
    int64_t synced_offset; /* of its metadata log */
    int64_t kraft_version; /* 1: its voters are dynamic */
};

/* `node` is NULL if it has no metadata log yet. */
void daemon_quorum_report_write(int32_t node_id, const struct node *node, struct buf *out);

/* False: that is no complete report. Later releases may append fields. */
bool daemon_quorum_report_parse(const char *text, struct daemon_quorum_report *out);

#endif
