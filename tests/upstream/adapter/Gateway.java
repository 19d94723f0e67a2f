package adapter;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.apache.kafka.common.message.SaslAuthenticateRequestData;
import org.apache.kafka.common.message.SaslHandshakeRequestData;
import org.apache.kafka.common.requests.SaslAuthenticateRequest;
import org.apache.kafka.common.requests.SaslHandshakeRequest;
import org.apache.kafka.common.security.plain.PlainLoginModule;

/**
 * Some tests of ACLs have a Java plug-in that calls everybody on the plaintext listener CLIENT
 * "User:client", and all others a super user. Here CLIENT becomes a SASL listener behind a relay
 * that authenticates under that name, and then copies bytes.
 */
class Gateway {
    private static final Pattern BUILDERS = Pattern.compile(
        "kafka\\.api\\.(AbstractAuthorizerIntegration|PlaintextEndToEndAuthorization)Test\\$.*");
    private static final ExecutorService THREADS = new ThreadPoolExecutor(
        0, Integer.MAX_VALUE, 0, TimeUnit.SECONDS, new SynchronousQueue<>());

    private final ServerSocket front;
    private final int backPort = Node.freePort();

    private Gateway(int port) throws IOException {
        front = new ServerSocket(port, 0, InetAddress.getLoopbackAddress());
        THREADS.submit(this::accept);
    }

    /** Replaces such a plug-in in the settings. Returns null if the node needs no relay. */
    static Gateway maybeOpen(Properties settings, Map<String, Integer> ports) throws IOException {
        if (!settings.values().removeIf(value -> BUILDERS.matcher((String) value).matches())) {
            return null;
        }
        settings.put("super.users", "User:ANONYMOUS");
        if (!ports.containsKey("CLIENT")) {
            return null;
        }
        int port = ports.get("CLIENT");
        Gateway gateway = new Gateway(port);
        String listeners = settings.getProperty("listeners");
        settings.put("advertised.listeners", listeners);
        settings.put("listeners", listeners.replace(":" + port, ":" + gateway.backPort));
        settings.compute("listener.security.protocol.map",
            (name, map) -> map.toString().replace("CLIENT:PLAINTEXT", "CLIENT:SASL_PLAINTEXT"));
        settings.put("sasl.enabled.mechanisms", "PLAIN");
        settings.put("listener.name.client.plain.sasl.jaas.config",
            PlainLoginModule.class.getName() + " required user_client=\"test\";");
        settings.remove("connections.max.reauth.ms"); // it does not apply to plaintext listeners
        return gateway;
    }

    void close() throws IOException {
        front.close();
    }

    /** Like the relays, it ends with the exception of a closed socket. */
    private Void accept() throws IOException {
        while (true) {
            Socket client = front.accept();
            THREADS.submit(() -> relay(client));
        }
    }

    private long relay(Socket client) throws IOException {
        try (client; Socket node = new Socket("localhost", backPort)) {
            Client.send(node, new SaslHandshakeRequest.Builder(
                new SaslHandshakeRequestData().setMechanism("PLAIN")));
            Client.send(node, new SaslAuthenticateRequest.Builder(
                new SaslAuthenticateRequestData().setAuthBytes("\0client\0test".getBytes())));
            THREADS.submit(() -> copy(client, node));
            return copy(node, client);
        }
    }

    private static long copy(Socket from, Socket to) throws IOException {
        try (to) {
            to.setTcpNoDelay(true);
            return from.getInputStream().transferTo(to.getOutputStream());
        }
    }
}
