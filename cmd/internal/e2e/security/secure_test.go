//go:build e2e

package security

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/cmd/internal/history"
)

func newSecuring(t *testing.T, servers string) *e2e.Securing {
	return &e2e.Securing{T: t, Dir: filepath.Join(t.TempDir(), "security"), Servers: servers}
}

// startLoad is StartLoad for a user.
func startLoad(s *e2e.Securing, addrs []string, topic, user string) *e2e.Load {
	ctx, cancel := context.WithCancel(context.Background())
	l := &e2e.Load{Topic: topic, History: history.NewRecorder(), Addrs: addrs, Login: s.Login(user), Cancel: cancel}
	cl := e2e.Client(s.T, addrs, append(s.Login(user), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()),
		kgo.DefaultProduceTopic(topic))...)
	l.Background(func(process int) { l.Produce(ctx, cl, process, 10*time.Millisecond) })
	l.Follow(s.T, ctx)
	s.T.Cleanup(l.Stop)
	return l
}

// TestSecureClusterUnderLoad secures three nodes while clients produce and consume, first in plaintext and then with
// TLS. The command fails once and is killed once, and one node misses the last step.
func TestSecureClusterUnderLoad(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "old", 3, 3, nil)
	e2e.CreateTopic(t, c.Addrs(), "new", 3, 3, nil)
	plain := e2e.StartLoad(t, c.Addrs(), "old", 2, 100, kgo.ClientID("legacy"))
	plain.AwaitEach(t, 3, time.Minute)
	s := newSecuring(t, c.Bootstrap())

	obstacle := filepath.Join(c.Nodes[2].Dir, "security.json.new")
	if err := os.Mkdir(obstacle, 0o700); err != nil {
		t.Fatal(err)
	}
	s.Fails("cannot write") // two nodes have the secret now
	if err := os.Remove(obstacle); err != nil {
		t.Fatal(err)
	}
	newSecuring(t, s.Servers).Fails("secret of an earlier run")
	killed := e2e.Start(t, "secure", t.TempDir(), nil, e2e.Binary(t), s.Args()...)
	killed.WaitLine(t, "Every node has the cluster secret", time.Minute)
	killed.Kill()
	plain.AwaitEach(t, 3, time.Minute)
	s.Succeeds("legacy", "--client", "app")
	plain.AwaitEach(t, 3, time.Minute)
	e2e.CommandFails(t, "CLUSTER_AUTHORIZATION_FAILED", "user", "create", "mallory", "--bootstrap-server", s.Servers)

	e2e.MustRun(t, "", e2e.Binary(t), s.AsAdmin("acl", "add", "--principal", "User:app", "--operation", "read,write",
		"--topic", "new")...)
	e2e.Eventually(t, time.Minute, "the ACL on every node", func() error { return describeOnAll(t, c, s.Login("app"), "new") })
	if err := describeOnAll(t, c, s.Login("app"), "old"); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Fatalf("a topic without an ACL: %v", err)
	}
	secure := startLoad(s, c.Addrs(), "new", "app")
	secure.AwaitEach(t, 3, time.Minute)
	if out := s.Fails("plaintext is still in use", "--finish"); !strings.Contains(out, "legacy") {
		t.Fatalf("the client is not listed:\n%s", out)
	}
	plain.Stop()
	s.Fails("Anonymous clients of the schema registry", "--finish", "--quiet-period", "1h")
	s.Fails("plaintext is still in use", "--finish", "--quiet-period", "1h")
	e2e.CommandLine{T: t, Addrs: c.Addrs()}.Run("topic list")
	s.Fails("chronik-cluster is the chronik-server command", "--finish", "--quiet-period", "1h")

	absent := c.Nodes[2]
	absent.Kill()
	e2e.Eventually(t, time.Minute, "a refusal", func() error {
		out, err := e2e.Run(t, time.Minute, "", e2e.Binary(t), s.Args("--finish", "--quiet-period", "0s")...)
		if err == nil {
			t.Fatalf("finished with a node down:\n%s", out)
		}
		if !strings.Contains(out, "node 3 is down") {
			return errors.New(out)
		}
		return nil
	})
	s.Succeeds("The cluster is secured", "--finish", "--force")
	secure.AwaitEach(t, 3, time.Minute)
	secure.Stop()
	if plain.Failed()+secure.Failed() > 0 {
		t.Errorf("producers gave up %d records in plaintext and %d with TLS", plain.Failed(), secure.Failed())
	}

	for _, n := range c.Nodes[:2] {
		e2e.WantNoPlaintext(t, n)
		n.Kill()
	}
	absent.Launch(t) // alone, it cannot learn that plaintext has ended
	e2e.WantNoPlaintext(t, absent)
	c.Nodes[0].Launch(t)
	c.Nodes[1].Launch(t)
	for _, n := range c.Nodes {
		e2e.WantNoPlaintext(t, n)
	}
	plain.Login = s.Login("admin")
	plain.Verify(t)
	secure.Verify(t)
	joinSecured(t, s, c)
}

