/* Fuzzing of security/: what is read of strangers and of files. The first byte of an input is the
 * kind of target, the rest is what it reads. Errors are fine, crashes are not.
 *
 * Build and run by `make V=fuzz build/fuzz/tests/fuzz/fuzz_security`, then
 * `build/fuzz/tests/fuzz/fuzz_security -max_total_time=60 CORPUS`. No corpus is kept. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/mem.h"
#include "security/sasl/gate.h"
#include "security/sasl/kerberos.h"
#include "security/tls/name.h"
#include "security/tls/rules.h"
#include "security/tls/store.h"
#include "tests/lib/fuzz_logins.h"

enum kind { KEYSTORE, TRUSTSTORE, NAME, RULES, MAPPED, LOGIN, FIRST_FRAME, TICKET, KINDS };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_keystore(struct slice bytes)
{
    struct tls_passwords passwords = {"secret1", "keypass1"};
    struct tls_identity identity;
    struct buf why = {0};
    if (tls_identity_read(bytes, &passwords, &identity, &why) == ERR_NONE) {
        ASSERT(identity.key != NULL);
        ASSERT(sk_X509_num(identity.chain) > 0);
        tls_identity_fini(&identity);
    } else {
        ASSERT(why.len > 0);
    }
    buf_fini(&why);
}

/* Without a password, so that no checksum stands in the way. */
static void read_truststore(struct slice bytes)
{
    STACK_OF(X509) *certificates = sk_X509_new_null();
    struct buf why = {0};
    enum err e = tls_trusted_read(bytes, NULL, certificates, &why);
    ASSERT(e == ERR_NONE ? sk_X509_num(certificates) > 0 : why.len > 0);
    sk_X509_pop_free(certificates, X509_free);
    buf_fini(&why);
}

/* A subject in DER, as it is in a certificate. */
static void write_name(struct slice bytes)
{
    const uint8_t *at = bytes.data;
    X509_NAME *name = d2i_X509_NAME(NULL, &at, (long)bytes.len);
    struct buf out = {0};
    if (name != NULL) {
        tls_name_put(name, &out);
    }
    buf_fini(&out);
    X509_NAME_free(name);
}

static void map_name(const char *text, struct slice name)
{
    struct tls_rules *rules;
    struct buf out = {0};
    if (tls_rules_new(text, &rules, &out) == ERR_NONE) {
        (void)tls_rules_apply(rules, name, &out);
        tls_rules_free(rules);
    } else {
        ASSERT(out.len > 0);
    }
    buf_fini(&out);
}

/* One key of kafka@T, in a file that has no name. */
static struct kerberos *listener_keys(void *unused)
{
    static const char keytab[] =
        "\5\2\0\0\0\51\0\1\0\1T\0\5kafka\0\0\0\1\0\0\0\0\1\0\21\0\20sixteen bytes!!!";
    static const char *const rules[] = {"DEFAULT", NULL};
    static struct kerberos *kerberos;
    (void)unused;
    if (kerberos == NULL) {
        char path[32];
        struct buf why = {0};
        int fd = memfd_create("keytab", MFD_CLOEXEC);
        ssize_t written = write(fd, keytab, sizeof keytab - 1);
        ASSERT(written == sizeof keytab - 1);
        (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
        setenv("KRB5_CONFIG", "/dev/null", 1);
        enum err e = kerberos_new(&(struct kerberos_from){path, "kafka@T", rules}, &kerberos, &why);
        ASSERT(e == ERR_NONE);
        buf_fini(&why);
    }
    return kerberos;
}

/* A connection's first frame may be a token of GSSAPI. It is repeated while tokens are expected. */
static void take_first_frame(struct slice frame)
{
    enum { STEPS = 3 };
    struct sasl_rules rules = {
        .directory.kerberos = listener_keys, .mechanisms = {SASL_GSSAPI}, .count = 1};
    struct sasl_gate gate;
    struct buf token = {0};
    sasl_gate_init(&gate, &rules);
    sasl_gate_see_frame(&gate, frame);
    for (int i = 0; i < STEPS && sasl_gate_takes_bare(&gate); i++) {
        (void)!sasl_gate_authenticate(&gate, frame, (struct sasl_moment){0}, &token).error;
        sasl_gate_see_frame(&gate, frame);
    }
    ASSERT(!sasl_gate_is_open(&gate));
    sasl_gate_fini(&gate);
    buf_fini(&token);
}

/* The fuzzer gets no coverage from the Kerberos library, and so would not find this header. */
static void take_ticket(struct slice ticket)
{
    static const char mechanism[] = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\1\0";
    struct buf frame = {0};
    buf_put_str(&frame, "\x60\x82");
    buf_put_u16(&frame, (uint16_t)(sizeof mechanism - 1 + ticket.len));
    buf_put(&frame, mechanism, sizeof mechanism - 1);
    buf_put_slice(&frame, ticket);
    take_first_frame(buf_slice(&frame));
    buf_fini(&frame);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) {
        return 0;
    }
    struct slice bytes = slice_of(data + 1, size - 1);
    char *text = slice_dup_str(bytes);
    switch ((enum kind)(data[0] % KINDS)) {
    case KEYSTORE:
        read_keystore(bytes);
        break;
    case TRUSTSTORE:
        read_truststore(bytes);
        break;
    case NAME:
        write_name(bytes);
        break;
    case RULES:
        map_name(text, slice_str("CN=Alice Smith,OU=Dev,O=Acme,C=DE"));
        break;
    case MAPPED:
        map_name("RULE:^CN=(.*?),OU=(.*?),O=(.*?),C=(.*?)$/$1@$2/L,RULE:^CN=(\\w+).*$/$1/", bytes);
        break;
    case LOGIN:
        fuzz_logins(bytes);
        break;
    case FIRST_FRAME:
        take_first_frame(bytes);
        break;
    case TICKET:
        take_ticket(bytes);
        break;
    case KINDS:
        break;
    }
    mem_free(text);
    return 0;
}
