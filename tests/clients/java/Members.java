// The members of one group, each on a thread; ../protocol_roll.py has the commands.

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Members {
    static final Set<String> READ = ConcurrentHashMap.newKeySet();

    static class Member extends Thread {
        final Map<String, Object> settings = new HashMap<>();
        final String topic;
        volatile boolean stopping;
        volatile List<Integer> partitions = List.of();

        Member(String topic, String line) {
            this.topic = topic;
            for (String pair : line.split(" ")) {
                settings.put(pair.split("=")[0], pair.split("=")[1]);
            }
        }

        @Override public void run() {
            try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
                consumer.subscribe(List.of(topic));
                while (!stopping) {
                    consumer.poll(Duration.ofMillis(100)).forEach(record -> READ.add(record.value()));
                    partitions = consumer.assignment().stream().map(TopicPartition::partition).toList();
                }
            }
        }
    }

    public static void main(String[] words) throws InterruptedException {
        Thread.setDefaultUncaughtExceptionHandler((thread, problem) -> {
            problem.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        Map<Object, Member> members = new HashMap<>();
        for (Scanner in = new Scanner(System.in); in.hasNextLine();) {
            String line = in.nextLine();
            if (!line.isEmpty()) {
                Member member = new Member(words[0], line);
                Member old = members.put(member.settings.get("client.id"), member);
                if (old != null) {
                    old.stopping = true;
                    old.join();
                }
                member.start();
            }
            System.out.println(List.of(READ.size(), members.values().stream().map(m -> m.partitions).toList()));
        }
        System.exit(0);
    }
}
