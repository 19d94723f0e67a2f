// A share group and a streams group work on one topic while ../mixed_groups.py moves the nodes.
//
//     java QueueAndStream BOOTSTRAP STATE_DIR
//
// For each line of the standard input it prints "caught up" when both groups have worked off all
// that was written until then, and more. At the first wrong thing it prints that, and exits with 1:
// a record that comes again after its acceptance or rejection was confirmed, or a count of the
// stream that is not the one before plus one.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.LongDeserializer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;

public class QueueAndStream {
    static final int PARTITIONS = 6;
    static final int RECORD_EVERY_MS = 20;
    static final int MORE = 10 * PARTITIONS;
    static final int RELEASE_EVERY = 7;
    static final int REJECT_EVERY = 11;
    static final Duration POLL = Duration.ofMillis(200);
    static final Duration DEADLINE = Duration.ofSeconds(240);

    final String bootstrap;
    final AtomicInteger written = new AtomicInteger();
    final AtomicInteger counted = new AtomicInteger();
    final BitSet delivered = new BitSet();
    final BitSet confirmed = new BitSet();

    QueueAndStream(String bootstrap) {
        this.bootstrap = bootstrap;
    }

    Properties properties(String... pairs) {
        Properties out = new Properties();
        out.put("bootstrap.servers", bootstrap);
        for (int i = 0; i < pairs.length; i += 2) {
            out.put(pairs[i], pairs[i + 1]);
        }
        return out;
    }

    static void fail(String what) {
        System.out.println(what);
        Runtime.getRuntime().halt(1);
    }

    static void inBackground(Callable<Void> work) {
        new Thread(() -> {
            try {
                work.call();
            } catch (Exception e) {
                e.printStackTrace();
                fail(e.toString());
            }
        }).start();
    }

    Void write() throws Exception {
        var producer = new KafkaProducer<>(properties(), new StringSerializer(), new StringSerializer());
        for (int n = 0; ; n = written.incrementAndGet()) {
            int partition = n % PARTITIONS;
            producer.send(new ProducerRecord<>("work", partition, "key " + partition, "" + n)).get();
            Thread.sleep(RECORD_EVERY_MS);
        }
    }

    // Some records are released once, so that the stored state has holes.
    static AcknowledgeType outcomeOf(ConsumerRecord<String, String> record, int n) {
        if (n % RELEASE_EVERY == 0 && record.deliveryCount().orElseThrow() == 1) {
            return AcknowledgeType.RELEASE;
        }
        return n % REJECT_EVERY == 0 ? AcknowledgeType.REJECT : AcknowledgeType.ACCEPT;
    }

    Void workOffQueue() {
        var consumer = new KafkaShareConsumer<>(
            properties("group.id", "queue", "share.acknowledgement.mode", "explicit"),
            new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of("work"));
        for (;;) {
            List<Integer> finished = new ArrayList<>();
            for (ConsumerRecord<String, String> record : consumer.poll(POLL)) {
                int n = Integer.parseInt(record.value());
                if (confirmed.get(n)) {
                    fail("it came again: " + record);
                }
                AcknowledgeType outcome = outcomeOf(record, n);
                consumer.acknowledge(record, outcome);
                if (outcome != AcknowledgeType.RELEASE) {
                    finished.add(n);
                }
            }
            Map<Integer, Boolean> stored = new HashMap<>();
            consumer.commitSync().forEach((partition, error) ->
                stored.put(partition.partition(), error.isEmpty()));
            synchronized (this) {
                for (int n : finished) {
                    delivered.set(n);
                    confirmed.set(n, stored.getOrDefault(n % PARTITIONS, false));
                }
            }
        }
    }

    void startStream(String stateDir) {
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream("work", Consumed.with(Serdes.String(), Serdes.String()))
            .groupByKey()
            .count(Materialized.as(Materialized.StoreType.IN_MEMORY))
            .toStream()
            .to("counts", Produced.with(Serdes.String(), Serdes.Long()));
        KafkaStreams streams = new KafkaStreams(builder.build(), properties(
            "application.id", "stream", "group.protocol", "streams",
            "processing.guarantee", "exactly_once_v2", "replication.factor", "2",
            "commit.interval.ms", "500", "statestore.cache.max.bytes", "0",
            "state.dir", stateDir));
        streams.setUncaughtExceptionHandler((Throwable e) -> {
            e.printStackTrace();
            fail("the stream died: " + e);
            return null;
        });
        streams.start();
    }

    Void readCounts() {
        var consumer = new KafkaConsumer<>(
            properties("group.id", "check", "auto.offset.reset", "earliest",
                       "isolation.level", "read_committed", "enable.auto.commit", "false"),
            new StringDeserializer(), new LongDeserializer());
        consumer.assign(List.of(new TopicPartition("counts", 0)));
        Map<String, Long> counts = new HashMap<>();
        for (;;) {
            for (ConsumerRecord<String, Long> record : consumer.poll(POLL)) {
                long next = counts.merge(record.key(), 1L, Long::sum);
                if (record.value() != next) {
                    fail(record.key() + " is counted " + record.value() + ", not " + next);
                }
                counted.incrementAndGet();
            }
        }
    }

    // Every partition must also have had a confirmed acknowledgement since `from`.
    synchronized boolean hasWorkedOff(int from) {
        long partitions = confirmed.stream().filter(n -> n >= from).map(n -> n % PARTITIONS)
            .distinct().count();
        return delivered.nextClearBit(0) >= from + MORE && partitions == PARTITIONS
            && counted.get() >= from + MORE;
    }

    void catchUp() throws InterruptedException {
        int from = written.get();
        long end = System.nanoTime() + DEADLINE.toNanos();
        while (!hasWorkedOff(from)) {
            if (System.nanoTime() > end) {
                fail("of " + written + " records the queue lacks number " + delivered.nextClearBit(0)
                     + ", and the stream has counted " + counted);
            }
            Thread.sleep(POLL.toMillis());
        }
        System.out.println("caught up with " + (from + MORE) + " records");
    }

    public static void main(String[] args) throws Exception {
        QueueAndStream work = new QueueAndStream(args[0]);
        inBackground(work::write);
        inBackground(work::workOffQueue);
        inBackground(work::readCounts);
        work.startStream(args[1]);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        while (input.readLine() != null) {
            work.catchUp();
        }
        Runtime.getRuntime().halt(0);
    }
}
