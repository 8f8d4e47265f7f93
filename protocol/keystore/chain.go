package keystore

import (
	"bytes"
	"crypto/x509"
	"slices"
)

// Chain returns a certificate and its issuers, as far as they are among the candidates. Of an issuer that was renewed
// or cross-signed, it takes the certificate that expires last.
func Chain(leaf *x509.Certificate, candidates []*x509.Certificate) []*x509.Certificate {
	chain := []*x509.Certificate{leaf}
	for last := leaf; !bytes.Equal(last.RawIssuer, last.RawSubject); {
		var issuer *x509.Certificate
		for _, c := range candidates {
			if issued(c, last) && !slices.ContainsFunc(chain, c.Equal) && (issuer == nil || c.NotAfter.After(issuer.NotAfter)) {
				issuer = c
			}
		}
		if issuer == nil {
			break
		}
		chain, last = append(chain, issuer), issuer
	}
	return chain
}

// issued reports whether issuer appears to have issued c, judging by names and key ids. It verifies no signature.
func issued(issuer, c *x509.Certificate) bool {
	return bytes.Equal(issuer.RawSubject, c.RawIssuer) &&
		(issuer.SubjectKeyId == nil || c.AuthorityKeyId == nil || bytes.Equal(issuer.SubjectKeyId, c.AuthorityKeyId))
}
