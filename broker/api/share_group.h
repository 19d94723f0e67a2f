/* What the handlers of the share group APIs have in common. */
#ifndef BROKER_API_SHARE_GROUP_H
#define BROKER_API_SHARE_GROUP_H

#include "broker/broker.h"

/* Errors: UNSUPPORTED_VERSION while share.version is 0; INVALID_GROUP_ID for an empty id, but not
 * for a null one. */
enum err MUST_USE broker_share_group_check(const struct broker *broker, struct slice group_id);

#endif
