package keystore

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"slices"
	"testing"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"chronik/actors/actortest/pki"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func jksOf(t *testing.T, id *pki.Identity) []byte {
	store := jks.New()
	entry := jks.PrivateKeyEntry{PrivateKey: must(x509.MarshalPKCS8PrivateKey(id.Key)),
		CertificateChain: []jks.Certificate{{Type: "X509", Content: id.Certificate.Raw}}}
	var out bytes.Buffer
	err := errors.Join(store.SetPrivateKeyEntry("a", entry, []byte("key")), store.Store(&out, []byte("store")))
	if err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func TestKeyPair(t *testing.T) {
	ca := pki.NewCA(t)
	id := ca.Issue("node")
	p12 := must(pkcs12.Modern2023.Encode(id.Key, id.Certificate, []*x509.Certificate{ca.Certificate}, "store"))
	encrypted := slices.Concat(id.CertificatePEM(), pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY",
		Bytes: must(pkcs8.MarshalPrivateKey(id.Key, []byte("key"), nil))}))
	for _, c := range []struct {
		name       string
		data       []byte
		store, key string
		want       error
	}{
		{"PEM", id.PEM(), "", "", nil},
		{"PEM, CA first", slices.Concat(ca.CertificatePEM(), id.PEM()), "", "", nil},
		{"PEM in one line", bytes.ReplaceAll(id.PEM(), []byte("\n"), []byte(" ")), "", "", nil},
		{"encrypted PEM", encrypted, "", "key", nil},
		{"PKCS12", p12, "store", "", nil},
		{"JKS", jksOf(t, id), "store", "key", nil},
		{"encrypted PEM, wrong password", encrypted, "", "x", errKeyPassword},
		{"PKCS12, wrong password", p12, "x", "", errStorePassword},
		{"JKS, wrong password", jksOf(t, id), "x", "key", errStorePassword},
		{"JKS, wrong key password", jksOf(t, id), "store", "", errKeyPassword},
		{"JKS, truncated", jksOf(t, id)[:30], "store", "key", errStorePassword},
		{"other key", slices.Concat(ca.KeyPEM(), id.CertificatePEM()), "", "", ErrMismatch},
		{"no key", id.CertificatePEM(), "", "", errNoKey},
		{"no certificate", id.KeyPEM(), "", "", errNoCertificate},
		{"empty", nil, "", "", errFormat},
	} {
		pair, err := firstPair(c.data, c.store, c.key)
		if !errors.Is(err, c.want) || (err == nil && !bytes.Equal(pair.Certificate[0], id.Certificate.Raw)) {
			t.Errorf("%s: %v, want %v", c.name, err, c.want)
		}
	}
	if _, err := firstPair(slices.Concat(id.PEM(), ca.CertificatePEM()[:100]), "", ""); err == nil {
		t.Error("a truncated chain is accepted")
	}
}

func TestCertificates(t *testing.T) {
	ca := pki.NewCA(t)
	for name, data := range map[string][]byte{"PEM": ca.CertificatePEM(), "JKS": jksOf(t, ca),
		"PKCS12": must(pkcs12.Modern2023.EncodeTrustStore([]*x509.Certificate{ca.Certificate}, "store"))} {
		if got, err := Certificates(data, "store"); err != nil || len(got) != 1 || !got[0].Equal(ca.Certificate) {
			t.Errorf("%s: %d certificates, %v", name, len(got), err)
		}
	}
}

func FuzzPEM(f *testing.F) {
	f.Add(pki.NewCA(f).PEM())
	f.Fuzz(func(t *testing.T, data []byte) {
		if pair, err := firstPair(data, "", ""); err == nil && pair.Leaf == nil {
			t.Error("no certificate")
		}
	})
}

func firstPair(data []byte, storePassword, keyPassword string) (*tls.Certificate, error) {
	pairs, err := KeyPairs(data, storePassword, keyPassword)
	if err != nil {
		return nil, err
	}
	return &pairs[0], nil
}
