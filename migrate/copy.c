/* Formatting controllers with a state; see copy.h. */
#include "migrate/copy.h"

#include "daemon/migration.h"
#include "metadata/defaults.h"
#include "metadata/metadata.h"

/* Groups of KIP-848, transactions of KIP-890, ISRs that shrink to nothing (KIP-966), share groups,
 * streams groups, and defaults that are not Kafka's. */
const char *const migrate_features[] = {
    METADATA_GROUP_FEATURE "=0", METADATA_TRANSACTION_FEATURE "=0", METADATA_ELR_FEATURE "=0",
    METADATA_SHARE_FEATURE "=0", METADATA_STREAMS_FEATURE "=0",     METADATA_DEFAULTS_FEATURE "=0"};
_Static_assert(ARRAY_LEN(migrate_features) == MIGRATE_FEATURES, "the header says how many");

enum err migrate_levels_read(const struct settings *settings, struct migrate_levels *out,
                             struct buf *why)
{
    struct metadata_supported supported;
    struct metadata_first_levels levels;
    TRY(metadata_supported_read(&supported, settings, why));
    metadata_first_levels_init(&levels, &supported);
    for (size_t i = 0; i < MIGRATE_FEATURES; i++) {
        TRY(metadata_first_levels_feature(&levels, slice_str(migrate_features[i]), why));
    }
    TRY(metadata_first_levels_check(&levels, why));
    out->count = metadata_first_levels_records(&levels, out->records);
    return ERR_NONE;
}

enum err migrate_copy(struct daemon_format_options options, const struct metadata_image *image,
                      struct buf *why)
{
    struct arena arena = {0};
    struct buf bytes = {0};
    struct node_snapshot_contents state;
    daemon_copy_encode(image, &bytes);
    bool is_whole = daemon_copy_decode(buf_slice(&bytes), &arena, &state);
    ASSERT(is_whole);
    options.state = &state;
    options.features = migrate_features;
    options.feature_count = MIGRATE_FEATURES;
    enum err e = daemon_format(&options, why);
    buf_fini(&bytes);
    arena_fini(&arena);
    return e;
}
