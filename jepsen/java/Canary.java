import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A canary on Kafka's Java client, with the arguments and the output of canary_client.py. */
public final class Canary {
    private static final long PERIOD_NS = 200_000_000;
    private static final AtomicLong SENT = new AtomicLong();

    private static void report(String what, int partition, String value) {
        System.out.println(what + " " + partition + " " + value + " " + System.nanoTime());
    }

    private static void produce(Map<String, Object> common, List<TopicPartition> partitions,
            String acks) {
        var settings = new HashMap<>(common);
        settings.put("acks", acks);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        while (true) {
            for (TopicPartition to : partitions) {
                String value = ProcessHandle.current().pid() + "-" + SENT.getAndIncrement();
                producer.send(new ProducerRecord<>(to.topic(), to.partition(), null, value),
                    (written, error) -> {
                        if (error == null) {
                            report("acks=" + acks, to.partition(), value);
                        } else {
                            System.err.println("acks=" + acks + " " + error);
                        }
                    });
            }
            LockSupport.parkNanos(PERIOD_NS);
        }
    }

    private static void consume(Map<String, Object> settings, List<TopicPartition> partitions) {
        var consumer =
            new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.assign(partitions);
        consumer.seekToBeginning(partitions);
        while (true) {
            for (var record : consumer.poll(Duration.ofSeconds(1))) {
                report("read", record.partition(), record.value());
            }
        }
    }

    public static void main(String[] arguments) {
        var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", arguments[0]));
        for (int i = 3; i < arguments.length; i++) {
            String[] pair = arguments[i].split("=", 2);
            settings.put(pair[0], pair[1]);
        }
        List<TopicPartition> partitions = IntStream.range(0, Integer.parseInt(arguments[2]))
            .mapToObj(partition -> new TopicPartition(arguments[1], partition)).toList();
        for (String acks : List.of("all", "1")) {
            new Thread(() -> produce(settings, partitions, acks)).start();
        }
        consume(settings, partitions);
    }
}
