/* See dir.h. */
#include "cli/commands/secure/dir.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/text.h"
#include "security/sasl/secret.h"
#include "security/tls/issue.h"
#include "store/fs/cause.h"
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

const char **secure_keystores(struct secure_dir *dir)
{
    const char **paths = secure_names(dir);
    size_t count = 0;
    for (const char **name = paths; *name != NULL; name++) {
        const char *ending = strrchr(*name, '.');
        if (ending != NULL && strcmp(ending, ".pem") == 0 && strcmp(*name, "ca.pem") != 0) {
            paths[count++] = secure_path(dir, *name, "");
        }
    }
    paths[count] = NULL;
    return paths;
}

struct slice secure_read(struct secure_dir *dir, const char *path)
{
    struct slice text;
    enum err e = cli_read_file(dir->cli, path, &text);
    if (e != ERR_NONE) {
        cli_fail(dir->cli, "%s: %s", path, store_cause(e));
    }
    return text;
}

struct slice secure_read_key(struct secure_dir *dir, struct slice *previous)
{
    struct slice text = secure_read(dir, secure_path(dir, "ca", ".key"));
    struct slice key;
    bool has_previous = text_split_at(text, slice_str(SECURE_PREVIOUS), &key, previous);
    *previous = has_previous ? slice_of(text.data + key.len, text.len - key.len) : SLICE_NULL;
    return key;
}

void secure_read_authority(struct secure_dir *dir)
{
    const char *path = secure_path(dir, "ca", ".pem");
    struct slice certificate = secure_read(dir, path);
    struct slice previous;
    struct slice key = secure_read_key(dir, &previous);
    struct buf *why = &dir->cli->why;
    buf_printf(why, "%s: ", path);
    cli_must(dir->cli, tls_authority_read(certificate, key, &dir->authority, why));
    buf_reset(why);
    buf_printf(why, "%s: ", secure_path(dir, "ca", ".key"));
    if (previous.len > 0 && tls_authority_set_previous(dir->authority, previous, why) != ERR_NONE) {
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

void secure_replace(struct secure_dir *dir, const char *given, struct buf *text)
{
    struct cli *cli = dir->cli;
    char path[PATH_MAX];
    struct stat st;
    if (realpath(given, path) == NULL || stat(path, &st) != 0) {
        cli_fail(cli, "%s: %s", given, strerror(errno));
    }
    char *temporary = arena_printf(&cli->arena, "%s.XXXXXX", path);
    int fd = mkstemp(temporary);
    bool is_replaced = fd >= 0 && fchown(fd, st.st_uid, st.st_gid) == 0 &&
                       fchmod(fd, st.st_mode & ACCESSPERMS) == 0 &&
                       write(fd, text->data, text->len) == (ssize_t)text->len && fsync(fd) == 0 &&
                       rename(temporary, path) == 0;
    if (!is_replaced) {
        cli_complain(cli, "%s: %s", path, strerror(errno));
        unlink(temporary);
        cli_end(cli, CLI_FAILED);
    }
    close(fd);
    secret_buf_fini(text);
}

void secure_write_settings(struct secure_dir *dir, const char *path, enum secure_mode mode,
                           struct buf *text, const char *what)
{
    if (secure_exists(path)) {
        buf_fini(text);
        tell(dir, path, "left as it is");
    } else {
        secure_write(dir, path, mode, text, what);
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
