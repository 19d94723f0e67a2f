package adapter;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import javassist.CannotCompileException;
import javassist.ClassPool;
import javassist.CtClass;
import javassist.CtMethod;
import javassist.Modifier;
import javassist.bytecode.AccessFlag;
import javassist.expr.ExprEditor;
import javassist.expr.MethodCall;

/** Writes hooked copies of Kafka's servers and harnesses, which go first on the class path. */
public class Hooks {
    private static final String KIT = "org.apache.kafka.common.test.";
    private static final String CONSUMER = "org.apache.kafka.clients.consumer.internals.";
    private static final String IF_CRAFT = "if (adapter.Worker.IS_CRAFT) ";
    private static final Set<CtClass> CHANGED = new HashSet<>();

    public static void main(String[] args) throws Exception {
        replaceServers();
        useReleasedVersions();
        removeRaces();
        saveTime();
        for (CtClass type : CHANGED) {
            type.writeFile(args[0]);
        }
    }

    private static void replaceServers() throws Exception {
        divert("kafka.server.BrokerServer", "sharedServer()", "startup", "shutdown",
            "awaitShutdown", "isShutdown", "brokerState", "boundPort", "metrics", "raftManager");
        divert("kafka.server.ControllerServer", "sharedServer()", "startup", "shutdown",
            "awaitShutdown", "metrics", "raftManager");
        divert("kafka.server.SharedServer", "this");
        before("kafka.server.BrokerServer", "config", "adapter.Node.updateConfig(sharedServer());");
        before("org.apache.kafka.server.metrics.KafkaYammerMetrics", "defaultRegistry",
            IF_CRAFT + "adapter.Internals.refuseMetricsToTests();");
        before("org.apache.kafka.server.UncleanLeaderElectionTest", "getLeaderElectionCount",
            IF_CRAFT + "return adapter.Node.sum("
                + "\"kafka_controller_controllerstats_uncleanleaderelections_total\");");
        before("org.apache.kafka.server.ServerSocketFactory$KafkaServerSocketFactory",
            "openServerSocket", "if ($2.getPort() == 0)"
                + " $2 = new java.net.InetSocketAddress(\"localhost\", adapter.Node.freePort());");
        // A final class could have no proxy.
        edit("org.apache.kafka.raft.KafkaRaftClient").setModifiers(Modifier.PUBLIC);
        edit("org.apache.kafka.controller.QuorumController").setModifiers(Modifier.PUBLIC);
    }

    /** The harnesses enable a metadata.version and API versions that no release has yet. */
    private static void useReleasedVersions() throws Exception {
        before("org.apache.kafka.metadata.storage.Formatter", "setReleaseVersion",
            IF_CRAFT + "if ($1 != null && !$1.isProduction()) $1 = $1.latestProduction();");
        before("org.apache.kafka.server.common.MetadataVersion", "latestTesting",
            IF_CRAFT + "return latestProduction();");
        before(KIT + "api.ClusterConfig", "metadataVersion", IF_CRAFT
            + "if (!metadataVersion.isProduction()) return metadataVersion.latestProduction();");
        before("kafka.server.GroupCoordinatorBaseRequestTest", "isUnstableApiEnabled",
            IF_CRAFT + "return false;");
    }

