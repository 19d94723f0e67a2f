import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;

/** A process of the history: it draws one operation after the other, then does the last phase. */
final class Worker extends Thread {
    private static final int KEYS = JepsenClient.KEYS;
    private static final long NS_PER_S = JepsenClient.NS_PER_S;
    private static final int STEPS_MAX = 4;
    private static final int ASSIGN_ONE_IN = 64;
    private static final int ZOMBIE_ONE_IN = 100;
    private static final int SUBSCRIBE_MAX_S = 120;
    private static final int CRASH_MAX_S = 60;
    private static final int START_S = 1; // the cluster creates its internal topics
    private static final int REREAD_MAX = 2000;
    private static final int LAST_READERS = 2;

    boolean hasReadAll = true;
    /** When its operation, or the opening of its clients, began; null: it is doing neither. */
    volatile Long busySinceNs = System.nanoTime() + START_S * NS_PER_S;

    private final JepsenClient program;
    private final Options options;
    private final int index;
    private final long thread; // among those of all programs
    private final SplittableRandom random;
    private final Set<String> transactionalIds = new LinkedHashSet<>();
    private boolean transactions;
    private long number;
    private Session session;
    private long subscribedUntilNs;

    Worker(JepsenClient program, int index) {
        this.program = program;
        this.index = index;
        options = program.options;
        thread = number = options.number("first-process") + index;
        random = new SplittableRandom(options.number("seed") * 1000 + thread);
        transactions = !options.text("workload").equals("append");
    }

    private void open() {
        String id = transactions ? "jepsen-" + (options.has("zombies") ? thread : number) : null;
        session = new Session(program, thread, id);
        subscribedUntilNs = 0;
        if (id != null) {
            transactionalIds.add(id);
            try {
                session.initTransactions();
            } catch (KafkaException e) {
                System.err.println(id + ": " + e); // its first operation fails, and replaces it
            }
        }
    }

    private void crash() {
        program.write(number, "invoke", "crash", "nil");
        program.write(number, "info", "crash", "nil");
        session.crash();
        number += options.number("process-step");
        open();
    }

    private void probe(String what, String name, boolean passed) {
        String value = "[:" + what + " \"" + name + "\"]";
        program.write(number, "invoke", "probe", value);
        program.write(number, passed ? "ok" : "fail", "probe", value);
    }

    private boolean perform(Operation operation) throws InterruptedException {
        operation.perform(number);
        if (operation.fenced) {
            probe("fenced", session.transactionalId, !operation.fencedAndCommitted);
        }
        if (operation.endsSession || !session.damage.isEmpty()) {
            session.crash();
            number += options.number("process-step");
            open();
        }
        return operation.type.equals("ok");
    }

    private Operation operation(List<Operation.Step> steps) {
        return new Operation(program, session, steps);
    }

    private void choose(String f, List<Integer> keys, String more, Runnable action) {
        String value =
            keys.stream().map(String::valueOf).collect(Collectors.joining(" ", "[", "]")) + more;
        program.write(number, "invoke", f, value);
        action.run();
        program.write(number, "ok", f, value);
    }

    private static List<TopicPartition> partitions(List<Integer> keys) {
        return keys.stream().map(JepsenClient::partition).toList();
    }

    private void subscribe(List<Integer> keys) {
        choose("subscribe", keys, "", () -> session.consumer.subscribe(
            partitions(keys).stream().map(TopicPartition::topic).distinct().toList(), session));
    }

    /** Keys that it has already go on where they are. */
    private void assign(List<Integer> keys, boolean last) {
        choose("assign", keys, last ? " :seek-to-beginning? true" : "", () -> {
            Set<TopicPartition> kept = Set.copyOf(session.consumer.assignment());
            session.consumer.assign(partitions(keys));
            for (int key : keys) {
                long end = program.ends.get(key);
                if (!kept.contains(JepsenClient.partition(key))) {
                    session.consumer.seek(JepsenClient.partition(key),
                        last ? 0 : Math.max(0, end - REREAD_MAX));
                }
            }
        });
    }

    private void maybeChooseKeys() {
        List<Integer> keys = random.ints(STEPS_MAX, 0, KEYS).distinct().boxed().toList();
        if (program.copies()) {
            if (session.consumer.subscription().isEmpty()) {
                subscribe(IntStream.range(0, KEYS).boxed().toList());
            }
        } else if (options.has("subscribe")) {
            if (System.nanoTime() > subscribedUntilNs) {
                subscribedUntilNs = System.nanoTime() + random.nextLong(SUBSCRIBE_MAX_S * NS_PER_S);
                subscribe(keys);
            }
        } else if (session.consumer.assignment().isEmpty() || random.nextInt(ASSIGN_ONE_IN) == 0) {
            assign(keys, false);
        }
    }

    private Operation.Step send(int key) {
        return new Operation.Step(key, program.nextValue());
    }

