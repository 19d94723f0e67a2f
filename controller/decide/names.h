/* Which topic names would get in each other's way, and which names a request repeats. */
#ifndef CONTROLLER_DECIDE_NAMES_H
#define CONTROLLER_DECIDE_NAMES_H

#include "base/map.h"
#include "controller/decide/decision.h"
#include "metadata/topic_name.h"

/* The name with '.' replaced by '_'. Two topics whose names differ only in these would have the
 * same metrics, so that only one of them may exist. From `arena`. */
struct slice decide_name_normal(struct slice name, struct arena *arena);

/* The topic of the image whose name differs from `name` only in '.' and '_', or NULL. `name` has
 * passed metadata_topic_name_check(). */
const struct metadata_topic *decide_name_collision(const struct metadata_image *image,
                                                   struct slice name);

/* What a request names more than once is refused in every mention, and is not changed: clients
 * keep only one result for each name. */
enum decide_mention {
    DECIDE_MENTION_ONLY,
    DECIDE_MENTION_FIRST, /* of several */
    DECIDE_MENTION_LATER,
};

/* Sets `*mention` for the next name of a request, and corrects that of the name's first mention.
 * `seen` borrows both arguments. */
void decide_name_mention(struct map *seen, struct slice name, enum decide_mention *mention);

#endif
