/* Reads segments. */
#include <stdio.h>
#include <stdlib.h>

#include "jepsen/check/replicas/replica.h"
#include "proto/kafka/legacy.h"
#include "store/fs/cause.h"

#define SEGMENT_BYTES_MAX (UINT32_C(1) << 31)

void replica_log_open(struct replica_log *log, const char *dir)
{
    *log = (struct replica_log){.dir = dir};
    enum err e = store_fs_names(store_fs_posix(), dir, &log->names);
    if (e != ERR_NONE) {
        fprintf(stderr, "%s: cannot be read: %s\n", dir, store_cause(e));
        exit(2);
    }
}

void replica_log_close(struct replica_log *log)
{
    store_names_fini(&log->names);
    buf_fini(&log->content);
    arena_fini(&log->converted);
}

static bool is_segment(const char *name)
{
    size_t len = strlen(name);
    return len > 4 && strcmp(name + len - 4, ".log") == 0;
}

int64_t replica_log_start(const struct replica_log *log)
{
    for (size_t i = 0; i < log->names.count; i++) {
        if (is_segment(log->names.at[i])) {
            return strtoll(log->names.at[i], NULL, 10);
        }
    }
    return 0;
}

/* False: there is no more. */
static bool next_segment(struct replica_log *log)
{
    while (log->next < log->names.count && !is_segment(log->names.at[log->next])) {
        log->next++;
    }
    if (log->next == log->names.count) {
        return false;
    }
    struct buf path = {0};
    buf_printf(&path, "%s/%s%c", log->dir, log->names.at[log->next++], 0);
    buf_reset(&log->content);
    enum err e = store_fs_read_file(store_fs_posix(), (const char *)path.data, SEGMENT_BYTES_MAX,
                                    &log->content);
    if (e != ERR_NONE) {
        fprintf(stderr, "%s: %s\n", (const char *)path.data, store_cause(e));
        exit(2);
    }
    buf_fini(&path);
    log->rest = wire_batches_of(buf_slice(&log->content));
    return true;
}

bool replica_log_next(struct replica_log *log)
{
    for (;;) {
        bool got = false;
        arena_reset(&log->converted);
        if (wire_any_batch_next(&log->rest, SEGMENT_BYTES_MAX, &log->converted, &log->batch,
                                &got) == ERR_NONE &&
            got) {
            return true;
        }
        if (!next_segment(log)) {
            return false;
        }
    }
}
