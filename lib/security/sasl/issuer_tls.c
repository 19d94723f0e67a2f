/* The ssl. options of a login module; see issuer_tls.h. */
#include "security/sasl/issuer_tls.h"

#include "base/mem.h"
#include "security/sasl/secret.h"

static const char prefix[] = "ssl.";

static char **append(char **options, size_t count, char *option)
{
    char **longer = mem_realloc(options, (count + 2) * sizeof *longer);
    longer[count] = option;
    longer[count + 1] = NULL;
    return longer;
}

char **issuer_tls_read(const struct jaas_entry *entry)
{
    char **options = NULL;
    size_t count = 0;
    for (size_t i = 0; i < entry->count; i++) {
        const struct jaas_option *option = &entry->options[i];
        if (option->name.len > strlen(prefix) &&
            memcmp(option->name.data, prefix, strlen(prefix)) == 0) {
            struct buf text = {0};
            buf_printf(&text, "%.*s=%.*s", SLICE_ARG(option->name), SLICE_ARG(option->value));
            options = append(options, count++, slice_dup_str(buf_slice(&text)));
            secret_buf_fini(&text);
        }
    }
    return options;
}

char **issuer_tls_dup(char *const *options)
{
    char **copy = NULL;
    for (size_t i = 0; options != NULL && options[i] != NULL; i++) {
        copy = append(copy, i, mem_strdup(options[i]));
    }
    return copy;
}

void issuer_tls_free(char **options)
{
    for (size_t i = 0; options != NULL && options[i] != NULL; i++) {
        secret_free(options[i]);
    }
    mem_free(options);
}

const char *issuer_tls_setting(void *options, const char *name)
{
    const char *value = NULL;
    size_t len = strlen(name);
    for (char **at = options; at != NULL && *at != NULL; at++) {
        if (strncmp(*at, name, len) == 0 && (*at)[len] == '=') {
            value = *at + len + 1; /* the last one counts */
        }
    }
    return value;
}
