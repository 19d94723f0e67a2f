// A transactional producer that is driven by lines: see tests/e2e/exactly_once.py.
// "resume" commits the open transaction with a second producer, as Flink does after a restart.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.reflect.Field;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;

public class Transactions {
    static final Map<String, Object> SETTINGS = new HashMap<>();

    static KafkaProducer<String, String> newProducer() {
        return new KafkaProducer<>(SETTINGS, new StringSerializer(), new StringSerializer());
    }

    static Field field(Object owner, String name) throws Exception {
        Field field = owner.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field;
    }

    static void resume(KafkaProducer<String, String> first) throws Exception {
        try (KafkaProducer<String, String> second = newProducer()) {
            Object from = field(first, "transactionManager").get(first);
            Object to = field(second, "transactionManager").get(second);
            for (String name : List.of("producerIdAndEpoch", "currentState", "transactionStarted")) {
                field(to, name).set(to, field(from, name).get(from));
            }
            second.commitTransaction();
        }
    }

    static void run(KafkaProducer<String, String> producer, String[] words) throws Exception {
        switch (words[0]) {
            case "begin" -> producer.beginTransaction();
            case "send" -> producer.send(new ProducerRecord<>(words[1], words[2])).get();
            case "offsets" -> producer.sendOffsetsToTransaction(
                Map.of(new TopicPartition(words[2], 0), new OffsetAndMetadata(Long.parseLong(words[3]))),
                new ConsumerGroupMetadata(words[1]));
            case "commit" -> producer.commitTransaction();
            case "resume" -> resume(producer);
            default -> producer.abortTransaction();
        }
    }

    public static void main(String[] arguments) throws Exception {
        var results = System.out;
        System.setOut(System.err); // for the log
        SETTINGS.put("bootstrap.servers", arguments[0]);
        SETTINGS.put("transactional.id", arguments[1]);
        if (System.getenv("PLAIN_USER") != null) {
            SETTINGS.put("security.protocol", "SASL_PLAINTEXT");
            SETTINGS.put("sasl.mechanism", "PLAIN");
            SETTINGS.put("sasl.jaas.config", String.format(
                "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"%s\" password=\"%s\";",
                System.getenv("PLAIN_USER"), System.getenv("PLAIN_PASSWORD")));
        }
        KafkaProducer<String, String> producer = newProducer();
        producer.initTransactions();
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = lines.readLine()) != null;) {
            try {
                run(producer, line.split(" "));
                results.println("ok");
            } catch (Exception error) {
                results.println("error " + error.toString().replace('\n', ' '));
            }
        }
    }
}
