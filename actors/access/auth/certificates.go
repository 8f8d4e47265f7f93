package auth

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/ask"
	"chronik/actors/env"
	"chronik/actors/node/health"
	"chronik/protocol/config"
	"chronik/protocol/keystore"
	"chronik/protocol/textfile"
)

const (
	reloadEvery = 2 * time.Second
	warnEvery   = 24 * time.Hour
)

// Certificates is the TLS configuration of a port, reloaded when its files change. Config and Expiry are safe from any
// goroutine; everything else belongs to the actor that reloads.
type Certificates struct {
	name    string
	env     *env.Env
	base    *tls.Config
	server  *tls.Config
	current atomic.Pointer[tls.Config]
	// expiring is the first to expire of the certificates that handshakes depend on.
	expiring atomic.Pointer[x509.Certificate]

	chain, key, trusted                       source
	storePassword, keyPassword, trustPassword string

	loaded   [3][]byte     // the chain, key and trust store from which current was built
	problem  string        // why the last reload failed, as logged
	warnNext time.Duration // monotonic
}

// source locates key material: file names a path or, if that is unset, text holds the content inline.
type source struct{ file, text config.Setting }

func (s source) set() bool { return s.file.Value != "" || s.text.Value != "" }

func (s source) fail(err error) error {
	if s.file.Value == "" {
		return &SettingError{s.text.Name, err}
	}
	return invalid(s.file, "%s: %w", s.file.Value, err)
}

// OpenCertificates loads the stores that a listener's settings name. Call it before Start.
func (s *Service) OpenCertificates(l *config.Listener) (*Certificates, error) {
	base, err := tlsSettings(l)
	if err != nil {
		return nil, err
	}
	c := &Certificates{name: l.Name, env: s.env, base: base,
		chain:         source{l.Setting("ssl.keystore.location"), l.Setting("ssl.keystore.certificate.chain")},
		key:           source{l.Setting("ssl.key.location"), l.Setting("ssl.keystore.key")},
		storePassword: l.Setting("ssl.keystore.password").Value, keyPassword: l.Setting("ssl.key.password").Value,
		trustPassword: l.Setting("ssl.truststore.password").Value}
	if !c.chain.set() {
		return nil, invalid(c.chain.file, "listener %s uses TLS, but has no certificate; name a PEM, PKCS12 or JKS file",
			l.Name)
	}
	if base.ClientAuth != tls.NoClientCert {
		c.trusted = source{l.Setting("ssl.truststore.location"), l.Setting("ssl.truststore.certificates")}
		if !c.trusted.set() {
			return nil, invalid(c.trusted.file, "listener %s asks for client certificates, but trusts no CA; "+
				"name a PEM, PKCS12 or JKS file", l.Name)
		}
	}
	for _, x := range []*source{&c.chain, &c.key, &c.trusted} {
		switch {
		case x.file.Value == "" || x.text.Value == "":
		case x.file.Scoped() == x.text.Scoped():
			return nil, invalid(x.file, "%s is set, too; remove one of them", x.text.Name)
		case x.text.Scoped():
			x.file.Value = ""
		}
	}
	if c.chain.file.Scoped() && !c.key.file.Scoped() && !c.key.text.Scoped() {
		c.key = source{} // the node's key does not belong to the listener's own store
	}
	if _, err := c.load(); err != nil {
		return nil, err
	}
	c.server = &tls.Config{
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return c.current.Load(), nil }}
	c.warnOfExpiry()
	s.certificates = append(s.certificates, c)
	return c, nil
}

// Config returns the configuration for a server. Each handshake uses the newest certificates.
func (c *Certificates) Config() *tls.Config { return c.server }

func (c *Certificates) leaf() *x509.Certificate { return c.current.Load().Certificates[0].Leaf }

// Expiry returns the earliest expiry in the served chains, or the latest expiry in the trust store if that is sooner.
func (c *Certificates) Expiry() time.Time { return c.expiring.Load().NotAfter }

// load reads the stores, and uses them if they have changed and are valid.
func (c *Certificates) load() (changed bool, err error) {
	var data [3][]byte
	for i, s := range [...]source{c.chain, c.key, c.trusted} {
		data[i] = []byte(s.text.Value)
		if s.file.Value != "" {
			if data[i], err = c.env.ReadFile(s.file.Value); err != nil {
				return false, &SettingError{s.file.Name, err}
			}
		}
	}
	old := c.current.Load()
	if old != nil && slices.EqualFunc(data[:], c.loaded[:], bytes.Equal) {
		return false, nil
	}
	store := data[0]
	if c.key.set() {
		store = slices.Concat(textfile.Decode(data[1]), []byte("\n"), textfile.Decode(store))
	}
	next := c.base.Clone()
	var chains [][]*x509.Certificate
	if next.Certificates, chains, err = c.keyPairs(store, old); err != nil {
		return false, c.chain.fail(err)
	}
	var trusted, needed []*x509.Certificate
	if c.trusted.set() {
		if trusted, err = keystore.Certificates(data[2], c.trustPassword); err != nil {
			return false, c.trusted.fail(err)
		}
		next.ClientCAs = x509.NewCertPool()
		for _, ca := range trusted {
			next.ClientCAs.AddCert(ca)
		}
		needed = append(needed, slices.MaxFunc(trusted, byExpiry)) // bundles often keep CAs that are no longer used
	}
	for _, served := range chains {
		needed = append(keystore.Chain(served[0], slices.Concat(served, trusted)), needed...)
	}
	c.expiring.Store(slices.MinFunc(needed, byExpiry))
	c.loaded = data
	c.current.Store(next)
	return true, nil
}

