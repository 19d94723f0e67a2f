// A consumer of KIP-848 whose pattern takes the broker many steps to match, so that its first
// heartbeats get COORDINATOR_LOAD_IN_PROGRESS. It also finds a new topic, and changes its pattern.
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Patterns {
    // It matches nothing, and takes milliseconds for a long name.
    private static final String SLOW = "(?>)(?:.*x){2}#.*|";

    private static void create(Admin admin, List<String> names) throws Exception {
        admin.createTopics(names.stream().map(n -> new NewTopic(n, 1, (short) 1)).toList())
                .all().get();
    }

    private static void await(KafkaConsumer<?, ?> consumer, String... topics) {
        long end = System.nanoTime() + Duration.ofSeconds(60).toNanos();
        while (!consumer.assignment().stream().map(p -> p.topic()).collect(Collectors.toSet())
                .equals(Set.of(topics))) {
            if (System.nanoTime() > end) {
                throw new AssertionError(consumer.assignment() + " instead of " + Set.of(topics));
            }
            consumer.poll(Duration.ofMillis(100));
        }
    }

    public static void main(String[] args) throws Exception {
        String id = "patterns-" + System.nanoTime();
        List<String> slow = IntStream.range(0, 200).mapToObj(i -> id + i + "x".repeat(200)).toList();
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[0]));
                KafkaConsumer<String, String> consumer = new KafkaConsumer<>(
                        Map.of("bootstrap.servers", args[0], "group.id", id,
                                "group.protocol", "consumer"),
                        new StringDeserializer(), new StringDeserializer())) {
            create(admin, slow);
            create(admin, List.of(id + "-a1", id + "-b1"));
            consumer.subscribe(new SubscriptionPattern(SLOW.repeat(3) + id + "-a.*"));
            await(consumer, id + "-a1");
            create(admin, List.of(id + "-a2"));
            await(consumer, id + "-a1", id + "-a2");
            consumer.subscribe(new SubscriptionPattern(SLOW.repeat(3) + id + "-b.*"));
            await(consumer, id + "-b1");
            admin.deleteTopics(slow).all().get();
        }
    }
}
