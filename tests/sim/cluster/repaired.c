/* G-REPAIR: damage beside an intact replica ends repaired. */
#include <stdio.h>

#include "store/store.h"
#include "tests/sim/cluster/world.h"

enum { PATH_BYTES = 400, FILE_BYTES_MAX = 64 << 20 };

/* Reads the file itself: the log's own verification is what is being tested. */
static bool is_segment_whole(const struct store_fs *fs, const char *path, int64_t *next,
                             uint64_t *size)
{
    struct buf bytes = {0};
    struct store_batch batch = {0};
    bool whole = store_fs_read_file(fs, path, FILE_BYTES_MAX, &bytes) == ERR_NONE;
    for (size_t at = 0; whole && at < bytes.len; at += batch.size) {
        struct slice rest = slice_of(bytes.data + at, bytes.len - at);
        whole = store_batch_parse(rest, &batch) == ERR_NONE && batch.size <= rest.len &&
                store_batch_is_intact(&batch, rest.data) && batch.base_offset >= *next;
        *next = batch.last_offset + 1;
    }
    *size += bytes.len;
    buf_fini(&bytes);
    return whole;
}

static bool is_log_whole(struct sim_machine *m, const struct store_log *log)
{
    const struct store_fs *fs = sim_disk_store(m->disk);
    struct store_names names;
    int64_t next = 0;
    uint64_t size = 0;
    sim_disk_observe_damage(m->disk, true);
    bool whole = store_fs_names(fs, store_log_dir(log), &names) == ERR_NONE;
    for (size_t i = 0; whole && i < names.count; i++) {
        char path[PATH_BYTES];
        const char *suffix = strchr(names.at[i], '.');
        snprintf(path, sizeof path, "%s/%s", store_log_dir(log), names.at[i]);
        whole = suffix == NULL || strcmp(suffix, ".log") != 0 ||
                is_segment_whole(fs, path, &next, &size);
    }
    sim_disk_observe_damage(m->disk, false);
    store_names_fini(&names);
    return whole && size == store_log_size(log) && store_log_damage(log, 0).count == 0;
}

void sim_note_if_repaired(struct sim_machine *m)
{
    struct broker_server_partition view;
    size_t at = 0;
    /* Until the faults have ended, a power cut may bring the old segment back. */
    if (m->world->healed_us < 0 || m->broker == NULL || !broker_server_is_serving(m->broker)) {
        return;
    }
    while (broker_server_partition_next(m->broker, &at, &view)) {
        if (sim_is_log_damaged(m, slice_str(view.topic), view.index) &&
            (view.log == NULL || !is_log_whole(m, view.log))) {
            return;
        }
    }
    sim_net_trace(m->world->net, "%s is repaired", m->name);
    sim_tally(m->world->report, "repaired disks", 1);
    m->unsound = false;
    m->damaged_count = 0;
}
