//go:build e2e

package release

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/extension"
)

// expectOutput runs a command of the given program, and matches its exit code and output.
func expectOutput(c e2e.CommandLine, program string, code int, pattern, line string, more ...string) {
	c.Helper()
	r := c.Exec("", program, c.Args(line, more...)...)
	if r.Code != code || !regexp.MustCompile(pattern).MatchString(r.Stdout+r.Stderr) {
		c.Errorf("%s: want exit code %d and %q, got %+v", line, code, pattern, r)
	}
}

// TestAdminCallsAcrossReleases uses every released carrier in both directions.
func TestAdminCallsAcrossReleases(t *testing.T) {
	suite.Require(t, suite.Extended) // CI builds only the last release
	t.Parallel()
	released, current := e2e.SecondRelease.Binary(t), e2e.Binary(t)
	t.Run("released command", func(t *testing.T) { useAdminCalls(t, released, current, "needs Alter") })
	t.Run("released node", func(t *testing.T) { useAdminCalls(t, current, released, "needs ALTER on CLUSTER") })
	t.Run("consoles", func(t *testing.T) { inspectEachOther(t, released, current) })
	t.Run("new calls", func(t *testing.T) {
		n := e2e.StandaloneIn(t, t.TempDir())
		n.Program = released
		n.Restart(t)
		c := e2e.CommandLine{T: t, Addrs: []string{n.Addr}}
		expectUnsupported(c, "older release; upgrade it")
		c.Fails(1, "upgrade", "user logout app")
	})
}

func TestKafkaDeclinesNewAdminCalls(t *testing.T) {
	suite.Require(t, suite.Extended)
	expectUnsupported(e2e.CommandLine{T: t, Addrs: []string{e2e.StartKafka(t, "512m").Addr}}, "needs Chronik")
}

func expectUnsupported(c e2e.CommandLine, text string) {
	_, err := extension.Do(e2e.Within(c.T), c.Client(), admincall.DetachStore, extension.None{})
	if !errors.Is(err, kerr.UnsupportedVersion) || !strings.Contains(err.Error(), text) {
		c.Errorf("got %v", err)
	}
}

func useAdminCalls(t *testing.T, command, node, refusal string) {
	n := e2e.StandaloneIn(t, t.TempDir(), "--object-store", "file://"+t.TempDir(), "--config",
		e2e.ConfigFile(t, "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1"))
	n.Program = node
	n.Restart(t)
	c := e2e.CommandLine{T: t, Addrs: []string{n.Addr}}
	e2e.CreateTopic(t, c.Addrs, "t", 1, 1, nil)
	member := c.Client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DefaultProduceTopic("t"))
	c.Must(member.ProduceSync(e2e.Within(t), kgo.StringRecord("value")).FirstErr())
	c.Must(member.PollFetches(e2e.Within(t)).Err())
	expectOutput(c, command, 0, `"why": ?"member`, "group why g -o json")
	expectOutput(c, command, 1, "does not exist", "group why missing")
	member.Close()

	release, err := extension.Do(e2e.Within(t), c.Client(), admincall.Release, extension.None{})
	if err != nil || release == "" {
		t.Fatalf("release %q, %v", release, err)
	}
	// The exit code depends on the feature levels of the two programs.
	if r := c.Exec("", command, c.Args("cluster upgrade")...); !strings.Contains(r.Stdout, " "+release+" ") {
		t.Errorf("no %q in %+v", release, r)
	}
	expectOutput(c, command, 0, `"certificates",\s*"status": ?"ok"`,
		"cluster doctor -o json --skip security,"+e2e.MachineChecks)

	expectOutput(c, command, 0, `"uploaded_bytes"`, "backup create -o json")
	expectOutput(c, command, 0, `"uploaded_bytes"`, "backup list -o json")
	expectOutput(c, command, 0, `"objects"`, "backup verify -o json")
	expectOutput(c, command, 0, "copy", "backup restore-topic t --as copy")
	expectOutput(c, command, 1, "internal topic", "backup restore-topic t --as __consumer_offsets")

	expectOutput(c, command, 1, "authorizer.class.name", "acl why User:app")
	dir := filepath.Join(t.TempDir(), "security")
	as := func(user string) string { return "--command-config=" + filepath.Join(dir, user+".java.properties") }
	expectOutput(c, command, 0, "--finish", "cluster secure --client app --dir", dir)
	expectOutput(c, command, 0, "is secured", "cluster secure --finish --force --dir", dir)
	e2e.WantNoPlaintext(t, n)

	expectOutput(c, command, 1, "CLUSTER_AUTHORIZATION_FAILED", "backup list", as("app"))
	expectOutput(c, command, 1, refusal, "acl why User:admin", as("app"))
	expectOutput(c, command, 0, "--operation alter --cluster", "acl why User:app", as("admin"))
	expectOutput(c, command, 0, "no request needed", "acl learn User:app --duration 10ms", as("admin"))
	expectOutput(c, command, 1, "at most 24h", "acl learn User:app --duration 25h", as("admin"))
}

// inspectEachOther: the console of each node shows the statistics of both.
func inspectEachOther(t *testing.T, released, current string) {
	c := e2e.NewCluster(t, 2)
	c.StartAll(t, released)
	c.Nodes[1].Stopped(t)
	c.Nodes[1].Program = current
	c.Nodes[1].Restart(t)
	for _, n := range c.Nodes {
		e2e.Eventually(t, time.Minute, "statistics of both nodes", func() error {
			var overview struct {
				Nodes []struct{ Stats map[string]json.RawMessage }
			}
			text, err := n.Get("/api/v1/overview")
			if err != nil || json.Unmarshal([]byte(text), &overview) != nil || len(overview.Nodes) != 2 ||
				len(overview.Nodes[0].Stats) == 0 || len(overview.Nodes[1].Stats) == 0 {
				return fmt.Errorf("node %d: %s, %v", n.ID, text, err)
			}
			return nil
		})
	}
}
