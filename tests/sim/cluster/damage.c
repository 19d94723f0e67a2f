/* What has failed or is damaged on a machine's disk, and what that excuses. */
#include <stdio.h>

#include "base/grow.h"
#include "store/store.h"
#include "tests/sim/cluster/check/check.h"

enum { PATH_BYTES = 300, SCRUB_INTERVAL_MS_MAX = 20000 };

/* The first of log.dirs, on every machine. */
static bool is_in_metadata_dir(const char *path)
{
    return strcmp(path, "/data") == 0 || strncmp(path, "/data/", strlen("/data/")) == 0;
}

void sim_note_loss(struct sim_machine *m)
{
    m->tainted = m->kind == SIM_BROKER;
    m->losses++;
}

void sim_note_unsynced_loss(struct sim_machine *m, const char *dir)
{
    if (!m->world->flushed) {
        sim_check_unsynced_loss(m->world->checks, m, dir);
        sim_note_loss(m);
        sim_check_blackout(m->world->checks);
    }
}

uint64_t sim_disk_faults(const struct sim_machine *m)
{
    return sim_disk_struck(m->disk) + m->disk_faults;
}

/* ---- damage ---- */

static bool is_any_damaged(const struct sim_machine *m, const char *part_of_path)
{
    for (int i = 0; i < m->damaged_count; i++) {
        if (strstr(m->damaged[i], part_of_path) != NULL) {
            return true;
        }
    }
    return false;
}

static void add_damaged(struct sim_machine *m, const char *path)
{
    struct arena *arena = &m->world->arena;
    m->damaged = GROW(arena, m->damaged, m->damaged_count);
    m->damaged[m->damaged_count++] = arena_printf(arena, "%s", path);
}

/* The journal and the checkpoints of a log directory, which speak of all its partitions. */
static bool is_shared(const char *path)
{
    const char *name = strrchr(path, '/');
    return strchr(path + 1, '/') == name &&
           (strcmp(name, "/.journal") == 0 || strstr(name, "-checkpoint") != NULL);
}

/* Damage to a shared file reaches the replicas that are in its directory when it strikes, or when
 * a process starts and reads the file. */
static void spread_damage(struct sim_machine *m, const char *shared)
{
    char dir[PATH_BYTES];
    snprintf(dir, sizeof dir, "%.*s", (int)(strrchr(shared, '/') - shared), shared);
    struct store_names names = sim_list_dir(m, dir);
    for (size_t i = 0; i < names.count; i++) {
        char path[2 * PATH_BYTES];
        snprintf(path, sizeof path, "%s/%s/", dir, names.at[i]);
        if (strstr(path, "/__cluster_metadata-") == NULL && !is_any_damaged(m, path)) {
            add_damaged(m, path);
        }
    }
    store_names_fini(&names);
}

void sim_note_damage(struct sim_machine *m, const char *path)
{
    add_damaged(m, path);
    m->unsound = true;
    m->disk_faults++;
    if (is_shared(path)) {
        spread_damage(m, path);
    }
}

bool sim_is_log_damaged(const struct sim_machine *m, struct slice topic, int32_t index)
{
    char dir[PATH_BYTES];
    char copy[PATH_BYTES]; /* of a move */
    if (!m->unsound) {
        return false;
    }
    snprintf(dir, sizeof dir, "/%.*s-%d/", SLICE_ARG(topic), index);
    snprintf(copy, sizeof copy, "/%.*s-%d.", SLICE_ARG(topic), index);
    return is_any_damaged(m, dir) || is_any_damaged(m, copy);
}

/* Of "topic-N" in the name of a log's directory, which may go on with ".ID-future". */
static size_t partition_name_len(const char *name)
{
    size_t len = strcspn(name, "-/");
    return len + strcspn(name + len, "./");
}

struct log_name {
    const char *dir;
    char partition[PATH_BYTES];
};

static bool holds_records_of(const void *arg, const char *path)
{
    const struct log_name *name = arg;
    const char *log = strchr(path + 1, '/');
    if (strncmp(path, name->dir, strlen(name->dir)) != 0) {
        return false;
    }
    if (log == NULL) {
        return true; /* a whole log directory */
    }
    const char *file = strchr(++log, '/');
    return slice_eq_str(slice_of(log, partition_name_len(log)), name->partition) &&
           (file == NULL || strstr(file, ".log") != NULL);
}

bool sim_is_log_unsynced(const struct sim_machine *m, const char *dir, struct slice topic,
                         int32_t index)
{
    struct log_name name = {.dir = dir};
    snprintf(name.partition, sizeof name.partition, "%.*s-%d", SLICE_ARG(topic), index);
    return sim_disk_any_unsynced(m->disk, holds_records_of, &name);
}

bool sim_has_log_dropped_page(const struct sim_machine *m, struct slice topic, int32_t index)
{
    struct log_name name = {.dir = "/"};
    snprintf(name.partition, sizeof name.partition, "%.*s-%d", SLICE_ARG(topic), index);
    return sim_disk_struck(m->disk) > 0 && sim_disk_any_dropped(m->disk, holds_records_of, &name);
}

/* Is it a file of a log that is in the metadata log's directory now? A move takes the damage of a
 * segment along. */
