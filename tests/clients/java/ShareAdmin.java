// The Admin client's calls for share groups. Arguments: a JAAS line, then a bootstrap address for
// each cluster. Prints what it sees, and "--" after each cluster; kafka_share_groups.py compares.
// Each cluster has the topic "t" with 10 records in partition 0, and a share group "java-busy" that
// has a member.
import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.*;

public class ShareAdmin {
    static void show(String what, KafkaFuture<?> future) throws InterruptedException {
        try {
            System.out.println(what + ": " + future.get());
        } catch (ExecutionException e) {
            System.out.println(what + ": " + e.getCause().getClass().getSimpleName());
        }
    }

    static KafkaFuture<String> offsets(Admin admin, String group) {
        return admin.listShareGroupOffsets(Map.of(group, new ListShareGroupOffsetsSpec()))
            .partitionsToOffsetInfo(group).thenApply(all -> all.entrySet().stream()
                .map(e -> e.getKey() + (e.getValue() == null ? " none"
                    : " " + e.getValue().startOffset() + " lag " + e.getValue().lag()))
                .sorted().toList().toString());
    }

    static KafkaFuture<String> describe(Admin admin, String group) {
        return admin.describeShareGroups(List.of(group)).describedGroups().get(group)
            .thenApply(d -> d.groupState() + " " + d.members().stream()
                .map(m -> m.consumerId() + " " + m.assignment().topicPartitions().size()).toList());
    }

    static void run(Admin admin) throws InterruptedException {
        TopicPartition first = new TopicPartition("t", 0);
        for (String group : List.of("java-busy", "java-idle")) {
            System.out.println(group);
            show("describe", describe(admin, group));
            show("alter", admin.alterShareGroupOffsets(group, Map.of(first, 4L)).all());
            show("offsets", offsets(admin, group));
            show("list", admin.listGroups(ListGroupsOptions.forShareGroups()).all()
                .thenApply(all -> all.stream().filter(g -> g.groupId().equals(group)).toList()));
            show("as consumers", admin.describeConsumerGroups(List.of(group)).all());
            show("delete offsets", admin.deleteShareGroupOffsets(group, Set.of("t")).all());
            show("again", admin.deleteShareGroupOffsets(group, Set.of("t")).all());
            show("offsets", offsets(admin, group));
            show("delete", admin.deleteShareGroups(List.of(group)).all());
            show("describe", describe(admin, group));
        }
    }

    public static void main(String[] args) throws InterruptedException {
        for (int i = 1; i < args.length; i++) {
            try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[i],
                    "security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "PLAIN",
                    "sasl.jaas.config", args[0]))) {
                run(admin);
            }
            System.out.println("--");
        }
    }
}
