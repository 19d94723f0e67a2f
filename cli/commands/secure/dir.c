/* See dir.h. */
#include "cli/commands/secure/dir.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "security/sasl/secret.h"
#include "security/tls/issue.h"
#include "store/store.h"

const char *secure_path(const struct secure_dir *dir, const char *name, const char *ending)
{
    return arena_printf(&dir->cli->arena, "%s/%s%s", dir->path, name, ending);
}

bool secure_exists(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0;
}

const char **secure_names(struct secure_dir *dir)
{
    struct store_names names;
    if (store_fs_names(store_fs_posix(), dir->path, &names) != ERR_NONE) {
        cli_fail(dir->cli, "%s: %s", dir->path, strerror(errno));
    }
    const char **copies = ARENA_ARRAY(&dir->cli->arena, names.count + 1, const char *);
    for (size_t i = 0; i < names.count; i++) {
        copies[i] = arena_str(&dir->cli->arena, slice_str(names.at[i]));
    }
    store_names_fini(&names);
    return copies;
}

struct slice secure_read(struct secure_dir *dir, const char *path)
{
    struct slice text;
    if (cli_read_file(dir->cli, path, &text) != ERR_NONE) {
        cli_fail(dir->cli, "%s: %s", path, strerror(errno));
    }
    return text;
}

void secure_read_authority(struct secure_dir *dir)
{
    const char *path = secure_path(dir, "ca", ".pem");
    struct slice certificate = secure_read(dir, path);
    struct slice key = secure_read(dir, secure_path(dir, "ca", ".key"));
    struct buf *why = &dir->cli->why;
    buf_printf(why, "%s: ", path);
    if (tls_authority_read(certificate, key, &dir->authority, why) != ERR_NONE) {
        cli_fail_why(dir->cli);
    }
    buf_reset(why);
}

static void tell(struct secure_dir *dir, const char *path, const char *what)
{
    TABLE_ROW(&dir->cli->out, path, what);
}

void secure_write(struct secure_dir *dir, const char *path, enum secure_mode mode, struct buf *text,
                  const char *what)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, (mode_t)mode);
    if (fd < 0 || write(fd, text->data, text->len) != (ssize_t)text->len || fsync(fd) != 0) {
        cli_fail(dir->cli, "%s: %s", path, strerror(errno));
    }
    close(fd);
    secret_buf_fini(text);
    tell(dir, path, what);
}

void secure_write_settings(struct secure_dir *dir, const char *path, struct buf *text,
                           const char *what)
{
    if (secure_exists(path)) {
        buf_fini(text);
        tell(dir, path, "left as it is");
    } else {
        secure_write(dir, path, SECURE_PUBLIC, text, what);
    }
}

void secure_put_stores(const struct secure_dir *dir, const char *name, struct buf *out)
{
    buf_printf(out,
               "ssl.keystore.type=PEM\n"
               "ssl.keystore.location=%s\n"
               "ssl.truststore.type=PEM\n"
               "ssl.truststore.location=%s\n",
               secure_path(dir, name, ".pem"), secure_path(dir, "ca", ".pem"));
}
