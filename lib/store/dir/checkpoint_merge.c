/* See checkpoint_merge.h. */
#include "store/dir/checkpoint_merge.h"

#include "base/map.h"
#include "store/dir/text.h"

/* "topic partition" of a line from store_checkpoint_add(). */
static struct slice key_of(struct slice line)
{
    const uint8_t *space = memrchr(line.data, ' ', line.len);
    return slice_of(line.data, (size_t)(space - line.data));
}

void store_checkpoint_merge(struct store_checkpoint *c, const struct store_checkpoint *older)
{
    struct map newer = {0};
    struct buf merged = {0};
    struct slice line;
    for (struct text_lines lines = text_lines(buf_slice(&c->lines)); text_line(&lines, &line);) {
        map_put(&newer, key_of(line), c);
    }
    for (struct text_lines lines = text_lines(buf_slice(&older->lines));
         text_line(&lines, &line);) {
        if (map_get(&newer, key_of(line)) == NULL) {
            buf_put_slice(&merged, line);
            buf_put_u8(&merged, '\n');
            c->count++;
        }
    }
    map_fini(&newer);
    buf_put_slice(&merged, buf_slice(&c->lines));
    buf_fini(&c->lines);
    c->lines = merged;
}
