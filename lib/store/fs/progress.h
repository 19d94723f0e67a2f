/* Lets one thread see whether the file calls of another still return. That tells a job that is long
 * from one that hangs. */
#ifndef STORE_PROGRESS_H
#define STORE_PROGRESS_H

#include <stdatomic.h>
#include <stdint.h>

/* Calls work(arg). `steps` grows by one at its start, and whenever a call of fs.h that reads or
 * changes the disk returns to it. Returns the milliseconds of its longest sync of a file, or -1. */
int64_t store_run_counted(atomic_uint *steps, void (*work)(void *arg), void *arg);

#endif
