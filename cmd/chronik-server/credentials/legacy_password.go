package credentials

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/cmd/chronik-server/internal/loader"
)

// legacyProperty returns the password in a client's file as earlier releases parsed it, with every backslash as an escape,
// or "".
func legacyProperty(text []byte) string {
	p, err := loader.ParseProperties(text)
	if err != nil || normalize(p) != nil {
		return ""
	}
	return p["sasl.password"]
}

// WithAcceptedPassword keeps files working that earlier releases read differently: a byte order mark was part of the
// password, and a backslash in librdkafka's properties was an escape. It returns credentials with the legacy password if a
// node rejects the current one and accepts the legacy one. It makes no connection unless the two differ.
func (c Credentials) WithAcceptedPassword(addrs []string, timeout time.Duration) Credentials {
	if c.legacyPassword == "" {
		return c
	}
	legacy := c
	legacy.Password = c.legacyPassword
	for _, addr := range addrs {
		err := c.tryLogin(addr, timeout)
		refused := errors.Is(err, kerr.SaslAuthenticationFailed)
		if refused && legacy.tryLogin(addr, timeout) == nil {
			return legacy
		}
		if refused || err == nil {
			break
		}
	}
	return c
}

func (c Credentials) tryLogin(addr string, timeout time.Duration) error {
	conn, err := c.Dial(addr, timeout)
	if err == nil {
		_ = conn.Close()
	}
	return err
}
