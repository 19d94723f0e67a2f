/* CPU quotas and memory limits as container runtimes and systemd lay them out. */
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/cgroup.h"
#include "tests/unit/unit.h"

#define SELF "/proc/self/cgroup"
#define FS(name) ("/sys/fs/cgroup" name)
#define CORES_WITH(...) limits_with((const char *const[]){__VA_ARGS__, NULL}).cores
#define MEMORY_WITH(...) limits_with((const char *const[]){__VA_ARGS__, NULL}).memory_bytes

struct limits {
    int cores;
    int64_t memory_bytes;
};

static void put_file(const char *root, const char *name, const char *text)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s%s", root, name);
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, 0700);
        *slash = '/';
    }
    FILE *file = fopen(path, "w");
    ck_assert_ptr_nonnull(file);
    ck_assert_int_ge(fputs(text, file), 0);
    ck_assert_int_eq(fclose(file), 0);
}

/* `files`: name, text, name, text, …, NULL. */
static struct limits limits_with(const char *const *files)
{
    char root[] = "/tmp/craft-cgroup-XXXXXX";
    ck_assert_ptr_nonnull(mkdtemp(root));
    for (size_t i = 0; files[i] != NULL; i += 2) {
        put_file(root, files[i], files[i + 1]);
    }
    struct limits limits = {cgroup_cores(root), cgroup_memory_bytes(root)};
    unit_remove_tree(root);
    return limits;
}

START_TEST(what_cannot_be_read_is_no_limit)
{
    ck_assert_int_eq(CORES_WITH("/other", ""), INT_MAX);
    ck_assert_int_eq(CORES_WITH(SELF, "nonsense\n\n0:\n"), INT_MAX);
    ck_assert_int_eq(CORES_WITH(SELF, "0::/\n", FS("/cpu.max"), ""), INT_MAX);
    ck_assert_int_eq(CORES_WITH(SELF, "0::/\n", FS("/cpu.max"), "100000 0\n"), INT_MAX);
    ck_assert_int_eq(CORES_WITH(SELF, "0::/\n", FS("/cpu.max"), "99999999999999999999 1"), INT_MAX);
}
END_TEST

START_TEST(version_2)
{
    ck_assert_int_eq(CORES_WITH(SELF, "0::/\n", FS("/cpu.max"), "max 100000\n"), INT_MAX);
    ck_assert_int_eq(CORES_WITH(SELF, "0::/\n", FS("/cpu.max"), "200000 100000\n"), 2);
    ck_assert_int_eq(CORES_WITH(SELF, "0::/\n", FS("/cpu.max"), "250000 100000\n"), 3);
    ck_assert_int_eq(CORES_WITH(SELF, "0::/\n", FS("/cpu.max"), "10000 100000\n"), 1);
}
END_TEST

START_TEST(the_smallest_quota_of_the_ancestors_counts)
{
    ck_assert_int_eq(CORES_WITH(SELF, "0::/a.slice/b:c/craft.service\n",
                                FS("/a.slice/b:c/craft.service/cpu.max"), "600000 100000\n",
                                FS("/a.slice/b:c/cpu.max"), "max 100000\n", FS("/a.slice/cpu.max"),
                                "400000 100000\n", FS("/other.slice/cpu.max"), "100000 100000\n"),
                     4);
}
END_TEST

START_TEST(version_1_with_the_container_mounted_at_the_top)
{
    const char *self = "5:cpuset:/small\n4:cpu,cpuacct:/docker/abc\n0::/\n";
    ck_assert_int_eq(CORES_WITH(SELF, self, FS("/cpu/cpu.cfs_quota_us"), "150000\n",
                                FS("/cpu/cpu.cfs_period_us"), "50000\n",
                                FS("/cpu/small/cpu.cfs_quota_us"), "1000\n",
                                FS("/cpu/small/cpu.cfs_period_us"), "1000\n"),
                     3);
    ck_assert_int_eq(CORES_WITH(SELF, self, FS("/cpu/cpu.cfs_quota_us"), "-1\n",
                                FS("/cpu/cpu.cfs_period_us"), "100000\n"),
                     INT_MAX);
}
END_TEST

START_TEST(memory_in_version_2)
{
    ck_assert_int_eq(MEMORY_WITH("/other", ""), INT64_MAX);
    ck_assert_int_eq(MEMORY_WITH(SELF, "0::/\n", FS("/memory.max"), "max\n"), INT64_MAX);
    ck_assert_int_eq(MEMORY_WITH(SELF, "0::/pod/broker\n", FS("/pod/broker/memory.max"), "max\n",
                                 FS("/pod/memory.max"), "8589934592\n", FS("/memory.max"),
                                 "17179869184\n", FS("/other/memory.max"), "4096\n"),
                     8LL << 30);
}
END_TEST

START_TEST(memory_in_version_1)
{
    const char *self = "5:cpu:/small\n4:hugetlb,memory:/docker/abc\n0::/\n";
    ck_assert_int_eq(MEMORY_WITH(SELF, self, FS("/memory/memory.limit_in_bytes"), "536870912\n",
                                 FS("/memory/small/memory.limit_in_bytes"), "4096\n"),
                     512 << 20);
    ck_assert_int_eq(
        MEMORY_WITH(SELF, self, FS("/memory/memory.limit_in_bytes"), "9223372036854771712\n"),
        INT64_MAX);
}
END_TEST

UNIT_MAIN("cgroup", memory_in_version_2, memory_in_version_1, what_cannot_be_read_is_no_limit,
          version_2, the_smallest_quota_of_the_ancestors_counts,
          version_1_with_the_container_mounted_at_the_top)
