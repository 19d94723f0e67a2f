/* The balancer's settings; see balance.h. */
#include "base/text.h"
#include "controller/balance/balance.h"
#include "controller/decide/drained.h"
#include "metadata/settings/rows.h"

static int64_t number_of(const struct settings *given, const struct metadata_image *image,
                         const char *name, struct arena *arena)
{
    int64_t number = 0;
    bool is_number =
        text_signed(slice_str(decide_cluster_setting(given, image, name, arena)), &number);
    ASSERT(is_number); /* other values do not count */
    return number;
}

bool balance_is_enabled(const struct settings *given, const struct metadata_image *image)
{
    struct arena arena = {0};
    const char *value = decide_cluster_setting(given, image, "craft.balancer.enable", &arena);
    bool is_enabled = settings_list_has(slice_str(value), "true");
    arena_fini(&arena);
    return is_enabled;
}

struct balance_config balance_config_of(const struct settings *given,
                                        const struct metadata_image *image, struct arena *arena)
{
    return (struct balance_config){
        .is_enabled = balance_is_enabled(given, image),
        .interval_ms = number_of(given, image, "craft.balancer.interval.ms", arena),
        .dead_ms = number_of(given, image, "craft.balancer.dead.broker.ms", arena),
        .disk_percent = number_of(given, image, "craft.balancer.disk.percent", arena),
        .moves_max = number_of(given, image, "craft.balancer.max.moves", arena),
        .drained = decide_drained(given, image, arena),
    };
}
