/* What the commands of craft metadata share. */
#include "cli/commands/metadata/metadata.h"

#include "cli/frame/times.h"
#include "base/text.h"

struct history *metadata_open(struct cli *cli)
{
    const char *dir = cli_text(cli, "log-dir");
    cli_require(cli, cli->format != TABLE_TSV,
                "--format tsv is not possible here, as the output is not a table; use json");
    cli_allow_one(cli, (const char *[]){"log-dir", "bootstrap-controller", "bootstrap-server",
                                        "profile", NULL});
    return history_open(cli, dir != NULL ? dir : metadata_fetch(cli));
}

void metadata_print(struct cli *cli,
                    void (*put)(const struct cli *cli, const struct metadata_image *image,
                                struct buf *out))
{
    struct buf out = {0};
    struct history_point at = metadata_point(cli);
    struct metadata_image *image = history_image(metadata_open(cli), at);
    put(cli, metadata_image_stable(image), &out);
    cli_print(cli, &out);
    metadata_image_unref(image);
}

struct history_point metadata_parse_point(struct cli *cli, const char *text)
{
    struct history_point point;
    cli_require(cli, history_parse_point(slice_str(text), &point),
                "\"%s\" is neither an offset nor a time like 2026-11-21T14:50:17.229Z", text);
    return point;
}

struct history_point metadata_point(struct cli *cli)
{
    const char *at = cli_text(cli, "at");
    return at == NULL ? HISTORY_END : metadata_parse_point(cli, at);
}

void metadata_put_time(int64_t ms, struct buf *out)
{
    char text[TIMES_DATE_BYTES];
    if (ms < 0) {
        buf_put_str(out, "?");
    } else {
        times_put_date(ms, text);
        buf_put_str(out, text);
    }
}

void metadata_put_position(const struct metadata_image *image, struct buf *out)
{
    buf_printf(out, "offset %" PRId64 ", epoch %" PRId32 ", ", metadata_image_offset(image),
               metadata_image_epoch(image));
    metadata_put_time(metadata_image_timestamp_ms(image), out);
}

void metadata_put_position_json(const struct metadata_image *image, struct buf *out)
{
    buf_printf(out, "\"offset\":%" PRId64 ",\"epoch\":%" PRId32 ",\"timestampMs\":%" PRId64,
               metadata_image_offset(image), metadata_image_epoch(image),
               metadata_image_timestamp_ms(image));
}

void metadata_put_ids(struct metadata_ids ids, struct buf *out)
{
    text_put_ids(out, ids.items, ids.count);
}
