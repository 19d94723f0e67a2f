// One instance of a Kafka Streams application that counts words exactly once: see ../streams.py.
//
//     java WordCount KEY=VALUE…     settings of Kafka Streams; it reads APP-in and writes APP-out
//
// It has no cache, so each word of the input is one count in the output. For each word on its
// standard input it prints the hosts that hold the count, the active one first. At the end of that
// input it leaves its group and exits. It exits with 1 if Kafka Streams fails.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.Arrays;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyQueryMetadata;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;

public class WordCount {
    static final String STORE = "counts";

    static KafkaStreams build(String[] pairs) {
        Properties settings = new Properties();
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("statestore.cache.max.bytes", "0");
        settings.put("default.key.serde", Serdes.String().getClass().getName());
        settings.put("default.value.serde", Serdes.String().getClass().getName());
        for (String pair : pairs) {
            settings.put(pair.split("=", 2)[0], pair.split("=", 2)[1]);
        }
        String app = settings.getProperty("application.id");
        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> lines = builder.stream(app + "-in");
        lines.flatMapValues(line -> Arrays.asList(line.split(" ")))
            .groupBy((key, word) -> word)
            .count(Materialized.as(STORE))
            .toStream()
            .to(app + "-out", Produced.with(Serdes.String(), Serdes.Long()));
        return new KafkaStreams(builder.build(), settings);
    }

    static String hosts(KafkaStreams streams, String word) {
        KeyQueryMetadata where =
            streams.queryMetadataForKey(STORE, word, Serdes.String().serializer());
        StringBuilder text = new StringBuilder(where.activeHost().host());
        where.standbyHosts().forEach(standby -> text.append(" ").append(standby.host()));
        return text.toString();
    }

    public static void main(String[] args) throws Exception {
        PrintStream out = System.out;
        System.setOut(System.err); // for the log
        KafkaStreams streams = build(args);
        streams.setStateListener((now, before) -> {
            if (now == KafkaStreams.State.ERROR) {
                Runtime.getRuntime().halt(1);
            }
        });
        streams.start();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String word = in.readLine(); word != null; word = in.readLine()) {
            out.println(hosts(streams, word));
        }
        streams.close(CloseOptions.groupMembershipOperation(
            CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
        System.exit(0);
    }
}
