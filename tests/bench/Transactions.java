// Transactions of Kafka's Java producer at its default settings, one after the other. Each writes a
// record to every partition of the topic, and commits an offset.
//
//     java -cp 'JARS/*' Transactions.java BOOTSTRAP TOPIC
//
// Prints "ready". Each line of the standard input is a number of transactions, after which it prints
// their median time as one line of JSON.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Arrays;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Transactions {
    public static void main(String[] args) throws Exception {
        String topic = args[1];
        var producer = new KafkaProducer<>(
                Map.<String, Object>of("bootstrap.servers", args[0], "transactional.id", "java"),
                new ByteArraySerializer(), new ByteArraySerializer());
        var group = new KafkaConsumer<>(
                Map.<String, Object>of("bootstrap.servers", args[0], "group.id", "java"),
                new ByteArrayDeserializer(), new ByteArrayDeserializer()).groupMetadata();
        producer.initTransactions();
        int partitions = producer.partitionsFor(topic).size();
        System.out.println("ready");
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            var took = new long[Integer.parseInt(line)];
            for (int i = 0; i < took.length; i++) {
                long began = System.nanoTime();
                producer.beginTransaction();
                for (int p = 0; p < partitions; p++) {
                    producer.send(new ProducerRecord<>(topic, p, null, new byte[100]));
                }
                producer.sendOffsetsToTransaction(
                        Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(i)), group);
                producer.commitTransaction();
                took[i] = System.nanoTime() - began;
            }
            Arrays.sort(took);
            System.out.println("{\"p50_ms\": " + took[took.length / 2] / 1e6 + "}");
        }
    }
}
