package kafkaclient

import (
	"bytes"
	"context"
	"encoding/binary"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	ksasl "github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"chronik/protocol"
	"chronik/protocol/kerror"
	"chronik/protocol/sasl"
	"chronik/protocol/version"
)

const (
	apiVersionsVersion = 3 // the highest of Kafka 2.8
	maxScramIterations = 4 * sasl.MaxIterations
	maxSessionLifetime = 24 * time.Hour
)

// handshake negotiates versions, logs in, and checks the cluster id.
func handshake(s *session) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "chronik", version.Number
	step(s, req, apiVersionsVersion, func(resp *kmsg.ApiVersionsResponse) {
		if s.conn.pinged != nil {
			s.conn.pinged(nil)
			return
		}
		if resp.ErrorCode != 0 {
			s.fail(ErrUnsupported, "%w; the source must be Chronik, or Kafka 2.8 or later", kerror.Code(resp.ErrorCode))
			return
		}
		s.versions = versions{}
		for _, api := range resp.ApiKeys {
			s.versions[api.ApiKey] = api
		}
		authenticate(s, func() { checkCluster(s) })
	})
}

// step makes a request of the handshake. If it fails, so does the session, and next is not called.
func step[R kmsg.Response](s *session, req kmsg.Request, minVersion int16, next func(R)) {
	r := &call{Request: Request{Body: req, MinVersion: minVersion, Timeout: handshakeTimeout},
		done: func(resp Response, _ error) { next(resp.Body.(R)) }}
	chosen := minVersion
	if s.versions != nil {
		chosen = s.versions.choose(&r.Request)
	}
	if chosen < 0 {
		s.fail(ErrUnsupported, "the port does not serve %s; use a broker's client listener", protocol.Name(req.Key()))
		return
	}
	s.write(r, chosen)
}

func checkCluster(s *session) {
	step(s, metadataRequest([]string{}), 4, func(resp *kmsg.MetadataResponse) {
		switch c := s.client; {
		case resp.ClusterID == nil || *resp.ClusterID == "":
			s.fail(ErrUnreachable, "the broker has no cluster id yet")
		case c.ClusterID() != "" && c.ClusterID() != *resp.ClusterID:
			s.fail(ErrWrongCluster, "its id is %.64q, but the link's source is %q; check the address", *resp.ClusterID, c.ClusterID())
		default:
			c.options.ClusterID = *resp.ClusterID
			c.versions = s.versions
			s.verified = true
			c.learnBrokers(resp)
			s.conn.established()
		}
	})
}

// authenticate logs in, for the first time or again (KIP-368).
func authenticate(s *session, done func()) {
	login := s.client.options.Source.SASL
	if login == nil {
		done()
		return
	}
	s.client.tokens.secret(s.client, func(secret string, err error) {
		if err != nil || s.closed {
			s.fail(ErrLogin, "%w", err)
			return
		}
		exchange, first, err := s.client.mechanism(secret).Authenticate(context.Background(), s.addr)
		if err != nil {
			s.fail(ErrLogin, "%w", err)
			return
		}
		step(s, &kmsg.SASLHandshakeRequest{Mechanism: login.Mechanism}, 1, func(resp *kmsg.SASLHandshakeResponse) {
			switch code := kerror.Code(resp.ErrorCode); {
			case code == kerror.None:
				challenge(s, exchange, first, done)
			case len(resp.SupportedMechanisms) > 0:
				s.fail(ErrLogin, "%s is not enabled; set sasl.mechanism to one of %.200q", login.Mechanism,
					strings.Join(resp.SupportedMechanisms, ", "))
			default:
				s.fail(ErrLogin, "the port does not use SASL (%w); check security.protocol", code)
			}
		})
	})
}

func (c *Client) mechanism(secret string) ksasl.Mechanism {
	login := c.options.Source.SASL
	switch login.Mechanism {
	case sasl.Plain:
		return plain.Auth{User: login.User, Pass: secret}.AsMechanism()
	case sasl.OAuthBearer:
		return oauth.Auth{Token: secret, Extensions: login.Extensions}.AsMechanism()
	}
	auth := scram.Auth{User: login.User, Pass: secret, IsToken: login.Extensions["tokenauth"] == "true"}
	for range 3 {
		auth.Nonce = binary.BigEndian.AppendUint64(auth.Nonce, c.rand.Uint64())
	}
	if login.Mechanism == sasl.ScramSHA512 {
		return auth.AsSha512Mechanism()
	}
	return auth.AsSha256Mechanism()
}

func challenge(s *session, exchange ksasl.Session, message []byte, done func()) {
	login, sent := s.client.options.Source.SASL, s.client.env.Clock.Monotonic()
	step(s, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: message}, 0, func(resp *kmsg.SASLAuthenticateResponse) {
		// The broker's own message is left out, since it may quote the credentials.
		switch {
		case login.Mechanism == sasl.OAuthBearer && (resp.ErrorCode != 0 || len(resp.SASLAuthBytes) > 0):
			s.client.tokens.forget()
			s.fail(ErrLogin, "the source rejected the token; %s", s.client.tokenAdvice())
			return
		case resp.ErrorCode != 0:
			s.fail(ErrLogin, "%w with %s; check the user name and password", kerror.Code(resp.ErrorCode), login.Mechanism)
			return
		case scramIterations(resp.SASLAuthBytes) > maxScramIterations:
			s.fail(ErrLogin, "the source asks for more than %d SCRAM iterations", maxScramIterations)
			return
		}
		switch finished, next, err := exchange.Challenge(resp.SASLAuthBytes); {
		case err != nil:
			s.fail(ErrLogin, "the source sent an invalid %s challenge or signature", login.Mechanism)
		case !finished:
			challenge(s, exchange, next, done)
		default:
			s.reauthAt = 0
			if ms := min(resp.SessionLifetimeMillis, maxSessionLifetime.Milliseconds()); ms > 0 {
				s.reauthAt = sent + time.Duration(ms)*time.Millisecond*3/4
			}
			done()
		}
	})
}

// scramIterations returns the iteration count of a SCRAM server-first message, or 0 for any other message.
func scramIterations(message []byte) int {
	fields := bytes.SplitN(message, []byte(","), 4)
	if len(fields) < 3 {
		return 0
	}
	n, _ := strconv.Atoi(strings.TrimPrefix(string(fields[2]), "i="))
	return n
}
