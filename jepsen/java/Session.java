import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.SplittableRandom;
import java.util.concurrent.Future;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** The producer and the consumer of a process, and what the current operation has polled. */
final class Session implements ConsumerRebalanceListener {
    static final String GROUP = "jepsen-group";
    private static final int LARGE_ONE_IN = 100;
    private static final int SMALL_BYTES_MAX = 200;
    private static final int COPIES_MAX = 16;
    private static final Pattern FAILED_CRC =
        Pattern.compile("for partition (t\\d+)-(\\d+) at offset \\d+ is invalid");

    record Polled(int key, long offset, long value) {}

    final KafkaProducer<byte[], byte[]> producer;
    final KafkaConsumer<byte[], byte[]> consumer;
    final String transactionalId;
    /** Of the partitions that the consumer still has: where the operation began, and came to. */
    final Map<TopicPartition, Long> firstOffsets = new HashMap<>();
    final Map<TopicPartition, OffsetAndMetadata> nextOffsets = new HashMap<>();
    final List<String> rebalances = new ArrayList<>();
    /** The field :damaged of the history, once a batch has failed its CRC. */
    String damage = "";
    private final Options options;
    private boolean isInitialized;
    private final long openedNs = System.nanoTime();

    Session(JepsenClient program, long thread, String transactionalId) {
        options = program.options;
        this.transactionalId = transactionalId;
        producer = newProducer(options, transactionalId);
        consumer = new KafkaConsumer<>(consumerSettings(options, thread));
    }

    private static Properties consumerSettings(Options options, long thread) {
        Properties settings = options.settings("group.id", GROUP, "enable.auto.commit", "false",
            "auto.offset.reset", "earliest", "isolation.level", "read_committed",
            "fetch.max.wait.ms", "200", "default.api.timeout.ms", "5000");
        if (!options.pairs("consumer").containsKey("group.protocol")) {
            settings.put("session.timeout.ms", "6000");
            settings.put("heartbeat.interval.ms", "300");
        }
        if (options.has("static-members")) {
            settings.put("group.instance.id", "member-" + thread);
        }
        if (options.text("workload").equals("eos")) {
            settings.put("max.poll.records", COPIES_MAX);
        }
        settings.putAll(options.pairs("consumer"));
        settings.put("key.deserializer", ByteArrayDeserializer.class);
        settings.put("value.deserializer", ByteArrayDeserializer.class);
        return settings;
    }

    /** Throws if a client would refuse or ignore one of the settings. It opens no connection. */
    static void check(Options options) {
        Map.of("producer", ProducerConfig.configNames(), "consumer", ConsumerConfig.configNames())
            .forEach((kind, known) -> {
                for (String name : options.pairs(kind).keySet()) {
                    if (!known.contains(name)) {
                        throw new ConfigException(name + " is no setting of a " + kind);
                    }
                }
            });
        boolean hasTransactions = !options.text("workload").equals("append");
        new ProducerConfig(producerSettings(options, hasTransactions ? "check" : null));
        new ConsumerConfig(consumerSettings(options, 0));
    }

    static KafkaProducer<byte[], byte[]> newProducer(Options options, String transactionalId) {
        return new KafkaProducer<>(producerSettings(options, transactionalId));
    }

    private static Properties producerSettings(Options options, String transactionalId) {
        Properties settings = options.settings("linger.ms", "0", "delivery.timeout.ms", "5000",
            "max.block.ms", "10000", "buffer.memory", "8000000");
        if (transactionalId != null) {
            settings.put("transactional.id", transactionalId);
            settings.put("transaction.timeout.ms", "6000");
        } else if (options.has("no-idempotent")) { // X-WEAK-ACKS
            settings.put("enable.idempotence", "false");
            settings.put("retries", "0");
        }
        settings.putAll(options.pairs("producer"));
        settings.put("key.serializer", ByteArraySerializer.class);
        settings.put("value.serializer", ByteArraySerializer.class);
        return settings;
    }

    /** Prepares the producer for transactions, unless that has been tried. */
    void initTransactions() {
        if (!isInitialized) {
            isInitialized = true;
            producer.initTransactions();
        }
    }

    /** As far as the Java client can crash: it does not leave its group. */
    void crash() {
        producer.close(Duration.ZERO);
        try {
            consumer.close(CloseOptions.timeout(Duration.ZERO).withGroupMembershipOperation(
                CloseOptions.GroupMembershipOperation.REMAIN_IN_GROUP));
        } catch (RuntimeException e) {
            System.err.println("closing a consumer: " + e);
        }
    }

    /** The digits of the value, and padding that follows from it. */
    private byte[] payload(long value) {
        byte[] digits = Long.toString(value).getBytes(StandardCharsets.US_ASCII);
        SplittableRandom random = new SplittableRandom(value);
        int bytesMax = (int) options.number("record-bytes", 0);
        if (random.nextInt(LARGE_ONE_IN) != 0) {
            bytesMax = Math.min(bytesMax, SMALL_BYTES_MAX);
        }
        byte[] all = Arrays.copyOf(digits, Math.max(digits.length, random.nextInt(bytesMax + 1)));
        for (int i = digits.length; i < all.length; i++) {
            all[i] = (byte) ('@' + random.nextInt(16));
        }
        return all;
    }

    /** -1, which nobody sends, if these are not the bytes of any value. */
    private long value(byte[] payload) {
        long value = 0;
        for (int i = 0; payload != null && i < payload.length && payload[i] <= '9'; i++) {
            value = 10 * value + payload[i] - '0';
        }
        return Arrays.equals(payload, payload(value)) ? value : -1;
    }

    Future<RecordMetadata> send(int key, long value) {
        TopicPartition to = JepsenClient.partition(key);
        return producer.send(
            new ProducerRecord<>(to.topic(), to.partition(), null, payload(value)));
    }

    /** The client says neither which broker sent a damaged batch nor when. */
    private ConsumerRecords<byte[], byte[]> pollChecked(long timeoutMs) {
        try {
            return consumer.poll(Duration.ofMillis(timeoutMs));
        } catch (KafkaException e) {
            Matcher found = FAILED_CRC.matcher(e + " " + e.getCause());
            if (found.find()) {
                var from = new TopicPartition(found.group(1), Integer.parseInt(found.group(2)));
                damage = " :damaged [" + JepsenClient.key(from) + " nil "
                    + (openedNs - options.number("start-ns")) + "]";
            }
            throw e;
        }
    }

    List<Polled> poll(long timeoutMs) {
        List<Polled> found = new ArrayList<>();
        for (ConsumerRecord<byte[], byte[]> record : pollChecked(timeoutMs)) {
            TopicPartition from = new TopicPartition(record.topic(), record.partition());
            found.add(new Polled(JepsenClient.key(from), record.offset(), value(record.value())));
            firstOffsets.putIfAbsent(from, record.offset());
            nextOffsets.put(from, new OffsetAndMetadata(record.offset() + 1));
        }
        return found;
    }

    void beginOperation() {
        firstOffsets.clear();
        nextOffsets.clear();
    }

    private void note(String type, Collection<TopicPartition> partitions) {
        rebalances.add(partitions.stream().map(one -> String.valueOf(JepsenClient.key(one)))
            .collect(Collectors.joining(" ", "{:type :" + type + " :keys [", "]}")));
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        firstOffsets.keySet().removeAll(partitions);
        nextOffsets.keySet().removeAll(partitions);
        note("revoked", partitions);
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        note("assigned", partitions);
    }
}
