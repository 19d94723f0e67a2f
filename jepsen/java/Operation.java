import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;

/** Sends and polls, with or without a transaction, and what is known of their outcome. */
final class Operation {
    private static final long SLOW_END_NS = JepsenClient.NS_PER_S;

    /** [:send key value], or [:poll] if the key is negative. */
    static final class Step {
        final int key;
        final long value;
        Future<RecordMetadata> sent;
        Long offset; // once acknowledged; -1 if the broker did not say
        List<Session.Polled> polled;

        Step(int key, long value) {
            this.key = key;
            this.value = value;
        }

        static Step poll() {
            return new Step(-1, 0);
        }

        @Override
        public String toString() {
            if (key >= 0) {
                return "[:send " + key + " " + (offset == null ? value
                    : "[" + (offset < 0 ? "nil" : offset) + " " + value + "]") + "]";
            }
            if (polled == null) {
                return "[:poll]";
            }
            TreeMap<Integer, String> byKey = polled.stream().collect(Collectors.groupingBy(
                Session.Polled::key, TreeMap::new, Collectors.mapping(
                    one -> "[" + one.offset() + " " + one.value() + "]", Collectors.joining(" "))));
            return byKey.entrySet().stream().map(one -> one.getKey() + " [" + one.getValue() + "]")
                .collect(Collectors.joining(" ", "[:poll {", "}]"));
        }
    }

    final List<Step> steps;
    long pollMs = 20;
    boolean aborts; // on purpose
    boolean isReplaced; // another producer takes the transactional id before the commit

    String type = "ok";
    String error;
    boolean endsSession;
    boolean fenced;
    boolean fencedAndCommitted;

    private final JepsenClient program;
    private final Session session;

    Operation(JepsenClient program, Session session, List<Step> steps) {
        this.program = program;
        this.session = session;
        this.steps = new ArrayList<>(steps);
        session.beginOperation();
    }

    private boolean copies() {
        return program.copies() && session.transactionalId != null;
    }

    private long sends() {
        return steps.stream().filter(step -> step.key >= 0).count();
    }

    String name() {
        return sends() == steps.size() ? "send" : sends() == 0 && !copies() ? "poll" : "txn";
    }

    String value() {
        return steps.stream().map(Step::toString).collect(Collectors.joining(" ", "[", "]"));
    }

    private void end(String type, Object why) {
        this.type = type;
        error = String.valueOf(why).replaceAll("[\"\\\\\\p{Cntrl}]", " ");
        endsSession |= type.equals("info");
    }

    /** Waits for all sends that are in flight; throws the first error. */
    private void awaitSends() throws ExecutionException, InterruptedException {
        ExecutionException failure = null;
        for (Step step : steps) {
            try {
                step.offset = step.sent == null ? null : step.sent.get().offset();
            } catch (ExecutionException e) {
                failure = failure == null ? e : failure;
            }
        }
        if (failure != null) {
            throw failure;
        }
    }

    private void runSteps() throws ExecutionException, InterruptedException {
        for (int i = 0; i < steps.size(); i++) {
            Step step = steps.get(i);
            if (step.key >= 0) {
                step.sent = session.send(step.key, step.value);
            } else {
                step.polled = session.poll(pollMs);
                for (Session.Polled one : copies() ? step.polled : List.<Session.Polled>of()) {
                    steps.add(new Step(one.key() + JepsenClient.OUTPUT, one.value()));
                }
            }
            if (!program.options.has("burst")) {
                awaitSends();
            }
        }
        awaitSends();
    }

    private void runPlain() throws InterruptedException {
        try {
            runSteps();
        } catch (ExecutionException | KafkaException e) {
            end("info", e); // X-UNKNOWN
            return;
        }
        try {
            if (!session.consumer.subscription().isEmpty() && !session.nextOffsets.isEmpty()) {
                session.consumer.commitSync(session.nextOffsets);
            }
        } catch (KafkaException e) {
            end("ok", e);
        }
    }

    /** Whatever the old producer is told, nobody may read its records (G-TXN-FENCE). */
    private void commitAsZombie() {
        var successor = Session.newProducer(program.options, session.transactionalId);
        try {
            successor.initTransactions();
            fenced = true;
            session.producer.commitTransaction();
            fencedAndCommitted = true;
            end("fail", "fenced on purpose");
        } catch (KafkaException e) {
            end("fail", e);
        }
        successor.close(Duration.ZERO);
        endsSession = true;
    }

    private void endTransaction() {
        boolean commits = type.equals("ok");
        long began = System.nanoTime();
        try {
            if (commits) {
                session.producer.commitTransaction();
            } else {
                session.producer.abortTransaction();
                session.firstOffsets.forEach(session.consumer::seek);
            }
        } catch (KafkaException | IllegalStateException e) {
            end(commits ? "info" : "fail", e); // X-UNKNOWN
            endsSession = true;
        }
        // A second EndTxn may be on its way, with which Apache Kafka ends the next transaction.
        endsSession |= program.options.has("patient") && !program.hasProtocol2
            && System.nanoTime() - began > SLOW_END_NS;
    }

    private void runTransaction() throws InterruptedException {
        try {
            session.initTransactions();
            session.producer.beginTransaction();
            runSteps();
            if (!session.nextOffsets.isEmpty()) {
                session.producer.sendOffsetsToTransaction(session.nextOffsets,
                    session.consumer.groupMetadata());
            }
            if (aborts) {
                end("fail", "given up on purpose");
            }
        } catch (ExecutionException | KafkaException | IllegalStateException e) {
            end("fail", e);
        }
        if (isReplaced && type.equals("ok") && sends() > 0) {
            commitAsZombie();
        } else {
            endTransaction();
        }
    }

    /** Runs it as that process, between its two lines of the history. */
    void perform(long process) throws InterruptedException {
        String name = name();
        program.write(process, "invoke", name, value());
        run();
        String more = session.rebalances.isEmpty() ? ""
            : " :rebalance-log [" + String.join(" ", session.rebalances) + "]";
        session.rebalances.clear();
        more += error == null ? "" : " :error \"" + error + "\"";
        more += program.hasProtocol2 && type.equals("fail") ? " :protocol-2? true" : "";
        program.write(process, type, name, value() + more + session.damage);
    }

    private void run() throws InterruptedException {
        if (session.transactionalId == null) {
            runPlain();
        } else {
            runTransaction();
        }
        for (Step step : steps) {
            if (step.offset != null && (type.equals("ok") || session.transactionalId == null)) {
                program.saw(step.key, step.offset);
            }
            if (step.polled != null) {
                step.polled.forEach(one -> program.saw(one.key(), one.offset()));
            }
        }
    }
}
