// The Java client on a secured cluster: with each way to authenticate, it writes a record and reads it
// in a group. The ways are files of properties, named on the command line. Java 8 and Kafka 2.1 compile it.
import java.io.FileReader;
import java.io.IOException;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.UnsupportedCallbackException;
import javax.security.auth.login.AppConfigurationEntry;

import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.*;
import org.apache.kafka.common.serialization.*;

public class Secured {
    private static final String TOKEN_FILE = "org.apache.kafka.sasl.oauthbearer.allowed.files";

    public static void main(String[] files) throws Exception {
        // With all ways at once, the handshakes of a cold JVM time out on a busy machine.
        ExecutorService pool = Executors.newFixedThreadPool(6);
        for (String file : files) {
            Properties p = new Properties();
            try (FileReader in = new FileReader(file)) {
                p.load(in);
            }
            String name = p.getProperty("client.id");
            pool.execute(() -> {
                try {
                    go(p, name, (String) p.remove("topic"), Long.parseLong((String) p.remove("pause.ms")));
                    System.out.println("written and read: " + name);
                } catch (Exception failure) {
                    throw new RuntimeException(name, failure);
                }
            });
        }
        pool.shutdown();
    }

    private static void go(Properties p, String name, String topic, long pauseMs) throws Exception {
        String urls = p.getProperty("sasl.oauthbearer.token.endpoint.url");
        if (urls != null) {
            System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", urls);
            System.setProperty(TOKEN_FILE, urls.replace("file://", ""));
        }
        try (Producer<String, String> producer =
                new KafkaProducer<>(p, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(topic, "first")).get();
            Thread.sleep(pauseMs);
            producer.send(new ProducerRecord<>(topic, name)).get();
        }
        p.put("group.id", name);
        p.put("auto.offset.reset", "earliest");
        try (Consumer<String, String> consumer =
                new KafkaConsumer<>(p, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(Collections.singleton(topic));
            ConsumerRecords<String, String> records;
            while (!(records = consumer.poll(Duration.ofSeconds(60))).isEmpty()) {
                for (ConsumerRecord<String, String> record : records) {
                    if (record.value().equals(name)) {
                        consumer.commitSync();
                        return;
                    }
                }
            }
        }
        throw new AssertionError("the record was not read");
    }

    // Before Kafka 3.1, an application supplies its OAuth token with a class of its own.
    public static class Token implements AuthenticateCallbackHandler, OAuthBearerToken {
        private final long startMs = System.currentTimeMillis();
        private String value;

        public void handle(Callback[] callbacks) throws IOException, UnsupportedCallbackException {
            if (!(callbacks[0] instanceof OAuthBearerTokenCallback)) {
                throw new UnsupportedCallbackException(callbacks[0]);
            }
            value = Files.readAllLines(Paths.get(System.getProperty(TOKEN_FILE))).get(0);
            ((OAuthBearerTokenCallback) callbacks[0]).token(this);
        }

        public void configure(Map<String, ?> settings, String mechanism, List<AppConfigurationEntry> jaas) {}
        public void close() {}
        public String value() { return value; }
        public Set<String> scope() { return Collections.emptySet(); }
        public long lifetimeMs() { return startMs + 1800_000; }
        public String principalName() { return "alice"; }
        public Long startTimeMs() { return startMs; }
    }
}
