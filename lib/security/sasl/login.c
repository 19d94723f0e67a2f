/* Who logs in, as settings say it; see client.h. */
#include "base/mem.h"
#include "base/text.h"
#include "security/sasl/client.h"
#include "security/sasl/issuer_tls.h"
#include "security/sasl/secret.h"

struct sasl_login *sasl_login_dup(const struct sasl_login *login)
{
    if (login == NULL) {
        return NULL;
    }
    struct sasl_login *copy = MEM_NEW(struct sasl_login);
    *copy = *login;
    copy->user = mem_strdup(login->user);
    copy->password = mem_strdup(login->password);
    copy->endpoint = mem_strdup(login->endpoint);
    copy->scope = mem_strdup(login->scope);
    copy->extensions = mem_strdup(login->extensions);
    copy->issuer_tls = issuer_tls_dup(login->issuer_tls);
    copy->service = mem_strdup(login->service);
    copy->keytab = mem_strdup(login->keytab);
    copy->cache = mem_strdup(login->cache);
    return copy;
}

static bool same_list(char *const *a, char *const *b)
{
    for (; a != NULL && b != NULL && text_is_same(*a, *b); a++, b++) {
        if (*a == NULL) {
            return true;
        }
    }
    return a == b;
}

bool sasl_login_equal(const struct sasl_login *a, const struct sasl_login *b)
{
    return a->mechanism == b->mechanism && a->token_auth == b->token_auth &&
           text_is_same(a->user, b->user) && text_is_same(a->password, b->password) &&
           text_is_same(a->endpoint, b->endpoint) && text_is_same(a->scope, b->scope) &&
           text_is_same(a->extensions, b->extensions) && same_list(a->issuer_tls, b->issuer_tls) &&
           text_is_same(a->service, b->service) && text_is_same(a->keytab, b->keytab) &&
           text_is_same(a->cache, b->cache);
}

void sasl_login_free(struct sasl_login *login)
{
    if (login != NULL) {
        mem_free(login->user);
        secret_free(login->password);
        mem_free(login->endpoint);
        mem_free(login->scope);
        mem_free(login->extensions);
        issuer_tls_free(login->issuer_tls);
        mem_free(login->service);
        mem_free(login->keytab);
        mem_free(login->cache);
        mem_free(login);
    }
}

/* ---- settings ---- */

#define REFUSE(why, ...) (buf_printf(why, __VA_ARGS__), ERR_CONFIG)

/* By the rules of the message that they are put into (RFC 7628). */
static bool is_extension(struct slice name, struct slice value)
{
    bool good = name.len > 0 && !slice_eq_str(name, "auth");
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.data[i];
        good = good && ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'));
    }
    for (size_t i = 0; i < value.len; i++) {
        good = good && value.data[i] >= ' ' && value.data[i] < 0x7f;
    }
    return good;
}

/* "extension_traceId": the name after the line. */
static enum err read_extensions(const struct jaas_entry *entry, struct buf *out, struct buf *why)
{
    static const char prefix[] = "extension_";
    size_t len = strlen(prefix);
    for (size_t i = 0; i < entry->count; i++) {
        const struct jaas_option *option = &entry->options[i];
        if (option->name.len < len || memcmp(option->name.data, prefix, len) != 0) {
            continue;
        }
        struct slice name = slice_of(option->name.data + len, option->name.len - len);
        if (!is_extension(name, option->value)) {
            return REFUSE(why, "sasl.jaas.config: %.*s has a name of letters, and a value of ASCII",
                          SLICE_ARG(option->name));
        }
        buf_printf(out, "\1%.*s=%.*s", SLICE_ARG(name), SLICE_ARG(option->value));
    }
    return ERR_NONE;
}

static struct slice setting_or_option(const char *setting, const struct jaas_entry *entry,
                                      const char *option)
{
    return setting != NULL && setting[0] != '\0' ? slice_str(setting) : jaas_option(entry, option);
}

