package credentials

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"chronik/actors/cluster"
)

func propertiesFile(t *testing.T, lines ...string) string {
	name := filepath.Join(t.TempDir(), "source.properties")
	if err := os.WriteFile(name, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestLinkLogins(t *testing.T) {
	t.Setenv(passwordVariable, "for the other cluster")
	const oauth = "sasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url="
	token := propertiesFile(t, "jwt")
	grant := cluster.LinkSASL{Mechanism: "OAUTHBEARER", User: "u", Password: "p", TokenURL: "https://idp.invalid",
		Extensions: map[string]string{"pool": "1"}}
	for text, want := range map[string]cluster.LinkSASL{
		"sasl.mechanisms=plain\nsasl.username=u\nsasl.password=a\\b": {Mechanism: "PLAIN", User: "u", Password: `a\b`},
		`sasl.jaas.config=M required username="u" password="p" tokenauth="true";`: {Mechanism: "SCRAM-SHA-512", User: "u",
			Password: "p", Extensions: map[string]string{"tokenauth": "true"}},
		oauth + grant.TokenURL + "\n" + `sasl.jaas.config=M required clientId="u" clientSecret="p" extension_pool="1";`: grant,
		oauth + "file://" + token: {Mechanism: "OAUTHBEARER", Password: "jwt", TokenFile: token, Extensions: map[string]string{}},
		oauth + "x\nsasl.oauthbearer.client.id=u\nsasl.oauthbearer.header.urlencode=true": {Mechanism: "OAUTHBEARER", User: "u",
			TokenURL: "x", URLEncode: true, Extensions: map[string]string{}},
	} {
		got, _, err := ForLink("", propertiesFile(t, "bootstrap.servers=SASL://a:1, b", "security.protocol=sasl_plaintext", text))
		if err != nil || !reflect.DeepEqual(got, cluster.LinkSource{Servers: []string{"a:1", "b:9092"}, SASL: &want}) {
			t.Errorf("%s: %+v, %v", text, got.SASL, err)
		}
	}
	for text, want := range map[string]string{
		"sasl.username=u\nsasl.password=hunter2":                       "security.protocol is missing",
		"security.protocol=SASL_SSL\nsasl.username=u":                  "incomplete",
		"security.protocol=SASL_SSL\nsasl.mechanism=GSSAPI":            "cannot log in",
		"security.protocol=SSL\nssl.truststore.location=missing.pem":   "trust store",
		"security.protocol=SSL\nssl.truststore.location=" + os.DevNull: "trust store",
		"bootstrap.servers=u:hunter2@a:1":                              "HOST:PORT",
	} {
		_, _, err := ForLink("", propertiesFile(t, text))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestLinkConvertsStoresToPEM(t *testing.T) {
	const file = "../../../protocol/keystore/testdata/aes.keyfirst-2-ca-node.p12"
	got, _, err := ForLink("a:1", propertiesFile(t, "security.protocol=SSL", "ssl.keystore.location="+file,
		"ssl.keystore.password=secret", "ssl.truststore.location="+file, "ssl.truststore.password=secret"))
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair([]byte(got.TLS.Certificate), []byte(got.TLS.Key))
	if err != nil || len(pair.Certificate) != 2 || !x509.NewCertPool().AppendCertsFromPEM([]byte(got.TLS.CAs)) || got.TLS.AnyHost {
		t.Errorf("%+v, %v", got.TLS, err)
	}
}

func TestLinkRegistryURLHasNoLogin(t *testing.T) {
	got, err := ForLinkRegistry("http://u:p%40@r:1/path/", "", "")
	if err != nil || *got != (cluster.LinkRegistry{URL: "http://r:1/path", User: "u", Password: "p@"}) {
		t.Errorf("%+v, %v", got, err)
	}
	for _, address := range []string{"", "r:1", "http://u:1/hunter2@r", "http://a,http://u:hunter2@b", "http://u:1#hunter2@r"} {
		if _, err := ForLinkRegistry(address, "", ""); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", address, err)
		}
	}
}
