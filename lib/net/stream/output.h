/* The writing side of a stream: a queue of messages made of bytes and file ranges. Private to
 * net/. */
#ifndef NET_STREAM_OUTPUT_H
#define NET_STREAM_OUTPUT_H

#include "net/stream/stream_struct.h"

enum {
    WRITE_TURN_BYTES_MAX = 4 << 20, /* of one stream before the others have their turn */
    WRITE_QUANTUM_MIN = 32 << 10,
    WRITE_COPY_MAX = 32 << 10, /* of a file; what is larger is sent from the page cache */
    /* Of one sendfile(), until the socket has taken more: less than is read ahead of a cold file.
     */
    WRITE_RANGE_MIN = 256 << 10
};

enum output_status {
    OUTPUT_EMPTY,   /* all is sent */
    OUTPUT_BLOCKED, /* the socket takes no more now */
    OUTPUT_COLD,    /* waits for a file; the stream is touched when it is there */
    OUTPUT_HALFWAY, /* the peer must first finish a message of TLS itself; goes on after reading */
    OUTPUT_TURN,    /* there is more, but others are waiting */
    OUTPUT_CLOSED   /* the stream has to be closed */
};

void output_queue_init(struct output_queue *queue);

/* Writes as much as the socket takes. */
enum output_status output_write(struct stream *s);

/* Room for the files of a message, all zero. */
struct output_files *output_files_new(size_t count);

static inline size_t output_file_count(const struct output *out)
{
    return out->files == NULL ? 0 : out->files->count;
}

/* Releases the files of a message and calls its `done`. */
void output_finish(struct output *out, bool sent);

#endif
