package adapter;

import java.io.File;
import java.nio.file.Files;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.interfaces.RSAPrivateCrtKey;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.RSAPublicKeySpec;
import java.util.Base64;

/** RSA keys from jvm.py, used in rotation. Generating one in the JVM costs more than most tests. */
public class Keys {
    private static final File[] FILES = new File(System.getProperty("adapter.keys")).listFiles();
    private static int taken;

    /** Whether the cluster that is being built uses the certificate that its harness creates. */
    public static boolean usesTls;

    public static synchronized KeyPair next() throws Exception {
        String pem = Files.readString(FILES[taken++ % FILES.length].toPath());
        byte[] der = Base64.getMimeDecoder().decode(pem.replaceAll("-.*-", ""));
        KeyFactory rsa = KeyFactory.getInstance("RSA");
        var key = (RSAPrivateCrtKey) rsa.generatePrivate(new PKCS8EncodedKeySpec(der));
        var publicPart = new RSAPublicKeySpec(key.getModulus(), key.getPublicExponent());
        return new KeyPair(rsa.generatePublic(publicPart), key);
    }
}
