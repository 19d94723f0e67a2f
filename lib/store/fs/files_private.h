/* Open files as the log that owns them sees them. */
#ifndef STORE_FILES_PRIVATE_H
#define STORE_FILES_PRIVATE_H

#include "store/fs/tail.h"

/* Room for "<dir>/<20 digits><suffix>". */
enum { STORE_PATH_MAX = 4096 };

/* The path of a file, or of a segment's file. One that is too long is cut, and then not found. */
void store_path(char out[STORE_PATH_MAX], const char *dir, const char *name);
void store_segment_path(char out[STORE_PATH_MAX], const char *dir, int64_t base,
                        const char *suffix);

/* Unlinks a segment's file. A missing one is no error. */
enum err store_segment_remove(const struct store_fs *fs, const char *dir, int64_t base,
                              const char *suffix) MUST_USE;

/* Stands for "<dir>/<base><suffix>"; nothing is opened. `*dir` is read whenever the file must be
 * opened, so that a log can be renamed; `suffix` is a constant text. */
struct store_file *store_file_new(struct store_files *files, const char *const *dir, int64_t base,
                                  const char *suffix);

/* Opens it if need be (`flags` of store_fs_open, then) and pins it. By the owner, or by a thread
 * for which the owner neither drops the file nor renames its directory. */
enum err store_file_pin(struct store_file *file, uint32_t flags) MUST_USE;

/* store_file_pin() and store_file_pread(); with `nowait`, ERR_WOULD_BLOCK for a file that is not
 * open, since its inode may have to be read, and for bytes that are not cached. */
enum err store_file_pin_to_read(struct store_file *file, bool nowait) MUST_USE;
enum err store_file_read(struct store_file *file, struct store_room into, uint64_t position,
                         bool nowait) MUST_USE;

/* Every write and sync of a pinned file goes through these. A sync that succeeds vouches for all
 * writes before it, also if the file was closed in between. After one has failed, all fail. */
enum err store_file_write(struct store_file *file, struct store_bulk data,
                          uint64_t position) MUST_USE;
enum err store_file_pwrite(struct store_file *file, struct slice data, uint64_t position) MUST_USE;
enum err store_file_sync(struct store_file *file) MUST_USE;

/* For bulk_sync.h: until the next write its syncs do nothing, unless one has failed before. NULL is
 * allowed. */
void store_file_note_durable(struct store_file *file);

/* Segments (deferred.h). An append is planned by the owner, and made on any thread. The calls above
 * and a truncation first write what is deferred. */
void store_file_plan_append(struct store_file *file, bool may_defer, uint32_t position,
                            size_t bytes);
enum err store_file_append(struct store_file *file, struct store_bulk data,
                           uint32_t position) MUST_USE;
enum err store_file_truncate(struct store_file *file, uint32_t size) MUST_USE;

/* NULL: it has never deferred. */
const struct tail *store_file_tail(const struct store_file *file);

/* For a second store_file of the same segment, which is only read. */
void store_file_set_deferred(struct store_file *file, struct store_deferred deferred);

/* Has it had unsynced writes for so many rounds of store_files_close_idle(), or a failed sync? */
bool store_file_is_unsynced_for(struct store_file *file, uint32_t rounds);

/* Does it hold a watch or a descriptor that only a sync releases? */
bool store_file_awaits_sync(struct store_file *file);

/* A number that no other file of the set has or had. */
uint64_t store_file_serial(const struct store_file *file);

/* The owner needs it no more; closed and freed with the last pin. NULL is allowed. */
void store_file_drop(struct store_file *file);

const struct store_fs *store_file_fs(const struct store_file *file);

/* Of a pinned file. */
enum err store_file_size(struct store_file *file, uint64_t *size) MUST_USE;

/* Bytes on the heap. */
size_t store_file_memory(void);

#endif
