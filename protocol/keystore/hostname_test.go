package keystore

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"

	"chronik/actors/actortest/pki"
)

func TestHostInCommonName(t *testing.T) {
	ca := pki.NewCA(t)
	template := *ca.Certificate
	template.PermittedDNSDomains = []string{"other.test"}
	sign := func(c *x509.Certificate) *x509.Certificate {
		return must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, c, ca.Certificate, ca.Key.Public(), ca.Key))))
	}
	for i, c := range []struct {
		name, host string
		dns        []string
		root       *x509.Certificate
		want       bool
	}{
		{"Node", "node", nil, ca.Certificate, true},
		{"*.a.test", "node.a.test", nil, ca.Certificate, true},
		{"x", "node", []string{"node"}, ca.Certificate, true},
		{"node", "other", nil, ca.Certificate, false},
		{"node", "", nil, ca.Certificate, false},
		{"node", "node", []string{"other"}, ca.Certificate, false},
		{"127.0.0.1", "127.0.0.1", nil, ca.Certificate, false},
		{"node", "node", nil, pki.NewCA(t).Certificate, false},
		{"node", "node", nil, sign(&template), false},
	} {
		leaf := sign(&x509.Certificate{Subject: pkix.Name{CommonName: c.name}, DNSNames: c.dns, NotAfter: template.NotAfter})
		settings := &tls.Config{RootCAs: x509.NewCertPool()}
		settings.RootCAs.AddCert(c.root)
		err := ForHost(settings, c.host).VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{leaf}})
		if (err == nil) != c.want {
			t.Errorf("case %d: %v", i, err)
		}
	}
}
