package adapter;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Base64;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;

/**
 * Some harnesses use Java classes only to give names to their clients and brokers. These settings
 * give the same names. A test that examines the class itself still fails.
 */
class Identities {
    private static final String BUILDER = "principal.builder.class";
    private static final String RULES = "ssl.principal.mapping.rules";
    private static final String AUTHORIZER = "authorizer.class.name";
    private static final String STANDARD = StandardAuthorizer.class.getName();
    private static final String SERVER = "RULE:^(O=A server,.*|.*,CN=super-user)$/server/,";
    private static final Map<String, Map<String, String>> BY_BUILDER = Map.of(
        "kafka.api.SslEndToEndAuthorizationTest$TestPrincipalBuilder",
        Map.of(RULES, SERVER + "DEFAULT"),
        "kafka.api.SslAdminIntegrationTest$TestPrincipalBuilder",
        Map.of(RULES, SERVER + "RULE:^.*,CN=client$/client/,RULE:^.*$/ANONYMOUS/",
            AUTHORIZER, STANDARD),
        "kafka.server.AlterCredentialsTest$TestPrincipalBuilderReturningAuthorized",
        Map.of("super.users", "User:ANONYMOUS", AUTHORIZER, STANDARD));

    static void replacePlugIns(Properties settings) throws IOException {
        if (BY_BUILDER.containsKey(settings.getProperty(BUILDER, ""))) {
            settings.putAll(BY_BUILDER.get(settings.remove(BUILDER)));
        }
        if (settings.toString().contains("OAUTHBEARER")) {
            useUnsignedTokens(settings);
        }
    }

    /** By default Kafka accepts unsigned tokens, and its brokers issue their own. */
    private static void useUnsignedTokens(Properties settings) throws IOException {
        settings.put("craft.sasl.oauthbearer.unsecured",
            String.valueOf(!settings.toString().contains("jwks")));
        long now = Instant.now().getEpochSecond();
        String claims = String.format("{\"sub\":\"oauthbearer-admin\",\"iat\":%d,\"exp\":%d}",
            now, now + TimeUnit.HOURS.toSeconds(1));
        Path token = Files.writeString(Files.createTempFile("token", ""),
            base64("{\"alg\":\"none\"}") + "." + base64(claims) + ".");
        settings.putIfAbsent("sasl.oauthbearer.token.endpoint.url", token.toUri().toString());
    }

    private static String base64(String text) {
        return Base64.getUrlEncoder().withoutPadding().encodeToString(text.getBytes());
    }
}
