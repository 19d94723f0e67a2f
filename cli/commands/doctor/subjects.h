/* What craft doctor looks at once the cluster is reached: a file a subject, each of which adds its
 * findings. cli->metadata has all topics. */
#ifndef CLI_COMMANDS_DOCTOR_SUBJECTS_H
#define CLI_COMMANDS_DOCTOR_SUBJECTS_H

#include "cli/commands/doctor/finding.h"

void doctor_brokers(struct doctor *d);
void doctor_clock(struct doctor *d);
void doctor_disks(struct doctor *d);
void doctor_damage(struct doctor *d);
void doctor_store(struct doctor *d);
void doctor_groups(struct doctor *d);
void doctor_transactions(struct doctor *d);
void doctor_topics(struct doctor *d);
void doctor_settings(struct doctor *d);

#endif
