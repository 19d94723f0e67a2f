package adapter;

import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import kafka.server.KafkaConfig;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.DescribeConfigsRequestData;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.DescribeConfigsRequest;
import org.apache.kafka.common.requests.DescribeConfigsResponse;
import org.apache.kafka.common.requests.IncrementalAlterConfigsRequest;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;

/** The adapter's own requests to one node. */
class Client {
    private static final int TIMEOUT_MS = 60_000;
    private final KafkaConfig config;
    private final Settings settings;

    Client(KafkaConfig config, Settings settings) {
        this.config = config;
        this.settings = settings;
    }

    boolean isUp() {
        try (Socket socket = new Socket("localhost", settings.controllerPort())) {
            return true;
        } catch (IOException refused) {
            return false;
        }
    }

    /** The page /metrics; empty if the node is down. */
    String metrics() {
        try (Socket socket = new Socket("127.0.0.1", settings.httpPort)) {
            socket.setSoTimeout(TIMEOUT_MS);
            socket.getOutputStream().write("GET /metrics HTTP/1.0\r\n\r\n".getBytes());
            return new String(socket.getInputStream().readAllBytes());
        } catch (IOException down) {
            return "";
        }
    }

    /** The first series whose name begins so. */
    static OptionalLong metric(String page, String name) {
        int start = page.indexOf("\n" + name);
        int end = page.indexOf('\n', start + 1);
        return start < 0 || end < 0 ? OptionalLong.empty() : OptionalLong.of(
            (long) Double.parseDouble(page.substring(page.lastIndexOf(' ', end), end)));
    }

    /** The values that the broker reports from sources whose names match, except secrets. */
    Map<String, String> describe(ConfigResource.Type type, String name, String sources)
        throws IOException {
        var data = new DescribeConfigsRequestData();
        data.resources().add(new DescribeConfigsRequestData.DescribeConfigsResource()
            .setResourceType(type.id()).setResourceName(name).setConfigurationKeys(null));
        var response = (DescribeConfigsResponse) toBroker(new DescribeConfigsRequest.Builder(data));
        Map<String, String> values = new HashMap<>();
        for (var entry : response.data().results().get(0).configs()) {
            var source = DescribeConfigsResponse.ConfigSource.forId(entry.configSource());
            if (entry.value() != null && source.name().matches(sources)) {
                values.put(entry.name(), entry.value());
            }
        }
        return values;
    }

    /** A null value deletes the setting. */
    void alterTopic(String topic, String name, String value) throws IOException {
        var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
        var change = new AlterConfigOp(new ConfigEntry(name, value),
            value == null ? AlterConfigOp.OpType.DELETE : AlterConfigOp.OpType.SET);
        toBroker(new IncrementalAlterConfigsRequest.Builder(
            List.of(resource), Map.of(resource, List.of(change)), false));
    }

    AbstractResponse toBroker(AbstractRequest.Builder<?> request) throws IOException {
        try (Socket socket = connect(config.interBrokerListenerName())) {
            return send(socket, request);
        }
    }

    AbstractResponse toController(AbstractRequest.Builder<?> request) throws IOException {
        try (Socket socket = connect(new ListenerName(config.controllerListenerNames().get(0)))) {
            return send(socket, request);
        }
    }

    /** Throws the first error of the response. */
    static AbstractResponse send(Socket socket, AbstractRequest.Builder<?> builder)
        throws IOException {
        AbstractRequest request = builder.build();
        var header = new RequestHeader(request.apiKey(), request.version(), "adapter", 1);
        var response = AbstractResponse.parseResponse(exchange(request.serializeWithHeader(header),
            socket.getOutputStream(), socket.getInputStream()), header);
        response.errorCounts().keySet().forEach(Errors::maybeThrow);
        return response;
    }

    /** Writes a frame and reads one. A frame starts with its size. */
    static ByteBuffer exchange(ByteBuffer frame, OutputStream out, InputStream in)
        throws IOException {
        int size = frame.remaining();
        out.write(ByteBuffer.allocate(Integer.BYTES + size).putInt(size).put(frame).array());
        out.flush();
        return ByteBuffer.wrap(in.readNBytes(new DataInputStream(in).readInt()));
    }

    private Socket connect(ListenerName listener) throws IOException {
        int port = settings.ports.get(listener.value());
        Socket socket = switch (config.effectiveListenerSecurityProtocolMap().get(listener)) {
            case PLAINTEXT -> new Socket("localhost", port);
            case SSL -> {
                var tls = new DefaultSslEngineFactory();
                tls.configure(config.valuesWithPrefixOverride(listener.configPrefix()));
                yield tls.sslContext().getSocketFactory().createSocket("localhost", port);
            }
            default -> throw Missing.internals("state behind a SASL listener");
        };
        socket.setSoTimeout(TIMEOUT_MS);
        return socket;
    }
}
