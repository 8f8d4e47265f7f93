//go:build e2e

package security

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

func propertiesFile(t *testing.T, lines ...string) string {
	return pki.File(t, []byte(strings.Join(lines, "\n")))
}

// TestSecureClients: librdkafka, Kafka's tools and our commands on a node that has only SASL_SSL and mutual TLS.
func TestSecureClients(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	e2e.Needs(t, "kcat")
	ca := pki.NewCA(t)
	caFile, client := pki.File(t, ca.CertificatePEM()), pki.File(t, ca.Issue("app").PEM())
	mutual := fmt.Sprint("localhost:", e2e.FreePorts(t, 1)[0])
	n := e2e.StartStandalone(t, "--file-metadata", "--initial-users-file", propertiesFile(t, "admin=admin-secret"),
		"--config", propertiesFile(t, "listeners=SASL_SSL://localhost:1,SSL://"+mutual,
			"ssl.keystore.location="+pki.File(t, ca.Issue("node").PEM()), "ssl.truststore.location="+caFile,
			"ssl.client.auth=required", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"))
	java := func(mechanism, module string) string {
		return propertiesFile(t, "security.protocol=SASL_SSL", "sasl.mechanism="+mechanism,
			"ssl.truststore.type=PEM", "ssl.truststore.location="+caFile, "sasl.jaas.config="+
				"org.apache.kafka.common.security."+module+` required username="admin" password="admin-secret";`)
	}
	admin := []string{"--bootstrap-server", n.Addr, "--command-config", java("SCRAM-SHA-512", "scram.ScramLoginModule")}
	out, err := e2e.Java(t, time.Minute, "", "kafka-configs", append(admin, "--alter", "--entity-type", "users",
		"--entity-name", "ann", "--add-config", "SCRAM-SHA-256=[iterations=8192,password=ann-secret]")...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	e2e.MustRun(t, "", e2e.Binary(t), append([]string{"user", "create", "bob", "--password-file",
		propertiesFile(t, "bob-secret")}, admin...)...)
	kcat := func(mechanism, user, password string) (string, error) {
		return e2e.Run(t, time.Minute, mechanism+"\n", "kcat", "-b", n.Addr, "-t", "t", "-P", "-X", "ssl.ca.location="+caFile,
			"-X", "security.protocol=SASL_SSL", "-X", "sasl.mechanism="+mechanism, "-X", "sasl.username="+user,
			"-X", "sasl.password="+password, "-X", "message.timeout.ms=30000")
	}
	for _, login := range [][2]string{{"PLAIN", "ann"}, {"SCRAM-SHA-256", "ann"}, {"SCRAM-SHA-512", "bob"}} {
		if out, err := kcat(login[0], login[1], login[1]+"-secret"); err != nil {
			t.Fatalf("kcat with %v: %v\n%s", login, err, out)
		}
	}
	out = e2e.MustRun(t, "", "kcat", "-b", mutual, "-t", "t", "-C", "-e", "-q", "-X", "security.protocol=SSL",
		"-X", "ssl.ca.location="+caFile, "-X", "ssl.certificate.location="+client, "-X", "ssl.key.location="+client,
	)
	if out != "PLAIN\nSCRAM-SHA-256\nSCRAM-SHA-512\n" {
		t.Errorf("consumed %q", out)
	}
	e2e.MustRun(t, "", e2e.Binary(t), append([]string{"user", "delete", "bob"}, admin...)...)
	byCertificate := []string{"--bootstrap-server", mutual, "--tls-ca", caFile, "--tls-cert", client}
	out = e2e.MustRun(t, "", e2e.Binary(t), append([]string{"user", "list", "-o", "json"}, byCertificate...)...)
	if out !=
		`[{"name":"admin","mechanisms":["SCRAM-SHA-256","SCRAM-SHA-512"]},`+
			`{"name":"ann","mechanisms":["SCRAM-SHA-256"]}]`+"\n" {
		t.Errorf("user list: %s", out)
	}
	e2e.MustRun(t, "", e2e.Binary(t), "cluster", "status", "--bootstrap-server", n.Addr, "--command-config",
		java("PLAIN", "plain.PlainLoginModule"))
	for want, args := range map[string][]string{
		"give credentials":        {"--tls-ca", caFile},
		"name the node's CA":      {"--tls"},
		"check the user name and": {"--tls-ca", caFile, "--sasl-user", "bob", "--sasl-password-file", propertiesFile(t, "x")},
	} {
		args = append([]string{"user", "list", "--bootstrap-server", n.Addr}, args...)
		out, err := e2e.Run(t, time.Minute, "", e2e.Binary(t), args...)
		if err == nil || !strings.Contains(out, want) {
			t.Errorf("%v: want %q, got %v: %s", args, want, err, out)
		}
	}
	readable := e2e.MustRun(t, "", "cat", filepath.Join(n.Dir, "metadata.json"))
	if !strings.Contains(readable, `"ann"`) || strings.Contains(readable, "StoredKey") ||
		strings.Contains(readable, "Salt") {
		t.Errorf("metadata.json must have the users without their keys:\n%s", readable)
	}
}

// TestKeytoolStores: the node and a Java client use stores that keytool has made, and the client authenticates again
// several times while it produces.
func TestKeytoolStores(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Needs(t, "keytool")
	for _, format := range []string{"JKS", "PKCS12"} {
		dir := t.TempDir()
		keys := filepath.Join(dir, "keys")
		trust := filepath.Join(dir, "trust")
		exported := filepath.Join(dir, "cert")
		keytool := func(args ...string) {
			e2e.MustRun(t, "", "keytool", append(args, "-storetype", format, "-storepass", "changeit", "-noprompt")...)
		}
		keytool("-genkeypair", "-keystore", keys, "-keyalg", "RSA", "-dname", "CN=localhost", "-keypass", "changeit")
		keytool("-exportcert", "-keystore", keys, "-file", exported)
		keytool("-importcert", "-keystore", trust, "-file", exported)
		keytool("-genkeypair", "-keystore", keys+"-node", "-keyalg", "EC", "-dname", "CN=node", "-keypass", "changeit",
			"-ext", "SAN=dns:localhost")
		passwords := "ssl.keystore.password=changeit\nssl.truststore.password=changeit"
		n := e2e.StartStandalone(t, "--log-level", "debug", "--initial-users-file", propertiesFile(t, "ann=secret"),
			"--config", propertiesFile(t, "listeners=SASL_SSL://localhost:1", "ssl.keystore.location="+keys+"-node",
				"ssl.truststore.location="+trust, "listener.name.sasl_ssl.ssl.client.auth=required", passwords,
				"sasl.enabled.mechanisms=SCRAM-SHA-256", "connections.max.reauth.ms=3000"))
		client := propertiesFile(t, "security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-256", passwords,
			"ssl.keystore.location="+keys, "ssl.truststore.location="+keys+"-node", "sasl.jaas.config="+
				`org.apache.kafka.common.security.scram.ScramLoginModule required username="ann" password="secret";`)
		out, err := e2e.Java(t, time.Minute, "", "kafka-producer-perf-test", "--bootstrap-server", n.Addr, "--topic", "t",
			"--command-config", client, "--num-records", "800", "--throughput", "100", "--record-size", "10",
			"--print-metrics")
		if err != nil || !strings.Contains(out, "800 records sent") {
			t.Fatalf("%s: %v\n%s", format, err, out)
		}
		for _, line := range e2e.Lines(out) {
			if strings.Contains(line, "producer-metrics:successful-reauthentication-total") &&
				strings.HasSuffix(line, " 0.000") {
				t.Errorf("%s: %s", format, line)
			}
		}
		if !strings.Contains(out, "successful-reauthentication-total") {
			t.Errorf("%s: no metric of re-authentication:\n%s", format, out)
		}
		e2e.MustRun(t, "", e2e.Binary(t), "user", "list", "--bootstrap-server", n.Addr, "--command-config", client)
	}
}
