/* See names.h. */
#include "jepsen/client/names.h"

#include <stdarg.h>
#include <stdio.h>

static const char *prefix = "";

bool names_set_prefix(const char *text)
{
    static const char legal[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    if (strlen(text) > PREFIX_LEN_MAX || text[strspn(text, legal)] != 0) {
        return false;
    }
    prefix = text;
    return true;
}

const char *name_format(char name[NAME_SIZE], const char *format, ...)
{
    size_t len = (size_t)snprintf(name, NAME_SIZE, "%s", prefix);
    va_list arguments;
    va_start(arguments, format);
    len += (size_t)vsnprintf(name + len, NAME_SIZE - len, format, arguments);
    va_end(arguments);
    ASSERT(len < NAME_SIZE);
    return name;
}

const char *name_without_prefix(const char *name)
{
    size_t len = strlen(prefix);
    return strncmp(name, prefix, len) == 0 ? name + len : "";
}