// keyPairs returns the keys to serve, and their parsed chains. Expired ones are left out if there are others.
func (c *Certificates) keyPairs(store []byte, old *tls.Config) ([]tls.Certificate, [][]*x509.Certificate, error) {
	pairs, err := keystore.KeyPairs(store, c.storePassword, c.keyPassword)
	if err != nil {
		return nil, nil, err
	}
	now := c.env.Clock.Now()
	outdated := func(p tls.Certificate) bool { return valid(p.Leaf, now) != nil }
	if current := slices.DeleteFunc(slices.Clone(pairs), outdated); len(current) > 0 {
		pairs = current
	}
	var chains [][]*x509.Certificate
	for _, pair := range pairs {
		served, err := x509.ParseCertificates(slices.Concat(pair.Certificate...))
		if err == nil && old != nil {
			err = validChain(keystore.Chain(pair.Leaf, served), old.Certificates, now)
		}
		if err != nil {
			return nil, nil, err
		}
		chains = append(chains, served)
	}
	return pairs, chains, nil
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// validChain checks the certificates that a new chain adds. Refusing one that is served already would block a renewal.
func validChain(chain []*x509.Certificate, old []tls.Certificate, now time.Time) error {
	var served [][]byte
	for _, pair := range old {
		served = append(served, pair.Certificate...)
	}
	for _, c := range chain {
		known := slices.ContainsFunc(served, func(raw []byte) bool { return bytes.Equal(raw, c.Raw) })
		if err := valid(c, now); err != nil && !known {
			return err
		}
	}
	return nil
}

func valid(c *x509.Certificate, now time.Time) error {
	switch {
	case now.After(c.NotAfter):
		return fmt.Errorf("the certificate %q expired at %s", c.Subject, c.NotAfter.Format(time.RFC3339))
	case now.Before(c.NotBefore):
		return fmt.Errorf("the certificate %q is not valid before %s", c.Subject, c.NotBefore.Format(time.RFC3339))
	}
	return nil
}

// reload loads the stores again if they have changed. It logs each problem once.
func (c *Certificates) reload() {
	changed, err := c.load()
	switch {
	case err == nil:
		c.problem = ""
	case err.Error() != c.problem:
		c.problem = err.Error()
		c.env.Log.Error("cannot reload TLS certificates; keeping the old ones", "listener", c.name, "error", err)
	}
	if changed {
		c.warnNext = 0
		c.env.Log.Info("reloaded TLS certificates", "listener", c.name, "expires", c.Expiry())
	}
	c.warnOfExpiry()
}

func (c *Certificates) warnOfExpiry() {
	first, now := c.expiring.Load(), c.env.Clock.Now()
	if c.env.Clock.Monotonic() < c.warnNext {
		return
	}
	if err := cmp.Or(valid(first, now), valid(c.leaf(), now)); err != nil {
		c.env.Log.Error("clients will refuse the TLS certificate; replace it", "listener", c.name, "error", err)
	} else if soon, _ := health.CertificateOf(c.name, first).Expiring(now); soon {
		c.env.Log.Warn("TLS certificate expires soon; replace it", "listener", c.name, "expires", first.NotAfter,
			"subject", first.Subject.String())
	} else {
		return
	}
	c.warnNext = c.env.Clock.Monotonic() + warnEvery
}

// reloader is the blocking actor that looks for changed stores.
type reloader struct {
	box *ask.Box
	all []*Certificates
}

func (r *reloader) Receive(ctx actor.Context) {
	r.box.Receive(ctx)
	switch m := ctx.Message().(type) {
	case *actor.Started:
		r.reload()
	case *Job:
		m.reply(ctx, m.run())
	case *actor.Stopped:
		r.box.Close()
	}
}

func (r *reloader) reload() {
	for _, c := range r.all {
		c.reload()
	}
	r.box.After(reloadEvery, r.reload)
}

// ReloadStores returns a job that reloads the stores of some listeners at once, and the actor that runs it.
func (x *Session) ReloadStores(listeners []string) (*actor.PID, *Job) {
	s := x.service
	return s.reloader, &Job{run: func() (o Outcome) {
		for _, c := range s.certificates {
			if !slices.Contains(listeners, strings.ToUpper(c.name)) {
				continue
			}
			c.reload()
			if c.problem != "" {
				o.Err = errors.New(c.problem)
			}
		}
		return o
	}}
}
