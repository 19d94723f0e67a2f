import java.io.IOException;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.Set;

/** The part of jepsen-client's command line that the Java client has. Anything else is refused. */
final class Options {
    private static final Set<String> FLAGS =
        Set.of("subscribe", "no-idempotent", "crash-clients", "zombies", "static-members",
            "check-config", "patient");
    private static final Set<String> VALUES = Set.of("bootstrap", "workload", "history",
        "command-config", "concurrency", "first-process", "process-step", "rate", "seed",
        "time-limit", "final-time-limit", "start-ns", "burst", "record-bytes", "abort-one-in",
        "replication-factor");

    private final Map<String, String> given = new HashMap<>();
    private final Map<String, Map<String, String>> pairs =
        Map.of("producer", new HashMap<>(), "consumer", new HashMap<>(), "topic", new HashMap<>(),
            "even-topic", new HashMap<>());
    private final Properties common = new Properties();

    Options(String[] arguments) throws IOException {
        for (int i = 0; i < arguments.length; i++) {
            String name = arguments[i].substring(2);
            if (FLAGS.contains(name)) {
                given.put(name, "");
            } else if (VALUES.contains(name)) {
                given.put(name, arguments[++i]);
            } else if (pairs.containsKey(name)) {
                String[] pair = arguments[++i].split("=", 2);
                pairs.get(name).put(pair[0], pair[1]);
            } else {
                throw new IllegalArgumentException(arguments[i] + ": not in the Java client");
            }
        }
        common.put("bootstrap.servers", text("bootstrap"));
        common.put("request.timeout.ms", "3000");
        common.put("socket.connection.setup.timeout.ms", "1000");
        common.put("socket.connection.setup.timeout.max.ms", "3000");
        common.put("enable.metrics.push", "false");
        common.put("metric.reporters", "");
        if (has("command-config")) {
            try (Reader file = Files.newBufferedReader(Path.of(text("command-config")))) {
                common.load(file);
            }
        }
    }

    boolean has(String name) {
        return given.containsKey(name);
    }

    String text(String name) {
        return given.get(name);
    }

    long number(String name) {
        return Long.parseLong(text(name));
    }

    long number(String name, long otherwise) {
        return has(name) ? number(name) : otherwise;
    }

    /** The arguments of --producer, --consumer, --topic or --even-topic. */
    Map<String, String> pairs(String kind) {
        return pairs.get(kind);
    }

    /** The settings of all clients, and then these: name, value, name, value. */
    Properties settings(String... more) {
        Properties all = new Properties();
        all.putAll(common);
        for (int i = 0; i < more.length; i += 2) {
            all.put(more[i], more[i + 1]);
        }
        return all;
    }
}
