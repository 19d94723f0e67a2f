/* What a change of settings touches; see trial.h. */
#include "daemon/settings/trial.h"

#include "base/text.h"

bool daemon_trial_names(const struct daemon_trial *trial, const char *name)
{
    for (size_t i = 0; i < trial->count; i++) {
        if (slice_eq_str(trial->changes[i].name, name)) {
            return true;
        }
    }
    return false;
}

bool daemon_trial_moves_listeners(const struct daemon_trial *trial)
{
    return daemon_trial_names(trial, "listeners") ||
           daemon_trial_names(trial, "advertised.listeners") ||
           daemon_trial_names(trial, "listener.security.protocol.map");
}

/* Takes `start` off the front of `*text`, in any case; false if it is not there. */
static bool take(struct slice *text, const char *start)
{
    size_t len = strlen(start);
    if (text->len < len || strncasecmp((const char *)text->data, start, len) != 0) {
        return false;
    }
    *text = slice_of(text->data + len, text->len - len);
    return true;
}

bool daemon_trial_touches(const struct daemon_trial *trial, const char *listener,
                          const char *family)
{
    for (size_t i = 0; i < trial->count; i++) {
        struct slice name = trial->changes[i].name;
        bool applies = listener == NULL || !take(&name, "listener.name.") ||
                       (take(&name, listener) && take(&name, "."));
        if (applies && text_has(name, family)) {
            return true;
        }
    }
    return false;
}
