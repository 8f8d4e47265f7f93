package e2e

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/cmd/credentials"
	"chronik/cmd/history"
)

// securing runs `cluster secure` on one cluster.
type securing struct {
	t            *testing.T
	dir, servers string
}

func newSecuring(t *testing.T, servers string) *securing {
	return &securing{t, filepath.Join(t.TempDir(), "security"), servers}
}

func (s *securing) args(args ...string) []string {
	return append([]string{"cluster", "secure", "--dir", s.dir, "--bootstrap-server", s.servers}, args...)
}

func (s *securing) succeeds(want string, args ...string) string {
	s.t.Helper()
	out := mustRun(s.t, "", Binary(s.t), s.args(args...)...)
	if !strings.Contains(out, want) {
		s.t.Fatalf("%v: want %q in:\n%s", args, want, out)
	}
	return out
}

func (s *securing) fails(want string, args ...string) string {
	s.t.Helper()
	return commandFails(s.t, want, s.args(args...)...)
}

func commandFails(t *testing.T, want string, args ...string) string {
	t.Helper()
	out, err := Run(t, time.Minute, "", Binary(t), args...)
	if err == nil || !strings.Contains(out, want) {
		t.Fatalf("%v: want a failure with %q, got %v:\n%s", args, want, err, out)
	}
	return out
}

func (s *securing) file(name string) string { return filepath.Join(s.dir, name) }

func (s *securing) read(name string) string {
	s.t.Helper()
	b, err := os.ReadFile(s.file(name))
	if err != nil {
		s.t.Fatal(err)
	}
	return strings.TrimSpace(string(b))
}

// asAdmin returns the arguments of another command, with the administrator's client file.
func (s *securing) asAdmin(args ...string) []string {
	return append(args, "--bootstrap-server", s.servers, "--command-config", s.file("admin.java.properties"))
}

func (s *securing) login(user string) []kgo.Opt {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(s.read("ca.crt")))
	return credentials.Credentials{TLS: &tls.Config{RootCAs: roots}, Mechanism: "SCRAM-SHA-512", User: user,
		Password: s.read(user + ".password")}.KafkaOptions(time.Minute)
}

// startLoad is StartLoad for a user.
func (s *securing) startLoad(addrs []string, topic, user string) *Load {
	ctx, cancel := context.WithCancel(context.Background())
	l := &Load{Topic: topic, History: history.NewRecorder(), addrs: addrs, login: s.login(user), stop: cancel}
	cl := client(s.t, addrs, append(s.login(user), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()),
		kgo.DefaultProduceTopic(topic))...)
	l.background(func(process int) { l.produce(ctx, cl, process, 10*time.Millisecond) })
	l.follow(s.t, ctx)
	s.t.Cleanup(l.Stop)
	return l
}

// wantNoPlaintext fails unless a running node closes a plaintext connection without an answer.
func wantNoPlaintext(t *testing.T, n *Node) {
	t.Helper()
	n.WaitLine(t, "Press Ctrl-C", time.Minute)
	conn, err := net.Dial("tcp", n.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	// No ACL covers this request, so only the port itself can refuse it.
	request := kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.ApiVersionsRequest{}, 1)
	if _, err = conn.Write(request); err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	if !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
		t.Fatalf("node %d in plaintext: got %v, want a closed connection", n.ID, err)
	}
}

