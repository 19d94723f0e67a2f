/* Values that nobody should see by chance. */
#ifndef METADATA_RECORD_REDACT_H
#define METADATA_RECORD_REDACT_H

#include "metadata/record/record.h"

#define METADATA_REDACTED "(redacted)"

/* Is the value of this setting a secret: a password, or of a name that this version does not know
 * and that may be one? `type` is METADATA_CONFIG_…; a broker's setting may be of one listener and
 * one mechanism (listener.name.<listener>.<mechanism>.<name>). */
bool metadata_config_is_sensitive(int8_t type, struct slice name);

/* Puts METADATA_REDACTED in the place of secret values: of settings, and the keys of users. Records
 * of other kinds stay. */
void metadata_record_redact(struct metadata_record *record);

#endif
