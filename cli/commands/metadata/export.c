/* craft metadata export: the metadata as text, which craft metadata import reads. */
#include "cli/commands/metadata/metadata.h"

#include "cli/formats/metadata_text.h"

static void put(const struct cli *cli, const struct metadata_image *image, struct buf *out)
{
    (void)cli;
    metadata_text_put(image, out);
}

static void run_export(struct cli *cli)
{
    metadata_print(cli, put);
}

static const struct args_option options[] = {
    METADATA_SOURCE_OPTIONS,
    ARGS_TEXT("at", "OFFSET|TIME",
              "the state at this offset or time; default: the end of the\n"
              "log; default zone: UTC"),
    {0}};

const struct cli_verb cli_metadata_export = {
    .name = "metadata export",
    .uses = CLI_USES_CLUSTER | CLI_USES_CONTROLLERS,
    .about = "Writes the cluster's metadata as text",
    .more =
        "It writes one record per line, in snapshot order, including passwords. `craft metadata\n"
        "import` turns the text into a log that exports to the same bytes.",
    .examples = "craft metadata export --log-dir data/controller-1 > metadata.txt\n"
                "craft metadata export {C} --at 1234",
    .options = options,
    .run = run_export,
};
