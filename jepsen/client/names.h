/* The names of the topics, groups and transactional ids that the clients use. All begin with
 * --prefix, so that a test on a shared cluster touches nothing but its own. */
#ifndef JEPSEN_CLIENT_NAMES_H
#define JEPSEN_CLIENT_NAMES_H

#include "base/base.h"

enum { PREFIX_LEN_MAX = 100, NAME_SIZE = PREFIX_LEN_MAX + 64 };

/* Call it before any thread starts; `text` is borrowed. False: it cannot begin a topic name. */
bool names_set_prefix(const char *text);

/* Writes the prefix and the formatted text; returns `name`. */
const char *name_format(char name[NAME_SIZE], const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* What follows the prefix; "" if the name does not begin with it. */
const char *name_without_prefix(const char *name);

#endif
