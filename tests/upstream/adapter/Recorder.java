package adapter;

import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;

/** Collects the results of one test method, one for each set of its parameters. */
class Recorder implements TestExecutionListener {
    /** As in verdict.py. */
    record Result(String test, String status, String why) { }

    /** These start a cluster, but then examine only their own JVM. */
    private static final Set<String> ONLY_JVM = Set.of(
        "kafka.metrics.MetricsTest#testUpdateJMXFilter",
        "kafka.metrics.MetricsTest#testWindowsStyleTagNames");

    final String method;
    final Path logs;
    final PrintStream output;
    volatile boolean hasStartedNode = !Worker.IS_CRAFT;
    /** What the test needed and craft lacks. It fails even if it has caught the error. */
    volatile String missing;
    private final List<Result> results = new CopyOnWriteArrayList<>();

    Recorder(String method, Path logs) throws IOException {
        this.method = method;
        this.logs = logs;
        output = new PrintStream(logs.resolve("output").toFile());
    }

    List<Result> results() {
        return results.isEmpty() ? List.of(new Result(method, "skipped", "disabled")) : results;
    }

    void crashed(String why) {
        results.add(new Result(method, "crashed", why));
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        Throwable thrown = result.getThrowable().orElse(null);
        if (!test.isTest() && thrown == null) {
            return;
        }
        String last = test.getUniqueIdObject().getLastSegment().getValue();
        String name = method + (last.startsWith("#") ? last : "");
        if (thrown != null) {
            output.println(name + ": " + test.getDisplayName());
            thrown.printStackTrace(output);
        }
        if (missing != null || result.getStatus() == TestExecutionResult.Status.FAILED) {
            results.add(new Result(name, "failed", missing != null ? missing : summary(thrown)));
        } else {
            boolean counts = thrown == null && hasStartedNode && !ONLY_JVM.contains(method);
            results.add(new Result(name, counts ? "passed" : "skipped", ""));
        }
        missing = null;
    }

    private static String summary(Throwable thrown) {
        Throwable root = thrown;
        while (root.getCause() != null) {
            root = root.getCause();
        }
        String place = Stream.of(thrown.getStackTrace())
            .filter(frame -> frame.getClassName().endsWith("Test")).findFirst()
            .map(frame -> frame.getFileName() + ":" + frame.getLineNumber() + " ").orElse("");
        String cause = thrown.toString().contains(root.toString()) ? "" : ", caused by " + root;
        return String.format("%s%.2000s%.500s", place, thrown, cause).replaceAll("\\s+", " ");
    }
}
