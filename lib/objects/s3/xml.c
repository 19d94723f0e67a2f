/* See xml.h. */
#include "objects/s3/xml.h"

#include <expat.h>
#include <limits.h>

enum { PATH_BYTES_MAX = 256 };

struct walk {
    XML_Parser parser;
    s3_xml_fn *each;
    void *arg;
    struct buf path; /* each name follows a '/' */
    struct buf text;
};

static const char *terminated(struct buf *text)
{
    *buf_room(text, 1) = '\0';
    return (const char *)text->data;
}

static void on_start(void *arg, const char *name, const char **attributes)
{
    (void)attributes;
    struct walk *w = arg;
    buf_printf(&w->path, "/%s", name);
    buf_reset(&w->text);
    if (w->path.len > PATH_BYTES_MAX) {
        XML_StopParser(w->parser, XML_FALSE);
    }
}

static void on_end(void *arg, const char *name)
{
    struct walk *w = arg;
    w->each(w->arg, terminated(&w->path) + 1, terminated(&w->text));
    w->path.len -= strlen(name) + 1;
    buf_reset(&w->text);
}

static void on_text(void *arg, const char *text, int len)
{
    struct walk *w = arg;
    buf_put(&w->text, text, (size_t)len);
}

/* Without a DTD there are no entities to expand. */
static void on_doctype(void *arg, const char *name, const char *system_id, const char *public_id,
                       int has_subset)
{
    (void)name;
    (void)system_id;
    (void)public_id;
    (void)has_subset;
    const struct walk *w = arg;
    XML_StopParser(w->parser, XML_FALSE);
}

bool s3_xml_walk(struct slice xml, s3_xml_fn *each, void *arg)
{
    /* S3 sends blanks to keep the connection alive while it works. */
    while (xml.len > 0 && xml.data[0] <= ' ') {
        xml = slice_of(xml.data + 1, xml.len - 1);
    }
    struct walk w = {.parser = XML_ParserCreate(NULL), .each = each, .arg = arg};
    ASSERT(w.parser != NULL);
    XML_SetUserData(w.parser, &w);
    XML_SetElementHandler(w.parser, on_start, on_end);
    XML_SetCharacterDataHandler(w.parser, on_text);
    XML_SetStartDoctypeDeclHandler(w.parser, on_doctype);
    bool is_valid = xml.len <= INT_MAX && XML_Parse(w.parser, (const char *)xml.data, (int)xml.len,
                                                    XML_TRUE) == XML_STATUS_OK;
    XML_ParserFree(w.parser);
    buf_fini(&w.path);
    buf_fini(&w.text);
    return is_valid;
}

struct search {
    const char *path;
    struct arena *arena;
    const char *found;
};

static void keep_if_wanted(void *arg, const char *path, const char *text)
{
    struct search *search = arg;
    if (strcmp(path, search->path) == 0) {
        search->found = arena_str(search->arena, slice_str(text));
    }
}

const char *s3_xml_find(struct slice xml, const char *path, struct arena *arena)
{
    struct search search = {.path = path, .arena = arena};
    return s3_xml_walk(xml, keep_if_wanted, &search) ? search.found : NULL;
}

void s3_xml_put_text(struct buf *out, const char *text)
{
    for (; *text != '\0'; text++) {
        if (strchr("<>&\r", *text) != NULL) {
            buf_printf(out, "&#%d;", *text);
        } else {
            buf_put_u8(out, (uint8_t)*text);
        }
    }
}
