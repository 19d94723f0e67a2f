package adapter;

import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.metadata.BeginTransactionRecord;
import org.apache.kafka.common.metadata.EndTransactionRecord;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;

/** What a node has applied of its copy of the metadata log, as an image of Kafka's. */
class MetadataView {
    private static final String RAFT = "kafka_server_raftmetrics_";
    private static final String LAG = "kafka_server_brokermetadatametrics_last_applied_record_lag";

    final Path dir;
    private final Client client;
    private final Map<File, Long> positions = new HashMap<>(); // of the first unapplied batch
    private MetadataImage image = MetadataImage.EMPTY;

    MetadataView(KafkaConfig config, Client client) {
        this.client = client;
        dir = Path.of(config.metadataLogDir(), "__cluster_metadata-0");
    }

    /** A metric of the quorum; -1 if the node is down. */
    long raft(String name) {
        return Client.metric(client.metrics(), RAFT + name).orElse(-1);
    }

    synchronized MetadataImage image() throws IOException {
        for (File segment : Segments.list(dir.toFile())) {
            long position = positions.getOrDefault(segment, 0L);
            if (Segments.read(segment, position).isEmpty()) {
                continue;
            }
            String page = client.metrics();
            long applied = Client.metric(page, RAFT + "high_watermark").orElse(0)
                - Client.metric(page, LAG).orElse(0);
            // Read again: a batch may have been replaced before it was committed.
            for (RecordBatch batch : Segments.read(segment, position)) {
                if (batch.lastOffset() >= applied) {
                    return image;
                }
                replay(batch);
                positions.merge(segment, (long) batch.sizeInBytes(), Long::sum);
            }
        }
        return image;
    }

    private void replay(RecordBatch batch) throws IOException {
        if (batch.baseOffset() != image.offset() + 1) {
            throw Missing.internals("metadata that came in a snapshot");
        }
        MetadataDelta delta = new MetadataDelta.Builder().setImage(image).build();
        if (!batch.isControlBatch()) {
            for (var record : batch) {
                ApiMessage message = Encoding.decode(record.value());
                if (!(message instanceof BeginTransactionRecord
                    || message instanceof EndTransactionRecord)) {
                    delta.replay(message);
                }
            }
        }
        image = delta.apply(new MetadataProvenance(
            batch.lastOffset(), batch.partitionLeaderEpoch(), batch.maxTimestamp(), true));
    }
}
