/* A model of a disk with a latency and limits on operations and bytes a second: one FUSE file in
 * memory, for a loop device with direct I/O.
 *
 *     model_disk FILE MODEL BYTES
 *
 * FILE is an empty file to mount on. MODEL is a file with a `struct model`, which the caller may
 * change at any time. Prints "ready" when it is mounted, and serves until it is killed.
 *
 * It keeps every byte, compressed, so that gigabytes of records that are mostly zeroes fit.
 *
 * The disk has no volatile cache, so a flush costs nothing. Neither does a read. A write that
 * continues one that is under way shares its operation, up to OPERATION_BYTES. */
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <lz4.h>
#include <poll.h>
#include <sched.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum {
    BLOCK_BYTES = 4096,
    OPERATION_BYTES = 256 << 10,
    REQUEST_BYTES_MAX = 1 << 20,
    PENDING_MAX = 1024,
    NS_PER_S = 1000000000,
    BURST_NS = NS_PER_S / 20,       /* unused capacity that may be made up for */
    PARALLEL_DIRECT_WRITES = 1 << 6 /* a flag of Linux 6.2, which older headers lack */
};

/* A limit of 0 is none. */
struct model {
    int64_t latency_us;
    int64_t operations_per_s;
    int64_t mb_per_s;
    int64_t has_one_head; /* a spinning disk: seeks and transfers take turns, without bursts */
    int64_t operations;   /* so far */
    int64_t bytes;
};

struct pending {
    int64_t due_ns;
    uint64_t unique;
    uint32_t size;
};

struct block {
    int size;
    char packed[];
};

struct disk {
    volatile struct model *model;
    int fuse;
    uint64_t size;
    struct block **blocks;               /* NULL: it was never written */
    struct pending pending[PENDING_MAX]; /* writes; a ring, in the order of their times */
    size_t begun;
    size_t ended;
    int64_t operations_ns; /* until when each limit is used up */
    int64_t bytes_ns;
    int64_t last_due_ns;
    uint64_t run_end; /* of the latest writes that continue each other */
    uint64_t run_bytes;
};

static void must(bool succeeded, const char *what)
{
    if (!succeeded) {
        fprintf(stderr, "model_disk: %s: %s\n", what, strerror(errno));
        exit(1);
    }
}

static int64_t now_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * NS_PER_S + t.tv_nsec;
}

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static void reply(const struct disk *d, uint64_t unique, int error, void *body, size_t size)
{
    struct fuse_out_header header = {(uint32_t)(sizeof header + size), -error, unique};
    struct iovec parts[] = {{&header, sizeof header}, {body, size}};
    must(writev(d->fuse, parts, 2) >= 0 || errno == ENOENT, "reply"); /* ENOENT: interrupted */
}

static int64_t operations_in(uint64_t bytes)
{
    return (int64_t)((bytes + OPERATION_BYTES - 1) / OPERATION_BYTES);
}

/* Returns when the write is complete. */
static int64_t schedule(struct disk *d, uint64_t offset, uint32_t size)
{
    struct model m = *d->model;
    int64_t now = now_ns();
    bool continues = offset == d->run_end && d->last_due_ns > now;
    uint64_t before = continues ? d->run_bytes : 0;
    d->run_bytes = before + size;
    d->run_end = offset + size;
    int64_t operations =
        m.has_one_head ? !continues : operations_in(d->run_bytes) - operations_in(before);
    d->model->operations += operations;
    d->model->bytes += size;
    int64_t operations_ns = m.operations_per_s ? operations * NS_PER_S / m.operations_per_s : 0;
    int64_t bytes_ns = m.mb_per_s ? (int64_t)size * 1000 / m.mb_per_s : 0;
    if (m.has_one_head) {
        d->operations_ns = d->bytes_ns = later(d->operations_ns, now) + operations_ns + bytes_ns;
    } else {
        d->operations_ns = later(d->operations_ns, now - BURST_NS) + operations_ns;
        d->bytes_ns = later(d->bytes_ns, now - BURST_NS) + bytes_ns;
    }
    d->last_due_ns = later(now + m.latency_us * 1000, later(d->operations_ns, d->bytes_ns));
    return d->last_due_ns;
}

static void store(struct disk *d, uint64_t offset, const char *data, size_t size)
{
    char packed[LZ4_COMPRESSBOUND(BLOCK_BYTES)];
    for (size_t at = 0; at < size; at += BLOCK_BYTES) {
        struct block **block = &d->blocks[(offset + at) / BLOCK_BYTES];
        int bytes = LZ4_compress_default(data + at, packed, BLOCK_BYTES, sizeof packed);
        *block = realloc(*block, sizeof **block + (size_t)bytes);
        must(*block != NULL, "realloc");
        (*block)->size = bytes;
        memcpy((*block)->packed, packed, (size_t)bytes);
    }
}

static void load(const struct disk *d, uint64_t offset, char *data, size_t size)
{
    memset(data, 0, size);
    for (size_t at = 0; at < size; at += BLOCK_BYTES) {
        const struct block *block = d->blocks[(offset + at) / BLOCK_BYTES];
        must(block == NULL || LZ4_decompress_safe(block->packed, data + at, block->size,
                                                  BLOCK_BYTES) == BLOCK_BYTES,
             "decompress");
    }
}

static bool is_whole_blocks(const struct disk *d, uint64_t offset, uint32_t size)
{
    return offset % BLOCK_BYTES == 0 && size % BLOCK_BYTES == 0 && size <= REQUEST_BYTES_MAX &&
           offset + size <= d->size;
}

