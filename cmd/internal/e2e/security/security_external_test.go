//go:build e2e

package security

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestOAuthProvider: a Java client and our commands log in with tokens of a real OpenID provider.
func TestOAuthProvider(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	issuer := e2e.StartOpenIDProvider(t)
	n := e2e.StartStandalone(t, "--log-level", "debug", "--config", propertiesFile(t, "listeners=SASL_PLAINTEXT://localhost:1",
		"sasl.enabled.mechanisms=OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url="+issuer+"/jwks",
		"sasl.oauthbearer.expected.issuer="+issuer, "sasl.oauthbearer.expected.audience=kafka"))
	as := func(client string) []string {
		const module = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLogin"
		return []string{"--bootstrap-server", n.Addr, "--command-config", propertiesFile(t,
			"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=OAUTHBEARER", "sasl.jaas.config="+module+"Module required;",
			"sasl.login.callback.handler.class="+module+"CallbackHandler",
			"sasl.oauthbearer.token.endpoint.url="+issuer+"/token", "sasl.oauthbearer.client.credentials.client.id="+client,
			"sasl.oauthbearer.client.credentials.client.secret=secret")}
	}
	e2e.MustRun(t, "", "java", append([]string{"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=" + issuer + "/token"},
		e2e.JavaArgs(t, "kafka-topics", append(as("billing"), "--create", "--topic", "t"))...)...)
	n.WaitLine(t, "mechanism=OAUTHBEARER user=billing", time.Minute)
	e2e.MustRun(t, "", e2e.Binary(t), append([]string{"cluster", "status"}, as("billing")...)...)
	out, err := e2e.Run(t, time.Minute, "", e2e.Binary(t), append([]string{"cluster", "status"}, as("other")...)...)
	if err == nil {
		t.Errorf("a token for another audience is accepted:\n%s", out)
	}
	n.WaitLine(t, `authentication failed.*user=other.*audience is.*elsewhere`, time.Minute)
}

// startKDC starts MIT's KDC on loopback for the realm TEST. It returns the variables for its clients, and a keytab
// with the keys of the principals.
func startKDC(t *testing.T, principals ...string) (env []string, keytab string) {
	e2e.Needs(t, "krb5kdc", "kdb5_util", "kadmin.local", "kinit")
	dir, addr := t.TempDir(), fmt.Sprint("127.0.0.1:", e2e.FreePorts(t, 1)[0])
	settings := propertiesFile(t, "[libdefaults]", "default_realm = TEST", "dns_lookup_kdc = false",
		"dns_lookup_realm = false", "dns_canonicalize_hostname = false", "rdns = false", `qualify_shortname = ""`,
		"udp_preference_limit = 1", "[realms]", "TEST = {", "kdc = "+addr, "kdc_listen = "+addr, "kdc_tcp_listen = "+addr,
		"database_name = "+dir+"/db", "key_stash_file = "+dir+"/stash", "}", "[logging]", "kdc = STDERR", "")
	env = []string{"KRB5_CONFIG=" + settings, "KRB5_KDC_PROFILE=" + settings, "KRB5CCNAME=FILE:" + dir + "/cache"}
	keytab = filepath.Join(dir, "keytab")
	e2e.MustRun(t, "", "env", append(env, "kdb5_util", "create", "-s", "-P", "master")...)
	script := ""
	for _, p := range principals {
		script += fmt.Sprintf("addprinc -randkey %s\nktadd -k %s %s\n", p, keytab, p)
	}
	e2e.MustRun(t, script, "env", append(env, "kadmin.local", "-p", "admin")...)
	e2e.Start(t, "kdc", dir, env, "krb5kdc", "-n").WaitLine(t, "commencing operation", time.Minute)
	return slices.Clip(env), keytab
}

