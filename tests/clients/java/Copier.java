// Copies a topic exactly once: a group reads it, and transactions write the records and the
// offsets. It uses only what Apache Kafka 2.1 has, and runs until it is killed.
//
//     Copier BOOTSTRAP FROM TO [CLIENT_PROPERTIES]
import java.io.FileReader;
import java.io.Reader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Copier {
    static final String GROUP = "copier";
    static final int COORDINATORS = 3;
    static final int ABORT_EVERY = 4;

    final Properties common = new Properties();
    final List<Producer<String, String>> producers = new ArrayList<>();
    final Map<TopicPartition, OffsetAndMetadata> copied = new HashMap<>();
    String from;
    String to;

    // Consecutive ids hash to consecutive partitions of __transaction_state.
    void addProducer() {
        Properties settings = (Properties) common.clone();
        settings.put("transactional.id", GROUP + producers.size());
        StringSerializer text = new StringSerializer();
        Producer<String, String> producer = new KafkaProducer<>(settings, text, text);
        producers.add(producer);
        producer.initTransactions();
    }

    Consumer<String, String> newConsumer() {
        Properties settings = (Properties) common.clone();
        settings.put("group.id", GROUP);
        settings.put("enable.auto.commit", "false");
        settings.put("auto.offset.reset", "earliest");
        settings.put("fetch.min.bytes", "100000"); // a few transactions a second
        settings.put("max.poll.records", "10000");
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    void abort(Producer<String, String> producer, ConsumerRecords<String, String> records) {
        producer.beginTransaction();
        for (TopicPartition partition : records.partitions()) {
            producer.send(new ProducerRecord<>(to, partition.partition(), null, "aborted"));
        }
        producer.flush();
        producer.abortTransaction();
    }

    // Before 2.5 a rebalance can return the offsets of the transaction before the last (KIP-447).
    void commit(Producer<String, String> producer, ConsumerRecords<String, String> records) {
        producer.beginTransaction();
        for (ConsumerRecord<String, String> record : records) {
            TopicPartition partition = new TopicPartition(from, record.partition());
            OffsetAndMetadata next = copied.get(partition);
            if (next == null || record.offset() >= next.offset()) {
                producer.send(new ProducerRecord<>(to, record.partition(), null, record.value()));
                copied.put(partition, new OffsetAndMetadata(record.offset() + 1));
            }
        }
        producer.sendOffsetsToTransaction(copied, GROUP);
        producer.commitTransaction();
        System.out.println("committed");
    }

    void runUntilFailure() {
        try (Consumer<String, String> consumer = newConsumer()) {
            while (producers.size() < COORDINATORS) {
                addProducer();
            }
            consumer.subscribe(Collections.singleton(from));
            for (int round = 0; ; round++) {
                ConsumerRecords<String, String> records = consumer.poll(Duration.ofSeconds(1));
                if (records.isEmpty()) {
                    continue;
                }
                if (round % ABORT_EVERY == 0) {
                    abort(producers.get((round + 1) % COORDINATORS), records);
                }
                commit(producers.get(round % COORDINATORS), records);
            }
        } catch (KafkaException error) {
            System.out.println("starting again after " + error + ", cause: " + error.getCause());
        }
        producers.forEach(Producer::close);
        producers.clear();
        copied.clear();
    }

    public static void main(String[] args) throws Exception {
        Copier copier = new Copier();
        copier.common.put("bootstrap.servers", args[0]);
        copier.from = args[1];
        copier.to = args[2];
        if (args.length > 3) {
            try (Reader file = new FileReader(args[3])) {
                copier.common.load(file);
            }
        }
        while (true) {
            copier.runUntilFailure();
        }
    }
}
