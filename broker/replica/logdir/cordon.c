/* Cordoned directories: they keep their replicas and take no new ones (KIP-1066). */
#include "broker/replica/logdir/dirs.h"

#define SETTING "cordoned.log.dirs"

/* In place of the list: all of them. */
static bool is_all(const char *path)
{
    return strcmp(path, "*") == 0;
}

enum err broker_dirs_check_cordoned(const struct broker *broker, const struct settings *settings,
                                    struct buf *why)
{
    struct arena arena = {0};
    enum err e = ERR_NONE;
    for (char **path = settings_list(settings, SETTING, &arena); *path != NULL; path++) {
        if (e == ERR_NONE && !is_all(*path) && broker_dir_named(broker, *path) == NULL) {
            buf_printf(why, "%s: %s is not a directory of log.dirs", SETTING, *path);
            e = ERR_INVALID_CONFIG;
        }
    }
    arena_fini(&arena);
    return e;
}

bool broker_dirs_cordon(struct broker *broker)
{
    struct arena arena = {0};
    char **paths = settings_list(broker->settings, SETTING, &arena);
    bool changed = false;
    for (size_t i = 0; i < broker->dirs->count; i++) {
        struct broker_dir *dir = broker->dirs->items[i];
        bool cordoned = false;
        for (char **path = paths; *path != NULL; path++) {
            cordoned = cordoned || is_all(*path) || broker_dir_named(broker, *path) == dir;
        }
        if (cordoned != dir->cordoned) {
            log_info(broker->log, "dirs", cordoned ? "cordoned" : "takes new replicas again",
                     "dir=%s", dir->path);
            changed = true;
        }
        dir->cordoned = cordoned;
    }
    arena_fini(&arena);
    return changed;
}

struct metadata_dirs broker_dirs_cordoned(const struct broker *broker, struct arena *arena)
{
    struct uuid *ids = ARENA_ARRAY(arena, broker->dirs->count, struct uuid);
    size_t count = 0;
    for (size_t i = 0; i < broker->dirs->count; i++) {
        const struct broker_dir *dir = broker->dirs->items[i];
        if (dir->cordoned && !uuid_is_zero(dir->id)) {
            ids[count++] = dir->id;
        }
    }
    return (struct metadata_dirs){ids, count};
}
