/* Why a call on a file failed, for people. A failed system call is reported with its object and
 * strerror(), and every line that follows from it passes that cause on. */
#ifndef STORE_CAUSE_H
#define STORE_CAUSE_H

#include "store/fs/fs.h"

/* A file system calls this after a failed system call. It returns the code for errno, and keeps
 * errno for store_cause(). */
enum err store_of_errno(void);

/* Returns strerror() of the file operation that has failed with `e`, or err_text() if none has.
 * Call it after the failure on the same thread, or in the completion of the job that failed. */
const char *store_cause(enum err e);

/* Returns "<what>: <store_cause()>", and the remedy if space or file descriptors are lacking. */
struct store_error store_failure(const char *what, enum err e);

/* The reason to report for a failure in `dir`: `reason`, unless this process may not write there.
 * Then it is a sentence in `out` that names the owner. */
const char *store_cause_in(const struct store_fs *fs, const char *dir, const char *reason,
                           struct store_error *out);

#endif
