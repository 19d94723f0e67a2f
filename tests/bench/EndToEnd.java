// Producer-to-consumer latency with Kafka's Java clients at their default settings: one producer
// of keyed records of 1 KiB, and some consumer groups of one member each.
//
//     java -cp 'JARS/*' EndToEnd.java BOOTSTRAP TOPIC GROUPS RECORDS_A_SECOND
//
// Prints "ready" when the groups are at the end of the logs. For each line of the standard input
// it produces for so many seconds, waits for the consumers, and prints one line of JSON. Latency
// counts from the time at which a record was due (no coordinated omission).
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class EndToEnd {
    static final int RECORD_BYTES = 1024;

    record Run(long[] latencies, AtomicInteger count, CountDownLatch pending) {}

    static volatile Run run;

    static void fail(Throwable cause) {
        cause.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    static void consume(String bootstrap, String topic, String group, CountDownLatch ready) {
        var consumer = new KafkaConsumer<>(
                Map.<String, Object>of("bootstrap.servers", bootstrap, "group.id", group),
                new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.subscribe(List.of(topic));
        while (consumer.assignment().isEmpty()) {
            consumer.poll(Duration.ofMillis(100));
        }
        consumer.assignment().forEach(consumer::position);
        ready.countDown();
        while (true) {
            for (var record : consumer.poll(Duration.ofSeconds(1))) {
                long due = ByteBuffer.wrap(record.value()).getLong();
                run.latencies[run.count.getAndIncrement()] = System.nanoTime() - due;
                run.pending.countDown();
            }
        }
    }

    static void produce(KafkaProducer<byte[], byte[]> producer, String topic, int count, int rate) {
        long began = System.nanoTime();
        for (int n = 0; n < count; n++) {
            long due = began + n * 1_000_000_000L / rate;
            while (System.nanoTime() < due) {
                LockSupport.parkNanos(due - System.nanoTime());
            }
            byte[] key = ByteBuffer.allocate(Long.BYTES).putLong(n).array();
            byte[] value = ByteBuffer.allocate(RECORD_BYTES).putLong(due).array();
            producer.send(new ProducerRecord<>(topic, key, value), (written, error) -> {
                if (error != null) {
                    fail(error);
                }
            });
        }
    }

    public static void main(String[] args) throws Exception {
        String bootstrap = args[0];
        String topic = args[1];
        int groups = Integer.parseInt(args[2]);
        int rate = Integer.parseInt(args[3]);
        Thread.setDefaultUncaughtExceptionHandler((thread, cause) -> fail(cause));
        var ready = new CountDownLatch(groups);
        for (int g = 0; g < groups; g++) {
            String group = topic + "-" + g;
            var thread = new Thread(() -> consume(bootstrap, topic, group, ready));
            thread.setDaemon(true);
            thread.start();
        }
        var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", bootstrap),
                new ByteArraySerializer(), new ByteArraySerializer());
        producer.partitionsFor(topic);
        ready.await();
        System.out.println("ready");
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            int count = (int) (Double.parseDouble(line) * rate);
            long[] latencies = new long[count * groups];
            run = new Run(latencies, new AtomicInteger(), new CountDownLatch(latencies.length));
            long began = System.nanoTime();
            produce(producer, topic, count, rate);
            run.pending.await();
            double seconds = (System.nanoTime() - began) / 1e9;
            Arrays.sort(latencies);
            System.out.println(String.format(Locale.ROOT,
                    "{\"records/s\": %.0f, \"p50_ms\": %.3f, \"p99_ms\": %.3f, \"p99.9_ms\": %.3f}",
                    count / seconds, percentile(latencies, 0.5), percentile(latencies, 0.99),
                    percentile(latencies, 0.999)));
        }
    }

    static double percentile(long[] sorted, double share) {
        return sorted[(int) (sorted.length * share)] / 1e6;
    }
}
