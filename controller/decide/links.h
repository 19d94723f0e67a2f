/* Which brokers reach which, as they report in each heartbeat (proto/kafka/link_state.h).
 *
 * Soft state of the active controller. A report counts while its sender is active, and both brokers
 * have the epochs that it was made in. Brokers of Apache Kafka and of releases before 0.3.0 make
 * none, but are reported on. unreachable.h has the rules. */
#ifndef CONTROLLER_DECIDE_LINKS_H
#define CONTROLLER_DECIDE_LINKS_H

#include "base/map.h"
#include "controller/decide/decision.h"
#include "proto/kafka/link_state.h"
#include "proto/kafka/messages.h"

/* Zeroed: nothing is reported. */
struct decide_links {
    struct map by_reporter;
    size_t failing;   /* links in all reports */
    uint64_t reports; /* so far */
};

/* Replaces the sender's report. */
void decide_links_note(struct decide_links *links,
                       const struct wire_broker_heartbeat_request *request);

/* Forgets everything, and frees. */
void decide_links_clear(struct decide_links *links);

/* Has this controller had a heartbeat of the broker, and does the last one report no stalled disk?
 * Otherwise it may be about to be fenced. */
bool decide_links_is_healthy(const struct decide_input *in, int32_t broker_id);

enum wire_link_state decide_link(const struct decide_input *in, int32_t from, int32_t to);

/* How many brokers cannot reach `to`. One of only two brokers also reports on its own address. */
int decide_links_witnesses(const struct decide_input *in, int32_t to);

/* Does some broker report that it reaches `to`? */
bool decide_links_reach(const struct decide_input *in, int32_t to);

/* Have `to` and a broker that reaches it both reported since `from` began to report its failures?
 * Older reports prove nothing: their senders may have died together, and not be fenced yet. */
bool decide_links_refute(const struct decide_input *in, int32_t from, int32_t to);

/* Has `to` reported since then, while several brokers cannot reach `from`, and none can? */
bool decide_links_isolate(const struct decide_input *in, int32_t from, int32_t to);

/* Orders the candidates for leading these replicas, the best first: by how many replicas cannot
 * reach it, then by how many brokers. 0: no replica reports it. */
int64_t decide_links_rank(const struct decide_input *in, struct metadata_ids replicas,
                          int32_t candidate);

/* Does another broker reach it, or is there none that could tell? With `steadily`, more must reach
 * it than have recently lost it, were refused, or still wait for its first response. */
bool decide_links_confirm(const struct decide_input *in, int32_t broker_id, bool steadily);

#endif
