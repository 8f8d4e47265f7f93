// Package pki makes certificates for tests.
package pki

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// Identity is a key and its certificate.
type Identity struct {
	Key         *ecdsa.PrivateKey
	Certificate *x509.Certificate
	t           testing.TB
}

// NewCA returns a certificate authority.
func NewCA(t testing.TB) *Identity {
	t.Helper()
	return create(t, nil, &x509.Certificate{Subject: pkix.Name{CommonName: "Test CA " + rand.Text()},
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}, time.Now().AddDate(1, 0, 0))
}

// Issue returns an identity with the subject CN=name,O=Test, for clients and for servers on localhost.
func (ca *Identity) Issue(name string) *Identity {
	ca.t.Helper()
	return ca.IssueUntil(name, time.Now().AddDate(1, 0, 0))
}

// IssueUntil is Issue with an expiry.
func (ca *Identity) IssueUntil(name string, expiry time.Time) *Identity {
	ca.t.Helper()
	return create(ca.t, ca, &x509.Certificate{Subject: pkix.Name{CommonName: name, Organization: []string{"Test"}},
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}, expiry)
}

func create(t testing.TB, ca *Identity, template *x509.Certificate, expiry time.Time) *Identity {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	if ca == nil {
		ca = &Identity{Key: key, Certificate: template}
	}
	template.NotBefore, template.NotAfter = time.Now().AddDate(-1, 0, 0), expiry
	der, err := x509.CreateCertificate(rand.Reader, template, ca.Certificate, key.Public(), ca.Key)
	check(t, err)
	certificate, err := x509.ParseCertificate(der)
	check(t, err)
	return &Identity{key, certificate, t}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// CertificatePEM returns the certificate.
func (id *Identity) CertificatePEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: id.Certificate.Raw})
}

// KeyPEM returns the key, not encrypted.
func (id *Identity) KeyPEM() []byte {
	der, err := x509.MarshalPKCS8PrivateKey(id.Key)
	check(id.t, err)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
}

// PEM returns a key store with the key and the certificate.
func (id *Identity) PEM() []byte { return slices.Concat(id.KeyPEM(), id.CertificatePEM()) }

// Config returns a configuration for either side that trusts the CA, and presents own unless it is nil.
func (ca *Identity) Config(own *Identity) *tls.Config {
	pool := x509.NewCertPool()
	pool.AddCert(ca.Certificate)
	c := &tls.Config{RootCAs: pool, ClientCAs: pool, ServerName: "localhost"}
	if own != nil {
		pair := tls.Certificate{Certificate: [][]byte{own.Certificate.Raw}, PrivateKey: own.Key}
		c.Certificates = []tls.Certificate{pair}
		// Without this callback, a client withholds a certificate that the server would not trust.
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	return c
}

// File writes a temporary file and returns its name.
func File(t testing.TB, content []byte) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(name, content, 0o600))
	return name
}
