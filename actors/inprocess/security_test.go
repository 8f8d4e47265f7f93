package inprocess

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/actors/api"
	"chronik/cmd/chronik-server/credentials"
	"chronik/protocol/sasl"
)

// logBuffer collects a cluster's log.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) contains(text string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Contains(b.text.String(), text)
}

// secured is a cluster with a listener for each security protocol. The addresses are those of its last node.
type secured struct {
	*Cluster
	t                     *testing.T
	ca                    *pki.Identity
	log                   logBuffer
	ssl, saslPlain, saslS string
}

func startSecured(t *testing.T, nodes int, configs map[string]string) *secured {
	s, ports := &secured{t: t, ca: pki.NewCA(t)}, somePorts(t, 3*nodes)
	all := map[string]string{
		"ssl.keystore.location": pki.File(t, s.ca.Issue("node").PEM()), "ssl.client.auth": "required",
		"ssl.truststore.certificates": string(s.ca.CertificatePEM()),
		"ssl.principal.mapping.rules": `RULE:^CN=app-(.*),O=Test$/$1/U`,
		"sasl.enabled.mechanisms":     "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",

		"connection.failed.authentication.delay.ms":           "1",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": `PlainLoginModule required user_a="hush-a" user_b="hush-b";`,
	}
	for key, value := range configs {
		all[key] = value
	}
	log := slog.New(slog.NewTextHandler(&s.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	s.Cluster = startWith(t, Options{Nodes: nodes, Configs: all, Log: log, HTTP: true,
		NodeConfigs: func(node int) map[string]string {
			s.ssl, s.saslPlain, s.saslS = address(ports[3*node-3]), address(ports[3*node-2]), address(ports[3*node-1])
			return map[string]string{
				"listeners": fmt.Sprintf("PLAINTEXT://:1,SSL://%s,SASL_PLAINTEXT://%s,SASL_SSL://%s", s.ssl, s.saslPlain, s.saslS)}
		}})
	return s
}

func (s *secured) logs(text string) {
	s.t.Helper()
	if s.t.Failed() { // the line will not come
		s.t.FailNow()
	}
	waitUntil(s.t, "the log has "+text, func() bool { return s.log.contains(text) })
}

// alterUser sets or, without a password, deletes a credential. It goes through the last node, which has applied
// the change when it answers.
func (s *secured) alterUser(name string, h sasl.Hash, password string) {
	s.t.Helper()
	req := &kmsg.AlterUserSCRAMCredentialsRequest{}
	if salted, _ := h.SaltPassword(password, []byte("salt"), 4096); password != "" {
		req.Upsertions = append(req.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: name, Mechanism: int8(h), Iterations: 4096, Salt: []byte("salt"), SaltedPassword: salted})
	} else {
		req.Deletions = append(req.Deletions, kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: name, Mechanism: int8(h)})
	}
	cl := clientOf(s.t, s.Addrs()[len(s.nodes)-1])
	waitUntil(s.t, "the user is changed", func() bool {
		code := askSeed[*kmsg.AlterUserSCRAMCredentialsResponse](s.t, cl, req).Results[0].ErrorCode
		return code == 0 || code == kerr.ResourceNotFound.Code
	})
}

// wire is a client's connection, without a client library.
type wire struct {
	net.Conn
	t *testing.T
}

func dialWire(t *testing.T, addr string, c credentials.Credentials) (wire, error) {
	conn, err := c.Dial(addr, time.Minute)
	if err == nil {
		t.Cleanup(func() { _ = conn.Close() })
		err = conn.SetDeadline(time.Now().Add(2 * time.Minute))
	}
	return wire{conn, t}, err
}

func mustDial(t *testing.T, addr string, c credentials.Credentials) wire {
	t.Helper()
	w, err := dialWire(t, addr, c)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// exchange sends a frame and returns the next one.
func (w wire) exchange(payload []byte) ([]byte, error) {
	_, _ = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(payload))), payload...)) // the read fails, too
	var size uint32
	if err := binary.Read(w, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	frame := make([]byte, min(size, 1<<20))
	_, err := io.ReadFull(w, frame)
	return frame, err
}

// ask sends a request of a version that is not flexible. It returns nil if the connection is closed instead.
func ask[R kmsg.Response](w wire, req kmsg.Request) (none R) {
	w.t.Helper()
	frame, err := w.exchange(new(kmsg.RequestFormatter).AppendRequest(nil, req, 1)[4:])
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
		w.t.Fatalf("%s: neither answered nor closed", kmsg.NameForKey(req.Key()))
	}
	if err != nil {
		return none
	}
	resp := req.ResponseKind()
	if err := resp.ReadFrom(frame[4:]); err != nil && !req.IsFlexible() {
		w.t.Fatal(err)
	}
	return resp.(R)
}