// joinSecured adds a fourth node, which needs the secret once, and nothing else.
func joinSecured(t *testing.T, s *e2e.Securing, c *e2e.Cluster) {
	ports, dir := e2e.FreePorts(t, 2), t.TempDir()
	n := &e2e.Node{ID: 4, Addr: fmt.Sprint("localhost:", ports[0]), Dir: dir, Args: []string{
		"--node-id", "4", "--data-dir", dir,
		"--kafka-port", fmt.Sprint(ports[0]), "--metrics-port", "0", "--advertised-addr", "localhost", "raft-cluster",
		"--raft-addr", fmt.Sprint("127.0.0.1:", ports[1]), "--join", fmt.Sprint("127.0.0.1:", c.Peer[0])}}
	n.Launch(t)
	n.WaitLine(t, "accepts only encrypted links", time.Minute)
	n.Kill()
	n.Env = []string{"CHRONIK_CLUSTER_SECRET=" + s.Read("cluster.secret")}
	n.Restart(t)
	c.Nodes = append(c.Nodes, n)
	e2e.Eventually(t, time.Minute, "the new node", func() error { return describeOnAll(t, c, s.Login("app"), "new") })
	e2e.WantNoPlaintext(t, n)
	n.Kill()
	n.Env = nil
	n.Restart(t)
	e2e.Eventually(t, time.Minute, "its restart", func() error { return describeOnAll(t, c, s.Login("app"), "new") })
}

