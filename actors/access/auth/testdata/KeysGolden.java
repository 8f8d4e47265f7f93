// Records whether Kafka accepts a token with each spelling of its key. With JDK 25 and Kafka's jars in CLASSPATH:
// java KeysGolden.java > keys.golden
import module java.base;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator;
import org.jose4j.jws.JsonWebSignature;

void main() throws Exception {
  var dir = Files.createTempDirectory("keys");
  var file = dir.resolve("store");
  for (var alias : List.of("own", "other"))
    new ProcessBuilder("keytool", "-genkeypair", "-keyalg", "RSA", "-keysize", "2048", "-dname", "CN=idp", "-alias", alias,
        "-keystore", file.toString(), "-storepass", "secret").start().waitFor();
  var store = KeyStore.getInstance(file.toFile(), "secret".toCharArray());
  var key = (RSAPrivateKey) store.getKey("own", "secret".toCharArray());
  Files.delete(file);
  var jws = new JsonWebSignature();
  jws.setPayload("{\"sub\":\"ann\",\"iss\":\"idp\",\"aud\":\"kafka\",\"iat\":1,\"exp\":9000000000}");
  jws.setAlgorithmHeaderValue("RS256");
  jws.setKey(key);
  var token = jws.getCompactSerialization();
  IO.println(token);
  byte[] signed = key.getModulus().toByteArray(), n = Arrays.copyOfRange(signed, 1, 257), own = store.getCertificate("own").getEncoded();
  Base64.Encoder std = Base64.getEncoder(), url = Base64.getUrlEncoder(), raw = url.withoutPadding();
  var plain = "'n':'" + raw.encodeToString(n) + "'";
  Function<String, String> x5c = text -> plain + ",'x5c':['" + text + "']";
  for (var fields : List.of(plain, "'n':'" + url.encodeToString(n) + "'", "'n':'" + std.encodeToString(signed) + "'",
      plain + ",'x5c':[]", plain + ",'x5t':'abc'", x5c.apply(raw.encodeToString(own)),
      x5c.apply(Base64.getMimeEncoder().encodeToString(own).replace("\r\n", "\\n")),
      x5c.apply(std.encodeToString(own)) + ",'x5t':'" + raw.encodeToString(new byte[20]) + "'",
      x5c.apply(std.encodeToString(store.getCertificate("other").getEncoded())), x5c.apply("AAAA"), x5c.apply(""),
      plain + ",'x5c':'AAAA'", plain + ",'use':'enc'", plain + ",'use':'other'", plain + ",'key_ops':['encrypt']", plain + ",'key_ops':['verify']")) {
    var set = ("{'keys':[{'kty':'RSA','e':'AQAB'," + fields + "}]}").replace('\'', '"');
    file = Files.writeString(Files.createTempFile(dir, "", ""), set);
    System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", "file:" + file);
    var accepted = true;
    try {
      var validator = new BrokerJwtValidator();
      validator.configure(new ConfigDef().withClientSaslSupport().parse(Map.of("sasl.oauthbearer.jwks.endpoint.url", "file:" + file,
          "sasl.oauthbearer.expected.issuer", "idp", "sasl.oauthbearer.expected.audience", "kafka")), "OAUTHBEARER",
          List.of(new AppConfigurationEntry("x", AppConfigurationEntry.LoginModuleControlFlag.REQUIRED, Map.of())));
      validator.validate(token);
    } catch (Exception e) {
      accepted = false;
    }
    Files.delete(file);
    IO.println(accepted + " " + set);
  }
  Files.delete(dir);
}
