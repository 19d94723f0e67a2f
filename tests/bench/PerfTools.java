// Runs Kafka's perf tools, unchanged, many times in one JVM, so that the client is warm too.
//
//     java -cp 'JARS/*' PerfTools.java
//
// Prints "ready". Each line of the standard input is a tool's class and arguments, with tabs
// between them. The tool's output follows, and then "done".
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Arrays;

public class PerfTools {
    public static void main(String[] args) throws Exception {
        System.out.println("ready");
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split("\t");
            Class.forName("org.apache.kafka.tools." + words[0])
                    .getMethod("main", String[].class)
                    .invoke(null, (Object) Arrays.copyOfRange(words, 1, words.length));
            System.out.println("done");
        }
    }
}
