/* See gssapi_client.h; what is said in which order stands in gssapi_server.c.
 *
 * Tickets are kept in memory, for all logins with the same keys, and asked for again when they are
 * about to end; those that a person got by kinit are taken from where kinit has put them. */
#include "security/sasl/gssapi_client.h"

#include <gssapi/gssapi_ext.h>
#include <gssapi/gssapi_krb5.h>
#include <stdio.h>

#include "base/arena.h"
#include "base/mem.h"
#include "security/sasl/kerberos_private.h"

enum { LAYER_NONE = 1, LAYER_BYTES = 4, PROBLEM_MAX = 400 };

enum stage { PROVING, PROVED, CHOSEN };

struct gssapi_client {
    const struct sasl_login *login;
    char *host;
    gss_cred_id_t tickets;
    gss_name_t service;
    gss_ctx_id_t context;
    enum stage stage;
    char problem[PROBLEM_MAX];
};

struct gssapi_client *gssapi_client_new(const struct sasl_login *login, const char *host)
{
    struct gssapi_client *g = MEM_NEW(struct gssapi_client);
    g->login = login;
    g->host = mem_strdup(host);
    g->tickets = GSS_C_NO_CREDENTIAL;
    g->service = GSS_C_NO_NAME;
    g->context = GSS_C_NO_CONTEXT;
    return g;
}

void gssapi_client_free(struct gssapi_client *g)
{
    OM_uint32 minor;
    if (g != NULL) {
        gss_delete_sec_context(&minor, &g->context, GSS_C_NO_BUFFER);
        gss_release_name(&minor, &g->service);
        gss_release_cred(&minor, &g->tickets);
        mem_free(g->host);
        mem_free(g);
    }
}

const char *gssapi_client_problem(const struct gssapi_client *g)
{
    return g->problem;
}

static enum sasl_status refuse(struct gssapi_client *g, const char *what, OM_uint32 major,
                               OM_uint32 minor)
{
    struct buf text = {0};
    if (GSS_ERROR(major)) {
        kerberos_put_problem(major, minor, &text);
    }
    snprintf(g->problem, sizeof g->problem, "%s%s%.*s", what, text.len == 0 ? "" : ": ",
             SLICE_ARG(buf_slice(&text)));
    buf_fini(&text);
    return SASL_REFUSED;
}

/* ---- who asks whom ---- */

static OM_uint32 import(const char *text, const gss_OID_desc *type, gss_name_t *out,
                        OM_uint32 *minor)
{
    gss_buffer_desc name = {strlen(text), (void *)(uintptr_t)text};
    return gss_import_name(minor, &name, (gss_OID)(uintptr_t)type, out);
}

/* By keys, or by the tickets that are there. */
static OM_uint32 take_tickets(struct gssapi_client *g, OM_uint32 *minor)
{
    const struct sasl_login *login = g->login;
    struct arena arena = {0};
    gss_name_t name = GSS_C_NO_NAME;
    gss_key_value_element_desc stores[2];
    gss_key_value_set_desc given = {0, stores};
    gss_OID_set_desc kerberos = {1, (gss_OID)(uintptr_t)gss_mech_krb5};
    const char *cache = login->cache;
    if (login->keytab != NULL) {
        stores[given.count++] = (gss_key_value_element_desc){"client_keytab", login->keytab};
        cache = arena_printf(&arena, "MEMORY:%s %s", login->user, login->keytab);
    }
    if (cache != NULL) {
        stores[given.count++] = (gss_key_value_element_desc){"ccache", cache};
    }
    OM_uint32 major = login->user == NULL
                          ? GSS_S_COMPLETE
                          : import(login->user, GSS_KRB5_NT_PRINCIPAL_NAME, &name, minor);
    if (!GSS_ERROR(major)) {
        major = gss_acquire_cred_from(minor, name, GSS_C_INDEFINITE, &kerberos, GSS_C_INITIATE,
                                      &given, &g->tickets, NULL, NULL);
    }
    OM_uint32 ignored;
    gss_release_name(&ignored, &name);
    arena_fini(&arena);
    return major;
}

