package keystore

import (
	"crypto/x509"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"chronik/actors/actortest/pki"
)

func TestChainOfKeyIsNotTrusted(t *testing.T) {
	ca := pki.NewCA(t)
	id := ca.Issue("node")
	for i, e := range []*pkcs12.Encoder{pkcs12.Modern2023, pkcs12.LegacyDES} {
		store := must(e.Encode(id.Key, id.Certificate, []*x509.Certificate{ca.Certificate, pki.NewCA(t).Certificate}, "pw"))
		if got, err := Certificates(store, "pw"); err != nil || len(got) != 1 || !got[0].Equal(id.Certificate) {
			t.Errorf("encoder %d: %d certificates, %v", i, len(got), err)
		}
	}
}

// TestTrustsWhatJavaTrusts reads the stores that testdata/generate.sh writes. Each is named after its cipher, the
// length of its key's chain, and the certificates that Java's trust manager accepts.
func TestTrustsWhatJavaTrusts(t *testing.T) {
	names := must(filepath.Glob("testdata/*.p12"))
	if len(names) == 0 {
		t.Fatal("no stores")
	}
	for _, name := range names {
		want := strings.Split(strings.TrimSuffix(name, ".p12"), "-")[2:]
		var got []string
		for _, c := range must(Certificates(must(os.ReadFile(name)), "secret")) {
			got = append(got, c.Subject.CommonName)
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%s: trusts %v", name, got)
		}
	}
}
