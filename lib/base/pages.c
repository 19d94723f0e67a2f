/* Large tables straight from the system. */
#include "base/pages.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

/* A large page lies at a multiple of its size: there every mapping begins and ends. */
static size_t mapped_bytes(size_t size)
{
    return (size + PAGES_PART - 1) / PAGES_PART * PAGES_PART;
}

static void unmap(uint8_t *at, size_t bytes)
{
    int status = bytes == 0 ? 0 : munmap(at, bytes);
    ASSERT(status == 0);
}

void *pages_map(size_t size)
{
    size_t bytes = mapped_bytes(size);
    uint8_t *at =
        mmap(NULL, bytes + PAGES_PART, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (at == MAP_FAILED) {
        fprintf(stderr, "craft: out of memory mapping %zu bytes\n", size);
        abort();
    }
    size_t before = -(uintptr_t)at % PAGES_PART;
    unmap(at, before);
    at += before;
    unmap(at + bytes, PAGES_PART - before);
    if (size >= PAGES_PART) {
        (void)madvise(at, bytes, MADV_HUGEPAGE); /* not every system has them */
    }
    return at;
}

void pages_unmap(void *ptr, size_t size)
{
    unmap(ptr, mapped_bytes(size));
}
