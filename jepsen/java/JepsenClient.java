import java.io.BufferedReader;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Phaser;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TopicExistsException;

/**
 * The workloads append, txn and eos with Apache Kafka's Java client, which has transaction protocol
 * 2 and KIP-848. Command line, history and exit status are those of jepsen/client, where the
 * reasons are. This class is what the threads share.
 */
public final class JepsenClient {
    static final int KEYS = 10;
    static final int OUTPUT = 1000; // eos copies from key k to key k + OUTPUT
    static final int PROBE_KEY = 2000;
    static final long NS_PER_S = 1_000_000_000L;
    private static final int EXIT_UNREAD = 2;
    private static final int PREPARE_DEADLINE_S = 60;

    final Options options;
    final Admin admin;
    final Phaser barrier;
    /** Completes when the cluster is whole again, with the end of the final time limit. */
    final CompletableFuture<Long> finalNs = new CompletableFuture<>();
    /** By key: the offset behind the last record that was acknowledged or polled. */
    final AtomicLongArray ends = new AtomicLongArray(OUTPUT + KEYS);
    final boolean hasProtocol2;
    final long endNs;
    private final AtomicLong written = new AtomicLong();
    private final OutputStream history;

    private JepsenClient(Options options) throws IOException, InterruptedException {
        this.options = options;
        history = new FileOutputStream(options.text("history"));
        admin = Admin.create(options.settings());
        barrier = new Phaser((int) options.number("concurrency"));
        hasProtocol2 = prepare();
        System.err.println("transaction protocol " + (hasProtocol2 ? 2 : 1));
        endNs = options.number("start-ns") + options.number("time-limit") * NS_PER_S;
    }

    static TopicPartition partition(int key) {
        return new TopicPartition("t" + key / 2, key % 2);
    }

    static int key(TopicPartition partition) {
        return 2 * Integer.parseInt(partition.topic().substring(1)) + partition.partition();
    }

    boolean copies() {
        return options.text("workload").equals("eos");
    }

    long nextValue() {
        return options.number("first-process")
            + written.getAndIncrement() * options.number("process-step");
    }

    void saw(int key, long offset) {
        ends.accumulateAndGet(key, offset + 1, Math::max);
    }

    synchronized void write(long process, String type, String f, String value) {
        long time = System.nanoTime() - options.number("start-ns");
        String line = "{:process " + process + " :type :" + type + " :f :" + f + " :value " + value
            + " :time " + time + "}\n";
        try {
            history.write(line.getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void create(int key) throws ExecutionException, InterruptedException {
        short replicas = (short) options.number("replication-factor", 3);
        NewTopic topic = new NewTopic(partition(key).topic(), 2, replicas);
        var settings = new HashMap<>(options.pairs("topic"));
        if (key / 2 % 2 == 0) {
            settings.putAll(options.pairs("even-topic"));
        }
        try {
            admin.createTopics(Set.of(topic.configs(settings))).all().get();
        } catch (ExecutionException e) {
            if (!(e.getCause() instanceof TopicExistsException)) {
                throw e;
            }
        }
    }

    /** Creates the topics; returns whether the cluster has transaction protocol 2. */
    private boolean prepare() throws InterruptedException {
        long deadline = System.nanoTime() + PREPARE_DEADLINE_S * NS_PER_S;
        while (true) {
            try {
                for (int key = 0; key < KEYS; key += 2) {
                    create(key);
                    if (copies()) {
                        create(key + OUTPUT);
                    }
                }
                create(PROBE_KEY);
                var level = admin.describeFeatures().featureMetadata().get().finalizedFeatures()
                    .get("transaction.version");
                return level != null && level.maxVersionLevel() >= 2;
            } catch (ExecutionException e) {
                if (System.nanoTime() > deadline) {
                    throw new IllegalStateException("the topics cannot be created", e);
                }
                Thread.sleep(100);
            }
        }
    }

    private static int check(Options options) {
        try {
            Session.check(options);
            return 0;
        } catch (KafkaException e) {
            System.err.println("jepsen-client: " + e.getMessage());
            return 1;
        }
    }

    public static void main(String[] arguments) throws IOException, InterruptedException {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        Options options = new Options(arguments);
        if (options.has("check-config")) {
            System.exit(check(options));
        }
        JepsenClient program = new JepsenClient(options);
        List<Worker> workers = new ArrayList<>();
        for (int i = 0; i < program.options.number("concurrency"); i++) {
            workers.add(new Worker(program, i));
            workers.get(i).start();
        }
        List<StandIn> standIns = new ArrayList<>();
        for (int key = 0; key < KEYS; key++) {
            standIns.add(new StandIn(program, workers, key));
            standIns.get(key).start();
        }
        if (!"final".equals(new BufferedReader(new InputStreamReader(System.in)).readLine())) {
            Runtime.getRuntime().halt(EXIT_UNREAD);
        }
        long finalNs = System.nanoTime() + program.options.number("final-time-limit") * NS_PER_S;
        for (StandIn standIn : standIns) {
            standIn.join(); // the last reads must include its records
        }
        program.finalNs.complete(finalNs);
        int status = 0;
        for (Worker worker : workers) {
            worker.join();
            status = worker.hasReadAll ? status : EXIT_UNREAD;
        }
        Runtime.getRuntime().halt(status);
    }
}
