/* Which values are secrets, by the tables of settings; see redact.h. */
#include "metadata/record/redact.h"

#include "base/text.h"
#include "metadata/settings/settings.h"

static const char LISTENER[] = "listener.name.";

/* The row of "listener.name.<listener>.<mechanism>.<name>", the mechanism being there or not, or
 * NULL: of the longest end that is a name. */
static const struct setting *find_listener_setting(struct slice name)
{
    struct slice rest = text_behind(name, LISTENER);
    for (struct slice part; text_split(rest, '.', &part, &rest);) {
        const struct setting *row = settings_find(SETTINGS_SERVER, rest);
        if (row != NULL) {
            return row;
        }
    }
    return NULL;
}

bool metadata_config_is_sensitive(int8_t type, struct slice name)
{
    const struct setting *row = NULL;
    switch (type) {
    case METADATA_CONFIG_TOPIC:
        row = settings_find(SETTINGS_TOPIC, name);
        break;
    case METADATA_CONFIG_BROKER:
        row = text_behind(name, LISTENER).len > 0 ? find_listener_setting(name)
                                                  : settings_find(SETTINGS_SERVER, name);
        break;
    case METADATA_CONFIG_GROUP:
        row = settings_find(SETTINGS_GROUP, name);
        break;
    case METADATA_CONFIG_CLIENT_METRICS:
    case METADATA_CONFIG_MIGRATION:
        return false; /* it has none */
    default:
        break;
    }
    return row == NULL || row->type == SETTINGS_PASSWORD;
}

void metadata_record_redact(struct metadata_record *record)
{
    if (record->type == METADATA_RECORD_USER_SCRAM_CREDENTIAL) {
        record->user_scram_credential.stored_key = slice_str(METADATA_REDACTED);
        record->user_scram_credential.server_key = slice_str(METADATA_REDACTED);
    } else if (record->type == METADATA_RECORD_MIRROR && record->mirror.client_settings.len > 0) {
        record->mirror.client_settings = slice_str(METADATA_REDACTED);
    } else if (record->type == METADATA_RECORD_CONFIG && !slice_is_null(record->config.value) &&
               metadata_config_is_sensitive(record->config.resource_type, record->config.name)) {
        record->config.value = slice_str(METADATA_REDACTED);
    }
}
