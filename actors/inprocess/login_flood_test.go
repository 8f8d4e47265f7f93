package inprocess

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/actortest/suite"
	"chronik/cmd/credentials"
	"chronik/protocol/sasl"
)

// TestWrongPasswordsStarveNobody: while many clients retry a wrong password, one that has logged in does not wait
// behind them, and neither does a SCRAM login. If they did, each of their requests would see a whole round of failures.
func TestWrongPasswordsStarveNobody(t *testing.T) {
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
