//go:build e2e

package security

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/internal/e2e"
)

// startDedicated starts some controllers, and then two brokers, from Kafka's files. It also returns the brokers' addresses.
func startDedicated(t *testing.T, controllers int, env ...string) (nodes []*e2e.Node, servers string) {
	count := controllers + 2
	peer := e2e.FreePorts(t, count)
	client := e2e.FreePorts(t, count)
	web := e2e.FreePorts(t, count)
	var voters []string
	for i := range controllers {
		voters = append(voters, fmt.Sprintf("%d@localhost:%d", i+1, peer[i]))
	}
	for i := range count {
		n := &e2e.Node{ID: i + 1, Dir: filepath.Join(t.TempDir(), "data"), Addr: fmt.Sprint("localhost:", client[i]), Env: env}
		role := fmt.Sprint("process.roles=controller\nlisteners=CONTROLLER://localhost:", peer[i])
		if i >= controllers {
			role = fmt.Sprintf("process.roles=broker\nlisteners=PLAINTEXT://%s\nraft-addr=localhost:%d", n.Addr, peer[i])
		}
		n.Args = []string{"--metrics-port", fmt.Sprint(web[i]), "--config", e2e.ConfigFile(t, role, fmt.Sprint("node.id=", n.ID),
			"log.dirs="+n.Dir, "controller.listener.names=CONTROLLER", "controller.quorum.voters="+strings.Join(voters, ","))}
		n.Restart(t)
		nodes = append(nodes, n)
	}
	awaitReady(t, nodes...)
	return nodes, nodes[count-2].Addr + "," + nodes[count-1].Addr
}

func restartAll(t *testing.T, nodes []*e2e.Node) {
	t.Helper()
	for _, n := range nodes {
		n.Kill()
	}
	for _, n := range nodes {
		n.Restart(t)
	}
	awaitReady(t, nodes...)
}

// runAdvised runs a step with the options that a command's output gives it.
func runAdvised(t *testing.T, output string, step remedy.Remedy) string {
	t.Helper()
	line := regexp.MustCompile(regexp.QuoteMeta(step.Line()) + "[^`\n]*").FindString(output)
	if line == "" {
		t.Fatalf("%s is not advised:\n%s", step, output)
	}
	return e2e.MustRun(t, "", e2e.Binary(t), strings.Fields(line)[1:]...)
}

// awaitSecuredCard waits until a broker's console finds no gap on any node.
func awaitSecuredCard(t *testing.T, broker *e2e.Node, password string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+broker.MetricsAddr()+"/api/v1/safeguards", nil)
	must(t, err)
	req.SetBasicAuth("admin", strings.TrimSpace(password))
	e2e.Eventually(t, time.Minute, "the console's security card", func() error {
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		body, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err == nil && !strings.Contains(string(body), `"state":"secured"`) {
			err = fmt.Errorf("%s: %s", resp.Status, body)
		}
		return err
	})
}

