package metadata

import (
	"bytes"
	"encoding/base64"
	"testing"

	"chronik/actors/cluster"
)

func TestExportLeavesOutCredentials(t *testing.T) {
	t.Parallel()
	im := emptyImage()
	if whole, public, credentials := Export(im); !bytes.Equal(whole, public) || credentials != nil {
		t.Errorf("an empty image has credentials %q", credentials)
	}
	im.Users = &cluster.Users{ByName: map[string][]cluster.Credential{"secret-user": {{ID: 1}}}}
	im.Revocations = cluster.Revocations{{Item: cluster.CredentialItem.Entry(0), Exempt: []string{"secret-revoked"}}}
	im.Access = &cluster.Access{Tokens: map[string]*cluster.Token{"secret-token": {ID: "secret-token"}}}
	im.Security = &cluster.Security{Key: []byte("secret-key")}
	im.BrokerConfigs["1"] = map[string]string{"ssl.key.password": "secret-password", "log.retention.ms": "1234567",
		"listener.name.internal.ssl.keystore.password": "secret-listener", "of.a.later.release": "secret-unknown"}
	im.Links = map[string]*cluster.ClusterLink{"open": {Name: "open"}, "l": {Name: "l",
		Registry: &cluster.LinkRegistry{Password: "secret-registry"},
		Source:   cluster.LinkSource{SASL: &cluster.LinkSASL{Password: "secret-sasl"}, TLS: &cluster.LinkTLS{Key: "secret-tls"}}}}
	whole, public, credentials := Export(im)
	for _, secret := range []string{"secret-user", "secret-token", "secret-password", "secret-listener",
		"secret-registry", "secret-sasl", "secret-tls", "secret-revoked",
		"secret-unknown", base64.StdEncoding.EncodeToString(im.Security.Key)} {
		if bytes.Contains(public, []byte(secret)) || !bytes.Contains(whole, []byte(secret)) {
			t.Errorf("%s must be in the whole snapshot, and only there", secret)
		}
	}
	if len(credentials) != 5 || !bytes.Contains(public, []byte("1234567")) || len(im.BrokerConfigs["1"]) != 4 {
		t.Errorf("credentials %q; left %s", credentials, public)
	}
}
