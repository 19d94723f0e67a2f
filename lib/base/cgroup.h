/* The limits that container runtimes and systemd put on this process. */
#ifndef BASE_CGROUP_H
#define BASE_CGROUP_H

#include <stdint.h>

/* The smallest quota of the process's cgroup and its ancestors, in cores, rounded up; INT_MAX if
 * there is none or it cannot be read. Versions 1 and 2, mounted at /sys/fs/cgroup. `root` is put in
 * front of all paths: "" except in tests. */
int cgroup_cores(const char *root);

/* The same for the memory limit, beyond which the kernel kills the process; or INT64_MAX. */
int64_t cgroup_memory_bytes(const char *root);

#endif