// TestSecureClusterUnderLoad secures three nodes while clients produce and consume, first in plaintext and then with
// TLS. The command fails once and is killed once, and one node misses the last step.
func TestSecureClusterUnderLoad(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	c := StartCluster(t, 3)
	CreateTopic(t, c.Addrs(), "old", 3, 3, nil)
	CreateTopic(t, c.Addrs(), "new", 3, 3, nil)
	plain := StartLoad(t, c.Addrs(), "old", 2, 100, kgo.ClientID("legacy"))
	plain.AwaitEach(t, 3, time.Minute)
	s := newSecuring(t, c.Bootstrap())

	obstacle := filepath.Join(c.Nodes[2].Dir, "security.json.new")
	if err := os.Mkdir(obstacle, 0o700); err != nil {
		t.Fatal(err)
	}
	s.fails("cannot write") // two nodes have the secret now
	if err := os.Remove(obstacle); err != nil {
		t.Fatal(err)
	}
	newSecuring(t, s.servers).fails("secret of an earlier run")
	killed := Start(t, "secure", t.TempDir(), nil, Binary(t), s.args()...)
	killed.WaitLine(t, "Every node has the cluster secret", time.Minute)
	killed.Kill()
	plain.AwaitEach(t, 3, time.Minute)
	s.succeeds("legacy", "--client", "app")
	plain.AwaitEach(t, 3, time.Minute)
	commandFails(t, "CLUSTER_AUTHORIZATION_FAILED", "user", "create", "mallory", "--bootstrap-server", s.servers)

	mustRun(t, "", Binary(t), s.asAdmin("acl", "add", "--principal", "User:app", "--operation", "read,write",
		"--topic", "new")...)
	Eventually(t, time.Minute, "the ACL on every node", func() error { return describeOnAll(t, c, s.login("app"), "new") })
	if err := describeOnAll(t, c, s.login("app"), "old"); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Fatalf("a topic without an ACL: %v", err)
	}
	secure := s.startLoad(c.Addrs(), "new", "app")
	secure.AwaitEach(t, 3, time.Minute)
	if out := s.fails("plaintext is still in use", "--finish"); !strings.Contains(out, "legacy") {
		t.Fatalf("the client is not listed:\n%s", out)
	}
	plain.Stop()
	s.fails("plaintext is still in use", "--finish", "--quiet-period", "1h")

	absent := c.Nodes[2]
	absent.Kill()
	Eventually(t, time.Minute, "a refusal", func() error {
		out, err := Run(t, time.Minute, "", Binary(t), s.args("--finish", "--quiet-period", "0s")...)
		if err == nil {
			t.Fatalf("finished with a node down:\n%s", out)
		}
		if !strings.Contains(out, "node 3 is down") {
			return errors.New(out)
		}
		return nil
	})
	s.succeeds("The cluster is secured", "--finish", "--force")
	secure.AwaitEach(t, 3, time.Minute)
	secure.Stop()
	if plain.Failed()+secure.Failed() > 0 {
		t.Errorf("producers gave up %d records in plaintext and %d with TLS", plain.Failed(), secure.Failed())
	}

	for _, n := range c.Nodes[:2] {
		wantNoPlaintext(t, n)
		n.Kill()
	}
	absent.launch(t) // alone, it cannot learn that plaintext has ended
	wantNoPlaintext(t, absent)
	c.Nodes[0].launch(t)
	c.Nodes[1].launch(t)
	for _, n := range c.Nodes {
		wantNoPlaintext(t, n)
	}
	plain.login = s.login("admin")
	plain.Verify(t)
	secure.Verify(t)
	joinSecured(t, s, c)
}

// joinSecured adds a fourth node, which needs the secret and nothing else.
func joinSecured(t *testing.T, s *securing, c *Cluster) {
	ports, dir := freePorts(t, 2), t.TempDir()
	n := &Node{ID: 4, Addr: fmt.Sprint("localhost:", ports[0]), Dir: dir, Args: []string{
		"--node-id", "4", "--data-dir", dir,
		"--kafka-port", fmt.Sprint(ports[0]), "--metrics-port", "0", "--advertised-addr", "localhost", "raft-cluster",
		"--raft-addr", fmt.Sprint("127.0.0.1:", ports[1]), "--join", fmt.Sprint("127.0.0.1:", c.Peer[0])}}
	n.launch(t)
	n.WaitLine(t, "accepts only encrypted links", time.Minute)
	n.Kill()
	n.Env = []string{"CHRONIK_CLUSTER_SECRET=" + s.read("cluster.secret")}
	n.Restart(t)
	c.Nodes = append(c.Nodes, n)
	Eventually(t, time.Minute, "the new node", func() error { return describeOnAll(t, c, s.login("app"), "new") })
	wantNoPlaintext(t, n)
	n.Kill()
	n.Env = nil
	n.launch(t)
	n.WaitLine(t, "belongs to a secured cluster and needs its secret", time.Minute)
}

// describeOnAll asks every node for a topic, and returns the first error.
func describeOnAll(t *testing.T, c *Cluster, login []kgo.Opt, topic string) error {
	cl := client(t, c.Addrs(), login...)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, b := range cl.SeedBrokers() {
		resp, err := b.Request(ctx, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}})
		if err == nil {
			err = kerr.ErrorForCode(resp.(*kmsg.MetadataResponse).Topics[0].ErrorCode)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// recordingProxy forwards connections to a node of the test, and keeps all bytes.
type recordingProxy struct {
	mu    sync.Mutex
	bytes bytes.Buffer
}

func (p *recordingProxy) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.bytes.Write(b)
}

