/* The frame of every snapshot, and a snapshot made without a node: the beginning of a log that goes
 * on from a state that was written down. */
#include "raft/node/private.h"
#include "raft/node/snapshot.h"

enum { BATCH_BYTES = 256 << 10 };

/* The voters that were written down when the directory was formatted, as the record; null: none. */
static enum err read_voters(const struct store_fs *fs, const char *dir, struct buf *out,
                            struct store_error *why)
{
    char path[NODE_PATH_MAX];
    struct node_snapshot_reader *reader;
    node_snapshot_path_in(dir, (struct raft_position){0, 0}, path);
    if (!store_fs_exists(fs, path)) {
        return ERR_NONE;
    }
    TRY(node_snapshot_load(fs, path, true, &reader, why));
    buf_put_slice(out, node_snapshot_voters_value(reader));
    node_snapshot_close(reader);
    return ERR_NONE;
}

int64_t node_snapshot_add_header(struct buf *out, int32_t epoch, int64_t now_ms,
                                 const struct wire_snapshot_header_record *header,
                                 struct slice voters)
{
    ASSERT(out->len == 0);
    struct wire_builder builder =
        node_batch_begin(out, (struct raft_position){0, epoch}, true, now_ms);
    node_control_add(&builder, WIRE_CONTROL_SNAPSHOT_HEADER, &wire_msg_snapshot_header_record,
                     header);
    if (voters.len > 0) {
        node_control_repeat_voters(&builder, voters);
    }
    int64_t next = builder.count;
    wire_builder_finish(&builder);
    return next;
}

void node_snapshot_add_footer(struct buf *out, struct raft_position at, int64_t now_ms)
{
    struct wire_builder builder = node_batch_begin(out, at, true, now_ms);
    struct wire_snapshot_footer_record footer = {0};
    node_control_add(&builder, WIRE_CONTROL_SNAPSHOT_FOOTER, &wire_msg_snapshot_footer_record,
                     &footer);
    wire_builder_finish(&builder);
}

void node_snapshot_build(const struct node_snapshot_contents *contents, struct slice voters,
                         struct buf *out)
{
    int64_t now_ms = contents->place.append_timestamp_ms;
    struct wire_snapshot_header_record header = {.last_contained_log_timestamp =
                                                     contents->place.end_offset > 0 ? now_ms : 0};
    struct raft_position at = {.epoch = contents->place.epoch};
    at.offset = node_snapshot_add_header(out, at.epoch, now_ms, &header, voters);
    for (size_t i = 0; i < contents->count;) {
        struct wire_builder builder = node_batch_begin(out, at, false, now_ms);
        do {
            node_batch_add(&builder, SLICE_NULL, contents->values[i++]);
            at.offset++;
        } while (i < contents->count && wire_builder_size(&builder) < BATCH_BYTES);
        wire_builder_finish(&builder);
    }
    node_snapshot_add_footer(out, at, now_ms);
}

enum err node_snapshot_create(const struct store_fs *fs, const char *dir,
                              const struct node_snapshot_contents *contents,
                              struct store_error *why)
{
    ASSERT(contents->place.end_offset > 0);
    char path[NODE_PATH_MAX];
    struct raft_position place = {contents->place.end_offset, contents->place.epoch};
    struct buf voters = {0};
    struct buf bytes = {0};
    node_snapshot_path_in(dir, place, path);
    enum err e = read_voters(fs, dir, &voters, why);
    if (e == ERR_NONE) {
        node_snapshot_build(contents, buf_slice(&voters), &bytes);
        e = store_fs_write_file(fs, path, buf_slice(&bytes), true);
        if (e != ERR_NONE) {
            e = store_fail_errno(why, e, "write", path);
        }
    }
    buf_fini(&bytes);
    buf_fini(&voters);
    return e;
}
