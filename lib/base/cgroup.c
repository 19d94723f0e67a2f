/* CPU quotas and memory limits of cgroups; see cgroup.h. */
#include "base/cgroup.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/base.h"

enum { TEXT_MAX = 64 };

typedef int64_t limit_fn(const char *dir);

/* The first line of dir/name; empty if there is no such file. */
static void read_line(const char *dir, const char *name, char text[TEXT_MAX])
{
    char path[PATH_MAX + TEXT_MAX];
    (void)snprintf(path, sizeof path, "%s/%s", dir, name);
    FILE *file = fopen(path, "re");
    if (file == NULL || fgets(text, TEXT_MAX, file) == NULL) {
        text[0] = '\0';
    }
    if (file != NULL) {
        (void)fclose(file);
    }
}

/* Version 2 has "QUOTA PERIOD" in one file, version 1 two files. No quota is "max" or -1. */
static int64_t cores_of(const char *dir)
{
    char text[TEXT_MAX];
    char *rest = text;
    read_line(dir, "cpu.max", text);
    int64_t quota = strtoll(text, &rest, 10);
    if (quota <= 0) {
        read_line(dir, "cpu.cfs_quota_us", text);
        quota = strtoll(text, NULL, 10);
        read_line(dir, "cpu.cfs_period_us", text);
        rest = text;
    }
    int64_t period = strtoll(rest, NULL, 10);
    return quota > 0 && period > 0 ? (quota - 1) / period + 1 : INT64_MAX;
}

/* No limit is "max" in version 2, and almost INT64_MAX in version 1. */
static int64_t memory_bytes_of(const char *dir)
{
    char text[TEXT_MAX];
    read_line(dir, "memory.max", text);
    if (text[0] == '\0') {
        read_line(dir, "memory.limit_in_bytes", text);
    }
    int64_t bytes = strtoll(text, NULL, 10);
    return bytes > 0 && bytes < INT64_MAX / 2 ? bytes : INT64_MAX;
}

/* In a container only the top of the path may exist: its own cgroup is mounted there. */
static int64_t least_up_from(const char *root, const char *mount, const char *group,
                             limit_fn *limit)
{
    char dir[PATH_MAX];
    int top = snprintf(dir, sizeof dir, "%s/sys/fs/cgroup/%s", root, mount);
    if (top < 0 || (size_t)top + strlen(group) >= sizeof dir) {
        return INT64_MAX;
    }
    memcpy(dir + top, group, strlen(group) + 1);
    int64_t least = limit(dir);
    for (char *slash = strrchr(dir + top, '/'); slash != NULL; slash = strrchr(dir + top, '/')) {
        *slash = '\0';
        least = min_i64(least, limit(dir));
    }
    return least;
}

/* A line is "ID:CONTROLLERS:PATH"; that of version 2 names no controllers. In version 1, a
 * controller's name is its mount or a link to it, as "cpu" to "cpu,cpuacct". */
static int64_t least_by_line(const char *root, char *line, const char *controller, limit_fn *limit)
{
    (void)strsep(&line, ":");
    char *names = strsep(&line, ":");
    const char *group = strsep(&line, "\n");
    while (group != NULL && names != NULL) {
        const char *name = strsep(&names, ",");
        if (name[0] == '\0' || strcmp(name, controller) == 0) {
            return least_up_from(root, name, group, limit);
        }
    }
    return INT64_MAX;
}

static int64_t least_limit(const char *root, const char *controller, limit_fn *limit)
{
    char line[PATH_MAX];
    (void)snprintf(line, sizeof line, "%s/proc/self/cgroup", root);
    FILE *file = fopen(line, "re");
    if (file == NULL) {
        return INT64_MAX;
    }
    int64_t least = INT64_MAX;
    while (fgets(line, sizeof line, file) != NULL) {
        least = min_i64(least, least_by_line(root, line, controller, limit));
    }
    (void)fclose(file);
    return least;
}

int cgroup_cores(const char *root)
{
    return (int)min_i64(least_limit(root, "cpu", cores_of), INT_MAX);
}

int64_t cgroup_memory_bytes(const char *root)
{
    return least_limit(root, "memory", memory_bytes_of);
}
