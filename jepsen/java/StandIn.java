import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Semaphore;

/** Keeps sending to one key while workers are held up: see jepsen/client/stand_in.h. */
final class StandIn extends Thread {
    private static final long FIRST_NUMBER = 2_000_000;
    private static final int TICK_MS = 100;
    private static final long HELD_UP_NS = 1_200_000_000L;
    private static final long IDLE_MAX_NS = 5 * JepsenClient.NS_PER_S;
    private static final Semaphore FIRST_PRODUCERS = new Semaphore(2);
    private static final Semaphore REPLACEMENTS = new Semaphore(2);

    private final JepsenClient program;
    private final Options options;
    private final List<Worker> workers;
    private final int key;
    private final SplittableRandom random;
    private long number;
    private Session session; // null while it has none
    private boolean hasFailed;

    StandIn(JepsenClient program, List<Worker> workers, int key) {
        this.program = program;
        this.workers = workers;
        this.key = key;
        options = program.options;
        number = FIRST_NUMBER + options.number("first-process") * JepsenClient.KEYS + key;
        random = new SplittableRandom(options.number("seed") * 1000 + number);
    }

    /** Draws whether to send in this tick. Every second operation of a worker is a send. */
    private boolean isDue() {
        long heldUp = workers.stream().map(worker -> worker.busySinceNs)
            .filter(since -> since != null && System.nanoTime() - since >= HELD_UP_NS).count();
        long rate = options.number("rate");
        long range = 2L * workers.size() * JepsenClient.KEYS * (1000 / TICK_MS);
        return heldUp > 0 && (rate == 0 || random.nextLong(range) < heldUp * rate);
    }

    private void retire() {
        if (session != null) {
            session.crash();
            session = null;
            number += options.number("process-step") * JepsenClient.KEYS;
        }
    }

    private void sendOne() throws InterruptedException {
        if (session == null) {
            boolean transactions = !options.text("workload").equals("append");
            session = new Session(program, number, transactions ? "jepsen-" + number : null);
        }
        var step = new Operation.Step(key, program.nextValue());
        var operation = new Operation(program, session, List.of(step));
        operation.perform(number);
        hasFailed = operation.endsSession;
        if (hasFailed) {
            retire();
        }
    }

    @Override
    public void run() {
        try {
            for (long usedNs = 0; System.nanoTime() < program.endNs; sleep(TICK_MS)) {
                if (System.nanoTime() - usedNs > IDLE_MAX_NS) {
                    retire();
                }
                Semaphore slots = hasFailed ? REPLACEMENTS : FIRST_PRODUCERS;
                int needed = session == null ? 1 : 0;
                if (isDue() && slots.tryAcquire(needed)) {
                    usedNs = System.nanoTime();
                    sendOne();
                    slots.release(needed);
                }
            }
            retire();
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }
}
