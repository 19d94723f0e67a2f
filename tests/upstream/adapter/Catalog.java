package adapter;

import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.jar.JarFile;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javassist.ClassPool;
import javassist.CtClass;
import javassist.CtMethod;
import javassist.Modifier;
import javassist.bytecode.AnnotationsAttribute;

/** Prints CLASS#METHOD for each test in the given jars that can start a cluster. */
public class Catalog {
    private static final Pattern HARNESS =
        Pattern.compile("\\.(QuorumTestHarness|KafkaClusterTestKit|EmbeddedKafkaCluster)$");
    private static final Pattern CLUSTER_TEST = Pattern.compile("\\.Cluster(Tests?|Template)$");
    private static final Pattern ANY_TEST = Pattern.compile("(Tests?|Template)$");

    public static void main(String[] jars) throws Exception {
        Set<String> methods = new TreeSet<>();
        for (String path : jars) {
            try (JarFile jar = new JarFile(path)) {
                for (var entry : Collections.list(jar.entries())) {
                    if (entry.getName().endsWith(".class")) {
                        String name = entry.getName().replaceAll("\\.class$", "").replace('/', '.');
                        addTests(ClassPool.getDefault().get(name), methods);
                    }
                }
            }
        }
        methods.forEach(System.out::println);
    }

    private static void addTests(CtClass type, Set<String> methods) {
        if (Modifier.isAbstract(type.getModifiers())) {
            return;
        }
        List<CtClass> lineage = Stream.iterate(type,
            c -> c != null && !c.getName().startsWith("java."),
            c -> ClassPool.getDefault().getOrNull(c.getClassFile2().getSuperclass())).toList();
        boolean hasHarness = lineage.stream()
            .flatMap(c -> c.getClassFile2().getConstPool().getClassNames().stream())
            .anyMatch(name -> HARNESS.matcher(name.replace('/', '.')).find());
        lineage.stream().flatMap(c -> Stream.of(c.getDeclaredMethods()))
            .filter(method -> isAnnotated(method, hasHarness ? ANY_TEST : CLUSTER_TEST))
            .forEach(method -> methods.add(type.getName() + "#" + method.getName()));
    }

    private static boolean isAnnotated(CtMethod method, Pattern name) {
        return method.getMethodInfo2().getAttribute(AnnotationsAttribute.visibleTag)
            instanceof AnnotationsAttribute all
            && Stream.of(all.getAnnotations()).anyMatch(a -> name.matcher(a.getTypeName()).find());
    }
}
