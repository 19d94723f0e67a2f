/* Names of certificates. */
#include "security/tls/name.h"

#include <openssl/objects.h>

#include "base/text.h"

struct keyword {
    int nid;
    const char *text;
};

static const struct keyword keywords[] = {
    {NID_commonName, "CN"},        {NID_organizationalUnitName, "OU"}, {NID_organizationName, "O"},
    {NID_localityName, "L"},       {NID_stateOrProvinceName, "ST"},    {NID_countryName, "C"},
    {NID_streetAddress, "STREET"}, {NID_domainComponent, "DC"},        {NID_userId, "UID"},
};

enum { OID_TEXT_MAX = 128 };

static const char *keyword_of(const ASN1_OBJECT *type)
{
    int nid = OBJ_obj2nid(type);
    for (size_t i = 0; i < ARRAY_LEN(keywords); i++) {
        if (keywords[i].nid == nid) {
            return keywords[i].text;
        }
    }
    return NULL;
}

static bool is_text(const ASN1_STRING *value)
{
    switch (ASN1_STRING_type(value)) {
    case V_ASN1_PRINTABLESTRING:
    case V_ASN1_UTF8STRING:
    case V_ASN1_T61STRING:
    case V_ASN1_IA5STRING:
    case V_ASN1_GENERALSTRING:
    case V_ASN1_BMPSTRING:
    case V_ASN1_UNIVERSALSTRING:
        return true;
    default:
        return false;
    }
}

static void put_escaped(struct slice text, struct buf *out)
{
    size_t lead = 0;
    size_t trail = text.len;
    while (lead < text.len && text.data[lead] == ' ') {
        lead++;
    }
    while (trail > lead && text.data[trail - 1] == ' ') {
        trail--;
    }
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        if (c == '\0') {
            buf_put_str(out, "\\00");
            continue;
        }
        if (i < lead || i >= trail || strchr(",=+<>#;\"\\", c) != NULL) {
            buf_put_u8(out, '\\');
        }
        buf_put_u8(out, c);
    }
}

static void put_hex(const ASN1_STRING *value, struct buf *out)
{
    ASN1_TYPE any = {.type = ASN1_STRING_type(value), .value = {.asn1_string = (void *)value}};
    uint8_t *der = NULL;
    int len = i2d_ASN1_TYPE(&any, &der);
    buf_put_u8(out, '#');
    text_put_hex(out, slice_of(der, (size_t)max_i64(len, 0)));
    OPENSSL_free(der);
}

static void put_entry(const X509_NAME_ENTRY *entry, struct buf *out)
{
    const ASN1_OBJECT *type = X509_NAME_ENTRY_get_object(entry);
    const ASN1_STRING *value = X509_NAME_ENTRY_get_data(entry);
    const char *keyword = keyword_of(type);
    uint8_t *text = NULL;
    int len = keyword != NULL && is_text(value) ? ASN1_STRING_to_UTF8(&text, value) : -1;
    if (keyword != NULL) {
        buf_printf(out, "%s=", keyword);
    } else {
        char oid[OID_TEXT_MAX];
        OBJ_obj2txt(oid, sizeof oid, type, 1);
        buf_printf(out, "%s=", oid);
    }
    if (len >= 0) {
        put_escaped(slice_of(text, (size_t)len), out);
    } else {
        put_hex(value, out);
    }
    OPENSSL_free(text);
}

/* Parts from the last to the first; a part of several values keeps their order. */
void tls_name_put(const X509_NAME *name, struct buf *out)
{
    int end = X509_NAME_entry_count(name);
    while (end > 0) {
        int set = X509_NAME_ENTRY_set(X509_NAME_get_entry(name, end - 1));
        int begin = end - 1;
        while (begin > 0 && X509_NAME_ENTRY_set(X509_NAME_get_entry(name, begin - 1)) == set) {
            begin--;
        }
        for (int i = begin; i < end; i++) {
            put_entry(X509_NAME_get_entry(name, i), out);
            buf_put_u8(out, i + 1 < end ? '+' : ',');
        }
        end = begin;
    }
    out->len -= out->len > 0 && out->data[out->len - 1] == ',';
}
