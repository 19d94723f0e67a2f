/* See releases.h. */
#include "cli/kafka/releases.h"

#include <stdio.h>

#include "base/text.h"
#include "metadata/metadata.h"

int16_t releases_read(struct cli *cli, const char *option)
{
    const char *text = cli_text(cli, option);
    int16_t level;
    if (strchr(text, '.') != NULL && metadata_level_parse(slice_str(text), &level)) {
        return level;
    }
    buf_printf(&cli->why, "Unknown metadata.version '%s'. Supported metadata.version are: ", text);
    for (int i = METADATA_LEVEL_3_3_IV3; i <= METADATA_LEVEL_NEWEST; i++) {
        buf_printf(&cli->why, "%s%s", i == METADATA_LEVEL_3_3_IV3 ? "" : ", ",
                   metadata_level_name((int16_t)i));
    }
    cli_fail_why(cli);
}

bool releases_have(const char *feature)
{
    return strcmp(feature, METADATA_VERSION_FEATURE) != 0 && strstr(feature, "craft.") != feature;
}

void releases_print_levels(struct cli *cli)
{
    struct metadata_supported known;
    const char *text = cli_text(cli, "release-version");
    int16_t version = text == NULL ? METADATA_LEVEL_NEWEST : releases_read(cli, "release-version");
    printf("%s=%d (%s)\n", METADATA_VERSION_FEATURE, version,
           text == NULL ? metadata_level_name(version) : text);
    metadata_supported_init(&known);
    for (size_t i = 0; i < known.count; i++) {
        if (releases_have(known.rows[i].name)) {
            printf("%s=%d\n", known.rows[i].name,
                   metadata_feature_default(known.rows[i].name, version));
        }
    }
}

/* The metadata.version that a level of a feature requires; 0: none. */
static int16_t required_version(const char *feature, int64_t level)
{
    return level > 0 && strcmp(feature, METADATA_ELR_FEATURE) == 0 ? METADATA_LEVEL_4_0_IV1 : 0;
}

static void print_dependencies(struct cli *cli, struct slice name, int16_t level)
{
    struct metadata_supported known;
    metadata_supported_init(&known);
    const struct metadata_supported_feature *row = metadata_supported_find(&known, name);
    if (row == NULL) {
        cli_fail(cli, "Unknown feature: %.*s", SLICE_ARG(name));
    }
    if (slice_eq_str(name, METADATA_VERSION_FEATURE)) {
        if (level < METADATA_LEVEL_3_3_IV3 || level > METADATA_LEVEL_NEWEST) {
            cli_fail(cli, "Unknown metadata.version %d", level);
        }
        printf("%s=%d (%s) has no dependencies.\n", row->name, level, metadata_level_name(level));
        return;
    }
    if (level < 0 || level > row->max) {
        cli_fail(cli, "Feature level %d is not supported for feature %s", level, row->name);
    }
    int16_t version = required_version(row->name, level);
    if (version == 0) {
        printf("%s=%d has no dependencies.\n", row->name, level);
    } else {
        printf("%s=%d requires:\n    %s=%d (%s)\n", row->name, level, METADATA_VERSION_FEATURE,
               version, metadata_level_name(version));
    }
}

void releases_print_dependencies(struct cli *cli)
{
    for (const char **at = cli_texts(cli, "feature"); *at != NULL; at++) {
        struct slice name;
        struct slice value;
        int64_t level = 0;
        if (!args_pair(*at, &name, &value)) {
            cli_fail(cli,
                     "Invalid feature format: %s. Expected format: 'feature=version' (e.g. "
                     "'group.version=1')",
                     *at);
        }
        name = text_strip(name, " ");
        value = text_strip(value, " ");
        if (!text_signed(value, &level) || level < INT16_MIN || level > INT16_MAX) {
            cli_fail(cli, "Invalid version format: %.*s for feature %.*s", SLICE_ARG(value),
                     SLICE_ARG(name));
        }
        print_dependencies(cli, name, (int16_t)level);
    }
}
