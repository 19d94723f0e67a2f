/* CRC-32C by ISA-L, which chooses the widest instructions that the processor has. */
#include "base/crc32c.h"

#include <isa-l/crc.h>

enum { STEP_BYTES_MAX = 1 << 30 }; /* the library counts in an int */

uint32_t crc32c(uint32_t crc, const void *data, size_t len)
{
    for (size_t at = 0; at < len; at += STEP_BYTES_MAX) {
        int step = (int)min_size(len - at, STEP_BYTES_MAX);
        crc = ~crc32_iscsi((unsigned char *)data + at, step, ~crc);
    }
    return crc;
}
