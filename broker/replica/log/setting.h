/* The settings of a replica's topic, or else of the broker. Each call looks the name up. */
#ifndef BROKER_REPLICA_LOG_SETTING_H
#define BROKER_REPLICA_LOG_SETTING_H

#include "broker/replica/replica.h"

int64_t replica_log_setting(const struct replica *r, const char *name);
bool replica_log_flag(const struct replica *r, const char *name);

/* With flush.messages, records count only when they are synced. */
bool replica_has_flush_messages(const struct replica *r);

/* flush.messages as it is in effect: 1 while the log is listed (logdir/synced.h). */
int64_t replica_flush_messages(const struct replica *r);

#endif
