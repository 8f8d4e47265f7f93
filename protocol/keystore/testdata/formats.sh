#!/bin/bash
# Writes the stores of TestFormats, and what Kafka finds in them. Needs openssl, JDK 25, and Kafka's jars in CLASSPATH.
set -e
out=$(cd "$(dirname "$0")/formats" && pwd) work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
cd "$work"
new() { openssl req -x509 -days 36500 -newkey ec -pkeyopt "ec_paramgen_curve:${curve:-P-256}" -nodes -subj "/CN=$1" -keyout "$1.key" -out "$1.crt" "${@:2}"; }
new ca; new negative -set_serial -5; curve=brainpoolP256r1 new brainpool
for name in a b; do
  new $name -CA ca.crt -CAkey ca.key
  openssl pkcs8 -topk8 -nocrypt -in $name.key -outform DER -out $name.der
done
cat ca.crt negative.crt brainpool.crt > "$out/bundle.pem"
common="-provider legacy -provider default -iter 3 -passout pass:secret"
for scheme in MD5-DES SHA1-{3DES,RC2-40,RC2-128,RC4-40,RC4-128}; do
  openssl pkcs8 -topk8 $common -v1 PBE-$scheme -in a.key | cat - a.crt > "$out/$scheme.pem"
done
p12() { openssl pkcs12 -export $common -inkey a.key -in a.crt -certfile ca.crt -out "$out/$1.p12" "${@:2}"; }
p12 openssl-legacy -legacy; p12 openssl-sha384 -macalg sha384; p12 openssl-nomac -nomac; p12 openssl-nokey -nokeys
cat > Formats.java <<'JAVA'
import module java.base;
import java.security.cert.Certificate;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;

String dir;

Certificate read(String name) throws Exception {
  return CertificateFactory.getInstance("X.509").generateCertificate(new FileInputStream(name + ".crt"));
}

String name(Certificate c) { return ((java.security.cert.X509Certificate) c).getSubjectX500Principal().getName().substring(3); }

String type(String file) { return file.replaceAll(".*\\.", "").replace("p12", "pkcs12").toUpperCase(); }

void write(String file, String password, String keyPassword) throws Exception {
  var store = KeyStore.getInstance(type(file));
  store.load(null, null);
  for (var name : List.of("b", "a")) {
    var key = KeyFactory.getInstance("EC").generatePrivate(new PKCS8EncodedKeySpec(Files.readAllBytes(Path.of(name + ".der"))));
    store.setKeyEntry(name, key, keyPassword.toCharArray(), new Certificate[] {read(name), read("ca")});
  }
  if (!file.endsWith(".jks")) store.setKeyEntry("aes", new SecretKeySpec(new byte[16], "AES"), keyPassword.toCharArray(), null);
  store.setCertificateEntry("negative", read("negative"));
  store.store(new FileOutputStream(dir + file), password.toCharArray());
  report(file, password, keyPassword);
  report(file, "wrong", keyPassword);
  report(file, password, "wrong");
  report(file, "", "");
}

String open(String use, String file, String password, String keyPassword) {
  var p = new HashMap<>(Map.of("ssl." + use + ".location", dir + file, "ssl." + use + ".type", type(file),
      "ssl." + use + ".password", password, "ssl.key.password", keyPassword));
  p.values().removeIf(String::isEmpty);
  var found = new TreeSet<String>();
  try (var factory = new DefaultSslEngineFactory()) {
    factory.configure(new ConfigDef().withClientSslSupport().parse(p));
    if (use.equals("keystore")) {
      for (var alias : Collections.list(factory.keystore().aliases())) {
        var chain = factory.keystore().getCertificateChain(alias);
        if (chain != null) found.add(Stream.of(chain).map(this::name).collect(Collectors.joining("<")));
      }
    } else {
      var trust = TrustManagerFactory.getInstance("PKIX");
      trust.init(factory.truststore());
      for (var c : ((X509TrustManager) trust.getTrustManagers()[0]).getAcceptedIssuers()) found.add(name(c));
    }
  } catch (Exception refused) {
    return "";
  }
  return String.join(" ", found);
}

void report(String file, String password, String keyPassword) {
  IO.println(String.join("|", file, password, keyPassword, open("keystore", file, password, keyPassword), open("truststore", file, password, "")));
}

void main(String[] args) throws Exception {
  dir = args[0] + "/";
  for (var file : new TreeSet<>(List.of(new File(dir).list()))) {
    if (file.endsWith(".pem")) report(file, "", "secret");
    if (file.startsWith("openssl")) report(file, "secret", "");
  }
  for (var count : List.of("certPbe", "keyPbe", "mac")) System.setProperty("keystore.pkcs12." + count + "IterationCount", "3");
  for (var type : List.of("jks", "jceks", "p12")) write("two." + type, "pässwort-密码", "ключ-🔑");
  System.setProperty("keystore.pkcs12.certProtectionAlgorithm", "PBEWithSHA1AndRC2_40");
  System.setProperty("keystore.pkcs12.keyProtectionAlgorithm", "PBEWithSHA1AndDESede");
  write("java8.p12", "pässwort-密码", "ключ-🔑");
  System.setProperty("keystore.pkcs12.certProtectionAlgorithm", "NONE");
  System.setProperty("keystore.pkcs12.keyProtectionAlgorithm", "PBEWithHmacSHA384AndAES_128");
  write("clear.p12", "secret", "other");
}
JAVA
java -Dstdout.encoding=UTF-8 -Djdk.jceks.iterationCount=10000 Formats.java "$out" > "$out/../formats.golden"
