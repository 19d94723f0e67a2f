/* What the kernel does to the page cache by itself: writeback that fails, and eviction. */
#include <limits.h>
#include <stdio.h>

#include "tests/sim/fs/inode.h"
#include "tests/sim/fs/private.h"

typedef void file_fn(const void *arg, struct sim_inode *file, const char *path);

static void each_file(struct sim_inode *inode, const char *path, file_fn *each, const void *arg)
{
    if (!inode->is_dir) {
        each(arg, inode, path);
        return;
    }
    size_t at = 0;
    for (const struct sim_entry *entry; (entry = map_next(&inode->names, &at)) != NULL;) {
        char below[PATH_MAX];
        snprintf(below, sizeof below, "%s/%s", path, entry->name);
        each_file(entry->inode, below, each, arg);
    }
}

struct failure {
    const char *path;
    bool collected;
};

static void fail_file(const void *arg, struct sim_inode *file, const char *path)
{
    const struct failure *failure = arg;
    if (!sim_file_has_dirty_page(file) ||
        (failure->path != NULL && strstr(path, failure->path) == NULL)) {
        return;
    }
    file->disk->struck++;
    sim_fault(file->disk, SIM_FAULT_WRITEBACK_ERROR);
    sim_disk_report(file->disk, SIM_OP_SYNC, path, ERR_IO);
    sim_file_fail_write_back(file);
    file->errors++;
    file->disk->errors++;
    file->error_unseen = !failure->collected;
}

void sim_disk_fail_write_back(struct sim_disk *disk, const char *path, bool collected)
{
    each_file(disk->root, "", fail_file, &(struct failure){path, collected});
}

struct search {
    bool (*matches)(const void *arg, const char *path);
    const void *arg;
    bool *is_found;
};

static void find_dropped(const void *arg, struct sim_inode *file, const char *path)
{
    const struct search *search = arg;
    *search->is_found |= sim_file_has_dropped_page(file) && search->matches(search->arg, path);
}

bool sim_disk_any_dropped(const struct sim_disk *disk,
                          bool (*matches)(const void *arg, const char *path), const void *arg)
{
    bool is_found = false;
    each_file(disk->root, "", find_dropped, &(struct search){matches, arg, &is_found});
    return is_found;
}

struct eviction {
    void (*changed)(void *arg, const char *path);
    void *arg;
};

static void evict_file(const void *arg, struct sim_inode *file, const char *path)
{
    const struct eviction *eviction = arg;
    if (file->opens == 0) {
        (void)sim_file_evict(file, 0, UINT64_MAX);
        file->error_unseen = file->error_unseen && sim_file_has_dirty_page(file);
    } else if (eviction->changed != NULL && sim_file_evict(file, 0, UINT64_MAX)) {
        eviction->changed(eviction->arg, path);
    }
}

void sim_disk_evict(struct sim_disk *disk, void (*changed)(void *arg, const char *path), void *arg)
{
    each_file(disk->root, "", evict_file, &(struct eviction){changed, arg});
}

void sim_disk_keep_pages(struct sim_disk *disk, bool keeps)
{
    disk->keeps_pages = keeps;
}
