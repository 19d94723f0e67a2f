/* Cold files: bytes that a response needs and that cannot be read without waiting are read on a
 * thread, so that a consumer of old data never blocks the loop's other connections. The stream
 * sends the thread's copy, because a second read could wait again: on XFS for a write to the file,
 * on ZFS always. The kernel prefetches what follows. Private to net/. */
#ifndef NET_STREAM_WARM_H
#define NET_STREAM_WARM_H

#include "net/stream/stream_struct.h"

enum { WARM_THREADS = 4 };

/* Has a piece of the range from `sent` on read into `file->copy`; then the stream is touched.
 * `s->warming` is set meanwhile. False: there is no descriptor for it. */
bool warm_start(struct stream *s, struct output_file *file, size_t sent);

/* The bytes of the range from `sent` on that a thread has read; empty if there are none. */
static inline struct slice warm_copy(const struct output_file *file, size_t sent)
{
    return sent < file->copy_to
               ? slice_of(file->copy + (sent - file->copy_from), file->copy_to - sent)
               : SLICE_NULL;
}

/* The stream is about to go. */
void warm_forget(struct stream *s);

#endif
