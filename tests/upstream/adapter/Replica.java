package adapter;

import java.io.File;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kafka.cluster.Partition;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.internals.Topic;
import org.apache.kafka.common.message.OffsetCommitRequestData;
import org.apache.kafka.common.requests.OffsetCommitRequest;
import org.apache.kafka.metadata.PartitionRegistration;
import org.apache.kafka.storage.internals.checkpoint.OffsetCheckpointFile;
import org.apache.kafka.storage.internals.log.LogConfig;
import org.apache.kafka.storage.internals.log.LogFileUtils;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import scala.Option;

/** The part of Internals that concerns one partition on one broker. */
record Replica(Node node, TopicPartition partition) {
    Object get(String path, Object[] args) throws Exception {
        return switch (path) {
            case "logManager.getLog" -> args.length > 1 && (boolean) args[1]
                ? dir("\\.\\w+-future").map(dir -> part(UnifiedLog.class, "futureLog")) : log();
            case "replicaManager.localLog", "replicaManager.getLog", "partition.log" ->
                Option.apply(log().orElse(null));
            case "replicaManager.localLogOrException", "partition.localLogOrException" ->
                log().orElseThrow();
            case "replicaManager.onlinePartition" -> Option.when(
                node.runs("broker") && log().isPresent(), () -> part(Partition.class, "partition"));
            case "partition.leaderLogIfLocal" ->
                Option.apply(isLeader() ? log().orElse(null) : null);
            case "partition.leaderIdIfLocal" -> Option.when(isLeader(), node.config::nodeId);
            case "partition.leaderReplicaIdOpt" -> Option.apply(state().orElseThrow().leader);
            case "partition.isLeader" -> isLeader();
            case "partition.getLeaderEpoch" -> state().orElseThrow().leaderEpoch;
            case "log.dir" -> dir();
            case "log.parentDir" -> dir().getParent();
            case "log.logEndOffset" -> metric("logendoffset");
            case "log.logStartOffset" -> metric("logstartoffset");
            case "log.size" -> metric("size");
            case "log.numberOfSegments" -> Segments.list(dir()).size();
            case "log.config" -> new LogConfig(settings(".*"), settings("TOPIC.*").keySet());
            case "log.roll" -> roll();
            case "logManager.cleaner.awaitCleaned" -> awaitCleaned((long) args[1]);
            default -> throw Missing.internals(path);
        };
    }

    private Object part(Class<?> type, String path) {
        return Proxies.of(type, (method, args) -> get(path + "." + method.getName(), args));
    }

    private Optional<Object> log() {
        return dir("").map(dir -> part(UnifiedLog.class, "log"));
    }

    private File dir() throws Exception {
        File[] found = {null}; // a log that moves has another name for a moment
        Node.waitFor("the log of " + partition, () -> (found[0] = dir("").orElse(null)) != null);
        return found[0];
    }

    private Optional<File> dir(String suffix) {
        Pattern name = Pattern.compile(Pattern.quote(partition.toString()) + suffix);
        return node.config.logDirs().stream()
            .flatMap(dir -> Stream.ofNullable(new File(dir).getAbsoluteFile().listFiles()))
            .flatMap(Stream::of).filter(dir -> name.matcher(dir.getName()).matches()).findFirst();
    }

    private Optional<PartitionRegistration> state() throws IOException {
        return Optional.ofNullable(node.metadata.image().topics().getTopic(partition.topic()))
            .map(topic -> topic.partitions().get(partition.partition()));
    }

    private boolean isLeader() throws IOException {
        return state().filter(state -> state.leader == node.config.nodeId()).isPresent();
    }

    private long metric(String name) throws Exception {
        String series = String.format("kafka_log_log_%s{topic=\"%s\",partition=\"%d\"}",
            name, partition.topic(), partition.partition());
        OptionalLong[] value = {null}; // a new log has its directory before it has metrics
        if (!node.runs("broker")) {
            throw Missing.internals("the log of a stopped broker");
        }
        Node.waitFor(series,
            () -> (value[0] = Client.metric(node.client.metrics(), series)).isPresent());
        return value[0].getAsLong();
    }

    private Map<String, String> settings(String sources) throws IOException {
        return node.client.describe(ConfigResource.Type.TOPIC, partition.topic(), sources);
    }

    /** A segment is closed at an append, so a group of the adapter's commits an offset. */
    private Object roll() throws Exception {
        if (!partition.topic().equals(Topic.GROUP_METADATA_TOPIC_NAME)) {
            throw Missing.internals("log.roll");
        }
        var commit = new OffsetCommitRequestData().setGroupId("adapter");
        commit.topics().add(new OffsetCommitRequestData.OffsetCommitRequestTopic()
            .setName(partition.topic())
            .setPartitions(List.of(new OffsetCommitRequestData.OffsetCommitRequestPartition())));
        long end = metric("logendoffset");
        node.client.alterTopic(partition.topic(), "segment.ms", "1");
        Node.waitFor("a new segment", () -> {
            node.client.toBroker(OffsetCommitRequest.Builder.forTopicNames(commit));
            return Segments.list(dir()).stream()
                .anyMatch(segment -> LogFileUtils.offsetFromFile(segment) >= end);
        });
        node.client.alterTopic(partition.topic(), "segment.ms", null);
        return null;
    }

    private boolean awaitCleaned(long offset) throws Exception {
        File file = new File(dir().getParent(), "cleaner-offset-checkpoint");
        Node.waitFor("compaction", () -> file.exists()
            && new OffsetCheckpointFile(file, null).read().getOrDefault(partition, -1L) >= offset);
        return true;
    }
}
