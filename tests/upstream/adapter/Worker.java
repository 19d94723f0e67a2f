package adapter;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.Map;
import java.util.Properties;
import java.util.Scanner;
import javax.security.auth.login.Configuration;
import org.apache.kafka.common.security.authenticator.LoginManager;
import org.apache.kafka.common.utils.internals.Exit;
import org.junit.platform.commons.support.HierarchyTraversalMode;
import org.junit.platform.commons.support.ReflectionSupport;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.core.LauncherConfig;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** For each input line "CLASS#METHOD DIRECTORY", runs that method and prints a line of JSON. */
public class Worker {
    private static final String SERVER = System.getProperty("adapter.server", "");
    public static final boolean IS_CRAFT = SERVER.startsWith("craft");
    static final boolean HAS_CRAFTS_DEFAULTS = SERVER.equals("craft-defaults");
    static final Path BIN = Path.of(System.getProperty("adapter.bin"));
    private static final int THREADS_MAX = 60; // failed tests leak clients, which reconnect forever
    private static final Map<String, String> JUNIT = Map.of(
        "junit.jupiter.extensions.autodetection.enabled", "true",
        "junit.jupiter.params.displayname.default", "{displayName}.{argumentsWithNames}",
        "junit.jupiter.execution.timeout.default", "180s");

    static volatile Recorder current;

    public static void main(String[] args) throws Exception {
        PrintStream responses = System.out;
        Scanner requests = new Scanner(System.in);
        System.setIn(InputStream.nullInputStream());
        // Kafka's filter would leave out the tests that are new or marked as flaky.
        Launcher launcher = LauncherFactory.create(
            LauncherConfig.builder().enablePostDiscoveryFilterAutoRegistration(false).build());
        ObjectMapper json = new ObjectMapper();
        try {
            while (requests.hasNext()) {
                current = new Recorder(requests.next(), Path.of(requests.nextLine().strip()));
                run(launcher);
                responses.println(json.writeValueAsString(Map.of(
                    "results", current.results(), "leaks", Thread.activeCount() > THREADS_MAX)));
            }
        } catch (Throwable e) {
            e.printStackTrace(new PrintStream(new FileOutputStream(FileDescriptor.err)));
        }
        Runtime.getRuntime().halt(0);
    }

    private static void run(Launcher launcher) throws Exception {
        String[] name = current.method.split("#");
        Class<?> type = Class.forName(name[0], false, Worker.class.getClassLoader());
        var request = LauncherDiscoveryRequestBuilder.request().configurationParameters(JUNIT);
        ReflectionSupport.findMethods(type, method -> method.getName().equals(name[1]),
                HierarchyTraversalMode.TOP_DOWN)
            .forEach(method -> request.selectors(DiscoverySelectors.selectMethod(type, method)));
        Properties properties = (Properties) System.getProperties().clone();
        try (PrintStream output = current.output) {
            System.setOut(output);
            System.setErr(output);
            launcher.execute(request.build(), current);
            Thread.interrupted();
            Node.killAll();
        }
        System.setProperties(properties);
        Configuration.setConfiguration(null);
        LoginManager.closeAll();
        Exit.resetExitProcedure();
        Exit.resetHaltProcedure();
    }
}
