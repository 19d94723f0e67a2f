/* Logs and counts committed changes of ISRs, for their leader and for the active controller.
 *
 * An ISR that shrinks to less than min.insync.replicas is a warning. When a broker fails, thousands
 * change at once: so each kind of change gets ISR_LOG_LINES_MAX lines in ISR_LOG_WINDOW_MS, and one
 * more line counts the rest. On the main loop. */
#ifndef DAEMON_ISR_LOG_H
#define DAEMON_ISR_LOG_H

#include "metadata/metadata.h"
#include "net/net.h"

enum { ISR_LOG_LINES_MAX = 20, ISR_LOG_WINDOW_MS = 10 * 1000 };

/* A change that drops a member which stays a replica is a shrink, also if it adds another. */
enum isr_change { ISR_EXPANDED, ISR_REASSIGNED, ISR_SHRUNK, ISR_UNDER_MIN, ISR_CHANGES };

struct isr_log {
    const struct log *log;
    const char *module;
    int64_t totals[ISR_CHANGES];
    int64_t in_window[ISR_CHANGES];
    struct net_timer window;
};

void isr_log_init(struct isr_log *l, struct net_loop *loop, const struct log *log,
                  const char *module);

/* A zeroed one is allowed. */
void isr_log_fini(struct isr_log *l);

/* What differs between `before` and the view's image, in the partitions that the view's broker
 * leads; in all if it has no broker. */
void isr_log_changes(struct isr_log *l, const struct metadata_image *before,
                     const struct settings_view *after);

#endif
