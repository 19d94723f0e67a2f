package adapter;

import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import kafka.server.BrokerServer;
import kafka.server.ControllerServer;
import kafka.server.KafkaConfig;
import kafka.server.SharedServer;
import org.apache.kafka.metadata.properties.PropertiesUtils;

/**
 * One craft process in place of a BrokerServer, a ControllerServer or both. Kafka's harness has
 * formatted its directories.
 */
public class Node {
    private static final Map<SharedServer, Node> ALL = new ConcurrentHashMap<>();
    private static final long WAIT_S = 60;
    private static final long POLL_MS = 20;
    private static final int SIGNALED = 128;
    private static final int FIRST_PORT = 10_000;
    private static final int PORTS = 20_000;
    private static int portsTaken;

    final KafkaConfig config;
    final Settings settings;
    final Client client;
    final MetadataView metadata;
    private final Internals internals;
    private final SharedServer shared;
    private final Path log;
    private Gateway gateway;
    private volatile Process process;
    private volatile String roles = "";

    private Node(SharedServer shared) {
        config = shared.brokerConfig();
        this.shared = shared;
        log = Worker.current.logs.resolve(config.nodeId() + "-" + shared.clusterId() + ".log");
        settings = new Settings(shared);
        client = new Client(config, settings);
        metadata = new MetadataView(config, client);
        internals = new Internals(this);
    }

    public static Node of(SharedServer shared) {
        return ALL.computeIfAbsent(shared, Node::new);
    }

    /** Handles a method of the server that returns `type`. */
    public Object call(Object server, String method, Class<?> type, Object[] args)
        throws Exception {
        switch (method) {
            case "startup" -> {
                become(String.join(",", config.getList("process.roles")));
                if (server instanceof ControllerServer controller) {
                    controller.socketServerFirstBoundPortFuture()
                        .complete(settings.controllerPort());
                }
            }
            // A combined node whose broker stops comes back as a controller.
            case "shutdown" ->
                become(server instanceof BrokerServer && runs("controller") ? "controller" : "");
            case "awaitShutdown" -> { }
            default -> {
                return internals.get(method, type, args);
            }
        }
        return null;
    }

    public static void updateConfig(SharedServer shared) throws Exception {
        Node node = ALL.get(shared);
        if (node != null && node.runs("broker")) {
            node.internals.updateConfig();
        }
    }

    /** Of a metric, over the running nodes that have it. */
    public static long sum(String metric) {
        return ALL.values().stream()
            .flatMapToLong(node -> Client.metric(node.client.metrics(), metric).stream())
            .reduce(Long::sum).orElseThrow();
    }

    public static void kill(String clusterId) throws Exception {
        for (Node node : ALL.values()) {
            if (node.shared.clusterId().equals(clusterId)) {
                node.stop(false);
            }
        }
    }

    static void killAll() throws Exception {
        for (Node node : ALL.values()) {
            node.stop(false);
        }
        ALL.clear();
    }

    /** The JVM has its own network. An ephemeral port could be taken before craft binds it. */
    public static synchronized int freePort() {
        return FIRST_PORT + portsTaken++ % PORTS;
    }

    /** One at a time: until its exec, a child holds the port that another node is about to bind. */
    static synchronized Process spawn(ProcessBuilder builder) throws IOException {
        return builder.start();
    }

    static void waitFor(String what, Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(WAIT_S);
        while (!condition.call()) {
            if (System.nanoTime() > deadline) {
                throw new TimeoutException("the adapter waited in vain for " + what);
            }
            Thread.sleep(POLL_MS);
        }
    }

    boolean runs(String role) {
        Process running = process;
        return running != null && running.isAlive() && roles.contains(role);
    }

    private synchronized void become(String wanted) throws Exception {
        if (!wanted.equals(roles) || wanted.isEmpty()) {
            stop(!roles.isEmpty());
            if (!wanted.isEmpty()) {
                start(wanted);
            }
        }
    }

    private void start(String wanted) throws Exception {
        Worker.current.hasStartedNode = true;
        Encoding.convertBootstrap(metadata.dir);
        if (!config.getList("process.roles").contains("broker")) {
            storeDirectoryId();
        }
        Properties properties = settings.forRoles(wanted);
        gateway = Gateway.maybeOpen(properties, settings.ports);
        Path file = Path.of(log + ".properties");
        try (var writer = Files.newOutputStream(file)) {
            properties.store(writer, null);
        }
        boolean isBroker = wanted.contains("broker");
        Path program = Worker.BIN.resolve(isBroker ? "craft-broker" : "craft-controller");
        var builder = new ProcessBuilder(program.toString(), "--config", file.toString())
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()));
        builder.environment().put("KAFKA_OPTS", Settings.systemProperties());
        long logStart = log.toFile().length();
        process = spawn(builder);
        waitFor("node " + config.nodeId() + " to start", () -> !process.isAlive()
            || (isBroker ? logFrom(logStart).contains("lifecycle: unfenced") : client.isUp()));
        if (!process.isAlive()) {
            String why = "craft does not start: " + logFrom(logStart).lines()
                .filter(line -> !line.matches("\\S+ (INFO|WARN) .*")).toList();
            if (why.contains("no Java") || why.contains("authorizer.class.name")) {
                throw new Missing(why);
            }
            throw new IllegalStateException(why);
        }
        roles = wanted;
    }

    /** The harness gives a controller its directory id in memory, and formats with another. */
    private void storeDirectoryId() throws IOException {
        String dir = config.metadataLogDir();
        Properties stored = PropertiesUtils.readPropertiesFile(dir + "/meta.properties");
        shared.metaPropsEnsemble().logDirProps().get(dir).directoryId()
            .ifPresent(id -> stored.put("directory.id", id.toString()));
        PropertiesUtils.writePropertiesFile(stored, dir + "/meta.properties", false);
    }

    private synchronized void stop(boolean gracefully) throws Exception {
        roles = "";
        if (process != null) {
            if (gracefully) {
                process.destroy();
                if (!process.waitFor(WAIT_S, TimeUnit.SECONDS)) {
                    Worker.current.crashed("the node does not stop: " + log);
                }
            }
            if (!process.isAlive() && process.exitValue() > SIGNALED) {
                Worker.current.crashed("exit status " + process.exitValue() + ": " + log);
            }
            process.destroyForcibly().waitFor();
            process = null;
        }
        if (gateway != null) {
            gateway.close();
        }
    }

    private String logFrom(long position) throws IOException {
        try (InputStream in = new FileInputStream(log.toFile())) {
            in.skipNBytes(position);
            return new String(in.readAllBytes());
        }
    }
}
