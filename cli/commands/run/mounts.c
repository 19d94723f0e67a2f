/* See mounts.h. */
#include "cli/commands/run/mounts.h"

#define KAFKA_DIR "/var/lib/kafka/data"
#define CRAFT_VOLUME "/var/lib/craft"
#define CRAFT_DIR CRAFT_VOLUME "/data"

/* The first fields of a line of mountinfo, see proc(5). */
enum { FIELD_ROOT = 3, FIELD_MOUNT_POINT, FIELD_OPTIONS, FIELD_COUNT };

enum { VOLUME_ID_DIGITS = 64 };

/* Docker keeps a volume in NAME/_data, and names an anonymous one by a random id. */
static bool is_anonymous(const char *root)
{
    for (const char *at = strchr(root, '/'); at != NULL; at = strchr(at + 1, '/')) {
        if (strspn(at + 1, "0123456789abcdef") == VOLUME_ID_DIGITS &&
            strcmp(at + 1 + VOLUME_ID_DIGITS, "/_data") == 0) {
            return true;
        }
    }
    return false;
}

enum mount { MOUNT_OTHER, MOUNT_ANONYMOUS, MOUNT_PERSISTENT };

/* Of several mounts on one path, the last is visible. */
static enum mount mount_at(struct run_draft *d, const char *path)
{
    enum mount found = MOUNT_OTHER;
    char *rest = arena_str(d->arena, d->container->mounts);
    for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
        const char *fields[FIELD_COUNT];
        for (size_t i = 0; i < FIELD_COUNT; i++) {
            fields[i] = strsep(&line, " ");
        }
        if (line == NULL || strcmp(fields[FIELD_MOUNT_POINT], path) != 0) {
            continue;
        }
        bool keeps_data = begins(fields[FIELD_OPTIONS], "rw") && strstr(line, "- tmpfs ") == NULL;
        found = is_anonymous(fields[FIELD_ROOT]) ? MOUNT_ANONYMOUS
                : keeps_data                     ? MOUNT_PERSISTENT
                                                 : MOUNT_OTHER;
    }
    return found;
}

const char *run_mounts_log_dir(struct run_draft *d)
{
    if (run_draft_exists(d, KAFKA_DIR "/meta.properties") ||
        mount_at(d, KAFKA_DIR) != MOUNT_ANONYMOUS) {
        return KAFKA_DIR;
    }
    bool is_mounted =
        mount_at(d, CRAFT_VOLUME) == MOUNT_PERSISTENT || mount_at(d, CRAFT_DIR) == MOUNT_PERSISTENT;
    return is_mounted ? CRAFT_DIR : KAFKA_DIR;
}
