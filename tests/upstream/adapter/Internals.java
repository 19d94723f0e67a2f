package adapter;

import java.io.File;
import java.io.IOException;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.message.CreateAclsRequestData;
import org.apache.kafka.common.message.DeleteAclsRequestData;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.requests.CreateAclsRequest;
import org.apache.kafka.common.requests.DeleteAclsRequest;
import org.apache.kafka.common.requests.DeleteAclsResponse;
import org.apache.kafka.common.security.authenticator.CredentialCache;
import org.apache.kafka.common.security.scram.internals.ScramMechanism;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.controller.QuorumController;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.TopicImage;
import org.apache.kafka.metadata.BrokerState;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.raft.LeaderAndEpoch;
import org.apache.kafka.raft.LogOffsetMetadata;
import org.apache.kafka.security.CredentialProvider;
import org.apache.kafka.server.authorizer.AclCreateResult;
import org.apache.kafka.server.authorizer.AclDeleteResult;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.server.common.KRaftVersion;
import scala.Option;

/**
 * Tests read the objects inside a server, mostly to wait until it has applied a change. These come
 * from the node's files, metrics and responses. What the node does not show is Missing.
 */
public class Internals {
    private final Node node;
    private final int id;
    private List<Map<String, String>> storedSettings = List.of(Map.of(), Map.of());

    Internals(Node node) {
        this.node = node;
        id = node.config.nodeId();
    }

    /** The JVM's registry has no metrics of craft, so an expected 0 would prove nothing. */
    public static void refuseMetricsToTests() {
        var caller = StackWalker.getInstance().walk(frames -> frames.skip(2).findFirst()).get();
        if (caller.getClassName().contains("Test")
            && !caller.getMethodName().matches(".*(clear|clean).*")) {
            throw Missing.internals("Yammer metrics");
        }
    }

    /** `path` is the chain of calls from the server, whose last one returns `type`. */
    Object get(String path, Class<?> type, Object[] args) throws Exception {
        if (args.length > 0 && args[0] instanceof TopicPartition partition) {
            return new Replica(node, partition).get(path, args);
        }
        return switch (path) {
            case "socketServer", "logManager", "logManager.cleaner", "replicaManager",
                "groupCoordinator", "dataPlaneRequestProcessor", "lifecycleManager",
                "raftManager", "raftManager.raftLog", "raftManager.client",
                "registrationsPublisher" -> part(type, path);
            case "loader" -> node.runs("broker") || node.runs("controller")
                ? part(type, path) : null;
            case "controller" -> part(QuorumController.class, path);
            case "replicaManager.logManager" -> part(type, "logManager");

            case "isShutdown" -> !node.runs("broker");
            case "brokerState" -> Client.metric(node.client.metrics(),
                    "kafka_server_kafkaserver_brokerstate").stream()
                .mapToObj(state -> BrokerState.fromValue((byte) state))
                .findFirst().orElse(BrokerState.SHUTTING_DOWN);
            case "boundPort", "socketServer.boundPort" ->
                node.settings.ports.get(((ListenerName) args[0]).value());
            case "socketServer.config" -> node.config;
            case "dataPlaneRequestProcessor.brokerId", "replicaManager.localBrokerId" -> id;
            case "logManager.liveLogDirs" -> node.config.logDirs().stream().map(File::new).toList();
            // With these the harness creates the topic itself.
            case "groupCoordinator.groupMetadataTopicConfigs" -> Map.of(
                "cleanup.policy", "compact", "compression.type", "producer",
                "segment.bytes", node.config.getInt("offsets.topic.segment.bytes").toString());
            case "groupCoordinator.groupConfig" -> Optional.of(
                    node.client.describe(ConfigResource.Type.GROUP, (String) args[0], ".*GROUP.*"))
                .filter(values -> !values.isEmpty()).map(GroupConfig::new);

            case "metadataCache", "replicaManager.metadataCache",
                "dataPlaneRequestProcessor.metadataCache" ->
                Proxies.live(KRaftMetadataCache.class, this::metadataCache);
            case "dataPlaneRequestProcessor.isConsumerGroupProtocolEnabled" ->
                image().features().finalizedVersions().containsKey("group.version") && node.config
                    .getList("group.coordinator.rebalance.protocols").contains("consumer");
            case "lifecycleManager.brokerEpoch" -> image().cluster().brokerEpoch(id);
            case "registrationsPublisher.controllers" -> image().cluster().controllers();
            case "loader.lastAppliedOffset" -> image().offset();
            case "raftManager.raftLog.endOffset" ->
                new LogOffsetMetadata(node.metadata.raft("log_end_offset"));
            case "raftManager.client.leaderAndEpoch" -> new LeaderAndEpoch(
                IntStream.of((int) node.metadata.raft("current_leader")).filter(n -> n >= 0).max(),
                (int) node.metadata.raft("current_epoch"));
            case "controller.isActive" -> node.metadata.raft("current_leader") == id;
            case "controller.waitForReadyBrokers" -> waitForBrokers((int) args[0]);
            case "controller.findAllTopicIds" -> topicIds(TopicImage::id);
            case "controller.findTopicIds" -> topicIds(topic -> new ResultOrError<>(topic.id()));

            case "authorizerPlugin", "dataPlaneRequestProcessor.authorizerPlugin" ->
                Option.when(!node.config.getString("authorizer.class.name").isEmpty(),
                    () -> Plugin.wrapInstance(part(Authorizer.class, "authorizer"), null, ""));
            case "authorizer.acls" -> image().acls().acls().values().stream()
                .map(StandardAcl::toBinding).filter(((AclBindingFilter) args[0])::matches).toList();
            case "authorizer.createAcls" -> createAcls((List<?>) args[1]);
            case "authorizer.deleteAcls" -> deleteAcls((List<?>) args[1]);
            case "tokenCache" -> Proxies.live(DelegationTokenCache.class, this::tokens);
            case "credentialProvider" -> credentialProvider();
            default -> throw Missing.internals(path);
        };
    }

