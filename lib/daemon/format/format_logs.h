/* Keeps a controller from beginning an empty metadata log while another of its directories has one,
 * as after a change of log.dirs or metadata.log.dir. */
#ifndef DAEMON_FORMAT_LOGS_H
#define DAEMON_FORMAT_LOGS_H

#include "base/buf.h"
#include "base/err.h"

struct settings;
struct store_fs;

struct format_logs {
    const struct store_fs *fs;
    const struct settings *settings;
    int32_t node_id;
    /* It would vote with the empty log. If not, only a log in which it is a voter counts: another
     * is the copy that it had as a broker. */
    bool votes;
    bool writes_voters; /* first voters are to be written, so its own directory counts too */
};

/* Errors: ERR_EXISTS; `why` names the log and the remedy. */
enum err format_logs_check(const struct format_logs *node, struct buf *why) MUST_USE;

#endif
