/* See cluster_id.h. */
#include "metadata/cluster_id.h"

static const char *problem_of(struct slice id)
{
    if (id.len == 0) {
        return "is empty";
    }
    if (id.len > METADATA_CLUSTER_ID_MAX) {
        return "is longer than 128 bytes";
    }
    for (size_t i = 0; i < id.len; i++) {
        if (id.data[i] < ' ' || id.data[i] == 0x7f) {
            return "has a control character, such as a line end";
        }
    }
    if (id.data[0] == ' ' || id.data[id.len - 1] == ' ') {
        return "begins or ends with a space";
    }
    return text_is_utf8(id) ? NULL : "is not UTF-8";
}

enum err metadata_cluster_id_check(struct slice id, struct buf *why)
{
    const char *problem = problem_of(id);
    if (problem != NULL) {
        buf_printf(why, "the cluster id %s", problem);
        return ERR_CONFIG;
    }
    return ERR_NONE;
}
