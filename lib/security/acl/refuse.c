/* Answers to what is refused as a whole. */
#include "security/acl/pass.h"
#include "proto/kafka/field.h"

/* The answers for one list of the request, or of an item of it. */
static void refuse_list(const struct wire_mirror *levels, const struct wire_message *owner,
                        const void *in, const struct wire_mirror_saying *saying,
                        const struct wire_mirror_asked *response)
{
    struct wire_mirror_asked asked = {.request = owner, .response = response->response};
    asked.items = wire_field_list(owner, in, levels->asked, &asked.count);
    if (asked.count > 0) {
        asked.items = wire_mirror_items(levels, &asked, saying);
        acl_append(response->response, (void *)(uintptr_t)response->items, levels->answered,
                   saying->arena, &asked);
    }
}

/* False: that version of the request has no list whose items could say so. */
static bool refuse_items(const struct acl_request *r, enum err e, struct slice text, void *response)
{
    const struct wire_message *request = wire_request(r->api);
    struct wire_mirror_saying saying = {r->version, e, text, r->arena};
    struct wire_mirror_asked into = {.response = wire_response(r->api), .items = response};
    bool has_lists = false;
    for (size_t i = 0; i < acl_mirrors_count; i++) {
        const struct acl_mirror *mirror = &acl_mirrors[i];
        const char *list = mirror->inside != NULL ? mirror->inside : mirror->levels[0].asked;
        bool answered_at_top =
            wire_field_has(into.response, mirror->levels[0].answered, r->version);
        if (mirror->api != r->api || !answered_at_top ||
            !wire_field_has(request, list, r->version)) {
            continue;
        }
        has_lists = true;
        if (mirror->inside == NULL) {
            refuse_list(mirror->levels, request, r->body, &saying, &into);
            continue;
        }
        const struct wire_message *item = wire_field_items(request, mirror->inside);
        int32_t count;
        const char *at = wire_field_list(request, r->body, mirror->inside, &count);
        for (int32_t k = 0; k < count; k++, at += wire_size(item)) {
            refuse_list(mirror->levels, item, at, &saying, &into);
        }
    }
    return has_lists;
}

void *acl_refuse(const struct acl_request *r, const struct acl_refusal *refusal)
{
    enum err e = refusal->error;
    struct slice text = slice_is_null(refusal->text) ? acl_error_text(e) : refusal->text;
    const struct wire_message *m = wire_response(r->api);
    void *response = wire_new(m, r->arena);
    bool has_top = wire_field_has(m, "ErrorCode", r->version);
    bool has_items =
        (refusal->beside || !has_top) && r->body != NULL && refuse_items(r, e, text, response);
    if (has_items || !has_top) {
        return response;
    }
    wire_field_set(m, response, "ErrorCode", err_wire(e));
    if (wire_field_has(m, "ErrorMessage", r->version)) {
        *(struct slice *)wire_field_at(m, response, "ErrorMessage") = text;
    }
    return response;
}
