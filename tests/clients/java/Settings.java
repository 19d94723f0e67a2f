// Apache Kafka's side of kafka_settings.py, which describes the input and the output.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigDef.ConfigKey;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.server.config.AbstractKafkaConfig;
import org.apache.kafka.server.config.DynamicBrokerConfig;
import org.apache.kafka.server.config.DynamicConfig;
import org.apache.kafka.server.metrics.ClientMetricsConfigs;
import org.apache.kafka.storage.internals.log.LogConfig;

public class Settings {
    static void print(String scope, ConfigKey key) {
        String mode = scope.equals("server")
            ? DynamicBrokerConfig.dynamicConfigUpdateModes().getOrDefault(key.name, "read-only")
            : "always";
        String value =
            key.hasDefault() ? ConfigDef.convertToString(key.defaultValue, key.type) : "required";
        System.out.println(String.join("\t", scope, key.name, key.type.name(), value,
            key.validator == null ? "" : key.validator.toString(), mode, ""));
    }

    static boolean isValid(String scope, ConfigKey key, String text) {
        try {
            Object value = ConfigDef.parseType(key.name, text, key.type);
            if (key.validator != null) {
                key.validator.ensureValid(key.name, value);
            }
            if (scope.equals("client-metrics")) {
                ClientMetricsConfigs.validate("name", Map.of(key.name, text));
            }
            return true;
        } catch (KafkaException | IllegalArgumentException refused) {
            return false;
        }
    }

    public static void main(String[] args) {
        var server = new HashMap<>(AbstractKafkaConfig.CONFIG_DEF.configKeys());
        server.putAll(DynamicConfig.Broker.configKeys());
        Map<String, Map<String, ConfigKey>> scopes = Map.of(
            "server", server,
            "topic", LogConfig.configKeys(),
            "group", GroupConfig.CONFIG_DEF.configKeys(),
            "client-metrics", ClientMetricsConfigs.configDef().configKeys());
        if (args[0].equals("list")) {
            scopes.forEach((scope, keys) -> keys.values().forEach(key -> print(scope, key)));
            return;
        }
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
            String[] words = line.split("\t", -1);
            System.out.println(isValid(words[0], scopes.get(words[0]).get(words[1]), words[2]));
        });
    }
}
