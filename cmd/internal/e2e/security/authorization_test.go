//go:build e2e

package security

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/acl"
	"chronik/protocol/config"
)

// authorizedNode enforces ACLs. Its plaintext clients are super users; User:app logs in at sasl.
type authorizedNode struct {
	*e2e.Node
	t    *testing.T
	sasl string
}

const plainUsers = `PlainLoginModule required user_app="pw" user_renewer="pw" user_other="pw";`

func startAuthorized(t *testing.T, lines ...string) *authorizedNode {
	return startAuthorizedOn(t, "SASL_PLAINTEXT", lines...)
}

func startAuthorizedOn(t *testing.T, protocol string, lines ...string) *authorizedNode {
	sasl := fmt.Sprint("127.0.0.1:", e2e.FreePorts(t, 1)[0])
	return &authorizedNode{e2e.StartStandalone(t, "--config", e2e.ConfigFile(t, append(lines,
		"authorizer.class.name="+config.StandardAuthorizer, "super.users=User:ANONYMOUS",
		"listeners=PLAINTEXT://:1,"+protocol+"://"+sasl, "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
		"listener.name."+strings.ToLower(protocol)+".plain.sasl.jaas.config="+plainUsers,
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
		"group.initial.rebalance.delay.ms=0")...)), t, sasl}
}

// appSettings are those of a Java client of User:app.
var appSettings = []string{"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN",
	`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="app" password="pw";`}

