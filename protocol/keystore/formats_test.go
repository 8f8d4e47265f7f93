package keystore

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"chronik/actors/actortest/pki"
)

func commonNames(certs []*x509.Certificate) (names []string) {
	for _, c := range certs {
		names = append(names, c.Subject.CommonName)
	}
	return names
}

// TestFormats compares with Apache Kafka, as recorded by testdata/formats.sh. Each line has a file, its two passwords,
// the chains of its keys, and what it trusts.
func TestFormats(t *testing.T) {
	for line := range strings.Lines(string(must(os.ReadFile("testdata/formats.golden")))) {
		f := strings.Split(strings.TrimSpace(line), "|")
		data := must(os.ReadFile("testdata/formats/" + f[0]))
		pairs, err := KeyPairs(data, f[1], f[2])
		var chains []string
		for _, p := range pairs {
			chains = append(chains, strings.Join(commonNames(must(parseCertificates(p.Certificate))), "<"))
		}
		if strings.Join(chains, " ") != f[3] {
			t.Errorf("%q: keys %v, %v", f, chains, err)
		}
		certs, err := Certificates(data, f[1])
		got := slices.Sorted(slices.Values(commonNames(certs)))
		if strings.Join(got, " ") != strings.TrimPrefix(f[4], "brainpool ") { // Go lacks that curve
			t.Errorf("%q: trusts %v, %v", f, got, err)
		}
	}
}

func TestStoresOfGoLibraries(t *testing.T) {
	id := pki.NewCA(t)
	for e, password := range map[*pkcs12.Encoder]string{pkcs12.Modern2026: "x", pkcs12.Passwordless: "", pkcs12.LegacyDES: ""} {
		if _, err := KeyPairs(must(e.Encode(id.Key, id.Certificate, nil, password)), password, "unused"); err != nil {
			t.Error(err)
		}
	}
	der := must(pkcs8.MarshalPrivateKey(id.Key, []byte("x"), &pkcs8.Opts{Cipher: pkcs8.TripleDESCBC,
		KDFOpts: pkcs8.ScryptOpts{SaltSize: 8, CostParameter: 4, BlockSize: 8, ParallelizationParameter: 1}}))
	if _, err := (keyEntry{der: der, encrypted: true}).key("x"); err != nil {
		t.Error(err)
	}
}

func TestTruncatedStoreWithoutPassword(t *testing.T) {
	for _, name := range []string{"two.jks", "two.jceks", "clear.p12"} {
		data := must(os.ReadFile("testdata/formats/" + name))
		for n := range data {
			if _, err := Certificates(data[:n], ""); err == nil {
				t.Fatalf("%d bytes of %s are accepted", n, name)
			}
		}
	}
}

func TestIterationsAreBounded(t *testing.T) {
	pkcs5 := func(id int) pkix.AlgorithmIdentifier {
		return pkix.AlgorithmIdentifier{Algorithm: asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, id},
			Parameters: asn1.RawValue{FullBytes: must(asn1.Marshal(pbeParams{[]byte("salt"), maxIterations + 1}))}}
	}
	_, pbes1 := protected{Algorithm: pkcs5(3)}.open("x")
	_, pbes2 := deriveKey(pkcs5(12), password{}, 16)
	if !errors.Is(pbes1, errCost) || !errors.Is(pbes2, errCost) {
		t.Error(pbes1, pbes2)
	}
}

func FuzzStores(f *testing.F) {
	for _, name := range must(filepath.Glob("testdata/formats/*")) {
		f.Add(must(os.ReadFile(name)))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if certs, err := Certificates(data, "secret"); (err == nil) == (len(certs) == 0) {
			t.Errorf("%d certificates, %v", len(certs), err)
		}
		if pairs, err := KeyPairs(data, "", "secret"); (err == nil) == (len(pairs) == 0) {
			t.Errorf("%d keys, %v", len(pairs), err)
		}
	})
}
