/* See kerberos.h. */
#include "security/sasl/kerberos.h"

#include <gssapi/gssapi_ext.h>
#include <gssapi/gssapi_krb5.h>

#include "base/mem.h"
#include "security/sasl/kerberos_private.h"

static void put_status(OM_uint32 code, int type, struct buf *out)
{
    OM_uint32 minor;
    OM_uint32 context = 0;
    do {
        gss_buffer_desc text = GSS_C_EMPTY_BUFFER;
        if (GSS_ERROR(gss_display_status(&minor, code, type, GSS_C_NO_OID, &context, &text))) {
            return;
        }
        buf_printf(out, "%s%.*s", out->len == 0 ? "" : " ", (int)text.length, (char *)text.value);
        gss_release_buffer(&minor, &text);
    } while (context != 0);
}

void kerberos_put_problem(OM_uint32 major, OM_uint32 minor, struct buf *out)
{
    struct buf text = {0};
    if (GSS_ROUTINE_ERROR(major) != GSS_S_FAILURE || minor == 0) { /* which says only: see there */
        put_status(major, GSS_C_GSS_CODE, &text);
    }
    put_status(minor, GSS_C_MECH_CODE, &text);
    buf_put_slice(out, buf_slice(&text));
    buf_fini(&text);
}

/* The keys of one principal, or of any in the file: who has a ticket for another one is refused. */
static enum err read_keys(const struct kerberos_from *from, gss_cred_id_t *out, struct buf *why)
{
    OM_uint32 minor;
    OM_uint32 ignored;
    gss_name_t name = GSS_C_NO_NAME;
    gss_buffer_desc text = {strlen(from->principal), (void *)(uintptr_t)from->principal};
    gss_key_value_element_desc store = {"keytab", from->keytab};
    gss_key_value_set_desc stores = {from->keytab == NULL ? 0 : 1, &store};
    gss_OID_set_desc kerberos = {1, (gss_OID)(uintptr_t)gss_mech_krb5};
    OM_uint32 major =
        gss_import_name(&minor, &text, (gss_OID)(uintptr_t)GSS_KRB5_NT_PRINCIPAL_NAME, &name);
    if (!GSS_ERROR(major)) {
        major = gss_acquire_cred_from(&minor, name, GSS_C_INDEFINITE, &kerberos, GSS_C_ACCEPT,
                                      &stores, out, NULL, NULL);
    }
    gss_release_name(&ignored, &name);
    if (GSS_ERROR(major)) {
        buf_printf(why, "keyTab=%s has no keys of %s: ",
                   from->keytab == NULL ? "(the system's)" : from->keytab, from->principal);
        kerberos_put_problem(major, minor, why);
        return ERR_CONFIG;
    }
    return ERR_NONE;
}

/* default_realm of krb5.conf, which the library appends to a name that has no realm; "" if there is
 * none. To be freed. */
static char *default_realm(void)
{
    static const char probe[] = "x";
    OM_uint32 minor;
    gss_name_t name = GSS_C_NO_NAME;
    gss_name_t full = GSS_C_NO_NAME;
    gss_buffer_desc given = {strlen(probe), (void *)(uintptr_t)probe};
    gss_buffer_desc text = GSS_C_EMPTY_BUFFER;
    gss_OID type = (gss_OID)(uintptr_t)GSS_KRB5_NT_PRINCIPAL_NAME;
    bool known =
        !GSS_ERROR(gss_import_name(&minor, &given, type, &name)) &&
        !GSS_ERROR(gss_canonicalize_name(&minor, name, (gss_OID)(uintptr_t)gss_mech_krb5, &full)) &&
        !GSS_ERROR(gss_display_name(&minor, full, &text, NULL));
    size_t skip = strlen("x@");
    char *realm = known && text.length > skip
                      ? slice_dup_str(slice_of((char *)text.value + skip, text.length - skip))
                      : mem_strdup("");
    gss_release_buffer(&minor, &text);
    gss_release_name(&minor, &full);
    gss_release_name(&minor, &name);
    return realm;
}

enum err kerberos_new(const struct kerberos_from *from, struct kerberos **out, struct buf *why)
{
    char *realm = default_realm();
    struct kerberos *kerberos = MEM_NEW(struct kerberos);
    kerberos->refs = 1;
    kerberos->keys = GSS_C_NO_CREDENTIAL;
    enum err e = kerberos_rules_new(from->rules, realm, &kerberos->rules, why);
    mem_free(realm);
    if (e == ERR_NONE) {
        e = read_keys(from, &kerberos->keys, why);
    }
    if (e != ERR_NONE) {
        kerberos_unref(kerberos);
        kerberos = NULL;
    }
    *out = kerberos;
    return e;
}

struct kerberos *kerberos_ref(struct kerberos *kerberos)
{
    atomic_fetch_add(&kerberos->refs, 1);
    return kerberos;
}

void kerberos_unref(struct kerberos *kerberos)
{
    OM_uint32 minor;
    if (kerberos != NULL && atomic_fetch_sub(&kerberos->refs, 1) == 1) {
        gss_release_cred(&minor, &kerberos->keys);
        kerberos_rules_free(kerberos->rules);
        mem_free(kerberos);
    }
}
