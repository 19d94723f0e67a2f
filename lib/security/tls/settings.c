/* Names of settings; see settings.h. */
#include "security/tls/settings.h"

const char *const tls_setting_names[TLS_SETTING_COUNT] = {
#define TLS_SETTING_NAME(code, name) [TLS_##code] = name,
    TLS_SETTINGS(TLS_SETTING_NAME)
#undef TLS_SETTING_NAME
};
