// The Java client as a share consumer: see ../share_consumers.py.
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;

import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicIdPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Share {
    private static final long RENEW_NS = 9_000_000_000L;
    private static final long RENEW_PAUSE_MS = 300;

    private static volatile boolean ends;
    /** When each record that is being renewed was first seen. A poll returns it again. */
    private static final Map<Integer, Long> since = new HashMap<>();

    private static AcknowledgeType decide(String mode, int number, int count) {
        if (mode.equals("renew")) {
            long begun = since.computeIfAbsent(number, n -> System.nanoTime());
            return System.nanoTime() - begun < RENEW_NS ? AcknowledgeType.RENEW
                : AcknowledgeType.ACCEPT;
        }
        if (number % 10 == 3 || number % 10 == 1 && count == 1) {
            return AcknowledgeType.RELEASE;
        }
        return number % 10 == 2 ? AcknowledgeType.REJECT : AcknowledgeType.ACCEPT;
    }

    private static void poll(ShareConsumer<String, String> consumer, String mode)
            throws InterruptedException {
        ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(200));
        Map<Integer, List<Integer>> accepted = new HashMap<>(); // by partition
        if (records.isEmpty()) {
            return;
        }
        System.out.println("poll " + records.count());
        for (ConsumerRecord<String, String> record : records) {
            int number = Integer.parseInt(record.value());
            int count = record.deliveryCount().orElseThrow();
            if (!since.containsKey(number) || count > 1) {
                System.out.println("got " + number + " " + count);
            }
            if (!mode.equals("implicit")) {
                AcknowledgeType type = decide(mode, number, count);
                consumer.acknowledge(record, type);
                if (type == AcknowledgeType.ACCEPT) {
                    accepted.computeIfAbsent(record.partition(), p -> new ArrayList<>()).add(number);
                }
            }
        }
        if (mode.equals("implicit")) {
            return;
        }
        Map<TopicIdPartition, Optional<KafkaException>> results = consumer.commitSync();
        results.forEach((partition, error) -> {
            if (error.isEmpty()) {
                accepted.getOrDefault(partition.partition(), List.of())
                    .forEach(number -> System.out.println("confirmed " + number));
            }
        });
        if (mode.equals("renew")) {
            Thread.sleep(RENEW_PAUSE_MS);
        }
    }

    private static void awaitEndOfInput() {
        try {
            System.in.readAllBytes();
        } catch (IOException e) {
            e.printStackTrace();
        }
        ends = true;
    }

    public static void main(String[] arguments) throws InterruptedException {
        String mode = arguments[3];
        Properties settings = new Properties();
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("group.id", arguments[2]);
        settings.put("share.acknowledgement.mode", mode.equals("implicit") ? mode : "explicit");
        if (mode.equals("limit")) {
            settings.put("share.acquire.mode", "record_limit");
            settings.put("max.poll.records", "7");
        }
        Thread input = new Thread(Share::awaitEndOfInput);
        input.setDaemon(true);
        input.start();
        try (ShareConsumer<String, String> consumer =
                 new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(arguments[1]));
            while (!ends) {
                poll(consumer, mode);
            }
        }
    }
}
