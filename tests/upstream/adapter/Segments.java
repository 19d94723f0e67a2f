package adapter;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.File;
import java.io.FileInputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.apache.kafka.common.errors.CorruptRecordException;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.record.internal.Records;

/** Reads the segment files of a log while its node writes them. */
class Segments {
    static List<File> list(File dir) {
        File[] files = dir.listFiles((parent, name) -> name.endsWith(".log"));
        return files == null ? List.of() : Stream.of(files).sorted().toList();
    }

    /** The complete batches from a position on. An open metadata segment is preallocated. */
    static List<RecordBatch> read(File segment, long position) throws IOException {
        List<RecordBatch> batches = new ArrayList<>();
        try (var in = new DataInputStream(new BufferedInputStream(new FileInputStream(segment)))) {
            in.skipNBytes(position);
            for (long fileSize = segment.length(); ; ) {
                long offset = in.readLong();
                int size = in.readInt();
                if (size <= 0 || size > fileSize) {
                    return batches;
                }
                ByteBuffer bytes = ByteBuffer.allocate(Records.LOG_OVERHEAD + size)
                    .putLong(offset).putInt(size).put(in.readNBytes(size)).flip();
                RecordBatch batch = MemoryRecords.readableRecords(bytes).firstBatch();
                if (batch == null || !batch.isValid()) {
                    return batches;
                }
                batches.add(batch);
            }
        } catch (EOFException | FileNotFoundException | CorruptRecordException end) {
            return batches;
        }
    }
}
