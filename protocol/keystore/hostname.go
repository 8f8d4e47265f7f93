package keystore

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"slices"
)

// hostNames returns a certificate's DNS names or, if it has none, its common name.
func hostNames(c *x509.Certificate) []string {
	if len(c.DNSNames) == 0 && c.Subject.CommonName != "" {
		return []string{c.Subject.CommonName}
	}
	return c.DNSNames
}

// MatchHost is like VerifyHostname, but falls back to the common name if the certificate has no DNS names. As in Java,
// an IP address never matches the common name.
func MatchHost(c *x509.Certificate, host string) error {
	named := *c
	named.DNSNames = hostNames(c)
	return named.VerifyHostname(host)
}

// ForHost returns a copy of a client's configuration that checks the server's name with MatchHost, unless it has
// a verification of its own.
func ForHost(c *tls.Config, host string) *tls.Config {
	c = c.Clone()
	if c == nil || c.InsecureSkipVerify {
		return c
	}
	c.InsecureSkipVerify = true
	c.VerifyConnection = func(s tls.ConnectionState) error {
		chains, err := VerifyChain(s.PeerCertificates, c.RootCAs)
		if err != nil {
			return err
		}
		match := MatchHost
		if slices.ContainsFunc(slices.Concat(chains...), constrainsNames) { // Verify has not checked the common name
			match = (*x509.Certificate).VerifyHostname
		}
		return verificationError(s.PeerCertificates, match(s.PeerCertificates[0], cmp.Or(s.ServerName, host)))
	}
	return c
}

func constrainsNames(ca *x509.Certificate) bool {
	return len(ca.PermittedDNSDomains)+len(ca.ExcludedDNSDomains) > 0
}

// VerifyChain verifies a server's certificates, but not its name.
func VerifyChain(sent []*x509.Certificate, roots *x509.CertPool) ([][]*x509.Certificate, error) {
	o := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, intermediate := range sent[1:] {
		o.Intermediates.AddCert(intermediate)
	}
	chains, err := sent[0].Verify(o)
	return chains, verificationError(sent, err)
}

func verificationError(sent []*x509.Certificate, err error) error {
	if err == nil {
		return nil
	}
	return &tls.CertificateVerificationError{UnverifiedCertificates: sent, Err: err}
}
