/* Who still needs Apache Kafka's encoding; see encoding.h. */
#include "controller/decide/encoding.h"

#include "metadata/features/ranges.h"

/* More are counted, not named. */
enum { NAMED_MAX = 20 };

struct names {
    struct buf text;
    int count;
};

static void name(struct names *names, const char *kind, int32_t id)
{
    if (names->count++ < NAMED_MAX) {
        buf_printf(&names->text, "%s%s %" PRId32, names->count == 1 ? "" : ", ", kind, id);
    }
}

static void name_registered(const struct decide_input *in, const struct decide_quorum *quorum,
                            struct names *names)
{
    struct slice feature = slice_str(METADATA_ENCODING_FEATURE);
    struct metadata_iter it = metadata_brokers(in->image);
    const struct metadata_broker *broker;
    while ((broker = metadata_broker_next(&it)) != NULL) {
        if (!metadata_ranges_contain(broker->features, feature, METADATA_ENCODING_OURS)) {
            name(names, "broker", broker->id);
        }
    }
    it = metadata_controllers(in->image);
    const struct metadata_controller *controller;
    while ((controller = metadata_controller_next(&it)) != NULL) {
        if (decide_controller_is_present(in, quorum, controller->record.controller_id) &&
            !metadata_ranges_contain(controller->record.features, feature,
                                     METADATA_ENCODING_OURS)) {
            name(names, "controller", controller->record.controller_id);
        }
    }
}

/* Who votes and has not registered may be anybody. */
static void name_unregistered(const struct decide_input *in, const struct decide_quorum *quorum,
                              struct names *names)
{
    for (int i = 0; i < quorum->voter_count; i++) {
        int32_t id = quorum->voters[i];
        if (id != in->node_id && metadata_controller(in->image, id) == NULL) {
            name(names, "voter", id);
        }
    }
}

enum err decide_encoding_check(const struct decide_input *in, const struct decide_quorum *quorum,
                               int16_t version, struct slice *why)
{
    struct names names = {0};
    if (version < METADATA_LEVEL_SECURITY) {
        *why =
            decide_text(in->arena, METADATA_ENCODING_FEATURE " 1 needs metadata.version %d (%s).",
                        METADATA_LEVEL_SECURITY, metadata_level_name(METADATA_LEVEL_SECURITY));
        return ERR_INVALID_UPDATE_VERSION;
    }
    name_registered(in, quorum, &names);
    name_unregistered(in, quorum, &names);
    if (names.count > NAMED_MAX) {
        buf_printf(&names.text, " and %d more", names.count - NAMED_MAX);
    }
    if (names.count > 0) {
        *why = decide_text(
            in->arena,
            "Nodes of Apache Kafka, or of a release without " METADATA_ENCODING_FEATURE
            ", cannot read our encoding: %.*s. Replace them first. For a broker that is "
            "gone, run craft broker unregister. A controller stops counting a few "
            "seconds after craft quorum remove and its stop.",
            SLICE_ARG(buf_slice(&names.text)));
    }
    buf_fini(&names.text);
    return names.count > 0 ? ERR_INVALID_UPDATE_VERSION : ERR_NONE;
}