// TestSecureDedicatedControllers interrupts the command, and later replaces the CA, a controller's disk and the cluster.
func TestSecureDedicatedControllers(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	source := "file://" + filepath.Join(t.TempDir(), "store")
	key := "KAFKA_BACKUP_ENCRYPTION_KEY_FILE=" + propertiesFile(t, strings.Repeat("k", 32))
	nodes, servers := startDedicated(t, 3, key, "CHRONIK_OBJECT_STORE="+source)
	s, controller := newSecuring(t, servers), nodes[1]
	e2e.CreateTopic(t, strings.Split(servers, ","), "t", 1, 2, nil)

	var keys []string
	for _, row := range e2e.Lines(s.Succeeds("controller; open", "--dry-run"))[1:3] {
		keys = append(keys, strings.Fields(row)[2])
	}
	s.Fails("node 1 answers with the key", "--node-keys", strings.Join(keys, ","))
	obstacle := filepath.Join(controller.Dir, "security.json.new")
	must(t, os.Mkdir(obstacle, 0o700))
	s.Fails("cannot write")
	must(t, os.Remove(obstacle))
	killed := e2e.Start(t, "secure", t.TempDir(), nil, e2e.Binary(t), s.Args()...)
	nodes[3].WaitLine(t, "requiring the cluster secret", time.Minute)
	killed.Kill()
	restartAll(t, nodes)
	next := strings.NewReplacer("NAME", "app", "TOPIC", "t", "GROUP", "g").Replace(s.Succeeds("serves SASL_SSL"))
	runAdvised(t, next, remedy.AddClient.With("app"))
	runAdvised(t, next, remedy.AllowClient.With("User:app", "t", "g"))
	brokers := &e2e.Cluster{Nodes: nodes[3:]}
	e2e.Eventually(t, time.Minute, "the ACL", func() error { return describeOnAll(t, brokers, s.Login("app"), "t") })
	writeRecord(s, "hello")
	consumer := e2e.Client(t, brokers.Addrs(), append(s.Login("app"), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))...)
	if fetched := consumer.PollFetches(e2e.Within(t)); fetched.NumRecords() != 1 {
		t.Errorf("the advised ACLs do not let a consumer in a group read: %v", fetched.Err())
	}
	consumer.Close()
	for _, path := range []string{"/debug/pprof/", "/registry/subjects"} {
		resp, err := http.Get("http://" + controller.MetricsAddr() + path)
		must(t, err)
		_ = resp.Body.Close()
		if resp.StatusCode != http.StatusUnauthorized {
			t.Errorf("%s of a controller, without a login: %s", path, resp.Status)
		}
	}

	loseDisk(t, controller) // it has no clients, so nothing waits for it
	s.Succeeds("The cluster is secured", "--finish", "--quiet-period", "0s")
	next = runAdvised(t, s.Fails("no next CA", "--switch-ca"), remedy.NewCA.With())
	if out := runAdvised(t, next, remedy.SwitchCA.With()); !strings.Contains(out, "uses the new CA") {
		t.Fatal(out)
	}
	giveSecret(s, controller)
	restartAll(t, nodes)
	e2e.WantNoPlaintext(t, nodes[3])
	awaitSecuredCard(t, nodes[3], s.Read("admin.password"))
	e2e.MustRun(t, "", e2e.Binary(t), s.AsAdmin("backup", "create")...)
	for _, n := range nodes {
		n.Kill()
	}

	nodes, s.Servers = startDedicated(t, 1, key, "CHRONIK_OBJECT_STORE="+source+"-2", "CHRONIK_RESTORE_FROM="+source,
		"CHRONIK_CLUSTER_SECRET="+s.Read("cluster.secret"))
	for _, n := range nodes {
		n.Env = n.Env[:2]
	}
	restartAll(t, nodes)
	e2e.WantNoPlaintext(t, nodes[1])
	awaitAdmin(s, "hello\n", "topic consume t --to-end")
}

// TestRecoverSecuredController loses the only controller before --finish.
func TestRecoverSecuredController(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	nodes, servers := startDedicated(t, 1)
	s := newSecuring(t, servers)
	controller := nodes[0]
	broker := nodes[2]
	e2e.CreateTopic(t, strings.Split(servers, ","), "t", 1, 2, nil)
	controller.Kill()
	s.Fails("node 1", "--timeout", "2s")
	controller.Restart(t)
	s.Succeeds("serves SASL_SSL")
	writeRecord(s, "hello")
	broker.Stopped(t)
	loseDisk(t, controller)
	out := e2e.MustRun(t, "", e2e.Binary(t), "recover", broker.Dir, "--keep-members")
	for _, step := range []remedy.Safe{remedy.GiveSecret, remedy.FinishSecuring} {
		if !strings.Contains(out, step.With().String()) {
			t.Errorf("%s is not advised:\n%s", step.Name, out)
		}
	}
	broker.Restart(t)
	giveSecret(s, controller)
	s.Succeeds("The cluster is secured", "--finish", "--quiet-period", "0s")
	awaitAdmin(s, "hello\n", "topic consume t --to-end")
}