func (w wire) served() bool {
	w.t.Helper()
	return ask[*kmsg.MetadataResponse](w, &kmsg.MetadataRequest{Version: 1, Topics: []kmsg.MetadataRequestTopic{}}) != nil
}

func (w wire) handshake(version int16, mechanism string) int16 {
	req := &kmsg.SASLHandshakeRequest{Version: version, Mechanism: mechanism}
	return ask[*kmsg.SASLHandshakeResponse](w, req).ErrorCode
}

func (w wire) authenticate(message string) *kmsg.SASLAuthenticateResponse {
	req := &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte(message)}
	return ask[*kmsg.SASLAuthenticateResponse](w, req)
}

// roundTripRecord produces a record that is larger than anything before authentication, and consumes it.
func roundTripRecord(t *testing.T, addr, topic string, c credentials.Credentials) {
	t.Helper()
	cl := clientOf(t, addr, append(c.KafkaOptions(time.Minute), kgo.AllowAutoTopicCreation(), kgo.ConsumeTopics(topic),
		kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	value := bytes.Repeat([]byte(topic), 300_000/len(topic))
	if err := cl.ProduceSync(generous(t), &kgo.Record{Topic: topic, Value: value}).FirstErr(); err != nil {
		t.Fatalf("%s: %v", topic, err)
	}
	if got := cl.PollRecords(generous(t), 1).Records(); len(got) != 1 || !bytes.Equal(got[0].Value, value) {
		t.Fatalf("%s: the record did not come back", topic)
	}
}

func TestMutualTLS(t *testing.T) {
	t.Parallel()
	s := startSecured(t, 1, nil)
	roundTripRecord(t, s.ssl, "tls", credentials.Credentials{TLS: s.ca.Config(s.ca.Issue("app-billing"))})
	s.logs("mechanism=TLS user=BILLING")
	for cause, c := range map[string]*tls.Config{
		"the peer does not use TLS":   nil,
		"does not trust the node's":   pki.NewCA(t).Config(nil),
		"provide a certificate":       s.ca.Config(nil),
		"signed by unknown authority": s.ca.Config(pki.NewCA(t).Issue("app-billing")),
		"certificate has expired":     s.ca.Config(s.ca.IssueUntil("app-billing", time.Now().Add(-time.Hour))),
		"no rule of ssl.principal":    s.ca.Config(s.ca.Issue("billing")),
	} {
		if w, err := dialWire(t, s.ssl, credentials.Credentials{TLS: c}); err == nil && w.served() {
			t.Errorf("served despite: %s", cause)
		}
		s.logs(cause)
	}
	byName := mustDial(t, strings.Replace(s.ssl, "127.0.0.1", "localhost", 1),
		credentials.Credentials{TLS: s.ca.Config(s.ca.Issue("app-a"))})
	if b := ask[*kmsg.MetadataResponse](byName, &kmsg.MetadataRequest{}).Brokers[0]; b.Host != "localhost" {
		t.Errorf("a client that connected to localhost is sent to %s", b.Host)
	}
}

func TestLogins(t *testing.T) {
	t.Parallel()
	s := startSecured(t, 1, nil)
	s.alterUser("ann", sasl.SHA256, "hush-256")
	s.alterUser("ann", sasl.SHA512, "hush-512")
	for i, c := range []struct{ mechanism, user, password, cause string }{
		{sasl.ScramSHA256, "ann", "hush-256", ""},
		{sasl.ScramSHA512, "ann", "hush-512", ""},
		{sasl.Plain, "ann", "hush-512", ""},
		{sasl.ScramSHA256, "ann", "hush-512", `mechanism=SCRAM-SHA-256 user=ann error="wrong password"`},
		{sasl.ScramSHA512, "bob", "hush-512", `mechanism=SCRAM-SHA-512 user=bob error="unknown user"`},
		{sasl.Plain, "ann", "hush-a", `mechanism=PLAIN user=ann error="wrong password"`},
		{sasl.Plain, "a", "hush-a", `mechanism=PLAIN user=a error="unknown user"`}, // belongs to the other listener
	} {
		login := credentials.Credentials{TLS: s.ca.Config(nil), Mechanism: c.mechanism, User: c.user, Password: c.password}
		if c.cause == "" {
			roundTripRecord(t, s.saslS, fmt.Sprint("t", i), login)
			continue
		}
		if _, err := dialWire(t, s.saslS, login); !errors.Is(err, kerr.SaslAuthenticationFailed) {
			t.Errorf("%v: %v", c, err)
		}
		s.logs(c.cause)
	}
	configs := askSeed[*kmsg.DescribeConfigsResponse](t, clientOf(t, s.Addrs()[0]), &kmsg.DescribeConfigsRequest{
		IncludeSynonyms: true, Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: 4, ResourceName: "1"}}})
	shown := string(configs.AppendTo(nil))
	if s.log.contains("hush") || strings.Contains(shown, "hush") || strings.Contains(shown, "BEGIN") ||
		!strings.Contains(shown, "ssl.truststore.certificates") {
		t.Error("a secret is in the log or in DescribeConfigs")
	}
}