static bool is_of_log_in(const struct store_names *names, const char *path)
{
    const char *log = strchr(path + 1, '/');
    const char *file = strrchr(path, '/');
    if (log == file || (!is_in_metadata_dir(path) && strstr(file, ".log") == NULL)) {
        return false;
    }
    size_t len = partition_name_len(++log);
    for (size_t i = 0; i < names->count; i++) {
        if (partition_name_len(names->at[i]) == len && strncmp(names->at[i], log, len) == 0) {
            return true;
        }
    }
    return false;
}

/* X-DISK-FAILED: damage may keep a log from being changed, which fails its directory. */
static bool may_damage_fail_metadata_dir(const struct sim_machine *m)
{
    bool may = false;
    struct store_names names = sim_list_dir(m, "/data");
    for (int i = 0; i < m->damaged_count; i++) {
        may = may || is_of_log_in(&names, m->damaged[i]);
    }
    store_names_fini(&names);
    return may;
}

/* Only the broker's log tells a change that damage has prevented from a read that it has failed,
 * which is no reason: a log that cannot be read can still be changed. */
void sim_note_complaint(struct sim_machine *m, const char *log_line)
{
    bool fails_dir = (strstr(log_line, "log is offline") && strstr(log_line, " dir=/data ")) ||
                     strstr(log_line, " reading=/data ");
    for (int i = 0; i < m->damaged_count && fails_dir; i++) {
        const char *log = strchr(m->damaged[i] + 1, '/');
        if (log != strrchr(m->damaged[i], '/')) {
            char field[PATH_BYTES];
            snprintf(field, sizeof field, " partition=%.*s ", (int)partition_name_len(log + 1),
                     log + 1);
            m->has_met_damage |= strstr(log_line, field) != NULL;
        }
    }
}

bool sim_must_repair(const struct sim_machine *m)
{
    if (m->kind != SIM_BROKER ||
        settings_long(m->settings, "craft.log.scrub.interval.ms") > SCRUB_INTERVAL_MS_MAX) {
        return false;
    }
    for (int i = 0; i < m->damaged_count; i++) {
        if (strstr(m->damaged[i], ".log") == NULL ||
            strstr(m->damaged[i], "/__cluster_metadata-") != NULL) {
            return false;
        }
    }
    return true;
}

bool sim_is_metadata_damaged(const struct sim_machine *m)
{
    return is_any_damaged(m, "/__cluster_metadata-0/");
}

/* ---- errors ---- */

void sim_note_start(struct sim_machine *m)
{
    m->disk_errors_at_start = sim_disk_struck(m->disk);
    m->disk_faults_at_start = sim_disk_faults(m);
    m->disk_faults += m->is_full ? 1 : 0;
    m->metadata_dir_failed = false;
    m->has_met_damage = false;
    m->writeback_failed = false;
    m->other_dir_failed_us = INT64_MAX;
    for (int i = 0; i < m->damaged_count; i++) {
        if (is_shared(m->damaged[i])) {
            spread_damage(m, m->damaged[i]);
        }
    }
}

void sim_note_failed_call(struct sim_machine *m, const struct sim_failed_call *call)
{
    /* A lack of space or of descriptors is no failure of a log directory, except in a sync. */
    bool fails_dir = call->error == ERR_IO || (call->op & (SIM_OP_SYNC | SIM_OP_SYNC_DIR)) != 0;
    if ((call->op & SIM_OP_SYNC) != 0) {
        char dir[PATH_BYTES];
        snprintf(dir, sizeof dir, "/%.*s/", (int)strcspn(call->path + 1, "/"), call->path + 1);
        sim_note_unsynced_loss(m, dir);
        m->has_lost_topic_id |= strstr(call->path, "/partition.metadata") != NULL;
    }
    if (is_in_metadata_dir(call->path)) {
        m->metadata_dir_failed |= fails_dir || strstr(call->path, "/__cluster_metadata-") != NULL;
    } else if (fails_dir) {
        m->other_dir_failed_us = min_i64(m->other_dir_failed_us, sim_now_us(m->world));
    }
}

void sim_note_read_rot(struct sim_machine *m, const char *path)
{
    m->metadata_dir_failed |= strstr(path, "/__cluster_metadata-0/") != NULL;
}

/* X-DISK-FAILED: the controller has not confirmed the failure of a directory in time. */
static bool has_waited_for_controller(const struct sim_machine *m, struct slice why)
{
    static const char setting[] = "log.dir.failure.timeout.ms";
    return m->other_dir_failed_us != INT64_MAX && m->broker != NULL &&
           broker_server_has_unconfirmed_failure(m->broker) &&
           memmem(why.data, why.len, setting, strlen(setting)) != NULL &&
           sim_readings_since(m->world, sim_clock_of(m), m->other_dir_failed_us).own_age_ms >=
               settings_long(m->settings, setting);
}

bool sim_disk_excuses_exit(const struct sim_machine *m, struct slice why)
{
    if (!m->has_started) { /* X-DAMAGE, X-STARTING */
        return m->unsound || (m->altered && !m->emptied && m->tainted) ||
               sim_disk_struck(m->disk) > m->disk_errors_at_start;
    }
    /* X-DISK-FAILED. If no directory is left, that of the metadata log has failed too. */
    return m->metadata_dir_failed || (m->has_met_damage && may_damage_fail_metadata_dir(m)) ||
           has_waited_for_controller(m, why);
}
