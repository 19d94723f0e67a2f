/* An image with ACLs, written as people say them. */
#ifndef TESTS_UNIT_SECURITY_ACL_WORLD_H
#define TESTS_UNIT_SECURITY_ACL_WORLD_H

#include <stdio.h>

#include "metadata/image/delta.h"
#include "security/acl/guard.h"
#include "tests/unit/unit.h"

struct world {
    struct metadata_image *image;
    int64_t offset;
    uint64_t next_id;
    struct arena arena;
};

static inline void replay(struct world *w, const struct metadata_record *record)
{
    struct metadata_delta *d = metadata_delta_begin(w->image);
    ck_assert_msg(metadata_delta_replay(d, w->offset++, record) == ERR_NONE, "%s",
                  metadata_delta_error(d));
    metadata_image_unref(w->image);
    w->image = metadata_delta_finish(d);
}

static inline void world_init(struct world *w)
{
    *w = (struct world){.image = metadata_image_new(slice_str("c"))};
    replay(w, &(struct metadata_record){.type = METADATA_RECORD_NO_OP});
}

static inline void world_fini(struct world *w)
{
    metadata_image_unref(w->image);
    arena_fini(&w->arena);
}

static inline struct uuid add_topic(struct world *w, const char *name)
{
    struct uuid id = {0x70, ++w->next_id};
    replay(w, &(struct metadata_record){.type = METADATA_RECORD_TOPIC,
                                        .topic = {slice_str(name), id}});
    return id;
}

static inline struct uuid add_acl(struct world *w, const struct metadata_acl *acl)
{
    struct uuid id = {0xac1, ++w->next_id};
    replay(w, &(struct metadata_record){.type = METADATA_RECORD_ACCESS_CONTROL_ENTRY,
                                        .access_control_entry = {id, *acl}});
    return id;
}

/* "allow User:a READ TOPIC:foo* from *": a star at the end of a longer name makes a prefix. */
static inline struct metadata_acl acl_of(struct world *w, const char *text)
{
    char word[6][64];
    ck_assert_int_eq(sscanf(text, "%63s %63s %63s %63[^:]:%63s from %63s", word[0], word[1],
                            word[2], word[3], word[4], word[5]),
                     6);
    size_t len = strlen(word[4]);
    bool prefixed = len > 1 && word[4][len - 1] == '*';
    return (struct metadata_acl){
        .permission = metadata_acl_permission_parse(slice_str(word[0])),
        .principal = arena_dup(&w->arena, slice_str(word[1])),
        .operation = metadata_acl_operation_parse(slice_str(word[2])),
        .resource_type = metadata_acl_resource_parse(slice_str(word[3])),
        .resource_name = arena_dup(&w->arena, slice_of(word[4], prefixed ? len - 1 : len)),
        .pattern_type = prefixed ? METADATA_PATTERN_PREFIXED : METADATA_PATTERN_LITERAL,
        .host = arena_dup(&w->arena, slice_str(word[5])),
    };
}

static inline struct uuid say(struct world *w, const char *text)
{
    struct metadata_acl acl = acl_of(w, text);
    return add_acl(w, &acl);
}

static inline void take_back(struct world *w, struct uuid id)
{
    replay(w, &(struct metadata_record){.type = METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY,
                                        .remove_access_control_entry = {id}});
}

static inline struct acl_client client_of(const char *principal, const char *host)
{
    return (struct acl_client){slice_str(principal), slice_str(host)};
}

#endif
