/* Tries a write, a read and a delete; see objects_probe_start(). */
#include <stdio.h>

#include "objects/backend.h"

#define CONTENT "craft writes, reads and deletes this object to check its permissions.\n"

/* A late delete of an earlier probe may remove the object before it is read. */
enum { WRITES_MAX = 3 };

static void write_object(struct objects_probe *probe);

static void finish(void *arg, struct objects_result *result)
{
    struct objects_probe *probe = arg;
    probe->op = NULL;
    probe->done(probe->arg, result);
}

static void on_read(void *arg, struct objects_result *result)
{
    struct objects_probe *probe = arg;
    if (result->error != ERR_NONE && result->error != ERR_NOT_FOUND) {
        finish(probe, result);
    } else if (slice_cmp(buf_slice(&result->body), slice_str(CONTENT)) == 0) {
        probe->has_read_back = true;
        probe->op = objects_delete(probe->store, &probe->key, 1, finish, probe);
    } else if (probe->writes < WRITES_MAX) {
        write_object(probe);
    } else {
        char why[OBJECTS_WHY_MAX];
        snprintf(why, sizeof why, "%s does not come back as it was written", probe->key);
        objects_report_damage(probe->store, why);
        finish(probe, &(struct objects_result){.error = ERR_CORRUPT, .why = why});
    }
}

static void on_written(void *arg, struct objects_result *result)
{
    struct objects_probe *probe = arg;
    if (result->error != ERR_NONE) {
        finish(probe, result);
        return;
    }
    probe->op = objects_get(probe->store, probe->key, (struct objects_range){0}, on_read, probe);
}

static void write_object(struct objects_probe *probe)
{
    struct buf body = {0};
    buf_put_str(&body, CONTENT);
    probe->writes++;
    probe->op = objects_put(probe->store, probe->key, &body, on_written, probe);
}

void objects_probe_start(struct objects_probe *probe)
{
    probe->has_read_back = false;
    probe->writes = 0;
    write_object(probe);
}
