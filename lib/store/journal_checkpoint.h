/* The flushes of a journal's checkpoint. */
#ifndef STORE_JOURNAL_CHECKPOINT_H
#define STORE_JOURNAL_CHECKPOINT_H

#include "store/journal.h"

/* One step flushes a few logs. False: there is nothing to do, or one is under way. */
bool store_journal_checkpoint_begin(struct store_journal *journal);
void store_journal_checkpoint_run(struct store_journal *journal);
enum err store_journal_checkpoint_done(struct store_journal *journal) MUST_USE;

#endif
