package auth

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors/actortest/pki"
	"chronik/actors/env"
	"chronik/actors/netio"
	"chronik/protocol/config"
)

// files is a file system in memory.
type files map[string][]byte

// open returns the service for one listener. configs has KEY=VALUE pairs, separated by "|".
func open(protocol config.SecurityProtocol, configs string, f files) (*Service, *bytes.Buffer, error) {
	log := &bytes.Buffer{}
	e := netio.NewEnv(slog.New(slog.NewTextHandler(log, nil)), nil)
	e.ReadFile = func(name string) ([]byte, error) {
		if f[name] == nil {
			return nil, fs.ErrNotExist
		}
		return f[name], nil
	}
	kafka := map[string]string{"listeners": "L://:1", "listener.security.protocol.map": "L:" + string(protocol)}
	for pair := range strings.SplitSeq(configs, "|") {
		key, value, _ := strings.Cut(pair, "=")
		kafka[key] = value
	}
	s, err := Open(e, &config.Settings{KafkaPort: 1, Kafka: kafka})
	return s, log, err
}

func TestWrongSettingsStopTheStart(t *testing.T) {
	ca := pki.NewCA(t)
	id := ca.Issue("node")
	f := files{"node": id.PEM(), "cert": id.CertificatePEM(), "other": ca.KeyPEM(), "text": []byte("secret")}
	const store, plain = "ssl.keystore.location=node|", "sasl.enabled.mechanisms=PLAIN|listener.name.l.plain."
	for _, c := range []struct {
		protocol      config.SecurityProtocol
		configs, want string
	}{
		{config.SSL, "", "ssl.keystore.location: listener L uses TLS, but has no certificate"},
		{config.SSL, "listener.name.l.ssl.keystore.location=x", "listener.name.l.ssl.keystore.location: file does not"},
		{config.SSL, "ssl.keystore.location=text", "ssl.keystore.location: text: not a PEM"},
		{config.SSL, "ssl.keystore.location=cert|ssl.key.location=other", "does not match the certificate"},
		{config.SSL, store + "ssl.keystore.certificate.chain=secret", "remove one of them"},
		{config.SSL, store + "ssl.client.auth=required", "ssl.truststore.location: listener L asks for client"},
		{config.SSL, store + "ssl.client.auth=required|ssl.truststore.certificates=secret", "ssl.truststore.certificates"},
		{config.SSL, store + "ssl.principal.mapping.rules=RULE:(/x/", "ssl.principal.mapping.rules: error parsing"},
		{config.SSL, store + "ssl.enabled.protocols=TLSv1.1", "ssl.enabled.protocols: no supported version"},
		{config.SSL, store + "ssl.cipher.suites=TLS_RSA_WITH_RC4_128_SHA", "ssl.cipher.suites: no supported"},
		{config.SASLPlaintext, "", "sasl.enabled.mechanisms: listener L uses SASL_PLAINTEXT, but has no mechanism"},
		{config.SASLPlaintext, plain + `sasl.jaas.config=PlainLoginModule required user_a="secret`, "is not closed"},
		{config.SASLPlaintext, plain + `sasl.jaas.config=LdapLoginModule required;`, "use PlainLoginModule"},
	} {
		_, _, err := open(c.protocol, c.configs, f)
		_, named := errors.AsType[*SettingError](err)
		if !named || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want %q", c.configs, err, c.want)
		}
	}
}

func TestReload(t *testing.T) {
	ca := pki.NewCA(t)
	first := ca.Issue("first")
	second := ca.Issue("second")
	brief := ca.IssueUntil("brief", time.Now().Add(time.Hour))
	f := files{"store": first.PEM()}
	s, log, err := open(config.SSL, "ssl.keystore.location=store", f)
	if err != nil {
		t.Fatal(err)
	}
	c := s.Listeners[0].certificates
	for _, step := range []struct {
		content      []byte
		serves, logs string
	}{
		{first.PEM(), "first", ""},
		{nil, "first", "keeping the old ones"},
		{slices.Concat(first.KeyPEM(), second.CertificatePEM()), "first", "does not match"},
		{ca.IssueUntil("old", time.Now().Add(-time.Hour)).PEM(), "first", "expired"},
		{second.PEM(), "second", "reloaded"},
		{brief.PEM(), "brief", "expires soon"},
	} {
		f["store"] = step.content
		log.Reset()
		c.reload()
		c.reload()
		served, _ := c.Config().GetConfigForClient(nil)
		if got := served.Certificates[0].Leaf.Subject.CommonName; got != step.serves {
			t.Errorf("serves %s, want %s", got, step.serves)
		}
		if strings.Count(log.String(), step.logs) != 1 { // an empty text counts once in an empty log
			t.Errorf("want one line with %q, got:\n%s", step.logs, log)
		}
	}
}

