package loader

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"testing"

	"chronik/protocol/config"
	"chronik/protocol/sasl"
)

// withSecrets returns settings with all providers, a JAAS file and some more lines in the config file.
func withSecrets(jaas, lines string) Given {
	g := given(config.Standalone, "config=node.conf", "A=hush B=${env:A} OTHER=x KAFKA_CONFIG_PROVIDERS=env,file,dir "+
		"KAFKA_CONFIG_PROVIDERS_ENV_PARAM_ALLOWLIST_PATTERN=[A-O]", "")
	g.Environ = append(g.Environ, "KAFKA_OPTS=-Dp=hush -D"+jaasProperty+"==file:jaas")
	for name, class := range map[string]string{"env": "EnvVar", "file": "File", "dir": "Directory"} {
		lines += fmt.Sprintf("\nconfig.providers.%s.class=%s%sConfigProvider", name, providerPackage, class)
	}
	jaas = strings.ReplaceAll(jaas, "PLAIN", "org.apache.kafka.common.security.plain.PlainLoginModule required")
	files := map[string]string{"node.conf": "listeners=SASL_SSL://:9092\nsasl.enabled.mechanisms=PLAIN\n" + lines,
		"jaas": strings.ReplaceAll(jaas, "¶", "\r\n"), "d/k": "hush\n", "f": "k=old\nk = hush-ü\na\\:b=colon\n"}
	g.ReadFile = func(name string) ([]byte, error) {
		if text, ok := files[name]; ok {
			return []byte(text), nil
		}
		return nil, fs.ErrNotExist
	}
	return g
}

func loginOption(s *config.Settings, mechanism, option string) string {
	listeners, _ := s.Listeners()
	m, err := sasl.ParseJAAS(listeners[0].MechanismSetting(mechanism, keyJAAS).Value)
	if err != nil {
		return ""
	}
	return m.Options[option]
}

func TestSecretsAsInKafka(t *testing.T) {
	golden, err := os.ReadFile("testdata/secrets.golden")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(golden)) {
		f := strings.Split(strings.TrimSpace(line), "|")
		g, got := withSecrets(f[1], ""), "!"
		if f[0] == "provider" {
			g = withSecrets("", "ssl.key.password="+f[1])
		}
		s, err := Load(g)
		if err == nil {
			got = cmp.Or(s.Kafka["ssl.key.password"], loginOption(s, sasl.Plain, "user_a"), got)
		}
		if got != f[2] || strings.Contains(fmt.Sprint(err), "hush") {
			t.Errorf("%s: got %q, %v", f, got, err)
		}
	}
}

func TestJAASPrecedence(t *testing.T) {
	for _, c := range []struct{ prefix, option, want string }{
		{"", "username", "file"},
		{"", "user_a", "setting"},
		{"listener.name.sasl_ssl.", "user_a", "setting"},
		{"listener.name.sasl_ssl.plain.", "user_a", "setting"},
		{"listener.name.sasl_ssl.plain.", "username", ""},
	} {
		s, _ := mustLoad(t, withSecrets("KafkaServer { PLAIN user_a=file; };",
			c.prefix+keyJAAS+"=PlainLoginModule required "+c.option+"=setting;"))
		if got := loginOption(s, sasl.Plain, "user_a"); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestUnusableJAASFileStopsOnlyKerberos(t *testing.T) {
	const kerberos = keyMechanism + "=GSSAPI\n"
	for _, file := range []string{"KafkaServer { PLAIN user_a=hush", `KafkaServer { PLAIN user_a="${hush}"; };`,
		"KafkaServer { x.Custom required; PLAIN user_a=hush; };"} {
		s, _ := mustLoad(t, withSecrets(file, ""))
		warnings := noticesAt(s, slog.LevelWarn)
		wantWords(t, file, warnings, "ignoring the JAAS file")
		if loginOption(s, sasl.Plain, "user_a") != "" || strings.Contains(warnings, "hush") {
			t.Errorf("%s: the password is used or shown: %s", file, warnings)
		}
		for lines, starts := range map[string]bool{"listeners=PLAINTEXT://:9092": true, kerberos: false,
			keyMechanism + "=OAUTHBEARER,SCRAM-SHA-512": true, kerberos + keyJAAS + "=Krb5LoginModule required keyTab=k;": true} {
			if _, err := Load(withSecrets(file, lines)); (err == nil) != starts {
				t.Errorf("%s with %s: %v", file, lines, err)
			}
		}
	}
}

func TestProvidedValuesStayHidden(t *testing.T) {
	for _, key := range append(config.OptionNames(), "num.partitions", "listeners", "super.users", "ssl.client.auth", keyProtocols) {
		s, err := Load(withSecrets("", key+"=${file:f:k}"))
		text := fmt.Sprint(err)
		if err == nil {
			text = noticesAt(s, slog.LevelWarn)
		}
		if strings.Contains(strings.ToLower(text), "hush") {
			t.Errorf("%s: %s", key, text)
		}
	}
	g := withSecrets("KafkaServer { PLAIN user_a=hush; };", "broker.rack=${env:A}\nlistener.name.sasl_ssl.ssl.protocol=${env:A}")
	g.Environ = append(g.Environ, "KAFKA_SSL_KEYSTORE_LOCATION=${dir:d:k}")
	s, _ := mustLoad(t, g)
	if s.Rack != "hush" || s.Kafka["ssl.keystore.location"] != "hush" || s.Redact("open hush") != "open [hidden]" {
		t.Errorf("not resolved: %v", s.Kafka)
	}
	b, _ := config.EffectiveBroker(s, nil, map[string]string{keyProviders: "env", "metric.reporters": "${env:A}"})
	described, _ := json.Marshal(config.DescribeBroker(b))
	if text := string(described); strings.Contains(text, "hush") || !strings.Contains(text, "${env:A}") {
		t.Error("DescribeConfigs shows a provided value")
	}
}

func TestAllowedPaths(t *testing.T) {
	for reference, want := range map[string]bool{"/a/f": true, "/ab/f": false, "/a/../f": false} {
		g := Given{ReadFile: func(string) ([]byte, error) { return []byte("k=v"), nil }}
		err := g.Resolve(map[string]string{keyProviders: "f", "config.providers.f.param.allowed.paths": "/x,/a",
			"config.providers.f.class": providerPackage + "FileConfigProvider", "x": "${f:" + reference + ":k}"})
		if (err == nil) != want {
			t.Errorf("%s: %v", reference, err)
		}
	}
}

func TestHarmlessSecuritySettings(t *testing.T) {
	s, b := mustLoad(t, given(config.Standalone, "", "", `listeners=SSL://:9092
		ssl.secure.random.implementation=SHA1PRNG
		security.protocol=SSL
		super.users=User:a,User:b
		listener.name.ssl.max.connections=7
		listener.name.ssl.num.network.threads=2
		listener.name.ssl.connections.max.idle.ms=2
		listener.name.gone.max.connections=1`))
	wantWords(t, "warnings", noticesAt(s, slog.LevelWarn), "client setting|semicolons|whole node|unknown listener")
	if len(b.Access.Policy.SuperUsers) != 1 || b.Access.Listener("SSL").Connections != 7 {
		t.Errorf("%+v", b.Access)
	}
	if config.ValidateBroker(map[string]string{"listener.name.ssl.max.connections": "0"}, false, b) == nil {
		t.Error("the only listener can be closed")
	}
}
