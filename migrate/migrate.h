/* From an Apache Kafka cluster to one of craft, in place, and back.
 *
 * Without ZooKeeper nodes move one by one while the cluster serves; mixed.h says who is next. With
 * it, Apache Kafka's own migration comes first (online.h), or all is done at once, as follows.
 *
 * The brokers are stopped. What ZooKeeper holds is read as a value (tree/tree.h, zookeeper.h) and
 * becomes the metadata that a quorum of craft begins with (tree/image.h, copy.h); what cannot come
 * along, or stands in the way, is said (tree/findings.h, tree/check.h, tree/support.h). The
 * brokers' directories stay as they are; broker.h compares them (by census.h, as a starting broker
 * does), and their settings files, of which convert.h makes those of craft's nodes and
 * start_check.h checks them. How far a migration is stands in a znode that also keeps Apache Kafka
 * out (guard.h); a small file on each machine remembers the options (state.h). The way back takes
 * the log that would win an election (retire.h), once no node listens any more (dial.h). With
 * `craft migrate run` the machines do all of this together (protocol/member.h), and agree on each
 * step by cutover.h.
 *
 * A rolling migration replaces one broker at a time instead; rolling/bridge.h describes it. Its
 * servers reach ZooKeeper through session.h and credentials.h, and its controllers begin by
 * rolling_format.h.
 *
 * tree/, protocol/ and rolling/ are pure. `craft migrate` (cli/commands/migrate/) is what people
 * see of all this, docs/migration/migrate.md the way from beginning to end. */
#ifndef MIGRATE_MIGRATE_H
#define MIGRATE_MIGRATE_H

#include "migrate/broker.h"
#include "migrate/compare.h"
#include "migrate/convert.h"
#include "migrate/copy.h"
#include "migrate/cutover.h"
#include "migrate/dial.h"
#include "migrate/guard.h"
#include "migrate/heartbeat.h"
#include "migrate/mixed.h"
#include "migrate/online.h"
#include "migrate/protocol/member.h"
#include "migrate/retention.h"
#include "migrate/retire.h"
#include "migrate/running.h"
#include "migrate/start_check.h"
#include "migrate/state.h"
#include "migrate/tree/absent.h"
#include "migrate/tree/back.h"
#include "migrate/tree/check.h"
#include "migrate/tree/drift.h"
#include "migrate/tree/findings.h"
#include "migrate/tree/image.h"
#include "migrate/tree/limits.h"
#include "migrate/tree/support.h"
#include "migrate/tree/topic_ids.h"
#include "migrate/tree/tree.h"
#include "migrate/tree/tree_text.h"
#include "migrate/zookeeper.h"
#include "migrate/credentials.h"

#endif
