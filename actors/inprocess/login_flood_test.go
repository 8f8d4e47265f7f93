package inprocess

import (
	"encoding/json"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/chronik-server/credentials"
	"chronik/protocol/sasl"
)

// TestWrongPasswordsStarveNobody: while many clients retry a wrong password, one that has logged in does not wait
// behind them, and neither does a SCRAM login. If they did, each of their requests would see a whole round of failures.
func TestWrongPasswordsStarveNobody(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	s, clients := startSecured(t, 1, nil), suite.Size(t, 50, 1000)
	s.alterUser("ann", sasl.SHA512, "hush")
	var failures atomic.Int64
	var flood sync.WaitGroup
	var stop atomic.Bool
	defer flood.Wait()
	defer stop.Store(true)
	for range clients {
		flood.Go(func() {
			wrong := credentials.Credentials{Mechanism: sasl.Plain, User: "ann", Password: "wrong"}
			for !stop.Load() {
				conn, err := wrong.Dial(s.saslPlain, time.Minute)
				if err == nil {
					t.Error("logged in with a wrong password", conn.Close())
				}
				if errors.Is(err, kerr.SaslAuthenticationFailed) {
					failures.Add(1)
				}
			}
		})
	}
	waitUntil(t, "logins fail", func() bool { return failures.Load() > 0 })
	const requests = 200
	before, began := failures.Load(), time.Now()
	w := mustDial(t, s.saslPlain, credentials.Credentials{Mechanism: sasl.ScramSHA512, User: "ann", Password: "hush"})
	for range requests {
		if !w.served() {
			t.Fatal("the connection was closed")
		}
	}
	meanwhile := failures.Load() - before
	t.Logf("a login and %d requests took %v, beside %d failed logins", requests, time.Since(began), meanwhile)
	if meanwhile > int64(requests*clients/4) {
		t.Errorf("%d failed logins of %d clients passed %d requests", meanwhile, clients, requests)
	}
}

// TestRejectedToken: OAUTHBEARER refuses in two steps, and nothing else is served in between or afterwards.
func TestRejectedToken(t *testing.T) {
	t.Parallel()
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: pki.NewCA(t).Key.Public()}}})
	if err != nil {
		t.Fatal(err)
	}
	s := startSecured(t, 1, map[string]string{"sasl.enabled.mechanisms": sasl.OAuthBearer,
		"sasl.oauthbearer.jwks.endpoint.url": "file:" + pki.File(t, keys),
		"sasl.oauthbearer.expected.issuer":   "idp", "sasl.oauthbearer.expected.audience": "kafka"})
	for _, acknowledge := range []bool{false, true} {
		w := mustDial(t, s.saslPlain, credentials.Credentials{})
		w.handshake(1, sasl.OAuthBearer)
		r := w.authenticate("n,,\x01auth=Bearer hush\x01\x01")
		if r.ErrorCode != 0 || string(r.SASLAuthBytes) != sasl.BearerRejection {
			t.Errorf("first response: %+v", r)
		}
		if (acknowledge && w.authenticate("\x01").ErrorCode != kerr.SaslAuthenticationFailed.Code) || w.served() {
			t.Errorf("acknowledged %v: no error, or served", acknowledge)
		}
	}
	s.logs("the token is not a JWT")
	if s.log.contains("hush") {
		t.Error("the token is in the log")
	}
}
