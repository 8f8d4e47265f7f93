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

	"chronik/protocol/textfile"
)

var (
	errFormat        = errors.New("not a PEM, PKCS12, JKS or JCEKS file")
	errCorrupt       = errors.New("incomplete or corrupt store")
	errCost          = errors.New("the key derivation is too expensive; export the key or store again with default settings")
	errNoKey         = errors.New("no private key found")
	errNoCertificate = errors.New("no certificate found")
	errStorePassword = errors.New("wrong store password, or corrupt store")
	errKeyPassword   = errors.New("cannot decrypt the private key; check ssl.key.password")
	// ErrMismatch means that no certificate of a key store belongs to its private key.
	ErrMismatch = errors.New("the private key does not match the certificate")
)

func isJKS(data []byte) bool {
	return bytes.HasPrefix(data, []byte("\xfe\xed\xfe\xed")) || bytes.HasPrefix(data, []byte("\xce\xce\xce\xce"))
}

func isPEM(data []byte) bool {
	return !isJKS(data) && !isPKCS12(data) && bytes.Contains(data, []byte("-----BEGIN "))
}

// isPKCS12 reports whether data begins like an ASN.1 sequence of more than 127 bytes.
func isPKCS12(data []byte) bool { return len(data) > 1 && data[0] == 0x30 && data[1] >= 0x80 }

// KeyPairs returns the private keys of a key store with their certificate chains; there is at least one. An empty
// keyPassword means storePassword.
func KeyPairs(data []byte, storePassword, keyPassword string) ([]tls.Certificate, error) {
	keyPassword = cmp.Or(keyPassword, storePassword)
	data = textfile.Decode(data)
	if !isPEM(data) {
		s, err := readStore(data, storePassword)
		if err != nil {
			return nil, err
		}
		return s.pairs(storePassword, keyPassword)
	}
	chain, err := pemCertificates(data)
	if err != nil {
		return nil, err
	}
	key, err := pemKey(data, keyPassword)
	if err != nil {
		return nil, err
	}
	p, err := pair(key, chain)
	if err != nil {
		return nil, err
	}
	return []tls.Certificate{*p}, nil
}

// pair builds a TLS certificate from a key and its chain. It moves the key's own certificate to the front, since stores
// may list the CA's anywhere.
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
func Certificates(data []byte, password string) ([]*x509.Certificate, error) {
	data = textfile.Decode(data)
	if isPEM(data) {
		return pemCertificates(data)
	}
	s, err := readStore(data, password)
	if err != nil {
		return nil, err
	}
	anchors := s.anchors()
	if len(anchors) == 0 && len(s.loose) > 0 {
		return nil, errors.New("no certificate is marked as trusted; add the CA with keytool -importcert, or use PEM")
	}
	return parseCertificates(anchors)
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

func pemCertificates(data []byte) ([]*x509.Certificate, error) {
	blocks, err := pemBlocks(data)
	if err != nil {
		return nil, err
	}
	var all [][]byte
	for _, b := range blocks {
		if b.Type == "CERTIFICATE" {
			all = append(all, b.Bytes)
		}
	}
	return parseCertificates(all)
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
			return keyEntry{der: b.Bytes, encrypted: true}.key(password)
		}
	}
	return nil, cmp.Or(err, errNoKey)
}
