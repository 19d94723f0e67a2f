/* The CPU quota of this process, which is how container runtimes and systemd limit CPU time. */
#ifndef BASE_CGROUP_H
#define BASE_CGROUP_H

/* The smallest quota of the process's cgroup and its ancestors, in cores, rounded up; INT_MAX if
 * there is none or it cannot be read. Versions 1 and 2, mounted at /sys/fs/cgroup. `root` is put in
 * front of all paths: "" except in tests. */
int cgroup_cores(const char *root);

#endif
