/* PLAIN (RFC 4616), the server's end: "[authzid] NUL user NUL password". */
#include "base/text.h"
#include "security/sasl/secret.h"
#include "security/sasl/server_private.h"

/* Up to the next NUL or the end. False: nothing is left, not even an empty part. */
static bool take_part(struct slice *rest, struct slice *part)
{
    if (slice_is_null(*rest)) {
        return false;
    }
    const uint8_t *nul = rest->len == 0 ? NULL : memchr(rest->data, 0, rest->len);
    size_t len = nul == NULL ? rest->len : (size_t)(nul - rest->data);
    *part = slice_of(rest->data, len);
    *rest = nul == NULL ? SLICE_NULL : slice_of(nul + 1, rest->len - len - 1);
    return true;
}

enum sasl_status sasl_plain_step(struct sasl_server *server, struct slice token)
{
    const struct sasl_directory *directory = server->directory;
    struct slice authzid;
    struct slice user;
    struct slice password;
    struct slice rest = token;
    if (!take_part(&rest, &authzid) || !take_part(&rest, &user) || !take_part(&rest, &password) ||
        !slice_is_null(rest) || !text_is_utf8(token)) {
        return sasl_refuse(server, "not of the form that PLAIN has");
    }
    if (user.len == 0 || password.len == 0) {
        return sasl_refuse(server, "no user name or no password");
    }
    if (authzid.len > 0 && !slice_eq(authzid, user)) {
        return sasl_refuse(server, "asks to be somebody else");
    }
    struct slice expected =
        directory->password == NULL ? SLICE_NULL : directory->password(directory->arg, user);
    /* An unknown user takes as long as a wrong password. */
    bool known = !slice_is_null(expected);
    bool right = secret_eq(known ? expected : slice_str("none"), password);
    if (!known || !right) {
        return sasl_refuse(server, known ? "wrong password" : "unknown user");
    }
    return sasl_accept(server, user);
}
