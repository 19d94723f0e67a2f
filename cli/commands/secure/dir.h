/* The directory of `craft secure init`: keys, certificates, passwords and settings, as files. What
 * cannot be written ends the command. */
#ifndef CLI_COMMANDS_SECURE_DIR_H
#define CLI_COMMANDS_SECURE_DIR_H

#include <sys/stat.h>

#include "cli/frame/cli.h"

struct tls_authority;

struct secure_dir {
    struct cli *cli;
    const char *path; /* absolute */
    struct tls_authority *authority;
    int days;       /* for which certificates are valid */
    bool passwords; /* clients log in with them; else they show certificates */
};

enum { SECURE_DAYS = 825 }; /* what clients of the web accept at most */

/* Files that hold a secret can be read by their owner alone. */
enum secure_mode { SECURE_SECRET = 0600, SECURE_PUBLIC = 0644 };

/* "DIR/admin.pem" */
const char *secure_path(const struct secure_dir *dir, const char *name, const char *ending);

bool secure_exists(const char *path);

/* The names in the directory, sorted, NULL at the end. */
const char **secure_names(struct secure_dir *dir);

/* The paths of the NAME.pem of nodes and clients, NULL at the end. */
const char **secure_keystores(struct secure_dir *dir);

struct slice secure_read(struct secure_dir *dir, const char *path);

/* While the CA is being replaced, ca.key ends with this line and the previous CA's certificate. */
#define SECURE_PREVIOUS "# craft secure rotate-ca: the previous CA follows\n"

/* The text of ca.key before that line. `*previous` is the rest, which may be empty. */
struct slice secure_read_key(struct secure_dir *dir, struct slice *previous);

/* Sets dir->authority from the files of an earlier run. */
void secure_read_authority(struct secure_dir *dir);

/* Appends dir->passwords to the text of a new ca.key. */
void secure_record_mode(const struct secure_dir *dir, struct buf *key);

/* Sets dir->passwords as the first run chose, or ends the command if that is not known. */
void secure_find_mode(struct secure_dir *dir);

/* Writes a file that is not there yet, and a row that says what it is. Wipes and frees `text`. */
void secure_write(struct secure_dir *dir, const char *path, enum secure_mode mode, struct buf *text,
                  const char *what);

/* Replaces a file by a rename, since a node may read it at any moment. Its owner and mode stay.
 * Wipes and frees `text`. */
void secure_replace(struct secure_dir *dir, const char *given, struct buf *text);

/* As secure_write(); one that is there may have been edited, and stays. */
void secure_write_settings(struct secure_dir *dir, const char *path, enum secure_mode mode,
                           struct buf *text, const char *what);

/* Appends where a key, its certificate and the authority's are, for Kafka's programs. */
void secure_put_stores(const struct secure_dir *dir, const char *name, struct buf *out);

/* The name in the certificates of all nodes, and the first client's: both may do everything. */
#define SECURE_NODE "node"
#define SECURE_ADMIN "admin"

/* How the last line of a node's settings begins, if the directory has a token. */
#define SECURE_TOKEN_LINE "craft.http.metrics.token="

/* Everything that a client needs, by dir->passwords. */
void secure_make_client(struct secure_dir *dir, const char *name);

/* Writes the key and certificate of a client, or of a node that is reached by `hosts`. */
void secure_issue(struct secure_dir *dir, const char *name, const char *hosts, const char *what);

#endif
