/* The XML of S3 and STS, read by expat. */
#ifndef OBJECTS_S3_XML_H
#define OBJECTS_S3_XML_H

#include "base/arena.h"
#include "base/buf.h"

/* Called at the end of each element. `path` is like "ListBucketResult/Contents/Key". */
typedef void s3_xml_fn(void *arg, const char *path, const char *text);

/* False: it is not well-formed, has a DTD, or is nested too deeply. */
bool s3_xml_walk(struct slice xml, s3_xml_fn *each, void *arg) MUST_USE;

/* The text of the last element with that path. NULL: there is none, or s3_xml_walk() fails. */
const char *s3_xml_find(struct slice xml, const char *path, struct arena *arena);

/* Appends text as an element's content. */
void s3_xml_put_text(struct buf *out, const char *text);

#endif
