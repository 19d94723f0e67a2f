// Prober BOOTSTRAP TOPIC...: measures how long each partition takes to acknowledge a record.
//
// Once a second it sends a record to every partition that has none pending, so an outage leaves no
// backlog. It prints the rounds in order, as "round START_MS LONGEST_WAIT_MS". An error ends it.
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.PartitionInfo;
import org.apache.kafka.common.serialization.StringSerializer;

public class Prober {
    static final long PERIOD_MS = 1000;
    static final Set<PartitionInfo> pending = ConcurrentHashMap.newKeySet();

    static CompletableFuture<Void> send(KafkaProducer<String, String> producer, PartitionInfo to) {
        CompletableFuture<Void> ack = new CompletableFuture<>();
        producer.send(new ProducerRecord<>(to.topic(), to.partition(), null, "probe"), (at, e) -> {
            if (e != null) {
                e.printStackTrace();
                Runtime.getRuntime().halt(1);
            }
            pending.remove(to);
            ack.complete(null);
        });
        return ack;
    }

    public static void main(String[] args) throws InterruptedException {
        // With the default batch.size, a batch for each partition would exhaust buffer.memory.
        KafkaProducer<String, String> producer = new KafkaProducer<>(
            Map.of("bootstrap.servers", args[0], "acks", "all", "linger.ms", 50, "batch.size", 256),
            new StringSerializer(), new StringSerializer());
        List<PartitionInfo> partitions = new ArrayList<>();
        for (int i = 1; i < args.length; i++) {
            partitions.addAll(producer.partitionsFor(args[i]));
        }
        CompletableFuture<Void> printed = CompletableFuture.completedFuture(null);
        while (true) {
            long start = System.currentTimeMillis();
            CompletableFuture<?>[] acks = partitions.stream().filter(pending::add)
                .map(partition -> send(producer, partition)).toArray(CompletableFuture[]::new);
            printed = printed.thenAcceptBoth(
                CompletableFuture.allOf(acks).thenApply(all -> System.currentTimeMillis() - start),
                (earlier, wait) -> System.out.println("round " + start + " " + wait));
            Thread.sleep(PERIOD_MS);
        }
    }
}