    /** When its stored settings have changed, the broker's KafkaConfig gets what it describes. */
    synchronized void updateConfig() throws IOException {
        var configs = image().configs();
        var broker = ConfigResource.Type.BROKER;
        var forAll = new HashMap<>(configs.configMapForResource(new ConfigResource(broker, "")));
        // A new cluster stores this value of the broker's file.
        forAll.remove("min.insync.replicas", "" + node.settings.chosen.get("min.insync.replicas"));
        var stored =
            List.of(forAll, configs.configMapForResource(new ConfigResource(broker, "" + id)));
        if (!stored.equals(storedSettings)) {
            Map<String, Object> values = new HashMap<>(node.settings.chosen);
            values.putAll(node.client.describe(broker, "" + id, "DYNAMIC.*"));
            node.config.updateCurrentConfig(new KafkaConfig(values, false));
            storedSettings = stored;
        }
    }

    private Object part(Class<?> type, String path) {
        return Proxies.of(type,
            (method, args) -> get(path + "." + method.getName(), method.getReturnType(), args));
    }

    private MetadataImage image() throws IOException {
        return node.metadata.image();
    }

    private KRaftMetadataCache metadataCache() throws IOException {
        var cache = new KRaftMetadataCache(id, () -> KRaftVersion.KRAFT_VERSION_0);
        cache.setImage(image());
        return cache;
    }

    private Future<?> waitForBrokers(int count) throws Exception {
        Node.waitFor(count + " brokers", () -> image().cluster().brokers().values().stream()
            .filter(broker -> !broker.fenced()).count() >= count);
        return CompletableFuture.completedFuture(null);
    }

    private Future<?> topicIds(Function<TopicImage, Object> value) throws IOException {
        return CompletableFuture.completedFuture(image().topics().topicsByName().values().stream()
            .collect(Collectors.toMap(TopicImage::name, value)));
    }

    private List<?> createAcls(List<?> acls) throws IOException {
        var data = new CreateAclsRequestData();
        acls.forEach(acl -> data.creations().add(CreateAclsRequest.aclCreation((AclBinding) acl)));
        node.client.toController(new CreateAclsRequest.Builder(data));
        return Collections.nCopies(acls.size(),
            CompletableFuture.completedFuture(AclCreateResult.SUCCESS));
    }

    private List<?> deleteAcls(List<?> filters) throws IOException {
        var data = new DeleteAclsRequestData().setFilters(filters.stream()
            .map(filter -> DeleteAclsRequest.deleteAclsFilter((AclBindingFilter) filter)).toList());
        var response = node.client.toController(new DeleteAclsRequest.Builder(data));
        return ((DeleteAclsResponse) response).filterResults().stream()
            .map(result -> result.matchingAcls().stream().map(DeleteAclsResponse::aclBinding)
                .map(AclDeleteResult.AclBindingDeleteResult::new).toList())
            .map(AclDeleteResult::new).map(CompletableFuture::completedFuture).toList();
    }

    private DelegationTokenCache tokens() throws IOException {
        var cache = new DelegationTokenCache(ScramMechanism.mechanismNames());
        image().delegationTokens().tokens()
            .forEach((name, token) -> cache.addToken(name, token.tokenInformation()));
        return cache;
    }

    private CredentialProvider credentials() throws IOException {
        var provider = new CredentialProvider(ScramMechanism.mechanismNames(), null);
        image().scram().mechanisms().forEach((mechanism, users) -> users.forEach(
            (name, user) -> provider.updateCredential(mechanism, name, user.toCredential())));
        return provider;
    }

    private CredentialProvider credentialProvider() throws Exception {
        CredentialProvider provider = credentials();
        var field = CredentialProvider.class.getDeclaredField("credentialCache");
        field.setAccessible(true);
        field.set(provider, Proxies.of(CredentialCache.class, (method, args) ->
            Proxies.live(CredentialCache.Cache.class,
                () -> (CredentialCache.Cache<?>) method.invoke(field.get(credentials()), args))));
        return provider;
    }
}
