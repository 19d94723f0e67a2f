/* Reading batch headers one after the other, a page at a time where batches are small. */
#include "store/log_private.h"

static enum err begin(struct walk *walk, struct store_file *file, uint32_t position, uint32_t end,
                      bool nowait)
{
    TRY(store_file_pin_to_read(file, nowait));
    walk->nowait = nowait;
    walk->file = file;
    walk->position = position;
    walk->end = end;
    walk->chunk_at = 0;
    walk->chunk_len = 0;
    walk->want = WALK_CHUNK;
    return ERR_NONE;
}

enum err walk_begin(struct walk *walk, struct store_file *file, uint32_t position, uint32_t end)
{
    return begin(walk, file, position, end, false);
}

enum err walk_segment(struct walk *walk, struct store_log *log, const struct segment *seg,
                      uint32_t position)
{
    log->missed = seg->base;
    return begin(walk, seg->file, position, seg->size, log->nowait);
}

void walk_end(struct walk *walk)
{
    store_file_unpin(walk->file);
}

/* Makes the header at the position be in the chunk. */
static enum err fill(struct walk *walk)
{
    uint32_t need = (uint32_t)min_size(WIRE_BATCH_HEADER, walk->end - walk->position);
    if (walk->position >= walk->chunk_at &&
        walk->position + need <= walk->chunk_at + walk->chunk_len) {
        return ERR_NONE;
    }
    walk->chunk_at = walk->position;
    walk->chunk_len = (uint32_t)min_size(walk->want, walk->end - walk->position);
    return store_file_read(walk->file, store_room(walk->chunk, walk->chunk_len), walk->chunk_at,
                           walk->nowait);
}

enum err walk_next(struct walk *walk, struct store_batch *batch, bool *got)
{
    *got = walk->position < walk->end;
    if (!*got) {
        return ERR_NONE;
    }
    TRY(fill(walk));
    uint32_t in_chunk = walk->position - walk->chunk_at;
    struct slice head = slice_of(walk->chunk + in_chunk, walk->chunk_len - in_chunk);
    TRY(store_batch_parse(head, batch));
    if (batch->size > walk->end - walk->position) {
        return ERR_CORRUPT;
    }
    batch->position = walk->position;
    batch->file = walk->file;
    walk->position += batch->size;
    walk->want = batch->size < WALK_CHUNK / 2 ? WALK_CHUNK : WIRE_BATCH_HEADER;
    return ERR_NONE;
}
