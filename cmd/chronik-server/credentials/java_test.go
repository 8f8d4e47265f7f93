package credentials

import (
	"os"
	"path/filepath"
	"testing"
)

func TestJAASFileIsOnlyAFallback(t *testing.T) {
	file := filepath.Join(t.TempDir(), "jaas.conf")
	if err := os.WriteFile(file, []byte("KafkaClient { M required username=a password=jaas; };"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config="+file)
	for key, want := range map[string]string{"client.id": "jaas", "sasl.password": "own", "sasl.kerberos.keytab": ""} {
		p := map[string]string{"security.protocol": "SASL_SSL", key: "own"}
		if err := normalize(p); err != nil || p["sasl.password"] != want {
			t.Errorf("with %s: %v, %v", key, p, err)
		}
	}
}