// TestKerberos: librdkafka, which asks for mutual authentication, Java, which does not, and our commands log in with
// tickets of a real KDC.
func TestKerberos(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	e2e.Needs(t, "kcat")
	env, keytab := startKDC(t, "kafka/localhost", "ann", "app/host")
	module := func(principal string) string {
		return fmt.Sprintf("sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true "+
			"storeKey=true keyTab=%q principal=%q;", keytab, principal+"@TEST")
	}
	n := e2e.StartStandalone(t, "--log-level", "debug", "--advertised-addr", "localhost", "--config", propertiesFile(t,
		"listeners=SASL_PLAINTEXT://localhost:1", "sasl.enabled.mechanisms=GSSAPI", "sasl.kerberos.service.name=kafka",
		"listener.name.sasl_plaintext.gssapi."+module("kafka/localhost"),
		"sasl.kerberos.principal.to.local.rules=RULE:[2:$1-$2](app.*)/U,DEFAULT"))
	e2e.MustRun(t, "", "env", append(env, "kinit", "-kt", keytab, "ann")...)
	e2e.MustRun(t, "hello\n", "env", append(env, "kcat", "-b", n.Addr, "-t", "t", "-P", "-X", "message.timeout.ms=30000",
		"-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.kerberos.min.time.before.relogin=0")...)
	n.WaitLine(t, "authenticated.*mechanism=GSSAPI user=ann", time.Minute)
	app := []string{"--bootstrap-server", n.Addr, "--command-config", propertiesFile(t,
		"security.protocol=SASL_PLAINTEXT", "sasl.kerberos.service.name=kafka", module("app/host"))}
	option := strings.Replace(env[0], "KRB5_CONFIG", "-Djava.security.krb5.conf", 1)
	if out := e2e.MustRun(t, "", "java", append([]string{option},
		e2e.JavaArgs(t, "kafka-topics", append(app, "--list"))...)...); !slices.Contains(e2e.Lines(out), "t") {
		t.Errorf("kafka-topics lists:\n%s", out)
	}
	n.WaitLine(t, "authenticated.*mechanism=GSSAPI user=APP-HOST", time.Minute)
	status := slices.Clip(append(env, e2e.Binary(t), "cluster", "status"))
	e2e.MustRun(t, "", "env", append(status, app...)...)
	e2e.MustRun(t, "", "env", append(status, "--bootstrap-server", n.Addr, "--sasl-mechanism", "GSSAPI")...)
}

// TestHTTPPortSecurity: who may use which route of a node with TLS, users and ACLs.
func TestHTTPPortSecurity(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	e2e.Needs(t, "curl")
	ca := pki.NewCA(t)
	caFile := pki.File(t, ca.CertificatePEM())
	n := e2e.StartStandalone(t, "--metrics-tls", "--metrics-auth", "--enable-fault-injection",
		"--initial-users-file", propertiesFile(t, "admin=secret", "ann=secret", "monitor=secret"), "--config", propertiesFile(t,
			"listeners=SASL_PLAINTEXT://localhost:1", "sasl.enabled.mechanisms=SCRAM-SHA-512",
			"ssl.keystore.location="+pki.File(t, ca.Issue("node").PEM()), "ssl.truststore.location="+caFile,
			"listener.name.metrics.ssl.client.auth=required", "super.users=User:admin;User:CN=ops,O=Test",
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
	e2e.MustRun(t, "", e2e.Binary(t), "acl", "add", "--principal", "User:monitor", "--operation", "describe", "--cluster",
		"--bootstrap-server", n.Addr, "--sasl-user", "admin", "--sasl-password-file", propertiesFile(t, "secret"))
	for _, c := range []struct{ path, flag, value, want string }{
		{"/healthz", "", "", "200"},
		{"/readyz", "", "", "200"},
		{"/metrics", "", "", "401"},
		{"/faults", "", "", "401"},
		{"/healthz/../debug/pprof/", "", "", "401"},
		{"/debug/pprof/", "-u", "admin:wrong", "401"},
		{"/debug/pprof/", "--oauth2-bearer", "x", "401"},
		{"/debug/pprof/", "-u", "ann:secret", "403"},
		{"/metrics", "--cert", pki.File(t, ca.Issue("app").PEM()), "403"},
		{"/metrics", "-u", "monitor:secret", "200"},
		{"/faults", "-u", "monitor:secret", "403"},
		{"/debug/pprof/", "-u", "admin:secret", "200"},
		{"/metrics", "--cert", pki.File(t, ca.Issue("ops").PEM()), "200"},
	} {
		args := []string{"-s", "-o", os.DevNull, "-w", "%{http_code}", "--noproxy", "*", "--path-as-is", "--cacert", caFile,
			"https://" + n.MetricsAddr() + c.path}
		if c.flag != "" {
			args = append(args, c.flag, c.value)
		}
		if got := e2e.MustRun(t, "", "curl", args...); got != c.want {
			t.Errorf("%s %s %s: status %s, want %s", c.path, c.flag, c.value, got, c.want)
		}
	}
	e2e.MustRun(t, "", e2e.Binary(t), "fault", "list", "--metrics-server", n.MetricsAddr(), "--tls-ca", caFile,
		"--sasl-user", "admin", "--sasl-password-file", propertiesFile(t, "secret"))
}
