package credentials

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/protocol/config"
)

// legacyProperty returns the password of a client's file in which every backslash is an escape, or "".
func legacyProperty(text []byte) string {
	p, err := config.ParseProperties(text)
	if err != nil || normalize(p) != nil {
		return ""
	}
	return p["sasl.password"]
}

// WithAcceptedPassword keeps files working that earlier releases read differently: a byte order mark was part of the
// password, and a backslash in librdkafka's properties was an escape. It switches to that reading if a node accepts
// only that one. For all other files, it connects nowhere.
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
