package auth

import (
	"crypto/tls"
	"net"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/node/health/remedy"
	"chronik/actors/node/metric"
	"chronik/protocol/config"
	"chronik/protocol/provision"
	"chronik/protocol/sasl"
)

// Secure applies the state that `cluster secure` has stored to the plaintext listeners: they serve SASL_SSL beside
// plaintext, and only SASL_SSL once sec.Closed is set. The broker actor calls it, once ACLs are enforced.
func (s *Service) Secure(ctx actor.Context, sec *cluster.Security) error {
	ca, err := provision.ParseCA(sec.Certificate, sec.Key)
	if err != nil {
		return err
	}
	if old := s.ca.Swap(ca); old == nil || !old.Certificate.Equal(ca.Certificate) {
		s.env.Log.Info("issuing certificates with the cluster's CA", "ca", provision.Fingerprint(sec.Certificate))
	}
	if s.secured == nil {
		secured := map[*Listener]*Listener{}
		for _, l := range s.Listeners {
			if l.Protocol == config.Plaintext {
				if secured[l], err = s.securedListener(l); err != nil {
					return err
				}
			}
		}
		s.secured = secured
		s.secureHTTP(ctx)
		if !sec.Closed {
			s.env.Log.Info("serving SASL_SSL beside plaintext; run " + remedy.FinishSecuring.With().String() + " once " +
				"all clients have moved")
		}
	}
	if sec.Closed && !s.closed {
		s.closed = true
		s.env.Log.Info("the cluster is secured; refusing plaintext clients", "closed", s.plaintext.closeAll())
	}
	return nil
}

// secureHTTP lets the stored users log in on the HTTP port. HTTP goroutines see the new worker and counters only after publish.
func (s *Service) secureHTTP(ctx actor.Context) {
	if s.workers[sasl.Plain] == nil {
		w := newWorker(s.env.Clock, s.pendingLimit)
		s.workers[sasl.Plain] = ctx.Spawn(s.node.Runtime.Props(actors.KindAuth, func() actor.Actor { return w }))
	}
	if s.http.successes == nil {
		set := s.node.Metrics
		s.http.successes, s.http.failures = logins(set, s.http.Name, "success"), logins(set, s.http.Name, "failure")
	}
	s.publish()
}

// CanSecure returns an error if a setting would keep Secure from working.
func (s *Service) CanSecure() error {
	for _, l := range s.Listeners {
		if _, err := tlsSettings(&l.Listener); err != nil {
			return err
		}
	}
	return nil
}

// securedListener returns the SASL_SSL listener that shares the name and the port of a plaintext one.
func (s *Service) securedListener(open *Listener) (*Listener, error) {
	l := &Listener{Listener: open.Listener}
	l.Protocol = config.SASLSSL
	if err := l.setLoginLimits(); err != nil {
		return nil, err
	}
	server, err := tlsSettings(&l.Listener)
	if err != nil {
		return nil, err
	}
	server.ClientAuth = tls.NoClientCert
	server.GetCertificate = (&issuer{ca: &s.ca, advertised: l.AdvertisedHost}).certificate
	l.certificates = &Certificates{server: server, base: server}
	for _, h := range sasl.Hashes {
		m := s.scram(h)
		m.name = h.String()
		if m.maxLifetime, err = milliseconds(l.MechanismSetting(m.name, "connections.max.reauth.ms")); err != nil {
			return nil, err
		}
		l.mechanisms = append(l.mechanisms, m)
	}
	set := s.node.Metrics
	l.successes, l.failures = logins(set, l.Name, "success"), logins(set, l.Name, "failure")
	set.GetOrCreateGauge(metric.Name("chronik_tls_certificate_expiry_timestamp_seconds", "listener", l.Name),
		func() float64 { return float64(s.ca.Load().Certificate.NotAfter.Unix()) })
	return l, nil
}

// issuer makes a listener's certificates when clients need them, so that they have whichever name the node is reached
// by. It is safe for concurrent use.
type issuer struct {
	ca         *atomic.Pointer[provision.CA]
	advertised string
	last       atomic.Pointer[issued]
}

type issued struct {
	by          *provision.CA
	hosts       []string
	certificate *tls.Certificate
}

func (i *issuer) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	local, _, _ := net.SplitHostPort(hello.Conn.LocalAddr().String())
	local, _, _ = strings.Cut(local, "%")
	hosts := []string{"localhost", "127.0.0.1", "::1"}
	for _, host := range [...]string{i.advertised, local, hello.ServerName} {
		if plainHost(host) && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	ca, last := i.ca.Load(), i.last.Load()
	if last != nil && last.by == ca && slices.Equal(last.hosts, hosts) {
		return last.certificate, nil
	}
	c, err := ca.Issue(hosts)
	if err == nil {
		i.last.Store(&issued{ca, hosts, c})
	}
	return c, err
}

// plainHost reports whether a text is an IP address or a host name without a wildcard.
func plainHost(host string) bool {
	return net.ParseIP(host) != nil || (host != "" && len(host) <= 253 &&
		strings.Trim(strings.ToLower(host), "abcdefghijklmnopqrstuvwxyz0123456789.-_") == "")
}

// servesPlaintext reports whether a request of a plaintext client may start. It is safe from any goroutine.
func (s *Service) servesPlaintext() bool {
	v := s.node.View
	im := v.Image()
	switch sec := im.Security; {
	case sec == nil && !s.Guarded():
		// With a secret, an empty node may join a secured cluster while the request waits for a leader.
		return s.secret == "" || len(im.Nodes) > 0
	case sec != nil && sec.Closed:
		return false
	}
	// With stale metadata, the node may not know that plaintext has been closed.
	return s.Current.Load() && v.Fresh(s.env.Clock.Monotonic(), s.node.Config().Access.MaxStaleness)
}
