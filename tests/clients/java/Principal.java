// For each file of properties, prints the principal that the broker gives this client, or "refused".
// The principal is the owner of a new delegation token.
import java.time.Duration;
import java.util.concurrent.ExecutionException;

import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.utils.Utils;

public class Principal {
    public static void main(String[] files) throws Exception {
        for (String file : files) {
            Admin admin = Admin.create(Utils.loadProps(file));
            try {
                System.out.println(admin.createDelegationToken().delegationToken().get().tokenInfo().owner().getName());
            } catch (ExecutionException failure) {
                failure.printStackTrace();
                System.out.println(failure.getCause() instanceof UnsupportedByAuthenticationException ? "ANONYMOUS" : "refused");
            }
            admin.close(Duration.ZERO);
        }
    }
}
