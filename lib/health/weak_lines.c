/* What the nodes report of their weak lines (metadata/settings/weak_lines.h). */
#include "metadata/settings/weak_lines.h"

#include "base/text.h"
#include "health/exposure.h"
#include "health/private.h"

struct health_file *health_files(const struct health_facts *facts, struct arena *arena)
{
    struct metadata_ids controllers = health_dedicated_controllers(facts, arena);
    size_t count = facts->broker_count + controllers.count;
    struct health_file *files = ARENA_ARRAY(arena, count + 1, struct health_file);
    for (size_t i = 0; i < count; i++) {
        struct health_file *f = &files[i];
        bool is_broker = i < facts->broker_count;
        f->id = is_broker ? facts->brokers[i].id : controllers.items[i - facts->broker_count];
        f->node = arena_printf(arena, "%s %" PRId32, is_broker ? "broker" : "controller", f->id);
        const struct wire_condition *said =
            health_condition_of(facts, f->id, WIRE_CONDITION_WEAK_LINES);
        f->path = said == NULL ? SLICE_NULL : said->detail;
        f->is_known = text_item(&f->path, ' ', &f->obeyed) && text_item(&f->path, ' ', &f->ignored);
    }
    return files;
}

void health_check_weak_lines(const struct evaluation *e)
{
    bool has_list = false;
    for (size_t i = 0; i < e->facts->broker_count; i++) {
        has_list |=
            health_setting_of(e->facts->brokers[i].settings, SETTINGS_IGNORED_LINES).source ==
            SETTINGS_SOURCE_CLUSTER;
    }
    for (const struct health_file *f = health_files(e->facts, e->arena); f->node != NULL; f++) {
        if (f->ignored.len > 0) {
            health_add(e->report, HEALTH_SETTINGS, f->node, "it ignores these lines of %.*s: %.*s",
                       SLICE_ARG(f->path), SLICE_ARG(f->ignored));
        } else if (has_list && !f->is_known && health_release_of(e->facts, f->id).len > 0) {
            health_warn(health_add(e->report, HEALTH_SETTINGS, f->node,
                                   "its release does not know " SETTINGS_IGNORED_LINES),
                        "obeys_weak_lines", HEALTH_NOBODY,
                        "it obeys the listed lines, which can lose records: upgrade it, or keep "
                        "them out of all nodes' files");
        }
    }
}