// run runs a command of chronik-server as a super user.
func (n *authorizedNode) run(args ...string) string {
	n.t.Helper()
	out, err := e2e.Run(n.t, time.Minute, "", e2e.Binary(n.t), append(args, "--bootstrap-server", n.Addr)...)
	if err != nil {
		n.t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return out
}

func (n *authorizedNode) java(tool string, args ...string) string {
	n.t.Helper()
	out, err := e2e.Java(n.t, time.Minute, "", tool, append(args, "--bootstrap-server", n.Addr)...)
	if err != nil {
		n.t.Fatalf("%s %v: %v\n%s", tool, args, err, out)
	}
	return out
}

func (n *authorizedNode) acls() (acls []acl.ACL) {
	n.t.Helper()
	if err := json.Unmarshal([]byte(n.run("acl", "list", "-o", "json")), &acls); err != nil {
		n.t.Fatal(err)
	}
	return acls
}

func expectText(t *testing.T, out string, wanted ...string) {
	t.Helper()
	for _, want := range wanted {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
}

// TestJavaAccessTools: Kafka's tools and Chronik's commands see each other's ACLs and quotas.
func TestJavaAccessTools(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	n := startAuthorized(t)
	n.run("acl", "add", "--principal", "User:CN=a,O=b", "--operation", "write", "--topic", "x-", "--prefixed", "--deny")
	n.java("kafka-acls", "--add", "--allow-principal", "User:app", "--consumer", "--topic", "t", "--group", "g")
	if got := n.acls(); len(got) != 4 {
		t.Errorf("%v", got)
	}
	expectText(t, n.java("kafka-acls", "--list"), "name=x-, patternType=PREFIXED",
		"principal=User:CN=a,O=b, host=*, operation=WRITE, permissionType=DENY")
	n.run("acl", "delete", "--principal", "User:app", "--dry-run")
	n.run("acl", "delete", "--topic", "x-1", "--match")
	if got := n.acls(); len(got) != 3 || got[0].Principal != "User:app" {
		t.Errorf("%v", got)
	}

	n.run("quota", "set", "--user", "app", "request_percentage=12.5")
	n.java("kafka-configs", "--alter", "--user", "app", "--add-config", "producer_byte_rate=1000")
	expectText(t, n.run("quota", "list", "--user", "app", "-o", "json"),
		`"producer_byte_rate": 1000`, `"request_percentage": 12.5`)
}

// TestWhyCommandsWork: the commands that `acl why` prints cure the denial, whatever name the client has chosen.
func TestWhyCommandsWork(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	e2e.Needs(t, "bash")
	n := startAuthorized(t)
	n.run("acl", "add", "--principal", "User:*", "--operation", "all", "--group", "g", "--prefixed", "--deny")
	app := e2e.Client(t, []string{n.sasl}, kgo.SASL(plain.Auth{User: "app", Pass: "pw"}.AsMechanism()))
	groups := []string{"g'; echo $(oops) '", "-\x1b[2J\n", "*"}
	denied := func() (names []string) {
		resp, err := app.SeedBrokers()[0].Request(e2e.Within(t), &kmsg.DescribeGroupsRequest{Groups: groups})
		if err != nil {
			t.Fatal(err)
		}
		for _, g := range resp.(*kmsg.DescribeGroupsResponse).Groups {
			if g.ErrorCode == 30 {
				names = append(names, g.Group)
			}
		}
		return names
	}
	if got := denied(); len(got) != 3 {
		t.Fatalf("denied: %q", got)
	}
	out := n.run("acl", "why", "User:app")
	_, commands, _ := strings.Cut(out, "To allow these requests:")
	script := "chronik-server() { \"$0\" \"$@\"; }; set -e" + commands
	if said, err := e2e.Run(t, time.Minute, "", "bash", "-c", script, e2e.Binary(t)); err != nil || strings.Contains(out, "\x1b") {
		t.Fatalf("%v\n%q\n%s", err, out, said)
	}
	if got := denied(); !slices.Equal(got, []string{"*"}) { // no ACL can name that one alone
		t.Errorf("still denied: %q after\n%s", got, out)
	}
}

// TestLearnedACLsRunStreams: a Streams application with exactly-once works over SASL_SSL with nothing but what
// `acl learn` printed.
func TestLearnedACLsRunStreams(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	ca := pki.NewCA(t)
	n := startAuthorizedOn(t, "SASL_SSL", "auto.create.topics.enable=false",
		"ssl.keystore.location="+pki.File(t, ca.Issue("node").PEM()))
	settings := slices.Concat(appSettings, []string{"security.protocol=SASL_SSL", "ssl.truststore.type=PEM",
		"ssl.truststore.location=" + pki.File(t, ca.CertificatePEM()), "application.id=counter",
		"session.timeout.ms=6000", "heartbeat.interval.ms=1000"})
	admin := kadm.NewClient(e2e.Client(t, []string{n.Addr}))
	if _, err := admin.CreateTopics(e2e.Within(t), 2, 1, nil, "lines", "counts"); err != nil {
		t.Fatal(err)
	}
	words := map[string]int{}
	count := func(id string) {
		producer := e2e.Client(t, []string{n.Addr}, kgo.DefaultProduceTopic("lines"))
		if err := producer.ProduceSync(e2e.Within(t), kgo.KeyStringRecord(id, id+"a "+id+"b")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		words[id+"a"], words[id+"b"] = 1, 1
		app := e2e.StartWordCount(t, n.sasl, t.TempDir(), settings...)
		e2e.AwaitCounts(t, []string{n.Addr}, words, 3*time.Minute)
		app.Kill()
	}
	learned := filepath.Join(t.TempDir(), "learned.json")
	learn := e2e.Start(t, "learn", t.TempDir(), nil, "sh", "-c",
		`exec "$0" acl learn User:app --duration 1h --prefix counter `+
			`-o json --bootstrap-server "$1" > "$2"`, e2e.Binary(t), n.Addr, learned)
	learn.WaitLine(t, "observing", time.Minute)
	count("first")
	learn.Signal(syscall.SIGINT)
	e2e.Eventually(t, time.Minute, "the result", func() error {
		b, _ := os.ReadFile(learned)
		return json.Unmarshal(b, new([]acl.ACL))
	})
	t.Log("\n" + n.run("acl", "add", "--file", learned))
	count("second")
	expectText(t, n.run("acl", "why", "User:app"), "no recent denials")
}
