/* The table of the types of group (type.h). */
#ifndef BROKER_GROUP_TYPES_H
#define BROKER_GROUP_TYPES_H

#include "broker/group/type.h"

/* Only the shard names it; the files below use group_type_of(). */
extern const struct group_type *const GROUP_TYPES[GROUP_TYPE_COUNT];

#endif
