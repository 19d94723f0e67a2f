/* See login_kerberos.h. */
#include "daemon/login/login_kerberos.h"

#include "security/sasl/kerberos.h"

#define REFUSE(why, ...) (buf_printf(why, __VA_ARGS__), ERR_CONFIG)

/* "kafka/host@REALM" begins with the service, if one is named. */
static bool is_of_service(const char *principal, const char *service)
{
    size_t len = service == NULL ? 0 : strlen(service);
    return service == NULL ||
           (strncmp(principal, service, len) == 0 && strchr("/@", principal[len]) != NULL);
}

enum err login_kerberos_read(const struct login_place *at, struct arena *arena,
                             struct kerberos **out, struct buf *why)
{
    struct jaas_entry entry;
    const char *service = login_value(at, "sasl.kerberos.service.name");
    TRY(login_jaas(at, arena, &entry, why));
    if (entry.module != JAAS_KERBEROS) {
        return REFUSE(why,
                      "listener.name.%s.gssapi.sasl.jaas.config does not name Krb5LoginModule, "
                      "which GSSAPI requires",
                      at->listener);
    }
    char *const *rules =
        login_list(arena, login_value(at, "sasl.kerberos.principal.to.local.rules"));
    static const char *const usual[] = {"DEFAULT", NULL};
    struct kerberos_from from = {.keytab = arena_str(arena, jaas_option(&entry, "keyTab")),
                                 .principal = arena_str(arena, jaas_option(&entry, "principal")),
                                 .rules = rules == NULL ? usual : (const char *const *)rules};
    if (from.principal == NULL || strchr(from.principal, '@') == NULL) {
        return REFUSE(
            why,
            "listener.name.%s.gssapi.sasl.jaas.config has no principal with its realm, as "
            "principal=\"kafka/broker.example@EXAMPLE\"",
            at->listener);
    }
    if (!is_of_service(from.principal, service)) {
        return REFUSE(why, "sasl.kerberos.service.name=%s, but the principal of %s is %s", service,
                      at->listener, from.principal);
    }
    size_t before = why->len;
    buf_printf(why, "listener.name.%s.gssapi.sasl.jaas.config: ", at->listener);
    enum err e = kerberos_new(&from, out, why);
    why->len = e == ERR_NONE ? before : why->len; /* nothing to complain about */
    return e;
}
