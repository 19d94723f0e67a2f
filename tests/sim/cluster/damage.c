/* What has failed or is damaged on a machine's disk, and what that excuses. */
#include <stdio.h>

#include "base/grow.h"
#include "tests/sim/cluster/world.h"

/* The first of log.dirs, on every machine. */
static bool is_in_metadata_dir(const char *path)
{
    return strcmp(path, "/data") == 0 || strncmp(path, "/data/", strlen("/data/")) == 0;
}

/* ---- damage ---- */

void sim_note_damage(struct sim_machine *m, const char *path)
{
    struct arena *arena = &m->world->arena;
    m->damaged = GROW(arena, m->damaged, m->damaged_count);
    m->damaged[m->damaged_count++] = arena_printf(arena, "%s", path);
    m->unsound = true;
}

static bool is_any_damaged(const struct sim_machine *m, const char *part_of_path)
{
    for (int i = 0; i < m->damaged_count; i++) {
        if (strstr(m->damaged[i], part_of_path) != NULL) {
            return true;
        }
    }
    return false;
}

/* The journal and the checkpoints of a log directory, which speak of all its partitions. */
static bool is_shared(const char *path)
{
    const char *name = strrchr(path, '/');
    return strchr(path + 1, '/') == name &&
           (strcmp(name, "/.journal") == 0 || strstr(name, "-checkpoint") != NULL);
}

bool sim_is_log_damaged(const struct sim_machine *m, struct slice topic, int32_t index)
{
    char dir[300];
    char copy[300]; /* of a move */
    if (!m->unsound) {
        return false;
    }
    for (int i = 0; i < m->damaged_count; i++) {
        if (is_shared(m->damaged[i])) {
            return true;
        }
    }
    snprintf(dir, sizeof dir, "/%.*s-%d/", SLICE_ARG(topic), index);
    snprintf(copy, sizeof copy, "/%.*s-%d.", SLICE_ARG(topic), index);
    return is_any_damaged(m, dir) || is_any_damaged(m, copy);
}

bool sim_is_metadata_damaged(const struct sim_machine *m)
{
    return is_any_damaged(m, "/__cluster_metadata-0/");
}

/* ---- errors ---- */

void sim_note_failed_call(struct sim_machine *m, const struct sim_failed_call *call)
{
    /* A lack of space or of descriptors is no failure of a log directory, except in a sync. */
    bool fails_dir = call->error == ERR_IO || (call->op & (SIM_OP_SYNC | SIM_OP_SYNC_DIR)) != 0;
    if (is_in_metadata_dir(call->path)) {
        m->metadata_dir_failed |= fails_dir || strstr(call->path, "/__cluster_metadata-") != NULL;
    } else if (fails_dir) {
        m->other_dir_failed_us = min_i64(m->other_dir_failed_us, sim_now_us(m->world));
    }
}

/* X-DISK-FAILED: the controller has not confirmed the failure of a directory in time. */
static bool has_waited_for_controller(const struct sim_machine *m, struct slice why)
{
    static const char setting[] = "log.dir.failure.timeout.ms";
    return m->other_dir_failed_us != INT64_MAX &&
           memmem(why.data, why.len, setting, strlen(setting)) != NULL &&
           sim_age_ms(m->world, sim_clock_of(m), m->other_dir_failed_us) >=
               settings_long(m->settings, setting);
}

bool sim_disk_excuses_exit(const struct sim_machine *m, struct slice why)
{
    if (m->kind == SIM_BROKER && m->has_served) {
        /* X-DISK-FAILED. If no directory is left, that of the metadata log has failed too. Damage
         * may fail its directory, and a move takes that of a segment to another. */
        return m->metadata_dir_failed || is_any_damaged(m, "/data/") || is_any_damaged(m, ".log") ||
               has_waited_for_controller(m, why);
    }
    /* X-STARTING, X-DAMAGE. A controller has only the directory of its metadata log. */
    return m->unsound || sim_disk_struck(m->disk) > m->disk_errors_at_start;
}