static enum err read_bearer(const struct sasl_login_from *from, struct sasl_login *login,
                            struct buf *why)
{
    struct slice id = setting_or_option(from->client_id, from->entry, "clientId");
    struct slice secret = setting_or_option(from->client_secret, from->entry, "clientSecret");
    struct buf extensions = {0};
    if (from->endpoint == NULL) {
        return REFUSE(why, "sasl.oauthbearer.token.endpoint.url is not set: it says where the "
                           "tokens of OAUTHBEARER come from");
    }
    if (strncasecmp(from->endpoint, "file:", 5) != 0 && (id.len == 0 || secret.len == 0)) {
        return REFUSE(why,
                      "sasl.jaas.config has no clientId or no clientSecret for who issues the "
                      "tokens; set them there, or sasl.oauthbearer.client.credentials.client.id "
                      "and sasl.oauthbearer.client.credentials.client.secret");
    }
    enum err e = read_extensions(from->entry, &extensions, why);
    login->endpoint = mem_strdup(from->endpoint);
    login->user = slice_dup_str(id);
    login->password = slice_dup_str(secret);
    login->scope = slice_dup_str(setting_or_option(from->scope, from->entry, "scope"));
    login->issuer_tls = issuer_tls_read(from->entry);
    login->extensions = extensions.len == 0 ? NULL : slice_dup_str(buf_slice(&extensions));
    buf_fini(&extensions);
    return e;
}

static enum err read_user(const struct sasl_login_from *from, struct sasl_login *login,
                          struct buf *why)
{
    struct slice user = jaas_option(from->entry, "username");
    struct slice password = jaas_option(from->entry, "password");
    if (user.len == 0 || password.len == 0) {
        return REFUSE(why, "sasl.jaas.config has no username or no password to authenticate with");
    }
    login->user = slice_dup_str(user);
    login->password = slice_dup_str(password);
    login->token_auth = slice_eq_str(jaas_option(from->entry, "tokenauth"), "true");
    return ERR_NONE;
}

static bool is_true(const struct jaas_entry *entry, const char *option)
{
    return text_eq_any_case(jaas_option(entry, option), slice_str("true"));
}

/* The options of Java's module: keys in a file, or tickets that somebody has got by kinit. */
static enum err read_kerberos(const struct sasl_login_from *from, struct sasl_login *login,
                              struct buf *why)
{
    const struct jaas_entry *entry = from->entry;
    struct slice service = jaas_option(entry, "serviceName");
    login->user = slice_dup_str(jaas_option(entry, "principal"));
    login->service = slice_is_null(service) ? mem_strdup(from->service) : slice_dup_str(service);
    if (login->service == NULL || login->service[0] == '\0') {
        return REFUSE(why, "sasl.kerberos.service.name is not set: it is what the principals of "
                           "servers begin with, mostly kafka");
    }
    if (from->service != NULL && strcmp(from->service, login->service) != 0) {
        return REFUSE(why, "sasl.kerberos.service.name and serviceName in sasl.jaas.config differ");
    }
    if (is_true(entry, "useKeyTab")) {
        login->keytab = slice_dup_str(jaas_option(entry, "keyTab"));
        return login->user != NULL && login->keytab != NULL
                   ? ERR_NONE
                   : REFUSE(why, "sasl.jaas.config has useKeyTab, but no keyTab or no principal");
    }
    login->cache = slice_dup_str(jaas_option(entry, "ticketCache"));
    return is_true(entry, "useTicketCache")
               ? ERR_NONE
               : REFUSE(why, "sasl.jaas.config has neither useKeyTab=true nor useTicketCache=true; "
                             "craft does not prompt for a password");
}

enum err sasl_login_read(const struct sasl_login_from *from, struct sasl_login **out,
                         struct buf *why)
{
    enum jaas_module module = jaas_module_of(from->mechanism);
    *out = NULL;
    if (from->entry->module != module) {
        return REFUSE(why, "sasl.jaas.config names the login module of another mechanism than %s",
                      sasl_mechanism_name(from->mechanism));
    }
    struct sasl_login *login = MEM_NEW(struct sasl_login);
    login->mechanism = from->mechanism;
    enum err e = module == JAAS_OAUTHBEARER ? read_bearer(from, login, why)
                 : module == JAAS_KERBEROS  ? read_kerberos(from, login, why)
                                            : read_user(from, login, why);
    if (e != ERR_NONE) {
        sasl_login_free(login);
        login = NULL;
    }
    *out = login;
    return e;
}
