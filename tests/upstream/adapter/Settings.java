package adapter;

import java.io.File;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kafka.server.KafkaConfig;
import kafka.server.SharedServer;
import org.apache.kafka.common.config.types.Password;

/** The settings of a node: those that the test chose, with real ports and a few of craft's own. */
class Settings {
    private static final Pattern LISTENER = Pattern.compile("(\\w+)://([^,]*):(\\d+)");
    private static final Map<String, String> OWN = Map.of(
        // The data is in memory.
        "craft.disk.reserve.bytes", "0",
        "craft.journal.bytes", "4194304",
        // Some harnesses set these for all their tests, though few tests use them.
        "craft.ignored.settings",
        "group.streams.topology.description.plugin.class,transaction.two.phase.commit.enable");

    final Map<String, Object> chosen;
    final Map<String, Integer> ports = new ConcurrentHashMap<>();
    final int httpPort = Node.freePort();
    private final SharedServer shared;
    private final KafkaConfig config;

    Settings(SharedServer shared) {
        this.shared = shared;
        config = shared.brokerConfig();
        chosen = config.originals();
    }

    int controllerPort() {
        return ports.get(config.controllerListenerNames().get(0));
    }

    Properties forRoles(String roles) throws IOException {
        Properties all = new Properties();
        chosen.forEach((name, value) -> all.compute(name, (n, old) -> text(value)));
        all.putAll(OWN);
        all.put("process.roles", roles);
        all.put("craft.http.listener", "127.0.0.1:" + httpPort);
        for (String name : List.of("listeners", "advertised.listeners")) {
            if (all.containsKey(name)) {
                all.put(name, withPorts(all.getProperty(name), roles.contains("broker")));
            }
        }
        if (all.getProperty("controller.quorum.voters", "").endsWith(":0")) {
            all.put("controller.quorum.voters", onlyVoter());
        }
        if (!roles.contains("broker")) {
            all.putIfAbsent("log.dirs", config.metadataLogDir());
        }
        if (config.getBoolean("remote.log.storage.system.enable")) {
            Path store = Path.of("store-" + shared.clusterId()).toAbsolutePath();
            all.put("craft.remote.directory", Files.createDirectories(store).toString());
        }
        Identities.replacePlugIns(all);
        return all;
    }

    /** For KAFKA_OPTS: the files that a server in this JVM would find through its properties. */
    static String systemProperties() {
        return Stream.of("java.security.auth.login.config", "java.security.krb5.conf")
            .filter(name -> new File(System.getProperty(name, "")).isFile())
            .map(name -> "-D" + name + "=" + System.getProperty(name))
            .collect(Collectors.joining(" "));
    }

    private String withPorts(String listeners, boolean isBroker) throws IOException {
        List<String> all = new ArrayList<>();
        for (var listener : LISTENER.matcher(listeners).results().toList()) {
            String name = listener.group(1).toUpperCase(Locale.ROOT);
            int port = Integer.parseInt(listener.group(3));
            if (!ports.containsKey(name)) {
                // The harness may hold a port for this listener, which it must release.
                var address = new InetSocketAddress("localhost", port);
                try (var held = shared.socketFactory().openServerSocket(name, address, 1, -1)) {
                    port = held.socket().getLocalPort();
                    ports.put(name, port);
                }
            }
            if (isBroker || config.controllerListenerNames().contains(name)) {
                port = port == 0 ? ports.get(name) : port;
                all.add(name + "://" + listener.group(2) + ":" + port);
            }
        }
        return String.join(",", all);
    }

    /** The Scala harness learns its controller's port when that has started. */
    private String onlyVoter() {
        return shared.controllerQuorumVotersFuture().getNow(Map.of()).entrySet().stream()
            .map(voter -> voter.getKey() + "@localhost:" + voter.getValue().getPort())
            .findFirst().orElseGet(() -> config.nodeId() + "@localhost:" + controllerPort());
    }

    private static String text(Object value) {
        if (value instanceof Password password) {
            return password.value();
        }
        if (value instanceof Class<?> type) {
            return type.getName();
        }
        if (value instanceof Collection<?> list) {
            return list.stream().map(Settings::text).collect(Collectors.joining(","));
        }
        return Objects.toString(value, null);
    }
}