static enum sasl_status begin(struct gssapi_client *g)
{
    struct arena arena = {0};
    OM_uint32 minor = 0;
    OM_uint32 major = take_tickets(g, &minor);
    if (GSS_ERROR(major)) {
        return refuse(g, "there is no Kerberos ticket to authenticate with", major, minor);
    }
    const char *service = arena_printf(&arena, "%s@%s", g->login->service, g->host);
    major = import(service, GSS_C_NT_HOSTBASED_SERVICE, &g->service, &minor);
    arena_fini(&arena);
    return GSS_ERROR(major) ? refuse(g, "the server has no name for Kerberos", major, minor)
                            : SASL_GOES_ON;
}

/* ---- the steps ---- */

static enum sasl_status prove(struct gssapi_client *g, struct slice answer, struct buf *token)
{
    if (g->service == GSS_C_NO_NAME && begin(g) != SASL_GOES_ON) {
        return SASL_REFUSED;
    }
    gss_buffer_desc in = {answer.len, (void *)(uintptr_t)answer.data};
    gss_buffer_desc out = GSS_C_EMPTY_BUFFER;
    OM_uint32 minor;
    OM_uint32 ignored;
    OM_uint32 major = gss_init_sec_context(&minor, g->tickets, &g->context, g->service,
                                           (gss_OID)(uintptr_t)gss_mech_krb5,
                                           GSS_C_MUTUAL_FLAG | GSS_C_INTEG_FLAG, 0,
                                           GSS_C_NO_CHANNEL_BINDINGS, &in, NULL, &out, NULL, NULL);
    buf_put(token, out.value, out.length);
    gss_release_buffer(&ignored, &out);
    if (GSS_ERROR(major) && (krb5_error_code)minor == KRB5KDC_ERR_S_PRINCIPAL_UNKNOWN) {
        char what[PROBLEM_MAX];
        snprintf(what, sizeof what,
                 "no ticket for %s/%s (a DNS alias needs dns_canonicalize_hostname = false in "
                 "krb5.conf)",
                 g->login->service, g->host);
        return refuse(g, what, major, minor);
    }
    if (GSS_ERROR(major)) {
        return refuse(g, "no ticket for the server, or not the server that it is for", major,
                      minor);
    }
    g->stage = (major & GSS_S_CONTINUE_NEEDED) != 0 ? PROVING : PROVED;
    return SASL_GOES_ON;
}

/* Of what the server offers only "no further protection" is wanted; and no other name. */
static enum sasl_status choose(struct gssapi_client *g, struct slice answer, struct buf *token)
{
    gss_buffer_desc in = {answer.len, (void *)(uintptr_t)answer.data};
    gss_buffer_desc plain = GSS_C_EMPTY_BUFFER;
    OM_uint32 minor;
    OM_uint32 ignored;
    OM_uint32 major = gss_unwrap(&minor, g->context, &in, &plain, NULL, NULL);
    bool offered = !GSS_ERROR(major) && plain.length == LAYER_BYTES &&
                   (((const uint8_t *)plain.value)[0] & LAYER_NONE) != 0;
    gss_release_buffer(&ignored, &plain);
    if (!offered) {
        return refuse(g, "the server does not offer what it should", major, minor);
    }
    uint8_t bytes[LAYER_BYTES] = {LAYER_NONE};
    gss_buffer_desc choice = {sizeof bytes, bytes};
    gss_buffer_desc sealed = GSS_C_EMPTY_BUFFER;
    major = gss_wrap(&minor, g->context, 0, GSS_C_QOP_DEFAULT, &choice, NULL, &sealed);
    buf_put(token, sealed.value, sealed.length);
    gss_release_buffer(&ignored, &sealed);
    g->stage = CHOSEN;
    return GSS_ERROR(major) ? refuse(g, "nothing can be sealed", major, minor) : SASL_GOES_ON;
}

enum sasl_status gssapi_client_step(struct gssapi_client *g, struct slice answer, struct buf *token)
{
    switch (g->stage) {
    case PROVING:
        return prove(g, answer, token);
    case PROVED:
        return choose(g, answer, token);
    case CHOSEN:
        return SASL_DONE;
    }
    UNREACHABLE();
}
