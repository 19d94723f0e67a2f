/* craft metadata import: a log that goes on from metadata that were exported. */
#include <errno.h>
#include <stdio.h>

#include "base/text.h"
#include "cli/frame/cli.h"
#include "cli/formats/metadata_text.h"
#include "cli/frame/node_user.h"
#include "raft/node/log_reader.h"
#include "raft/node/snapshot.h"
#include "store/store.h"

enum { TEXT_BYTES_MAX = 1 << 30, PIECE_BYTES = 1 << 16 };

#define LOG_DIR "__cluster_metadata-0"

static void read_stream(struct cli *cli, FILE *in, struct buf *out)
{
    size_t got;
    do {
        got = fread(buf_room(out, PIECE_BYTES), 1, PIECE_BYTES, in);
        out->len += got;
    } while (got > 0 && out->len <= TEXT_BYTES_MAX);
    if (ferror(in) || out->len > TEXT_BYTES_MAX) {
        cli_fail(cli, "the text cannot be read: %s",
                 ferror(in) ? strerror(errno) : "it is too long");
    }
}

/* Lines end as we write them; values have no bare line ends inside. */
static void drop_returns(struct buf *text)
{
    size_t kept = 0;
    for (size_t i = 0; i < text->len; i++) {
        bool is_return = text->data[i] == '\r' && i + 1 < text->len && text->data[i + 1] == '\n';
        text->data[kept] = text->data[i];
        kept += !is_return;
    }
    text->len = kept;
}

static void read_text(struct cli *cli, const char *path, struct buf *out)
{
    struct store_error why = {""};
    if (strcmp(path, "-") == 0) {
        read_stream(cli, stdin, out);
        if (!text_drop_mark(out)) {
            cli_fail(cli, "the text cannot be read: %s", err_text(ERR_UTF16));
        }
    } else {
        enum err e = store_fs_read_text(store_fs_posix(), path, TEXT_BYTES_MAX, out);
        if (e != ERR_NONE) {
            (void)store_fail_errno(&why, e, "read", path);
            cli_fail(cli, "%s", why.text);
        }
    }
    drop_returns(out);
}

/* Nothing of a log may be there but what `craft format` leaves. */
static enum err check_empty(const struct store_fs *fs, const char *dir, struct store_error *why)
{
    struct node_snapshot_list list = {0};
    struct node_log_reader *reader = NULL;
    if (!store_fs_exists(fs, dir)) {
        return ERR_NONE;
    }
    enum err e = node_snapshot_list(fs, dir, &list);
    if (e == ERR_NONE && list.count > 0 && list.items[list.count - 1].offset > 0) {
        e = store_fail(why, ERR_EXISTS, "%s has snapshots already", dir);
    }
    if (e == ERR_NONE) {
        e = node_log_reader_open(fs, dir, &reader, why);
    }
    if (e == ERR_NONE && node_log_reader_start(reader) >= 0) {
        e = store_fail(why, ERR_EXISTS,
                       "%s has a log already; import into a directory that was just formatted",
                       dir);
    }
    node_log_reader_close(reader);
    node_snapshot_list_fini(&list);
    return e;
}

static enum err check_root(const struct store_fs *fs, const char *root,
                           const struct metadata_image *image, struct store_error *why)
{
    struct store_meta meta;
    enum err e = store_meta_read(fs, root, &meta, why);
    if (e == ERR_NOT_FOUND) {
        return store_fail(why, e, "%s has no " STORE_META_FILE ": run `craft format` first", root);
    }
    if (e == ERR_NONE) {
        struct slice id = metadata_image_cluster_id(image);
        if (!slice_eq_str(id, meta.cluster_id)) {
            e = store_fail(why, ERR_CONFIG,
                           "%s belongs to cluster %s, but the export is from cluster %.*s; format "
                           "it with --cluster-id %.*s",
                           root, meta.cluster_id, SLICE_ARG(id), SLICE_ARG(id));
        }
        store_meta_fini(&meta);
    }
    return e;
}

static enum err write_snapshot(struct cli *cli, const char *root,
                               const struct metadata_text_contents *contents,
                               struct store_error *why)
{
    const struct store_fs *fs = store_fs_posix();
    const char *dir = arena_printf(&cli->arena, "%s/" LOG_DIR, root);
    int lock;
    struct node_snapshot_contents snapshot = {
        .place = {.end_offset = metadata_image_offset(contents->image) + 1,
                  .epoch = metadata_image_epoch(contents->image),
                  .append_timestamp_ms = metadata_image_timestamp_ms(contents->image)},
        .values = contents->values,
        .count = contents->count};
    if (snapshot.place.end_offset == 0) {
        return store_fail(why, ERR_MALFORMED, "the export is from an empty log");
    }
    TRY(check_root(fs, root, contents->image, why));
    node_user_act_in(cli, root);
    TRY(store_lock(fs, root, &lock, why));
    enum err e = check_empty(fs, dir, why);
    if (e == ERR_NONE && !store_fs_exists(fs, dir)) {
        e = store_fs_mkdir(fs, dir);
        if (e != ERR_NONE) {
            e = store_fail_errno(why, e, "make", dir);
        }
    }
    if (e == ERR_NONE) {
        e = node_snapshot_create(fs, dir, &snapshot, why);
    }
    store_fs_close(fs, lock);
    return e;
}

static void run_import(struct cli *cli)
{
    const char *root = cli_text(cli, "log-dir");
    struct buf text = {0};
    struct metadata_text_contents contents;
    struct store_error why = {""};
    cli_require(cli, root != NULL, "where to? Give --log-dir DIR");
    read_text(cli, cli->args.words[0], &text);
    if (metadata_text_read(buf_slice(&text), &cli->arena, &contents, &cli->why) != ERR_NONE) {
        cli_fail(cli, "%s: %.*s", cli->args.words[0], SLICE_ARG(buf_slice(&cli->why)));
    }
    if (metadata_archive(contents.image) != NULL && !cli_has(cli, "with-archive")) {
        cli_fail(
            cli,
            "the export is from a cluster with tiered storage. With the same object store, the new "
            "cluster would delete what the old one has copied since the export. Use craft restore; "
            "or --with-archive if the old cluster has not run since, or the store is a copy");
    }
    if (write_snapshot(cli, root, &contents, &why) != ERR_NONE) {
        cli_fail(cli, "%s", why.text);
    }
    printf("%s: the log begins at offset %" PRId64 ", with %zu records\n", root,
           metadata_image_offset(contents.image) + 1, contents.count);
    metadata_image_unref(contents.image);
    buf_fini(&text);
}

static const struct args_option options[] = {
    ARGS_TEXT("log-dir", "DIR", "the metadata log directory of a freshly formatted controller"),
    ARGS_FLAG("with-archive", "accept the metadata of a cluster with tiered storage"),
    {0}};

const struct cli_verb cli_metadata_import = {
    .name = "metadata import",
    .words = "FILE",
    .about = "Creates a metadata log from the output of `craft metadata export`",
    .more = "FILE - is the standard input. The directory must be formatted with the cluster's id "
            "and have\n"
            "no log yet. It gets a snapshot at the text's offset and epoch. Import into each of "
            "the first\n"
            "voters.",
    .examples = "craft format --config controller.properties --cluster-id ID\n"
                "craft metadata import metadata.txt --log-dir data/controller-1",
    .options = options,
    .run = run_import,
};