static void serve_read(const struct disk *d, uint64_t unique, const struct fuse_read_in *in)
{
    static char data[REQUEST_BYTES_MAX];
    if (!is_whole_blocks(d, in->offset, in->size)) {
        reply(d, unique, EINVAL, NULL, 0);
        return;
    }
    load(d, in->offset, data, in->size);
    reply(d, unique, 0, data, in->size);
}

static void begin_write(struct disk *d, uint64_t unique, const struct fuse_write_in *in)
{
    if (!is_whole_blocks(d, in->offset, in->size)) {
        reply(d, unique, EINVAL, NULL, 0);
        return;
    }
    store(d, in->offset, (const char *)(in + 1), in->size);
    d->pending[d->begun++ % PENDING_MAX] =
        (struct pending){schedule(d, in->offset, in->size), unique, in->size};
}

/* Returns the time until the next one is due. */
static int64_t end_writes(struct disk *d)
{
    for (; d->ended < d->begun; d->ended++) {
        const struct pending *next = &d->pending[d->ended % PENDING_MAX];
        int64_t left_ns = next->due_ns - now_ns();
        if (left_ns > 0) {
            return left_ns;
        }
        struct fuse_write_out out = {.size = next->size};
        reply(d, next->unique, 0, &out, sizeof out);
    }
    return NS_PER_S;
}

static void serve(struct disk *d, const struct fuse_in_header *request)
{
    const void *body = request + 1;
    switch (request->opcode) {
    case FUSE_INIT: {
        struct fuse_init_out out = {.major = 7,
                                    .minor = 31,
                                    .flags = FUSE_ASYNC_READ | FUSE_BIG_WRITES | FUSE_ASYNC_DIO |
                                             FUSE_MAX_PAGES,
                                    .max_background = PENDING_MAX,
                                    .congestion_threshold = PENDING_MAX,
                                    .max_write = REQUEST_BYTES_MAX,
                                    .max_pages = REQUEST_BYTES_MAX / BLOCK_BYTES};
        reply(d, request->unique, 0, &out, sizeof out);
        break;
    }
    case FUSE_GETATTR:
    case FUSE_SETATTR: {
        struct fuse_attr_out out = {
            .attr_valid = INT32_MAX,
            .attr = {.ino = 1, .size = d->size, .mode = S_IFREG | 0600, .nlink = 1}};
        reply(d, request->unique, 0, &out, sizeof out);
        break;
    }
    case FUSE_OPEN: {
        struct fuse_open_out out = {.open_flags = FOPEN_DIRECT_IO | PARALLEL_DIRECT_WRITES};
        reply(d, request->unique, 0, &out, sizeof out);
        break;
    }
    case FUSE_READ:
        serve_read(d, request->unique, body);
        break;
    case FUSE_WRITE:
        begin_write(d, request->unique, body);
        break;
    case FUSE_FSYNC:
    case FUSE_FLUSH:
    case FUSE_RELEASE:
        reply(d, request->unique, 0, NULL, 0);
        break;
    case FUSE_FORGET:
    case FUSE_BATCH_FORGET:
    case FUSE_INTERRUPT:
        break;
    default:
        reply(d, request->unique, ENOSYS, NULL, 0);
    }
}

static void *map(size_t size, int flags, int fd)
{
    void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, flags, fd, 0);
    must(memory != MAP_FAILED, "mmap");
    return memory;
}

static void mount_on(struct disk *d, const char *file)
{
    char options[128];
    d->fuse = open("/dev/fuse", O_RDWR | O_NONBLOCK);
    must(d->fuse >= 0, "/dev/fuse");
    snprintf(options, sizeof options, "fd=%d,rootmode=100000,user_id=0,group_id=0,allow_other",
             d->fuse);
    must(mount("model_disk", file, "fuse", MS_NOSUID | MS_NODEV, options) == 0, file);
    /* If it were the last process in the namespace of a file system on this disk, its exit would
     * unmount that, and wait for itself. */
    must(unshare(CLONE_NEWNS) == 0, "unshare");
}

int main(int argc, char **argv)
{
    static uint64_t request[(REQUEST_BYTES_MAX + 2 * BLOCK_BYTES) / sizeof(uint64_t)];
    static struct disk d;
    if (argc != 4) {
        fprintf(stderr, "usage: model_disk FILE MODEL BYTES\n");
        return 2;
    }
    d.size = strtoull(argv[3], NULL, 10);
    d.model = map(sizeof *d.model, MAP_SHARED, open(argv[2], O_RDWR));
    d.blocks = map(d.size / BLOCK_BYTES * sizeof(void *), MAP_PRIVATE | MAP_ANONYMOUS, -1);
    mount_on(&d, argv[1]);
    /* A disk does not wait for a core. */
    prctl(PR_SET_TIMERSLACK, 1000);
    setpriority(PRIO_PROCESS, 0, -10);
    puts("ready");
    fflush(stdout);
    for (;;) {
        int64_t left_ns = end_writes(&d);
        bool has_room = d.begun - d.ended < PENDING_MAX;
        if (has_room && read(d.fuse, request, sizeof request) > 0) {
            serve(&d, (const void *)request);
            continue;
        }
        must(!has_room || errno == EAGAIN || errno == ENOENT, "read");
        ppoll(&(struct pollfd){d.fuse, POLLIN, 0}, has_room,
              &(struct timespec){left_ns / NS_PER_S, left_ns % NS_PER_S}, NULL);
    }
}
