/* CRC-32C (Castagnoli), the checksum of Kafka's record batches; uses the processor's instructions
 * for it where there are some. */
#ifndef BASE_CRC32C_H
#define BASE_CRC32C_H

#include "base/base.h"

/* Checksum of `len` bytes, continuing from `crc` (0 to begin). */
uint32_t crc32c(uint32_t crc, const void *data, size_t len);

#endif