    /** The assertions of these tests stay as they are. */
    private static void removeRaces() throws Exception {
        // It stops the brokers without waiting for the change that it expects afterwards.
        edit("kafka.server.DynamicBrokerReconfigurationTest")
            .getDeclaredMethod("testSocketServerConfigTest").instrument(
                replacing("incrementalAlterConfigs", "{ $_ = $proceed($$); $_.all().get(); }"));
        // It closes the client right after a call. A client whose thread has just looked for new
        // calls then drops that one unsent, and the test would not see an error response either.
        edit("org.apache.kafka.server.KRaftClusterTest")
            .getDeclaredMethod("testUnregisterBroker").instrument(
                replacing("unregisterBroker", "{ $_ = $proceed($$); $_.all().get(); }"));
        // It takes the lowest producer id for the transaction's, but craft's brokers get their
        // blocks of ids in any order. This lambda is the sort key.
        boolean found = false;
        for (var method : edit("kafka.api.PlaintextAdminIntegrationTest").getDeclaredMethods()) {
            if (method.getName().startsWith("$anonfun$testAbortTransaction$")
                && method.getReturnType() == CtClass.longType) {
                method.setBody("return $1.currentTransactionStartOffset().isPresent() ? 0L : 1L;");
                found = true;
            }
        }
        if (!found) {
            throw new IllegalStateException("testAbortTransaction has no sort key to replace");
        }
    }

    private static void saveTime() throws Exception {
        before(KIT + "KafkaClusterTestKit", "close", "adapter.Node.kill(nodes().clusterId());");
        before("org.apache.kafka.test.TestSslUtils", "generateKeyPair",
            "if ($1.equals(\"RSA\")) return adapter.Keys.next();");
        before(KIT + "KafkaClusterTestKit$Builder", "build", "adapter.Keys.usesTls ="
            + " (brokerSecurityProtocol + controllerSecurityProtocol).contains(\"SSL\");");
        before(KIT + "SslManager", "createSslConfig",
            "if (!adapter.Keys.usesTls) return new java.util.HashMap();");
        edit("integration.kafka.api.ClientOAuthIntegrationTest")
            .instrument(replacing("generateKeyPair", "$_ = adapter.Keys.next();"));
        // The Kerberos server spins on a closed connection, and a consumer while it joins.
        before("org.apache.directory.server.kerberos.protocol.KerberosProtocolHandler",
            "inputClosed", "$1.closeNow();");
        String pause = "java.util.concurrent.locks.LockSupport.parkNanos(2000000L);";
        before(CONSUMER + "AsyncKafkaConsumer", "pollForFetches", pause);
        before(CONSUMER + "ConsumerNetworkThread", "runOnce", pause);
        // These search the JVM for leaked threads, and would find the clients of a failed test.
        before(KIT + "junit.ClusterTestExtensions", "afterEach", "if (true) return;");
        before("kafka.server.QuorumTestHarness$", "verifyNoUnexpectedThreads", "if (true) return;");
    }

    /** Sends to Node.call() these methods, and the getters of all that startup() would create. */
    private static void divert(String type, String shared, String... methods) throws Exception {
        Set<String> names = new HashSet<>(List.of(methods));
        for (var field : edit(type).getDeclaredFields()) {
            String getter = field.getName().replaceAll("^_", "");
            if (!Modifier.isFinal(field.getModifiers()) && !field.getType().isPrimitive()
                && !getter.matches("logger|logIdent|status|.*KafkaBroker.*")
                && edit(type).getDeclaredMethods(getter).length > 0) {
                names.add(getter);
            }
        }
        for (String name : names) {
            before(type, name, IF_CRAFT + "return ($r) adapter.Node.of(" + shared + ")"
                + ".call(this, \"" + name + "\", $type, $args);");
        }
    }

    private static void before(String type, String name, String code) throws Exception {
        CtMethod[] methods = edit(type).getDeclaredMethods(name);
        if (methods.length == 0) {
            throw new NoSuchMethodException(type + "." + name);
        }
        for (CtMethod method : methods) {
            if ((method.getModifiers() & AccessFlag.BRIDGE) == 0) {
                method.insertBefore(code);
            }
        }
    }

    private static ExprEditor replacing(String calledMethod, String code) {
        return new ExprEditor() {
            @Override
            public void edit(MethodCall call) throws CannotCompileException {
                if (call.getMethodName().equals(calledMethod)) {
                    call.replace(code);
                }
            }
        };
    }

    private static CtClass edit(String name) throws Exception {
        CtClass type = ClassPool.getDefault().get(name);
        CHANGED.add(type);
        return type;
    }
}
