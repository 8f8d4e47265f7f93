// Records what Kafka makes of JAAS files, and of references to config providers; ! means no value. With JDK 25 and
// Kafka's jars in CLASSPATH, in an empty directory: A=hush B='${env:A}' OTHER=x java SecretsGolden.java > secrets.golden
import module java.base;
import org.apache.kafka.common.config.*;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.security.JaasContext;

void record(String kind, String input, Callable<String> f) {
  String result = null;
  try {
    result = f.call();
  } catch (Exception refused) {
  }
  IO.println(kind + "|" + input + "|" + (result == null ? "!" : result));
}

void main() throws Exception {
  var plain = "org.apache.kafka.common.security.plain.PlainLoginModule";
  System.setProperty("java.security.auth.login.config", "jaas");
  System.setProperty("p", "hush");
  for (var text : """
      KafkaServer { PLAIN user_a="hush"; };
      KafkaServer{PLAIN¶user_a = hush// x¶;};KafkaClient{x.Y optional;};
      "KafkaServer" { PLAIN "user_a"="hush-ü\\"\\\\\\101};//"; };
      KafkaServer { PLAIN user_a="hush"; }; sasl_ssl.KafkaServer { PLAIN user_a="own"; };
      KafkaServer { PLAIN user_a="hush"; }; sasl_ssl.KafkaServer { PLAIN user_b="own"; };
      KafkaServer { PLAIN user_a="hush"; }; sasl_ssl.KafkaServer { };
      SASL_SSL.KafkaServer { PLAIN user_a="hush"; };
      KafkaClient { PLAIN user_a="hush"; };
      KafkaServer { PLAIN username="a" password="hush"; };
      KafkaServer { PLAIN; PLAIN user_a="hush"; PLAIN user_a="third"; };
      KafkaServer { PLAIN user_a="first" user_a="hush"; };
      KafkaServer { org.apache.kafka.common.security.scram.ScramLoginModule required user_a="hush"; PLAIN; };
      KafkaServer { com.example.PlainLoginModule required user_a="hush"; };
      KafkaServer { PLAIN /* user_a="hush" */; };
      KafkaServer { PLAIN /user_b="x" user_a="hush"¶; };
      KafkaServer { PLAIN #user_b="x" user_a="hush"¶; };
      KafkaServer { PLAIN user_a="${p}${/}x"; };
      KafkaServer { PLAIN user_a="${hush}"; };
      KafkaServer { PLAIN user_a="hush" };
      KafkaServer { PLAIN user_a="hush"; }
      KafkaServer { PLAIN user_a="hush;¶};
      KafkaServer { PLAIN user_a="hush"; }; KafkaServer { PLAIN; };
      """.split("\n")) {
    Files.writeString(Path.of("jaas"), text.replace("PLAIN", plain + " required").replace("¶", "\r\n"));
    javax.security.auth.login.Configuration.setConfiguration(null);
    record("jaas", text, () -> JaasContext.configEntryOption(
        JaasContext.loadServerContext(new ListenerName("SASL_SSL"), "PLAIN", Map.of()).configurationEntries(), "user_a", plain));
  }
  Files.createDirectories(Path.of("d"));
  Files.writeString(Path.of("d/k"), "hush\n");
  Files.writeString(Path.of("f"), "k=old\nk = hush-ü\na\\:b=colon\n");
  var p = new HashMap<>(Map.of("config.providers", "env,file,dir", "config.providers.env.param.allowlist.pattern", "[A-O]"));
  Map.of("env", "EnvVar", "file", "File", "dir", "Directory").forEach((name, c) ->
      p.put("config.providers." + name + ".class", "org.apache.kafka.common.config.provider." + c + "ConfigProvider"));
  for (var text : ("${env:A} ${env::A} a${env:A}b${file:f:k} ${env:B} ${env:C} ${env:OTHER} ${env:x:A} ${file:f:a:b} ${file:f:x} "
      + "${file:x:k} ${file:k} ${dir:d:k} ${dir:d/:k} ${dir:d:../f} ${dir:d:x} ${A}${x:y}${env:A}").split(" ")) {
    p.put("x", text);
    record("provider", text, () -> {
      var def = new ConfigDef().define("x", ConfigDef.Type.PASSWORD, ConfigDef.Importance.LOW, "");
      var value = new AbstractConfig(def, p).getPassword("x").value();
      return value.equals(text) ? null : value;
    });
  }
}
