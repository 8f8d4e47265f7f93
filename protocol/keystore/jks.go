package keystore

import (
	"bytes"
	"crypto"
	"crypto/sha1"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"unicode/utf16"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
)

// openJKS loads a store. The library allocates the lengths that it reads before it verifies the store, so a
// corrupt file could make it allocate gigabytes: the digest at the file's end is checked first.
func openJKS(data []byte, password string) (jks.KeyStore, error) {
	store := jks.New(jks.WithOrderedAliases())
	if password == "" {
		return store, errors.New("a JKS store needs its password")
	}
	var salted []byte
	for _, c := range utf16.Encode([]rune(password)) {
		salted = binary.BigEndian.AppendUint16(salted, c)
	}
	end := max(0, len(data)-sha1.Size)
	digest := sha1.Sum(append(append(salted, "Mighty Aphrodite"...), data[:end]...))
	if !bytes.Equal(digest[:], data[end:]) {
		return store, errStorePassword
	}
	return store, store.Load(bytes.NewReader(data), []byte(password))
}

// jksKeyPair returns the first key entry by alias.
func jksKeyPair(data []byte, storePassword, keyPassword string) (crypto.PrivateKey, []*x509.Certificate, error) {
	store, err := openJKS(data, storePassword)
	if err != nil {
		return nil, nil, err
	}
	for _, alias := range store.Aliases() {
		if !store.IsPrivateKeyEntry(alias) {
			continue
		}
		entry, err := store.GetPrivateKeyEntry(alias, []byte(keyPassword))
		if err != nil {
			return nil, nil, errKeyPassword
		}
		key, err := x509.ParsePKCS8PrivateKey(entry.PrivateKey)
		if err != nil {
			return nil, nil, err
		}
		chain, err := parseJKSCertificates(entry.CertificateChain)
		return key, chain, err
	}
	return nil, nil, errNoKey
}

// jksCertificates returns the trusted certificates and, like Java, the first one of each key entry.
func jksCertificates(data []byte, password string) ([]*x509.Certificate, error) {
	store, err := openJKS(data, password)
	if err != nil {
		return nil, err
	}
	var all []jks.Certificate
	for _, alias := range store.Aliases() {
		if entry, err := store.GetTrustedCertificateEntry(alias); err == nil {
			all = append(all, entry.Certificate)
		} else if chain, err := store.GetPrivateKeyEntryCertificateChain(alias); err == nil && len(chain) > 0 {
			all = append(all, chain[0])
		}
	}
	return parseJKSCertificates(all)
}

func parseJKSCertificates(in []jks.Certificate) (out []*x509.Certificate, err error) {
	for _, raw := range in {
		c, err := x509.ParseCertificate(raw.Content)
		if err != nil {
			return nil, err
		}
		out = append(out, c)
	}
	return out, nil
}
