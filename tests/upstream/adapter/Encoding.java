package adapter;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.metadata.FeatureLevelRecord;
import org.apache.kafka.common.metadata.NoOpRecord;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.common.utils.internals.ByteBufferOutputStream;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.server.common.MetadataVersion;

/** Lets a cluster that Kafka formatted use craft's metadata encoding. recode.c converts records. */
class Encoding {
    private static final String BOOTSTRAP = "00000000000000000000-0000000000.checkpoint";
    private static final MetadataVersion OLDEST = MetadataVersion.IBP_4_1_IV0;
    private static Process recode;

    /** An empty log starts in the encoding of its bootstrap snapshot. */
    static void convertBootstrap(Path dir) throws IOException {
        Path file = dir.resolve(BOOTSTRAP);
        if (!Files.exists(file)) {
            return;
        }
        var converted = new ByteBufferOutputStream(0);
        var snapshot = MemoryRecords.readableRecords(ByteBuffer.wrap(Files.readAllBytes(file)));
        int added = 0;
        for (var batch : snapshot.batches()) {
            if (batch.isControlBatch()) {
                batch.setLastOffset(batch.lastOffset() + added);
                batch.writeTo(converted);
                continue;
            }
            List<SimpleRecord> records = new ArrayList<>();
            for (var record : batch) {
                ApiMessage message = parse(record.value());
                if (isCrafts(message) || isTooOld(message)) {
                    return;
                }
                records.add(new SimpleRecord(record.timestamp(), null, recode(record.value())));
            }
            long baseOffset = batch.baseOffset() + added;
            if (Worker.HAS_CRAFTS_DEFAULTS && added == 0) {
                records.add(new SimpleRecord(batch.maxTimestamp(), null, recode(defaultsLevel())));
                added++;
            }
            converted.write(MemoryRecords.withRecords(baseOffset, Compression.NONE,
                batch.partitionLeaderEpoch(), records.toArray(SimpleRecord[]::new)).buffer());
        }
        Files.write(file, Utils.toArray(converted.buffer().flip()));
    }

    /** Kafka's formatter does not know the feature, so its clusters have Kafka's defaults. */
    private static ByteBuffer defaultsLevel() {
        var level = new ApiMessageAndVersion(new FeatureLevelRecord()
            .setName("craft.defaults.version").setFeatureLevel((short) 1), (short) 0);
        var sizes = new ObjectSerializationCache();
        var value = ByteBuffer.allocate(MetadataRecordSerde.INSTANCE.recordSize(level, sizes));
        MetadataRecordSerde.INSTANCE.write(level, sizes, new ByteBufferAccessor(value));
        return value.flip();
    }

    /** Reads a record value in either encoding. */
    static ApiMessage decode(ByteBuffer value) throws IOException {
        ApiMessage message = parse(value.duplicate());
        return isCrafts(message) ? parse(recode(value)) : message;
    }

    private static ApiMessage parse(ByteBuffer value) {
        return MetadataRecordSerde.INSTANCE.read(new ByteBufferAccessor(value), value.remaining())
            .message();
    }

    private static boolean isCrafts(ApiMessage message) {
        return message instanceof NoOpRecord && !message.unknownTaggedFields().isEmpty();
    }

    private static boolean isTooOld(ApiMessage message) {
        return message instanceof FeatureLevelRecord feature
            && feature.name().equals(MetadataVersion.FEATURE_NAME)
            && feature.featureLevel() < OLDEST.featureLevel();
    }

    private static synchronized ByteBuffer recode(ByteBuffer value) throws IOException {
        if (recode == null || !recode.isAlive()) {
            recode = Node.spawn(new ProcessBuilder(Worker.BIN + "/../tests/upstream/recode")
                .redirectError(ProcessBuilder.Redirect.INHERIT));
        }
        return Client.exchange(value, recode.getOutputStream(), recode.getInputStream());
    }
}
