/* Answers of the core on their way to who asked: records and snapshots come from the disk. */
#include "base/mem.h"
#include "raft/node/codec.h"

/* ---- a piece of a snapshot ---- */

struct lent {
    const struct store_fs *fs;
    int fd;
};

static void give_back(void *arg)
{
    struct lent *lent = arg;
    store_fs_close(lent->fs, lent->fd);
    mem_free(lent);
}

/* Opens what is asked for; the size and what can be wrong with it go into the response. The
 * bootstrap snapshots are nobody else's business. */
static int open_snapshot(struct node *node, struct raft_response *response)
{
    struct raft_fetch_snapshot_response *fetch = &response->u.fetch_snapshot;
    const struct store_fs *fs = node->options.fs;
    char path[NODE_PATH_MAX];
    int fd = -1;
    uint64_t size = 0;
    node_snapshot_path(node, fetch->snapshot, path, NULL);
    bool named = fetch->snapshot.offset > 0 && fetch->snapshot.epoch >= 0;
    enum err e = named ? store_fs_open(fs, path, STORE_OPEN_READ, &fd) : ERR_NOT_FOUND;
    if (e == ERR_NONE) {
        e = store_fs_size(fs, fd, &size);
    }
    fetch->size = (int64_t)size;
    if (e != ERR_NONE) {
        response->error = e == ERR_NOT_FOUND ? ERR_SNAPSHOT_NOT_FOUND : ERR_UNKNOWN_SERVER_ERROR;
    } else if (fetch->position < 0 || fetch->position >= fetch->size) {
        response->error = ERR_POSITION_OUT_OF_RANGE;
    } else {
        return fd;
    }
    if (fd >= 0) {
        store_fs_close(fs, fd);
    }
    return -1;
}

static void answer_piece(struct node *node, const struct node_parked *parked,
                         const struct raft_response *given)
{
    struct raft_response response = *given;
    const struct raft_fetch_snapshot_response *fetch = &response.u.fetch_snapshot;
    int fd = open_snapshot(node, &response);
    if (fd < 0) {
        node_reply(node, parked->request, &response, SLICE_NULL);
        return;
    }
    struct lent *lent = MEM_NEW(struct lent);
    *lent = (struct lent){node->options.fs, fd};
    int64_t length =
        min_i64(fetch->size - fetch->position, min_i64(parked->bytes_max, NODE_FETCH_BYTES_MAX));
    struct net_file piece = {
        .fd = fd, .pos = fetch->position, .len = (size_t)length, .release = give_back, .arg = lent};
    codec_snapshot_reply(node, parked->request, &response, &piece);
}

/* Followers refuse a damaged batch, and would ask for it for ever. */
static enum err check_batches(struct slice records, int64_t from, int64_t to)
{
    TRY(from < to && records.len == 0 ? ERR_CORRUPT : ERR_NONE);
    for (size_t at = 0; at < records.len;) {
        struct store_batch batch;
        TRY(store_batch_parse(slice_of(records.data + at, records.len - at), &batch));
        if (batch.base_offset > from || batch.last_offset < from ||
            !store_batch_is_intact(&batch, records.data + at)) {
            return ERR_CORRUPT;
        }
        from = batch.last_offset + 1;
        at += batch.size;
    }
    return ERR_NONE;
}

static void answer_records(struct node *node, const struct node_parked *parked,
                           const struct raft_response *response)
{
    ASSERT(response->rpc == RAFT_RPC_FETCH);
    const struct raft_fetch_response *fetch = &response->u.fetch;
    uint32_t bytes_max = (uint32_t)min_i64(max_i64(parked->bytes_max, 0), NODE_FETCH_BYTES_MAX);
    struct slice records;
    enum err e = node_log_read(node, fetch->from, fetch->to, bytes_max, &records);
    /* A sole voter goes on: its memory has the last copy, which its next snapshot saves. */
    if (e == ERR_NONE && raft_voters(node->raft)->count > 1) {
        e = check_batches(records, fetch->from, fetch->to);
    }
    if (node_succeeded(node, e, "the metadata log cannot be read")) {
        node_reply(node, parked->request, response, records);
    } else {
        node_reply_error(parked->request, ERR_UNKNOWN_SERVER_ERROR);
    }
}

void node_answer(struct node *node, const struct raft_answer *answer)
{
    struct node_parked *parked = map_remove(&node->parked, MAP_KEY(answer->token));
    ASSERT(parked != NULL);
    const struct raft_response *response = &answer->response;
    if (response->leader_epoch < 0) {
        /* Apache Kafka backs off only if the error is at the top. */
        node_reply_error(parked->request, response->error);
    } else if (response->rpc == RAFT_RPC_FETCH_SNAPSHOT && response->error == ERR_NONE) {
        answer_piece(node, parked, response);
    } else if (response->rpc == RAFT_RPC_FETCH && response->error == ERR_NONE) {
        answer_records(node, parked, response);
    } else {
        node_reply(node, parked->request, response, SLICE_NULL);
    }
    mem_free(parked);
}
