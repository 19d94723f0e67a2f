/* A share consumer (KIP-932): a member of a share group, with a session at each leader.
 *
 *     TRY(share_step(share));            again and again, between steps of the loop
 *     … until the caller has enough
 *     share_close(share, true, wait_ms); acknowledges, releases the rest, and leaves
 *
 * Delivery is at least once: share_step() acknowledges the records so far, so a caller that has not
 * processed them yet calls share_hold() instead. */
#ifndef CLI_CLIENT_SHARE_SHARE_H
#define CLI_CLIENT_SHARE_SHARE_H

#include "cli/client/consumer/puller.h"
#include "cli/client/share/acquired.h"

struct share;

/* Everything is borrowed and must stay. */
struct share_options {
    struct cli *cli;
    const char *group;
    const struct slice *topics;
    int32_t topic_count;
    /* No more than this many are acquired, so that others do not lose a delivery attempt. */
    int64_t records_max;
    int64_t timeout_ms; /* failures that last this long are an error */
    enum share_ack (*each)(void *arg, const struct puller_record *record);
    void *arg;
};

/* It lives as long as the command. */
struct share *share_new(const struct share_options *options);

/* Returns until when a quota holds records back; it may be past. */
int64_t share_delayed_ms(const struct share *share);

/* Sends what is due. Not to be called by a callback of the loop. Errors: whatever makes it
 * impossible to go on; the reason is printed. */
enum err share_step(struct share *share) MUST_USE;

/* Keeps the membership and the locks of the records so far, and fetches nothing. Errors: as above.
 */
enum err share_hold(struct share *share) MUST_USE;

/* Releases the records since the last share_step() unless they `are_processed`. False: some
 * acknowledgement, now or earlier, was not confirmed, so that its record may be delivered again;
 * that is printed. */
bool share_close(struct share *share, bool are_processed, int64_t wait_ms);

#endif