func TestBeforeAuthentication(t *testing.T) {
	t.Parallel()
	s := startSecured(t, 1, nil)
	dial := func() wire { return mustDial(t, s.saslPlain, credentials.Credentials{}) }
	for _, key := range api.Keys() {
		req := kmsg.RequestForKey(key)
		row, _ := api.Find(key, 0)
		if produce, ok := req.(*kmsg.ProduceRequest); ok {
			produce.Acks = 1
		}
		req.SetVersion(row.From)
		open := slices.Contains([]kmsg.Key{kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate}, kmsg.Key(key))
		if w := dial(); (ask[kmsg.Response](w, req) != nil) != open || w.served() {
			t.Errorf("%s before authentication: answered is not %v, or the connection stays open", kmsg.NameForKey(key), open)
		}
	}
	s.logs("Produce request before authentication")
	for name, attempt := range map[string]func(wire) bool{
		"other mechanism": func(w wire) bool { return w.handshake(1, "MD5") == kerr.UnsupportedSaslMechanism.Code },
		"no handshake":    func(w wire) bool { return w.authenticate("\x00a\x00hush-a").ErrorCode == 34 },
		"two handshakes":  func(w wire) bool { return w.handshake(1, "PLAIN") == 0 && w.handshake(1, "PLAIN") == 34 },
		"handshake only":  func(w wire) bool { return w.handshake(1, "PLAIN") == 0 },
		"half of SCRAM": func(w wire) bool {
			w.handshake(1, sasl.ScramSHA256)
			return w.authenticate("n,,n=a,r=1") != nil
		},
		"authorization id": func(w wire) bool {
			w.handshake(1, "PLAIN")
			return w.authenticate("b\x00a\x00hush-a").ErrorCode == 58
		},
		"large frame": func(w wire) bool {
			w.handshake(1, "PLAIN")
			return w.authenticate(strings.Repeat("x", 70_000)) == nil
		},
		"many requests": func(w wire) bool {
			for range 20 {
				ask[kmsg.Response](w, &kmsg.ApiVersionsRequest{})
			}
			return ask[kmsg.Response](w, &kmsg.ApiVersionsRequest{}) == nil
		},
	} {
		if w := dial(); !attempt(w) || w.served() {
			t.Errorf("%s: wrong response, or served afterwards", name)
		}
	}
	salts := map[string]bool{}
	for _, user := range []string{"nobody", "nobody", "else"} {
		w := dial()
		w.handshake(1, sasl.ScramSHA256)
		salts[strings.Split(string(w.authenticate("n,,n="+user+",r=1").SASLAuthBytes), ",")[1]] = true
	}
	if len(salts) != 2 {
		t.Errorf("each unknown user must have a salt that stays: %v", salts)
	}
	if w := mustDial(t, s.Addrs()[0], credentials.Credentials{}); w.handshake(1, "PLAIN") != 34 || !w.served() {
		t.Error("a listener without SASL must answer ILLEGAL_SASL_STATE and go on")
	}
}

func TestHandshakeVersion0(t *testing.T) {
	t.Parallel()
	s := startSecured(t, 1, nil)
	s.alterUser("ann", sasl.SHA256, "hush")
	for password, want := range map[string]bool{"hush": true, "wrong": false} {
		w := mustDial(t, s.saslPlain, credentials.Credentials{})
		w.handshake(0, sasl.ScramSHA256)
		session, message, err := scram.Auth{User: "ann", Pass: password}.AsSha256Mechanism().Authenticate(t.Context(), "")
		for done := false; !done && err == nil; {
			message, err = w.exchange(message)
			if err == nil {
				done, message, err = session.Challenge(message)
			}
		}
		if (err == nil) != want || w.served() != want {
			t.Errorf("SCRAM with password %q: %v", password, err)
		}
		w = mustDial(t, s.saslPlain, credentials.Credentials{})
		w.handshake(0, sasl.Plain)
		if reply, err := w.exchange([]byte("\x00ann\x00" + password)); len(reply) > 0 || w.served() != want {
			t.Errorf("PLAIN with password %q: %q, %v", password, reply, err)
		}
	}
}

