//go:build e2e

package replication

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestFeatures checks that kafka-features shows the cluster's features on every node and changes them. A
// disabled feature must be refused on all nodes, and changes must survive a restart of all.
func TestFeatures(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Classpath(t)
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "ft", 1, 3, nil)
	tool := func(addr string, fails bool, words []string, args ...string) {
		t.Helper()
		out, err := e2e.Java(t, time.Minute, "", "kafka-features", append([]string{"--bootstrap-server", addr}, args...)...)
		if (err != nil) != fails {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
		for _, w := range words {
			if !strings.Contains(strings.Join(strings.Fields(out), " "), w) {
				t.Fatalf("%v: %q is missing in\n%s", args, w, out)
			}
		}
	}
	shows := func(level string) {
		t.Helper()
		for _, n := range c.Nodes {
			// A node that just started reads the metadata log while it serves what its snapshot has.
			e2e.Eventually(t, 20*time.Second, "level "+level, func() error { return describes(t, n.Addr, level) })
		}
	}
	member := func(works bool) {
		t.Helper()
		cl := e2e.Client(t, c.Addrs())
		defer cl.Close()
		if r := e2e.Beat848(t, cl, "ft", fmt.Sprint("m", works)); (r.ErrorCode == 0) != works || !works && r.ErrorCode != kerr.UnsupportedVersion.Code {
			t.Fatalf("%+v", r)
		}
	}
	shows("1")
	member(true)
	tool(c.Nodes[1].Addr, true, []string{"only supports versions 0-1"}, "downgrade", "--feature", "group.version=2")
	tool(c.Nodes[1].Addr, true, []string{"not_there"}, "upgrade", "--feature", "not_there=1")
	tool(c.Nodes[1].Addr, false, nil, "downgrade", "--feature", "group.version=0", "--dry-run")
	shows("1")
	tool(c.Nodes[1].Addr, false, []string{"group.version was disabled"}, "disable", "--feature", "group.version")
	shows("0")
	member(false)
	for _, n := range c.Nodes {
		n.Kill()
	}
	for _, n := range c.Nodes {
		n.Launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, e2e.ReadyLine, 30*time.Second)
	}
	shows("0")
	tool(c.Nodes[2].Addr, false, []string{"group.version was upgraded to 1"}, "upgrade", "--feature", "group.version=1")
	shows("1")
	member(true)
}

// describes says whether a node shows a level of group.version, beside what never changes.
func describes(t *testing.T, addr, level string) error {
	out, err := e2e.Java(t, time.Minute, "", "kafka-features", "--bootstrap-server", addr, "describe")
	if err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	for _, w := range []string{"Feature: group.version SupportedMinVersion: 0 SupportedMaxVersion: 1 FinalizedVersionLevel: " + level,
		"Feature: chronik.version SupportedMinVersion: 1 SupportedMaxVersion: 8 FinalizedVersionLevel: 8",
		"Feature: metadata.version SupportedMinVersion: 4.3-IV0 SupportedMaxVersion: 4.4-IV2 FinalizedVersionLevel: 4.4-IV2"} {
		if !strings.Contains(strings.Join(strings.Fields(out), " "), w) {
			return fmt.Errorf("%q is missing in\n%s", w, out)
		}
	}
	return nil
}