    /** An operation of eos either sends, or polls once and copies. */
    private Operation draw() {
        List<Operation.Step> steps = new ArrayList<>();
        boolean mixes = transactions && !program.copies();
        for (int i = mixes ? random.nextInt(STEPS_MAX) : 0; i >= 0; i--) {
            steps.add(random.nextBoolean() ? send(random.nextInt(KEYS)) : Operation.Step.poll());
        }
        long length = 1 + random.nextLong(options.number("burst", 1));
        while (steps.get(steps.size() - 1).key >= 0 && steps.size() < length) {
            steps.add(send(random.nextInt(KEYS)));
        }
        Operation operation = operation(steps);
        operation.aborts = random.nextLong(options.number("abort-one-in", 10)) == 0;
        operation.isReplaced = options.has("zombies") && random.nextInt(ZOMBIE_ONE_IN) == 0;
        return operation;
    }

    private void work() throws InterruptedException {
        long rate = options.number("rate");
        long intervalMs = rate == 0 ? 0 : 1000 * options.number("concurrency") / rate;
        long crashNs = System.nanoTime() + random.nextLong(CRASH_MAX_S * NS_PER_S);
        while (System.nanoTime() < program.endNs) {
            busySinceNs = System.nanoTime();
            if (options.has("crash-clients") && System.nanoTime() > crashNs) {
                crashNs = System.nanoTime() + random.nextLong(CRASH_MAX_S * NS_PER_S);
                crash();
            }
            maybeChooseKeys();
            perform(draw());
            busySinceNs = null;
            sleep(random.nextLong(2 * intervalMs + 1));
        }
    }

    /** False if it has not succeeded by the final time limit. */
    private boolean persist(Callable<Boolean> attempt) throws InterruptedException {
        do {
            try {
                if (attempt.call()) {
                    return true;
                }
            } catch (Exception e) {
                System.err.println("in the last phase: " + e);
            }
            sleep(20);
        } while (System.nanoTime() < program.finalNs.join());
        return false;
    }

    /** Copies once; true if the group has copied all that this program knows. */
    private boolean drain() throws Exception {
        maybeChooseKeys();
        perform(operation(List.of(Operation.Step.poll())));
        var offsets = program.admin.listConsumerGroupOffsets(Session.GROUP)
            .partitionsToOffsetAndMetadata().get();
        return IntStream.range(0, KEYS).allMatch(key -> {
            OffsetAndMetadata committed = offsets.get(JepsenClient.partition(key));
            return (committed == null ? 0 : committed.offset()) >= program.ends.get(key);
        });
    }

    /** Polls once; true if it has come to the end of all that this program knows. */
    private boolean readOn() throws InterruptedException {
        List<Integer> keys = IntStream.range(0, program.ends.length())
            .filter(key -> program.ends.get(key) > 0).boxed().toList();
        if (session.consumer.assignment().isEmpty()) {
            assign(keys, true);
        }
        Operation operation = operation(List.of(Operation.Step.poll()));
        operation.pollMs = 1000;
        return perform(operation) && keys.stream().allMatch(
            key -> session.consumer.position(JepsenClient.partition(key)) >= program.ends.get(key));
    }

    /** Each partition remembers the id's epoch, so each must accept it. Nobody reads these. */
    private boolean commitAs(String id) throws Exception {
        var producer = Session.newProducer(options, id);
        try {
            producer.initTransactions();
            producer.beginTransaction();
            for (TopicPartition to : partitions(IntStream.range(0, KEYS).boxed().toList())) {
                producer.send(
                    new ProducerRecord<>(to.topic(), to.partition(), null, new byte[1])).get();
            }
            producer.abortTransaction();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(
                JepsenClient.partition(JepsenClient.PROBE_KEY).topic(), new byte[1]));
            producer.commitTransaction();
            return true;
        } finally {
            producer.close(Duration.ZERO);
        }
    }

    private boolean commitOffset() throws Exception {
        program.admin.alterConsumerGroupOffsets(Session.GROUP, Map.of(
            JepsenClient.partition(JepsenClient.PROBE_KEY), new OffsetAndMetadata(0))).all().get();
        return true;
    }

    /** Its offset replaces the known end of the log, which a power cut may have shortened. */
    private boolean writeLast(int key) throws InterruptedException {
        long end = program.ends.getAndSet(key, 0);
        Operation.Step step = send(key);
        boolean written = perform(operation(List.of(step)));
        if (!written || step.offset < 0) {
            program.saw(key, end - 1);
        }
        return written;
    }

    private void finish() throws InterruptedException {
        program.finalNs.join();
        for (int i = index; i < KEYS; i += options.number("concurrency")) {
            int key = i;
            boolean written = persist(() -> writeLast(key));
            probe("partition", JepsenClient.partition(key).toString(), written);
        }
        program.barrier.arriveAndAwaitAdvance();
        if (program.copies()) {
            persist(this::drain);
            program.barrier.arriveAndAwaitAdvance();
        }
        transactions = false;
        crash();
        hasReadAll = index >= LAST_READERS || persist(this::readOn);
        program.barrier.arriveAndAwaitAdvance();
        for (String id : transactionalIds) {
            probe("transactional-id", id, persist(() -> commitAs(id)));
        }
        if (index == 0) {
            probe("group", Session.GROUP, persist(this::commitOffset));
        }
    }

    @Override
    public void run() {
        try {
            open();
            work();
            finish();
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }
}
