/* A snapshot from the leader: gathered in a `.part`, and checked when all of it is there. */
#include <stdio.h>

#include "base/mem.h"
#include "raft/node/private.h"
#include "raft/node/snapshot.h"

/* ---- pieces ---- */

static void close_part(struct node_download *download, const struct store_fs *fs)
{
    if (download->fd >= 0) {
        store_fs_close(fs, download->fd);
        download->fd = -1;
    }
}

static void drop(struct node *node)
{
    struct node_download *download = &node->snapshots.download;
    if (!download->open) {
        return;
    }
    close_part(download, node->options.fs);
    node_snapshots_unlink(node, download->part);
    download->open = false;
}

static enum err begin(struct node *node, struct raft_position place)
{
    struct node_download *download = &node->snapshots.download;
    drop(node);
    char path[NODE_PATH_MAX];
    download->place = place;
    /* Another name for each: the one before may still wait to be removed. */
    download->number++;
    node_snapshot_path(node, place, path, NULL);
    snprintf(download->part, sizeof download->part, "%.*s-%" PRIu64 ".part", NODE_PATH_MAX - 32,
             path, download->number);
    uint32_t flags = STORE_OPEN_WRITE | STORE_OPEN_CREATE | STORE_OPEN_TRUNCATE;
    enum err e = store_fs_open(node->options.fs, download->part, flags, &download->fd);
    download->open = e == ERR_NONE;
    return e;
}

static bool write_piece(struct node *node, const struct raft_download *piece, struct slice bytes)
{
    struct node_download *download = &node->snapshots.download;
    ASSERT((size_t)piece->length == bytes.len);
    enum err e = piece->position == 0 ? begin(node, piece->snapshot) : ERR_NONE;
    if (e == ERR_NONE) {
        ASSERT(download->open);
        e = store_fs_pwrite(node->options.fs, download->fd, bytes, (uint64_t)piece->position);
    }
    return node_succeeded(node, e, "a snapshot of the leader cannot be written");
}

bool node_download_obey(struct node *node, const struct raft_download *download, struct slice bytes)
{
    switch (download->kind) {
    case RAFT_DOWNLOAD_NOTHING:
        break;
    case RAFT_DOWNLOAD_WRITE:
        return write_piece(node, download, bytes);
    case RAFT_DOWNLOAD_DROP:
        drop(node);
        break;
    }
    return true;
}

void node_download_close(struct node *node)
{
    close_part(&node->snapshots.download, node->options.fs);
    buf_fini(&node->snapshots.download.voters);
}

/* ---- the check ---- */

void node_check_begin(struct node *node, struct node_check *check)
{
    struct node_download *download = &node->snapshots.download;
    *check =
        (struct node_check){.fs = node->options.fs, .fd = download->fd, .number = download->number};
    snprintf(check->part, sizeof check->part, "%s", download->part);
    download->fd = -1;
}

void node_check_run(struct node_check *check)
{
    check->disk = store_fs_sync(check->fs, check->fd);
    if (check->disk == ERR_NONE) {
        check->result =
            node_snapshot_load(check->fs, check->part, true, &check->reader, &check->why);
    }
}

bool node_check_done(struct node *node, const struct node_check *check, struct raft_event *event)
{
    struct node_download *download = &node->snapshots.download;
    if (!download->open || download->number != check->number) {
        return false; /* dropped meanwhile */
    }
    if (check->disk != ERR_NONE) {
        node_break(node, check->disk, "a snapshot of the leader cannot be synced");
        return false;
    }
    if (check->result == ERR_UNSUPPORTED) {
        node_break(node, check->result, NODE_TOO_NEW);
        return false;
    }
    *event =
        (struct raft_event){.type = RAFT_EVENT_SNAPSHOT_CHECKED,
                            .u.checked = {.snapshot = download->place, .error = check->result}};
    if (check->result == ERR_NONE) {
        buf_reset(&download->voters);
        buf_put_slice(&download->voters, node_snapshot_voters_value(check->reader));
        event->u.checked.voters = node_snapshot_voters(check->reader);
        download->kept =
            (struct node_kept){.place = download->place,
                               .bytes = node_snapshot_size(check->reader),
                               .timestamp_ms = node_snapshot_timestamp_ms(check->reader)};
    } else {
        log_warn(node->options.log, "raft", "a snapshot of the leader is damaged",
                 "node=%d reason=\"%s\"", node->options.node_id, check->why.text);
    }
    return true;
}

void node_check_fini(struct node_check *check)
{
    node_snapshot_close(check->reader);
    store_fs_close(check->fs, check->fd);
}
