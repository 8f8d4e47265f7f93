#!/bin/bash
# Writes the stores of TestTrustsWhatJavaTrusts. Needs openssl and a JDK.
set -e
out=$(cd "$(dirname "$0")" && pwd) work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
cd "$work"
new() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" -keyout "$1.key" -out "$1.crt" "${@:2}"; }
new ca; new other; new node -CA ca.crt -CAkey ca.key
openssl pkcs8 -topk8 -nocrypt -in node.key -outform DER -out node.der
cat > Stores.java <<'JAVA'
import java.io.*;
import java.security.*;
import java.security.cert.Certificate;
import java.util.*;
import javax.net.ssl.*;

class Stores {
  static Certificate read(String name) throws Exception {
    return java.security.cert.CertificateFactory.getInstance("X.509").generateCertificate(new FileInputStream(name + ".crt"));
  }

  public static void main(String[] args) throws Exception {
    var password = "secret".toCharArray();
    var key = KeyFactory.getInstance("EC").generatePrivate(
        new java.security.spec.PKCS8EncodedKeySpec(new FileInputStream("node.der").readAllBytes()));
    for (int length = 1; length <= 2; length++) {
      for (var trusted : List.of("ca", "other", "ca other")) {
        var store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        if (args[0].endsWith("keyfirst")) store.setKeyEntry("node", key, password, new Certificate[] {read("node")});
        for (var name : trusted.split(" ")) store.setCertificateEntry(name, read(name));
        store.setKeyEntry("node", key, password, Arrays.copyOf(new Certificate[] {read("node"), read("ca")}, length));
        var bytes = new ByteArrayOutputStream();
        store.store(bytes, password);
        store.load(new ByteArrayInputStream(bytes.toByteArray()), password);
        var factory = TrustManagerFactory.getInstance("PKIX");
        factory.init(store);
        var names = new TreeSet<String>();
        for (var c : ((X509TrustManager) factory.getTrustManagers()[0]).getAcceptedIssuers())
          names.add(c.getSubjectX500Principal().getName().substring(3));
        bytes.writeTo(new FileOutputStream(args[0] + "-" + length + "-" + String.join("-", names) + ".p12"));
      }
    }
  }
}
JAVA
p=-Dkeystore.pkcs12
fast="$p.certPbeIterationCount=10 $p.keyPbeIterationCount=10 $p.macIterationCount=10"
java $fast Stores.java "$out/aes.keyfirst"
for order in keyfirst keylast; do
  java $fast $p.certProtectionAlgorithm=PBEWithSHA1AndRC2_40 Stores.java "$out/legacy.$order"
done
