package keystore

import (
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"slices"
)

// store holds the entries of a PKCS12, JKS or JCEKS file. Certificates are in DER.
type store struct {
	keys    []keyEntry
	trusted [][]byte
	loose   [][]byte // all certificates of a PKCS12 store, which has no chains
}

type keyEntry struct {
	alias     string
	der       []byte // PKCS #8
	encrypted bool
	chain     [][]byte // begins with the key's own certificate
}

func readStore(data []byte, password string) (*store, error) {
	switch {
	case isJKS(data):
		return readJKS(data, password)
	case isPKCS12(data):
		return readPKCS12(data, password)
	}
	return nil, errFormat
}

// anchors returns the trust anchors as Java defines them: the trusted entries and each key's own certificate.
func (s *store) anchors() [][]byte {
	all := slices.Clone(s.trusted)
	for _, key := range s.keys {
		all = append(all, key.chain[:min(1, len(key.chain))]...)
	}
	return all
}

// pairs returns the usable key pairs, sorted by alias. If there is none, it returns the first key's error, or errNoKey.
func (s *store) pairs(storePassword, keyPassword string) (out []tls.Certificate, problem error) {
	slices.SortStableFunc(s.keys, func(a, b keyEntry) int { return cmp.Compare(a.alias, b.alias) })
	for _, entry := range s.keys {
		p, err := s.pair(entry, keyPassword, storePassword)
		if err == nil {
			out = append(out, *p)
		}
		problem = cmp.Or(problem, err)
	}
	if len(out) == 0 {
		return nil, cmp.Or(problem, errNoKey)
	}
	return out, nil
}

func (s *store) pair(entry keyEntry, passwords ...string) (*tls.Certificate, error) {
	key, err := entry.key(passwords...)
	if err != nil {
		return nil, err
	}
	chain, err := parseCertificates(slices.Concat(entry.chain, s.loose))
	if err != nil {
		return nil, err
	}
	p, err := pair(key, chain)
	if err == nil && len(s.keys) > 1 && s.loose != nil { // leave out the chains of the other keys
		return pair(key, Chain(p.Leaf, chain))
	}
	return p, err
}

func (k keyEntry) key(passwords ...string) (crypto.PrivateKey, error) {
	if !k.encrypted {
		return x509.ParsePKCS8PrivateKey(k.der)
	}
	var e protected
	if !decode(k.der, &e) {
		return nil, errCorrupt
	}
	der, err := e.open(passwords...)
	if err != nil {
		return nil, err
	}
	return x509.ParsePKCS8PrivateKey(der)
}
