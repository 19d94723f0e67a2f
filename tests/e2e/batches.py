"""Record batches made by hand."""
import struct
import time

from kafka.record.default_records import DefaultRecordBatchBuilder
from kafka.record.util import calc_crc32c

NONE, GZIP, LZ4, ZSTD = 0, 1, 3, 4
AT_CRC, AT_ATTRIBUTES, AT_MAX_TIMESTAMP, AT_RECORDS = 17, 21, 35, 61


def batch(timestamps: list[int], keys: list[bytes | None] | None = None, codec: int = NONE,
          value: bytes | None = None, producer: tuple[int, int, int] = (-1, -1, -1),
          transactional: bool = False) -> bytearray:
    """`producer` is its id, epoch and sequence number."""
    builder = DefaultRecordBatchBuilder(magic=2, compression_type=codec,
                                        is_transactional=transactional,
                                        producer_id=producer[0], producer_epoch=producer[1],
                                        base_sequence=producer[2], batch_size=1 << 20)
    for n, timestamp in enumerate(timestamps):
        builder.append(n, timestamp, keys[n] if keys else b"key", value or b"value %d" % n, [])
    return bytearray(builder.build())


def log_batch() -> bytes:
    """Lines of a log: 130 kB, which gzip reduces to less than 4 KiB."""
    lines = b"".join(b'{"level":"INFO","request":%d,"text":"%s"}\n' % (n, b"served " * 12)
                     for n in range(1050))
    return bytes(batch([int(time.time() * 1000)], codec=GZIP, value=lines))


def seal(data: bytearray) -> bytes:
    struct.pack_into(">I", data, AT_CRC, calc_crc32c(bytes(data[AT_ATTRIBUTES:])))
    return bytes(data)


def at_offset(offset: int, is_empty: bool = False) -> bytes:
    """A batch as a log has it, with one record or none."""
    data = batch([-1])
    if is_empty:
        data[AT_RECORDS - 4:] = bytes(4)
    struct.pack_into(">qii", data, 0, offset, len(data) - 12, 0)
    return seal(data)


def record_counts(segment: bytes) -> list[int]:
    """One for each batch."""
    counts, at = [], 0
    while at < len(segment):
        counts.append(struct.unpack_from(">i", segment, at + AT_RECORDS - 4)[0])
        at += 12 + struct.unpack_from(">i", segment, at + 8)[0]
    return counts