func (p *recordingProxy) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.bytes.String()
}

func (p *recordingProxy) serve(l net.Listener, target string) {
	forward := func(to, from net.Conn) {
		_, _ = io.Copy(to, io.TeeReader(from, p))
		_ = to.Close()
	}
	for {
		client, err := l.Accept()
		if err != nil {
			return
		}
		node, err := net.Dial("tcp", target)
		if err != nil {
			_ = client.Close()
			continue
		}
		go forward(node, client)
		go forward(client, node)
	}
}

// TestSecureSingleNode: the client files work with kcat and with a Java tool, the administrator cannot be locked out,
// and no secret is in the traffic, the log, the configs or metadata.json.
func TestSecureSingleNode(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	needs(t, "kcat")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	n := StartStandalone(t, "--file-metadata", "--log-level", "debug", "--advertised-addr", l.Addr().String())
	var traffic recordingProxy
	go traffic.serve(l, n.Addr)
	s := newSecuring(t, l.Addr().String())

	logged := func() string { return strings.Join(n.Lines(), "\n") }
	key := strings.Fields(lines(s.succeeds("open", "--dry-run"))[1])[2]
	n.WaitLine(t, "fingerprint="+key, time.Minute)
	s.fails("not in --node-keys", "--node-keys", strings.Repeat("0", len(key)))
	if _, err := os.Stat(s.dir); err == nil {
		t.Error("a refused run has created the directory")
	}
	mustRun(t, "", Binary(t), "user", "create", "taken", "--bootstrap-server", s.servers)
	s.fails(`user "taken" exists`, "--admin", "taken", "--node-keys", key)
	secrets := strings.Split(s.read("ca.key"), "PRIVATE KEY-----\n")[1:2]
	secrets[0] = secrets[0][48:64] // the part of the first line that is the private key itself
	s.succeeds("Client files of user app", "--admin", "admin", "--client", "app")
	secrets = append(secrets, s.read("cluster.secret"), s.read("admin.password"), s.read("app.password"))
	if info, err := os.Stat(s.file("admin.java.properties")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("client file: %v, %v", info, err)
	}

	password := s.read("admin.password")
	setPassword := func(text string) {
		if err := os.WriteFile(s.file("admin.password"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	setPassword("forgotten")
	s.fails("cannot log in", "--finish", "--force")
	setPassword(password)
	s.succeeds("Client files of user ops", "--client", "ops")
	mustRun(t, "", Binary(t), s.asAdmin("acl", "add", "--principal", "User:ops", "--operation", "alter", "--cluster")...)
	commandFails(t, "lock everyone out", "user", "delete", "admin", "--bootstrap-server", s.servers,
		"--command-config", s.file("ops.librdkafka.properties"))
	commandFails(t, "ILLEGAL_SASL_STATE", "user", "list", "--bootstrap-server", s.servers, // a login needs TLS
		"--sasl-user", "admin", "--sasl-password-file", s.file("admin.password"))
	mustRun(t, "in plaintext\n", "kcat", "-b", s.servers, "-t", "t", "-P")
	s.succeeds("The cluster is secured", "--finish", "--force")
	newSecuring(t, s.servers).fails("name its directory with --dir")
	before := logged()
	n.Kill()
	n.Restart(t)
	wantNoPlaintext(t, n)

	out, err := Java(t, time.Minute, "", "kafka-configs", s.asAdmin("--describe", "--all", "--entity-type", "brokers",
		"--entity-name", "1")...)
	if err != nil || !strings.Contains(out, "log.dirs=") {
		t.Fatalf("%v\n%s", err, out)
	}
	app := []string{"-F", s.file("app.librdkafka.properties"), "-t", "t", "-q"}
	denied, err := Run(t, time.Minute, "", "kcat", append(app, "-C", "-e")...)
	if err == nil || !strings.Contains(denied, "authorization failed") {
		t.Errorf("kcat without an ACL: %v\n%s", err, denied)
	}
	mustRun(t, "", Binary(t), s.asAdmin("acl", "add", "--principal", "User:app", "--operation", "read,write",
		"--topic", "t")...)
	mustRun(t, "with TLS\n", "kcat", append(app, "-P")...)
	if got := mustRun(t, "", "kcat", append(app, "-C", "-e")...); !strings.HasSuffix(got, "in plaintext\nwith TLS\n") {
		t.Errorf("consumed %q", got)
	}
	statuses := map[string]int{"": http.StatusUnauthorized, "app": http.StatusForbidden, "admin": http.StatusOK}
	for user, want := range statuses {
		if got := profileStatus(t, s, n, user); got != want {
			t.Errorf("/debug/pprof/ as %q: status %d, want %d", user, got, want)
		}
	}

	readable := mustRun(t, "", "cat", filepath.Join(n.Dir, "metadata.json"))
	if !strings.Contains(readable, `"Administrator"`) || !strings.Contains(traffic.String(), `"Sealed"`) {
		t.Error("metadata.json or the recorded traffic lacks what the command has done")
	}
	for place, text := range map[string]string{"the traffic": traffic.String(), "the log": before + logged(),
		"the configs": out, "metadata.json": readable} {
		for i, secret := range secrets {
			if strings.Contains(text, secret) {
				t.Errorf("secret %d is in %s", i, place)
			}
		}
	}
}

func profileStatus(t *testing.T, s *securing, n *Node, user string) int {
	t.Helper()
	url := strings.Fields(n.WaitLine(t, `Metrics: +http`, time.Minute))[1]
	req, err := http.NewRequest(http.MethodGet, strings.TrimSuffix(url, "metrics")+"debug/pprof/", nil)
	if err != nil {
		t.Fatal(err)
	}
	if user != "" {
		req.SetBasicAuth(user, s.read(user+".password"))
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	return resp.StatusCode
}

// TestSecureWithOwnSecret: a cluster whose settings have a secret keeps it, and the manual's way to replace a lost
// password works.
func TestSecureWithOwnSecret(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	const secret = "a secret from the settings"
	c := StartCluster(t, 3, "--cluster-secret", secret)
	s := newSecuring(t, c.Bootstrap())
	s.succeeds("The cluster is secured", "--finish", "--force")
	n := c.Nodes[0]
	if _, err := os.Stat(s.file("cluster.secret")); err == nil ||
		strings.Contains(mustRun(t, "", "cat", filepath.Join(n.Dir, "security.json")), secret) {
		t.Error("a secret was stored")
	}
	rescue := fmt.Sprint("localhost:", freePorts(t, 1)[0])
	n.Kill()
	n.Args = append([]string{"--config", propertiesFile(t, "listeners=PLAINTEXT://:1,SASL_PLAINTEXT://"+rescue,
		"sasl.enabled.mechanisms=PLAIN", "super.users=User:rescue",
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_rescue="r";`)}, n.Args...)
	n.Restart(t)
	const password = `new "pass\word"`
	if err := os.WriteFile(s.file("admin.password"), []byte(password), 0o600); err != nil {
		t.Fatal(err)
	}
	eventuallyRuns := func(args ...string) {
		Eventually(t, time.Minute, args[0]+" "+args[1], func() error {
			if out, err := Run(t, time.Minute, "", Binary(t), args...); err != nil {
				return errors.New(out)
			}
			return nil
		})
	}
	eventuallyRuns("user", "create", "admin", "--update", "--password-file", s.file("admin.password"),
		"--bootstrap-server", rescue, "--sasl-mechanism", "PLAIN", "--sasl-user", "rescue",
		"--sasl-password-file", propertiesFile(t, "r"))
	eventuallyRuns(s.args()...)
	if out, err := Java(t, time.Minute, "", "kafka-topics", s.asAdmin("--list")...); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	wantNoPlaintext(t, n)
}

// TestSecureRefusals: the command changes nothing while a node is down, or on a node with its own security.
func TestSecureRefusals(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	n := StartStandalone(t, "--config", propertiesFile(t, "super.users=User:ANONYMOUS",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
	newSecuring(t, n.Addr).fails("is for open clusters")
	c := StartCluster(t, 3)
	CreateTopic(t, c.Addrs(), "t", 1, 3, nil)
	c.Nodes[2].Kill()
	s := newSecuring(t, c.Nodes[0].Addr)
	Eventually(t, time.Minute, "node 3 to be down", func() error {
		if out, _ := Run(t, time.Minute, "", Binary(t), s.args("--dry-run")...); !strings.Contains(out, "down\n") {
			return errors.New(out)
		}
		return nil
	})
	s.fails("would come back open", "--timeout", "1s")
	for _, name := range []string{s.dir, filepath.Join(n.Dir, "security.json"),
		filepath.Join(c.Nodes[0].Dir, "security.json")} {
		if _, err := os.Stat(name); err == nil {
			t.Errorf("%s was created", name)
		}
	}
}
