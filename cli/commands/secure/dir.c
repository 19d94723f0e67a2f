/* See dir.h. */
#include "cli/commands/secure/dir.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "security/sasl/secret.h"

const char *secure_path(const struct secure_dir *dir, const char *name, const char *ending)
{
    return arena_printf(&dir->cli->arena, "%s/%s%s", dir->path, name, ending);
}

bool secure_exists(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0;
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
