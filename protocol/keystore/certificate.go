package keystore

import (
	"cmp"
	"crypto/x509"
	"encoding/asn1"
)

// PublicKeyInfo returns the encoded public key of a certificate, even of one that package x509 refuses. It returns
// nil if der is not a certificate.
func PublicKeyInfo(der []byte) []byte {
	var c struct {
		Signed struct {
			Version int `asn1:"optional,explicit,tag:0"`

			Serial, Algorithm, Issuer, Validity, Subject, Key asn1.RawValue
		}
		Algorithm asn1.RawValue
		Signature asn1.BitString
	}
	if !decode(der, &c) {
		return nil
	}
	return c.Signed.Key.FullBytes
}

// parseCertificates returns at least one certificate. It skips well-formed ones that Go cannot use, such as those
// with a Brainpool key, so that they do not spoil a whole bundle.
func parseCertificates(all [][]byte) (certs []*x509.Certificate, problem error) {
	for _, der := range all {
		c, err := x509.ParseCertificate(der)
		switch {
		case err == nil:
			certs = append(certs, c)
		case PublicKeyInfo(der) == nil:
			return nil, err
		}
		problem = cmp.Or(problem, err)
	}
	if len(certs) == 0 {
		return nil, cmp.Or(problem, errNoCertificate)
	}
	return certs, nil
}