func TestReauthentication(t *testing.T) {
	t.Parallel()
	s := startSecured(t, 1, map[string]string{"connections.max.reauth.ms": "3600000",
		"listener.name.sasl_ssl.plain.connections.max.reauth.ms": "50"})
	login := credentials.Credentials{Mechanism: sasl.Plain, User: "a", Password: "hush-a"}
	w := mustDial(t, s.saslPlain, login)
	if w.handshake(1, sasl.Plain) != 0 || w.authenticate("\x00a\x00hush-a").SessionLifetimeMillis != 3600000 ||
		!w.served() {
		t.Error("the same user cannot authenticate again")
	}
	if w.handshake(1, sasl.Plain) != 0 || w.authenticate("\x00b\x00hush-b").ErrorCode != 58 || w.served() {
		t.Error("the user can change")
	}
	w = mustDial(t, s.saslPlain, login)
	if w.handshake(1, sasl.ScramSHA256) == 0 || w.served() {
		t.Error("the mechanism can change")
	}
	w = mustDial(t, s.saslPlain, login)
	if w.handshake(1, sasl.Plain) != 0 || w.served() {
		t.Error("requests are served in the middle of a login")
	}
	s.alterUser("a", sasl.SHA256, "hush-a")
	login.TLS = s.ca.Config(nil)
	w = mustDial(t, s.saslS, login)
	waitUntil(t, "the session expires", func() bool { return !w.served() })
	s.logs("the session has expired")
}

// TestUsersInACluster: users survive a restart. A new password keeps a user's connections; deleting the user closes
// them, even idle ones.
func TestUsersInACluster(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	s := startSecured(t, 3, nil)
	s.alterUser("ann", sasl.SHA512, "old")
	s.alterUser("bob", sasl.SHA512, "old")
	if err := errors.Join(s.StopNode(3), s.Restart(3)); err != nil {
		t.Fatal(err)
	}
	login := credentials.Credentials{Mechanism: sasl.ScramSHA512, User: "bob", Password: "old"}
	bob := mustDial(t, s.saslPlain, login)
	login.User = "ann"
	ann := mustDial(t, s.saslPlain, login)
	s.alterUser("ann", sasl.SHA512, "new")
	if _, err := dialWire(t, s.saslPlain, login); !errors.Is(err, kerr.SaslAuthenticationFailed) || !ann.served() {
		t.Errorf("after a new password, the old one gives %v, or the connection is closed", err)
	}
	admin := kadm.NewClient(clientOf(t, s.Addrs()[0]))
	if _, err := admin.AlterUserSCRAMs(generous(t), []kadm.DeleteSCRAM{{User: "ann", Mechanism: 2}}, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := ann.Read(make([]byte, 1)); !errors.Is(err, io.EOF) || !bob.served() {
		t.Errorf("the deleted user's connection: %v; or the other user's is closed", err)
	}
}

func TestUserAPIs(t *testing.T) {
	t.Parallel()
	cl := clientOf(t, startWith(t, Options{}).Addrs()[0])
	type upsertion = kmsg.AlterUserSCRAMCredentialsRequestUpsertion
	set := func(name string, mechanism int8, iterations int32, size int) upsertion {
		return upsertion{Name: name, Mechanism: mechanism, Iterations: iterations, Salt: []byte("s"),
			SaltedPassword: make([]byte, size)}
	}
	var got []string
	for _, r := range askSeed[*kmsg.AlterUserSCRAMCredentialsResponse](t, cl, &kmsg.AlterUserSCRAMCredentialsRequest{
		Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "missing", Mechanism: 1}},
		Upsertions: []upsertion{set("ok", 2, 8192, 20), set("", 1, 4096, 32), set("few", 1, 4095, 32),
			set("many", 1, 16385, 32), set("hash", 3, 4096, 32), set("empty", 2, 4096, 0), set("\x1b", 1, 4096, 32),
			set("twice", 1, 4096, 32), set("twice", 2, 4096, 64)},
	}).Results {
		got = append(got, fmt.Sprint(r.User, ":", r.ErrorCode))
	}
	for _, users := range [][]kmsg.DescribeUserSCRAMCredentialsRequestUser{
		nil, {{Name: "ok"}, {Name: "x"}, {Name: "ok"}},
	} {
		req := &kmsg.DescribeUserSCRAMCredentialsRequest{Users: users}
		for _, r := range askSeed[*kmsg.DescribeUserSCRAMCredentialsResponse](t, cl, req).Results {
			got = append(got, fmt.Sprint(r.User, ":", r.ErrorCode))
			for _, info := range r.CredentialInfos {
				got = append(got, fmt.Sprint(info.Mechanism, "/", info.Iterations))
			}
		}
	}
	want := "missing:91 ok:0 :93 few:93 many:93 hash:33 empty:93 \x1b:93 twice:92 ok:0 2/8192 ok:92 x:91"
	if strings.Join(got, " ") != want {
		t.Errorf("got  %q\nwant %q", strings.Join(got, " "), want)
	}
}
