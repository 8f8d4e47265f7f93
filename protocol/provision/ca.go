package provision

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net"
	"time"
)

const (
	caYears = 20
	// backdate allows for clocks that are behind.
	backdate = 24 * time.Hour
)

// CA is a cluster's certificate authority. It is safe for concurrent use.
type CA struct {
	Certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

// NewCA returns the certificate and the key of a new CA, in DER.
func NewCA(clusterID string, now time.Time) (certificate, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	// The random suffix keeps names distinct: clients find an issuer by name, and trust two CAs during a rotation.
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "Chronik cluster " + clusterID + " " + rand.Text()[:8]},
		NotBefore: now.Add(-backdate), NotAfter: now.AddDate(caYears, 0, 0),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign}
	if certificate, err = x509.CreateCertificate(rand.Reader, template, template, private.Public(), private); err != nil {
		return nil, nil, err
	}
	key, err = x509.MarshalPKCS8PrivateKey(private)
	return certificate, key, err
}

// ParseCA parses what NewCA returns.
func ParseCA(certificate, key []byte) (*CA, error) {
	c, err := x509.ParseCertificate(certificate)
	if err != nil {
		return nil, fmt.Errorf("invalid CA certificate: %w", err)
	}
	parsed, _ := x509.ParsePKCS8PrivateKey(key)
	private, ok := parsed.(*ecdsa.PrivateKey)
	if !ok || !private.PublicKey.Equal(c.PublicKey) {
		return nil, errors.New("the CA's key is not the ECDSA key of its certificate")
	}
	return &CA{c, private}, nil
}

// Issue returns a server's certificate for host names and IP addresses, with a new key. It is valid as long as the CA,
// so that a node's wrong clock cannot lock clients out. A shorter life would protect nothing: the key stays in the
// memory of a node that also has the CA's key.
func (ca *CA) Issue(hosts []string) (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "Chronik node"},
		NotBefore: ca.Certificate.NotBefore, NotAfter: ca.Certificate.NotAfter,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, ca.Certificate, key.Public(), ca.key)
	if err != nil {
		return nil, err
	}
	leaf, err := x509.ParseCertificate(der)
	return &tls.Certificate{Certificate: [][]byte{der, ca.Certificate.Raw}, PrivateKey: key, Leaf: leaf}, err
}

// Pool returns the trust store of a client.
func (ca *CA) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(ca.Certificate)
	return pool
}

// check returns an error if a client would reject the certificates that the CA issues.
func (ca *CA) check(now time.Time) error {
	c, err := ca.Issue([]string{"localhost"})
	if err == nil {
		_, err = c.Leaf.Verify(x509.VerifyOptions{Roots: ca.Pool(), CurrentTime: now})
	}
	if err != nil {
		return fmt.Errorf("the CA cannot be used; compare the clocks of the machines: %w", err)
	}
	return nil
}
