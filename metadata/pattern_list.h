/* The lists of regular expressions by which an operator selects topics or groups, for mirrors and
 * topic rules. As in MirrorMaker, a comma with any spaces around it means "or". A comma that is
 * escaped, or in brackets or braces, keeps its meaning. */
#ifndef METADATA_PATTERN_LIST_H
#define METADATA_PATTERN_LIST_H

#include "metadata/pattern.h"

enum metadata_names { METADATA_TOPIC_NAMES, METADATA_GROUP_NAMES };

/* Like metadata_pattern_new(). It takes every list that compiles, as a stored one must be taken. */
struct metadata_pattern *metadata_pattern_list_new(struct slice text);

/* Why a list must be refused when it is set, as a clause; NULL if it is good. Beside bad syntax,
 * these are the slips after which it would silently match nothing: quotes, a comment, spaces around
 * a bar, and any other plain character that a topic's name cannot have. */
const char *metadata_pattern_list_fault(struct slice text, enum metadata_names names);

#endif
