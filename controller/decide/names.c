/* Topic names; see names.h. */
#include "controller/decide/names.h"

struct slice decide_name_normal(struct slice name, struct arena *arena)
{
    uint8_t *text = arena_alloc(arena, name.len + 1);
    for (size_t i = 0; i < name.len; i++) {
        text[i] = name.data[i] == '.' ? '_' : name.data[i];
    }
    return slice_of(text, name.len);
}

/* The first topic whose name begins with these bytes, or NULL. */
static const struct metadata_topic *first_with_prefix(const struct metadata_image *image,
                                                      struct slice prefix)
{
    struct metadata_iter it = metadata_topics_from(image, prefix);
    const struct metadata_topic *topic = metadata_topic_next(&it);
    bool begins = topic != NULL && topic->name.len >= prefix.len &&
                  (prefix.len == 0 || memcmp(topic->name.data, prefix.data, prefix.len) == 0);
    return begins ? topic : NULL;
}

/* A search that tries both characters at each place in question and gives a branch up as soon as
 * no topic begins like it, so that it visits only beginnings that exist. */
static const struct metadata_topic *search(const struct metadata_image *image, uint8_t *name,
                                           size_t len, size_t at)
{
    while (at < len && name[at] != '.' && name[at] != '_') {
        at++;
    }
    if (at == len) {
        return metadata_topic_by_name(image, slice_of(name, len));
    }
    const uint8_t both[] = {'.', '_'};
    for (size_t i = 0; i < ARRAY_LEN(both); i++) {
        name[at] = both[i];
        if (first_with_prefix(image, slice_of(name, at + 1)) == NULL) {
            continue;
        }
        const struct metadata_topic *found = search(image, name, len, at + 1);
        if (found != NULL) {
            return found;
        }
    }
    return NULL;
}

const struct metadata_topic *decide_name_collision(const struct metadata_image *image,
                                                   struct slice name)
{
    uint8_t text[METADATA_TOPIC_NAME_BYTES_MAX];
    ASSERT(name.len <= sizeof text);
    memcpy(text, name.data, name.len);
    return search(image, text, name.len, 0);
}

void decide_name_mention(struct map *seen, struct slice name, enum decide_mention *mention)
{
    enum decide_mention *first = map_get(seen, name);
    if (first == NULL) {
        *mention = DECIDE_MENTION_ONLY;
        map_put(seen, name, mention);
    } else {
        *first = DECIDE_MENTION_FIRST;
        *mention = DECIDE_MENTION_LATER;
    }
}
