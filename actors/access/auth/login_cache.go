package auth

import (
	"crypto/sha256"
	"encoding/binary"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"chronik/actors/cluster"
	"chronik/protocol/acl"
)

// loginTTL bounds how long a token outlives its signing key, and the interval between audit events for an active client's
// logins.
const loginTTL = 10 * time.Second

// loginCache holds recent HTTP logins, since every request carries credentials and checking them takes milliseconds. It
// is replaced when users or listeners change.
type loginCache struct {
	users   *cluster.Users
	started *running
	salt    []byte
	slots   [4096]atomic.Pointer[cachedLogin]
}

type cachedLogin struct {
	digest [sha256.Size]byte
	user   string
	claim  acl.Claim
	until  time.Duration
	expiry time.Time
}

// httpAttempt is a request's cache key and slot. It is zero for a request without credentials.
type httpAttempt struct {
	digest    [sha256.Size]byte
	slot      *atomic.Pointer[cachedLogin]
	now       time.Time
	monotonic time.Duration
}

func (s *Service) httpAttempt(r *http.Request, started *running) httpAttempt {
	header, certificate := r.Header.Get("Authorization"), []byte(nil)
	if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		certificate = r.TLS.VerifiedChains[0][0].RawSubject
	}
	if header == "" && certificate == nil {
		return httpAttempt{}
	}
	c, users := s.logins.Load(), s.node.View.Image().Users
	if c == nil || c.users != users || c.started != started {
		c = &loginCache{users: users, started: started, salt: randomBytes(s.env.NewRand(), 16)}
		s.logins.Store(c)
	}
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	text := append(make([]byte, 0, 256), c.salt...)
	for _, part := range [...]string{host, header} {
		text = append(binary.AppendUvarint(text, uint64(len(part))), part...)
	}
	digest := sha256.Sum256(append(text, certificate...))
	slot := &c.slots[int(binary.BigEndian.Uint16(digest[:]))%len(c.slots)]
	return httpAttempt{digest, slot, s.env.Clock.Now(), s.env.Clock.Monotonic()}
}

func (a httpAttempt) cached() *cachedLogin {
	if a.slot == nil {
		return nil
	}
	l := a.slot.Load()
	if l == nil || l.digest != a.digest {
		return nil
	}
	expired := a.monotonic >= l.until || (!l.expiry.IsZero() && !a.now.Before(l.expiry))
	if expired {
		return nil
	}
	return l
}

func (a httpAttempt) remember(o Outcome) {
	a.slot.Store(&cachedLogin{a.digest, o.User, o.Claim, a.monotonic + loginTTL, o.Expiry})
}
