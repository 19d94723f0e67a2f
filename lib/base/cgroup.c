/* CPU quotas of cgroups; see cgroup.h. */
#include "base/cgroup.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/base.h"

enum { TEXT_MAX = 64 };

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
static int cores_of(const char *dir)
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
    return quota > 0 && period > 0 ? (int)min_i64((quota - 1) / period + 1, INT_MAX) : INT_MAX;
}

/* In a container only the top of the path may exist: its own cgroup is mounted there. */
static int least_up_from(const char *root, const char *controllers, const char *group)
{
    char dir[PATH_MAX];
    int top = snprintf(dir, sizeof dir, "%s/sys/fs/cgroup/%s", root, controllers);
    if (top < 0 || (size_t)top + strlen(group) >= sizeof dir) {
        return INT_MAX;
    }
    memcpy(dir + top, group, strlen(group) + 1);
    int least = cores_of(dir);
    for (char *slash = strrchr(dir + top, '/'); slash != NULL; slash = strrchr(dir + top, '/')) {
        *slash = '\0';
        least = (int)min_i64(least, cores_of(dir));
    }
    return least;
}

static bool names_cpu(const char *controllers)
{
    char list[TEXT_MAX];
    (void)snprintf(list, sizeof list, ",%s,", controllers);
    return strstr(list, ",cpu,") != NULL;
}

/* A line is "ID:CONTROLLERS:PATH"; that of version 2 names no controllers. */
static int cores_by_line(const char *root, char *line)
{
    (void)strsep(&line, ":");
    const char *controllers = strsep(&line, ":");
    const char *group = strsep(&line, "\n");
    if (group == NULL) {
        return INT_MAX;
    }
    if (controllers[0] == '\0') {
        return least_up_from(root, "", group);
    }
    /* "cpu" is the mount itself or a link to "cpu,cpuacct". */
    return names_cpu(controllers) ? least_up_from(root, "cpu", group) : INT_MAX;
}

int cgroup_cores(const char *root)
{
    char line[PATH_MAX];
    (void)snprintf(line, sizeof line, "%s/proc/self/cgroup", root);
    FILE *file = fopen(line, "re");
    if (file == NULL) {
        return INT_MAX;
    }
    int least = INT_MAX;
    while (fgets(line, sizeof line, file) != NULL) {
        least = (int)min_i64(least, cores_by_line(root, line));
    }
    (void)fclose(file);
    return least;
}