// describeOnAll asks every node for a topic, and returns the first error.
func describeOnAll(t *testing.T, c *e2e.Cluster, login []kgo.Opt, topic string) error {
	cl := e2e.Client(t, c.Addrs(), login...)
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
	e2e.Needs(t, "kcat")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	n := e2e.StartStandalone(t, "--file-metadata", "--log-level", "debug", "--advertised-addr", l.Addr().String())
	var traffic recordingProxy
	go traffic.serve(l, n.Addr)
	s := newSecuring(t, l.Addr().String())

	logged := func() string { return strings.Join(n.Lines(), "\n") }
	key := strings.Fields(e2e.Lines(s.Succeeds("open", "--dry-run"))[1])[2]
	n.WaitLine(t, "fingerprint="+key, time.Minute)
	s.Fails("not in --node-keys", "--node-keys", strings.Repeat("0", len(key)))
	if _, err := os.Stat(s.Dir); err == nil {
		t.Error("a refused run has created the directory")
	}
	e2e.MustRun(t, "", e2e.Binary(t), "user", "create", "taken", "--bootstrap-server", s.Servers)
	s.Fails(`user "taken" exists`, "--admin", "taken", "--node-keys", key)
	secrets := strings.Split(s.Read("ca.key"), "PRIVATE KEY-----\n")[1:2]
	secrets[0] = secrets[0][48:64] // the part of the first line that is the private key itself
	s.Succeeds("Client files of user app", "--admin", "admin", "--client", "app")
	secrets = append(secrets, s.Read("cluster.secret"), s.Read("admin.password"), s.Read("app.password"))
	if info, err := os.Stat(s.File("admin.java.properties")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("client file: %v, %v", info, err)
	}

	password := s.Read("admin.password")
	setPassword := func(text string) {
		if err := os.WriteFile(s.File("admin.password"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	setPassword("forgotten")
	s.Fails("cannot log in", "--finish", "--force")
	setPassword(password)
	s.Succeeds("Client files of user ops", "--client", "ops")
	e2e.MustRun(t, "", e2e.Binary(t), s.AsAdmin("acl", "add", "--principal", "User:ops", "--operation", "alter", "--cluster")...)
	e2e.CommandFails(t, "lock everyone out", "user", "delete", "admin", "--bootstrap-server", s.Servers,
		"--command-config", s.File("ops.librdkafka.properties"))
	e2e.CommandFails(t, "ILLEGAL_SASL_STATE", "user", "list", "--bootstrap-server", s.Servers, // a login needs TLS
		"--sasl-user", "admin", "--sasl-password-file", s.File("admin.password"))
	e2e.MustRun(t, "in plaintext\n", "kcat", "-b", s.Servers, "-t", "t", "-P")
	s.Succeeds("The cluster is secured", "--finish", "--force")
	newSecuring(t, s.Servers).Fails("name its directory with --dir")
	before := logged()
	n.Kill()
	n.Restart(t)
	e2e.WantNoPlaintext(t, n)

	out, err := e2e.Java(t, time.Minute, "", "kafka-configs", s.AsAdmin("--describe", "--all", "--entity-type", "brokers",
		"--entity-name", "1")...)
	if err != nil || !strings.Contains(out, "log.dirs=") {
		t.Fatalf("%v\n%s", err, out)
	}
	app := []string{"-F", s.File("app.librdkafka.properties"), "-t", "t", "-q"}
	denied, err := e2e.Run(t, time.Minute, "", "kcat", append(app, "-C", "-e")...)
	if err == nil || !strings.Contains(denied, "authorization failed") {
		t.Errorf("kcat without an ACL: %v\n%s", err, denied)
	}
	e2e.MustRun(t, "", e2e.Binary(t), s.AsAdmin("acl", "add", "--principal", "User:app", "--operation", "read,write",
		"--topic", "t")...)
	e2e.MustRun(t, "with TLS\n", "kcat", append(app, "-P")...)
	if got := e2e.MustRun(t, "", "kcat", append(app, "-C", "-e")...); !strings.HasSuffix(got, "in plaintext\nwith TLS\n") {
		t.Errorf("consumed %q", got)
	}
	statuses := map[string]int{"": http.StatusUnauthorized, "app": http.StatusForbidden, "admin": http.StatusOK}
	for user, want := range statuses {
		if got := profileStatus(t, s, n, user); got != want {
			t.Errorf("/debug/pprof/ as %q: status %d, want %d", user, got, want)
		}
	}

	readable := e2e.MustRun(t, "", "cat", filepath.Join(n.Dir, "metadata.json"))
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

func profileStatus(t *testing.T, s *e2e.Securing, n *e2e.Node, user string) int {
	t.Helper()
	url := strings.Fields(n.WaitLine(t, `Metrics: +http`, time.Minute))[1]
	req, err := http.NewRequest(http.MethodGet, strings.TrimSuffix(url, "metrics")+"debug/pprof/", nil)
	if err != nil {
		t.Fatal(err)
	}
	if user != "" {
		req.SetBasicAuth(user, s.Read(user+".password"))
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
	c := e2e.StartCluster(t, 3, "--cluster-secret", secret)
	s := newSecuring(t, c.Bootstrap())
	s.Succeeds("The cluster is secured", "--finish", "--force")
	n := c.Nodes[0]
	if _, err := os.Stat(s.File("cluster.secret")); err == nil ||
		strings.Contains(e2e.MustRun(t, "", "cat", filepath.Join(n.Dir, "security.json")), secret) {
		t.Error("a secret was stored")
	}
	rescue := fmt.Sprint("localhost:", e2e.FreePorts(t, 1)[0])
	n.Kill()
	n.Args = append([]string{"--config", propertiesFile(t, "listeners=PLAINTEXT://:1,SASL_PLAINTEXT://"+rescue,
		"sasl.enabled.mechanisms=PLAIN", "super.users=User:rescue",
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_rescue="r";`)}, n.Args...)
	n.Restart(t)
	const password = `new "pass\word"`
	if err := os.WriteFile(s.File("admin.password"), []byte(password), 0o600); err != nil {
		t.Fatal(err)
	}
	eventuallyRuns := func(args ...string) {
		e2e.Eventually(t, time.Minute, args[0]+" "+args[1], func() error {
			if out, err := e2e.Run(t, time.Minute, "", e2e.Binary(t), args...); err != nil {
				return errors.New(out)
			}
			return nil
		})
	}
	eventuallyRuns("user", "create", "admin", "--update", "--password-file", s.File("admin.password"),
		"--bootstrap-server", rescue, "--sasl-mechanism", "PLAIN", "--sasl-user", "rescue",
		"--sasl-password-file", propertiesFile(t, "r"))
	eventuallyRuns(s.Args()...)
	if out, err := e2e.Java(t, time.Minute, "", "kafka-topics", s.AsAdmin("--list")...); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	e2e.WantNoPlaintext(t, n)
}

// TestSecureRefusals: the command changes nothing while a node is down, or on a node with its own security.
func TestSecureRefusals(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	n := e2e.StartStandalone(t, "--config", propertiesFile(t, "super.users=User:ANONYMOUS",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
	newSecuring(t, n.Addr).Fails("is for open clusters")
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "t", 1, 3, nil)
	c.Nodes[2].Kill()
	s := newSecuring(t, c.Nodes[0].Addr)
	e2e.Eventually(t, time.Minute, "node 3 to be down", func() error {
		if out, _ := e2e.Run(t, time.Minute, "", e2e.Binary(t), s.Args("--dry-run")...); !strings.Contains(out, "down\n") {
			return errors.New(out)
		}
		return nil
	})
	s.Fails("would come back open", "--timeout", "1s")
	for _, name := range []string{s.Dir, filepath.Join(n.Dir, "security.json"),
		filepath.Join(c.Nodes[0].Dir, "security.json")} {
		if _, err := os.Stat(name); err == nil {
			t.Errorf("%s was created", name)
		}
	}
}