func TestExpiryCoversTheChain(t *testing.T) {
	root := pki.NewCA(t)
	brief, expired := root.IssueUntil("brief", time.Now().Add(time.Hour)), root.IssueUntil("old", time.Now().Add(-time.Hour))
	for name, f := range map[string]files{
		"served issuer": {"store": slices.Concat(brief.Issue("node").PEM(), expired.CertificatePEM(), brief.CertificatePEM()),
			"trust": root.CertificatePEM()},
		"trusted issuer": {"store": brief.Issue("node").PEM(), "trust": slices.Concat(root.PEM(), brief.PEM())},
		"CA of clients":  {"store": root.Issue("node").PEM(), "trust": slices.Concat(expired.PEM(), brief.PEM())},
	} {
		s, log, err := open(config.SSL, "ssl.keystore.location=store|ssl.client.auth=required|ssl.truststore.location=trust", f)
		if err != nil {
			t.Fatal(err)
		}
		c := s.Listeners[0].certificates
		late := root.IssueUntil("late", time.Now().Add(-time.Hour))
		f["store"] = slices.Concat(late.Issue("next").PEM(), late.CertificatePEM())
		c.reload()
		if !c.Expiry().Equal(brief.Certificate.NotAfter) || !strings.Contains(log.String(), "CN=brief") ||
			c.leaf().Subject.CommonName != "node" {
			t.Errorf("%s: serves %s until %v\n%s", name, c.leaf().Subject, c.Expiry(), log)
		}
	}
}

func TestInitialUsers(t *testing.T) {
	f := files{"good": []byte("# users\r\nadmin = p=1\r\n\nbob=2"), "bare": []byte("secret"), "twice": []byte("a=1\na=2"),
		"empty": []byte("\n")}
	s, _, _ := open(config.Plaintext, "", f)
	users, err := s.InitialUsers("good")
	if err != nil || len(users.ByName) != 2 || !users.ByName["admin"][1].Matches("p=1") {
		t.Errorf("got users %v, %v", slices.Collect(maps.Keys(users.All())), err)
	}
	for _, name := range []string{"bare", "twice", "empty", "missing"} {
		if _, err := s.InitialUsers(name); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// idleSocket records whether it was aborted.
type idleSocket struct {
	env.SecureSocket
	aborted bool
}

func (s *idleSocket) Abort()             { s.aborted = true }
func (s *idleSocket) RemoteAddr() string { return "192.0.2.1:1" }

// TestPendingConnectionsAreBounded: the oldest connections that have not logged in give way, and the others time out.
func TestPendingConnectionsAreBounded(t *testing.T) {
	s, log, _ := open(config.SASLPlaintext, "sasl.enabled.mechanisms=PLAIN", nil)
	l := s.Listeners[0]
	s.pendingLimit, l.failures = 32, &metrics.Counter{}
	loggedIn := &idleSocket{}
	session := s.Admit(l, loggedIn)
	session.pending.Store(false)
	sockets := make([]idleSocket, 1000)
	var last *Session
	for i := range sockets {
		last = s.Admit(l, &sockets[i])
	}
	firstOpen := slices.IndexFunc(sockets, func(s idleSocket) bool { return !s.aborted })
	if n := len(sockets) - firstOpen; n > 32 || n < 30 || sockets[999].aborted || len(s.sessions) > 200 {
		t.Errorf("%d connections are open, %d are tracked", n, len(s.sessions))
	}
	if lines := strings.Count(log.String(), "\n"); lines == 0 || lines > 500 {
		t.Errorf("%d log lines", lines)
	}
	session.CheckTimeout()
	last.CheckTimeout()
	if loggedIn.aborted || !sockets[999].aborted {
		t.Error("the timeout must close exactly the connections that have not logged in")
	}
}

func TestFairQueue(t *testing.T) {
	var q fairQueue
	for i := range 100 {
		q.push(&Job{remote: fmt.Sprint("flood:", i)})
	}
	q.push(&Job{remote: "other:1"})
	got := []string{q.pop().remote, q.shed().remote, q.pop().remote, q.pop().remote}
	if !slices.Equal(got, []string{"flood:0", "flood:1", "other:1", "flood:2"}) || q.size != 97 {
		t.Errorf("order %v, %d left", got, q.size)
	}
}
