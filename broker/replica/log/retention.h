/* Old records go: cleanup.policy=delete with retention.ms and retention.bytes.
 *
 * Leaders and followers delete on their own, whole segments from the beginning of the log and never
 * above the high watermark. The first look is log.initial.task.delay.ms after the start, the others
 * log.retention.check.interval.ms after the last one ended. */
#ifndef BROKER_REPLICA_LOG_RETENTION_H
#define BROKER_REPLICA_LOG_RETENTION_H

struct broker;

void replicas_retention_start(struct broker *broker);

/* A disk is full: checks now, and every second while it is. */
void replicas_retention_hurry(struct broker *broker);
void replicas_retention_stop(struct broker *broker);

#endif
