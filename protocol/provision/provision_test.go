package provision

import (
	"bytes"
	"crypto/x509"
	"testing"
	"time"

	"chronik/protocol/sasl"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestSealedSecretOpensOnlyForItsNodeAndStep(t *testing.T) {
	t.Parallel()
	key, secret := must(NewKey()), []byte("the cluster secret")
	sealed := must(Seal(key.Public(), Enroll, secret))
	if got := must(key.Open(&Request{Step: Enroll, Sealed: sealed})); !bytes.Equal(got, secret) ||
		bytes.Contains(sealed, secret) {
		t.Errorf("opened %q from %q", got, sealed)
	}
	if _, err := must(NewKey()).Open(&Request{Step: Enroll, Sealed: sealed}); err == nil {
		t.Error("another node has opened it")
	}
	for _, r := range []Request{{Step: Enable, Sealed: sealed}, {Step: Enroll, Sealed: sealed[:9]}, {Step: Enroll}} {
		if _, err := key.Open(&r); err == nil {
			t.Errorf("opened %d bytes for %s", len(r.Sealed), r.Step)
		}
	}
}

func TestSetupThatWouldLockEveryoneOut(t *testing.T) {
	t.Parallel()
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	setup := func(at time.Time) Setup {
		certificate, key, err := NewCA("c", at)
		s := Setup{Certificate: certificate, Key: must(key, err), Administrator: "admin"}
		for _, h := range sasl.Hashes {
			s.Credentials = append(s.Credentials,
				sasl.NewCredential(h, make([]byte, sasl.SaltSize), []byte("salted"), sasl.MinIterations))
		}
		return s
	}
	good := setup(now)
	if err := good.Validate(now); err != nil {
		t.Fatal(err)
	}
	for name, spoil := range map[string]func(*Setup){
		"other key":     func(s *Setup) { s.Key = good.Key },
		"no CA":         func(s *Setup) { s.Certificate = nil },
		"future CA":     func(s *Setup) { *s = setup(now.AddDate(0, 1, 0)) },
		"anonymous":     func(s *Setup) { s.Administrator = "ANONYMOUS" },
		"no name":       func(s *Setup) { s.Administrator = "" },
		"no credential": func(s *Setup) { s.Credentials = nil },
		"short key":     func(s *Setup) { s.Credentials[1].StoredKey = []byte{1} },
	} {
		s := setup(now)
		spoil(&s)
		if s.Validate(now) == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	ca := must(ParseCA(good.Certificate, good.Key))
	leaf := must(ca.Issue([]string{"node.example", "192.0.2.1"})).Leaf
	for host, valid := range map[string]bool{"node.example": true, "192.0.2.1": true, "other.example": false} {
		_, err := leaf.Verify(x509.VerifyOptions{DNSName: host, Roots: ca.Pool(), CurrentTime: now})
		if valid != (err == nil) {
			t.Errorf("%s: %v", host, err)
		}
	}
}
