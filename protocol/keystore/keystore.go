// Package keystore reads the key stores and trust stores that Kafka's ssl.* settings name: PEM, PKCS12 and JKS.
// The format is recognized by the content. Errors never contain a key or a password.
package keystore

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"
)

var (
	errFormat        = errors.New("not a PEM, PKCS12 or JKS file")
	errNoKey         = errors.New("no private key found")
	errNoCertificate = errors.New("no certificate found")
	errStorePassword = errors.New("wrong store password, or corrupt store")
	errKeyPassword   = errors.New("cannot decrypt the private key; check ssl.key.password")
	// ErrMismatch means that no certificate of a key store belongs to its private key.
	ErrMismatch = errors.New("the private key does not match the certificate")
)

func isJKS(data []byte) bool { return bytes.HasPrefix(data, []byte{0xfe, 0xed, 0xfe, 0xed}) }
func isPEM(data []byte) bool { return bytes.Contains(data, []byte("-----BEGIN ")) }

// isPKCS12 reports whether data begins like an ASN.1 sequence of more than 127 bytes.
func isPKCS12(data []byte) bool { return len(data) > 1 && data[0] == 0x30 && data[1] >= 0x80 }

// KeyPair returns the private key of a key store with its certificate chain. An empty keyPassword means
// storePassword.
func KeyPair(data []byte, storePassword, keyPassword string) (*tls.Certificate, error) {
	var key crypto.PrivateKey
	var chain []*x509.Certificate
	var err error
	switch keyPassword = cmp.Or(keyPassword, storePassword); {
	case isJKS(data):
		key, chain, err = jksKeyPair(data, storePassword, keyPassword)
	case isPKCS12(data):
		var first *x509.Certificate
		key, first, chain, err = pkcs12.DecodeChain(data, storePassword)
		chain, err = slices.Insert(chain, 0, first), pkcs12Error(err)
	case isPEM(data):
		if chain, err = pemCertificates(data); err == nil {
			key, err = pemKey(data, keyPassword)
		}
	default:
		err = errFormat
	}
	if err != nil {
		return nil, err
	}
	return pair(key, chain)
}

// pair puts the key's own certificate first. Stores may have the certificate of their CA anywhere.
func pair(key crypto.PrivateKey, chain []*x509.Certificate) (*tls.Certificate, error) {
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("unsupported key type %T; use RSA, ECDSA or Ed25519", key)
	}
	public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool })
	at := slices.IndexFunc(chain, func(c *x509.Certificate) bool { return ok && public.Equal(c.PublicKey) })
	if at < 0 {
		return nil, ErrMismatch
	}
	out := &tls.Certificate{PrivateKey: key, Leaf: chain[at], Certificate: [][]byte{chain[at].Raw}}
	for _, c := range chain {
		if !slices.ContainsFunc(out.Certificate, func(raw []byte) bool { return bytes.Equal(raw, c.Raw) }) {
			out.Certificate = append(out.Certificate, c.Raw)
		}
	}
	return out, nil
}

// Certificates returns the certificates of a trust store; there is at least one.
func Certificates(data []byte, password string) (certs []*x509.Certificate, err error) {
	switch {
	case isJKS(data):
		certs, err = jksCertificates(data, password)
	case isPKCS12(data):
		certs, err = pkcs12Certificates(data, password)
	case isPEM(data):
		certs, err = pemCertificates(data)
	default:
		err = errFormat
	}
	if err == nil && len(certs) == 0 {
		err = errNoCertificate
	}
	return certs, err
}

// Pool returns the certificates of a trust store as a pool.
func Pool(data []byte, password string) (*x509.CertPool, error) {
	certs, err := Certificates(data, password)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	for _, c := range certs {
		pool.AddCert(c)
	}
	return pool, nil
}

func pkcs12Error(err error) error {
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return errStorePassword
	}
	return err
}

// pemBlock matches a PEM block whose line breaks may be lost, as in the value of a property.
var pemBlock = regexp.MustCompile(`-----BEGIN ([A-Z0-9 ]+)-----([A-Za-z0-9+/=\s]*)-----END [A-Z0-9 ]+-----`)

func pemBlocks(data []byte) (out []*pem.Block, err error) {
	for _, m := range pemBlock.FindAllSubmatch(data, -1) {
		body := bytes.Join(bytes.Fields(m[2]), nil)
		block, _ := pem.Decode(fmt.Appendf(nil, "-----BEGIN %s-----\n%s\n-----END %s-----\n", m[1], body, m[1]))
		if block != nil {
			out = append(out, block)
		}
	}
	switch {
	case bytes.Contains(data, []byte("Proc-Type: 4,ENCRYPTED")):
		return nil, errors.New("legacy PEM encryption is not supported; convert the key with openssl pkcs8 -topk8")
	case len(out) != bytes.Count(data, []byte("-----BEGIN ")): // such as a file that is still being written
		return nil, errors.New("incomplete or corrupt PEM block")
	}
	return out, nil
}

func pemCertificates(data []byte) (certs []*x509.Certificate, err error) {
	blocks, err := pemBlocks(data)
	if err != nil {
		return nil, err
	}
	for _, b := range blocks {
		if b.Type == "CERTIFICATE" {
			c, err := x509.ParseCertificate(b.Bytes)
			if err != nil {
				return nil, err
			}
			certs = append(certs, c)
		}
	}
	if len(certs) == 0 {
		return nil, errNoCertificate
	}
	return certs, nil
}

func pemKey(data []byte, password string) (crypto.PrivateKey, error) {
	blocks, err := pemBlocks(data)
	for _, b := range blocks {
		switch b.Type {
		case "PRIVATE KEY":
			return x509.ParsePKCS8PrivateKey(b.Bytes)
		case "RSA PRIVATE KEY":
			return x509.ParsePKCS1PrivateKey(b.Bytes)
		case "EC PRIVATE KEY":
			return x509.ParseECPrivateKey(b.Bytes)
		case "ENCRYPTED PRIVATE KEY":
			return decryptKey(b.Bytes, password)
		}
	}
	return nil, cmp.Or(err, errNoKey)
}

func decryptKey(der []byte, password string) (key crypto.PrivateKey, err error) {
	defer func() {
		if recover() != nil { // the library passes unchecked lengths to the cipher
			key, err = nil, errKeyPassword
		}
	}()
	if password == "" {
		return nil, errKeyPassword
	}
	if key, _, err = pkcs8.ParsePrivateKey(der, []byte(password)); err != nil {
		return nil, fmt.Errorf("%w (%s)", errKeyPassword, strings.TrimPrefix(err.Error(), "pkcs8: "))
	}
	return key, nil
}
