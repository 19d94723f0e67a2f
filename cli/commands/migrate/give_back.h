/* The two changes that every way back makes: to ZooKeeper, and to the brokers' directories. */
#ifndef CLI_COMMANDS_MIGRATE_GIVE_BACK_H
#define CLI_COMMANDS_MIGRATE_GIVE_BACK_H

#include "cli/commands/migrate/migration.h"

#define GIVE_BACK_RAISED \
    "the level of a feature was raised, and Apache Kafka on ZooKeeper cannot read what is " \
    "written since; there is no way back"

#define GIVE_BACK_DRIFT_STEP "repeat with craft what was changed in ZooKeeper only"

/* What `status` advises once there is no way back; NULL while there is one. `quorum` may be NULL.
 */
const char *give_back_ended_step(const struct metadata_image *quorum, bool is_finalized);

/* Writes what differs from the tree that was read to a copy of it, and compares. Adds what would
 * fail to `findings`, and returns the number of changes. */
size_t give_back_rehearse(struct migration *m, const struct metadata_image *quorum,
                          struct migrate_findings *findings);

/* The same as an error, with the list in cli->why. Prints what would be lost. */
enum err give_back_try(struct migration *m, const struct metadata_image *quorum) MUST_USE;

/* Tries it, writes ZooKeeper while `fence` keeps its version, reads it again and compares. Errors:
 * BUSY (the fence has changed); others with a sentence in cli->why. */
enum err give_back_metadata(struct migration *m, const struct metadata_image *quorum,
                            const struct migrate_znode *fence) MUST_USE;

/* Warns of the cluster's settings that ZooKeeper can hold, but that Apache Kafka does not apply.
 * They stop no way back. `image` may be NULL. */
void give_back_name_ignored(struct migration *m, const struct metadata_image *image);

/* Appends the findings of migrate/tree/drift.h, if ZooKeeper is connected and guarded. Returns
 * whether there are any. */
bool give_back_print_drift(struct migration *m, const struct metadata_image *quorum,
                           struct buf *out);

/* The command ends if there are any, unless --discard-zookeeper-changes is given. */
void give_back_need_no_drift(struct migration *m, const struct metadata_image *quorum);

/* Removes what Apache Kafka must not find in the directories of this machine's brokers, and
 * replays the journal of one that crashed. The caller has locked them. A failure is reported by
 * cli_complain(). */
void give_back_dirs(struct migration *m);

/* The same for one directory of the first broker, which it locks. */
void give_back_unlocked_dir(struct migration *m, const char *dir);

#endif
