//go:build e2e

package release

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/cmd/internal/e2e"
)

// TestRollingUpgrade replaces the nodes of a cluster of a release one at a time under load, rolls them
// back, replaces them again and raises the feature level. From then on that release must stay out.
func TestRollingUpgrade(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	eachRelease(t, []e2e.Release{e2e.LastRelease}, rollingUpgrade)
}

func TestRollingUpgradeFromOlderReleases(t *testing.T) {
	suite.Require(t, suite.Extended) // each release must be built first
	eachRelease(t, e2e.Releases[:len(e2e.Releases)-1], rollingUpgrade)
}

func eachRelease(t *testing.T, releases []e2e.Release, test func(*testing.T, e2e.Release)) {
	for _, r := range releases {
		t.Run(r.String(), func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}

func rollingUpgrade(t *testing.T, from e2e.Release) {
	const topic, partitions = "rolling", 3
	old, current := from.Binary(t), e2e.Binary(t)
	c := e2e.NewCluster(t, 3, "--config", e2e.ConfigFile(t, "offsets.topic.num.partitions=3"))
	for _, n := range c.Nodes {
		n.Program, n.Env = old, []string{"CHRONIK_CLUSTER_SECRET=shared by old and new nodes"}
		n.Launch(t)
	}
	for _, n := range c.Nodes {
		n.WaitLine(t, e2e.ReadyLine, 30*time.Second)
	}
	e2e.CreateTopic(t, c.Addrs(), topic, partitions, 3, map[string]*string{"segment.ms": new("500")})
	load := e2e.StartLoad(t, c.Addrs(), topic, 2, 100)
	load.Observe(t, partitions)
	load.ComeAndGo(t)
	replace := func(program string, nodes ...*e2e.Node) {
		t.Helper()
		for _, n := range nodes {
			n.Stopped(t)
			n.Program = program
			n.Restart(t)
			c.AwaitInSyncEverywhere(t, topic)
			load.AwaitEach(t, partitions, 30*time.Second)
		}
	}
	load.AwaitEach(t, partitions, 30*time.Second)

	replace(current, c.Nodes[0])
	if from.Level == int(cluster.MaxLevel) { // no format has changed since the release, so a rollback stays possible
		replace(current, c.Nodes[1:]...)
		c.Command(t, []string{"upgrade"}, raisedFrom(from.Level))
		replace(old, c.Nodes[2], c.Nodes[0], c.Nodes[1])
		replace(current, c.Nodes...)
		load.Verify(t)
		return
	}
	c.RefusedCommand(t, []string{"upgrade"}, fmt.Sprintf("support only level %d: 2,3", from.Level))
	if from.Level < int(cluster.Level7) {
		c.RefusedCommand(t, []string{"tasks"}, "does not report tasks", "tasks are unknown: 2,3")
	}
	replace(current, c.Nodes[1:]...)
	raisable := fmt.Sprint("can be raised to ", cluster.MaxLevel)
	c.Command(t, []string{"upgrade", "--dry-run"}, fmt.Sprint("cluster feature level: ", from.Level), raisable)
	replace(old, c.Nodes[2], c.Nodes[0], c.Nodes[1])
	replace(current, c.Nodes...)
	c.Command(t, []string{"upgrade", "--dry-run"}, raisable)

	// The command waits for all nodes, but kafka-features.sh relies on what they have registered.
	absent, others := c.Nodes[2], &e2e.Cluster{Nodes: c.Nodes[:2]}
	absent.Stopped(t)
	others.RefusedCommand(t, []string{"upgrade"}, "unreachable nodes: 3")
	others.RefusedCommand(t, []string{"tasks"}, "tasks are unknown: 3")
	raiseFeatureLevel(t, others.Addrs(), int16(cluster.MaxLevel))
	absent.Program = old
	absent.Launch(t)
	absent.WaitLine(t, fmt.Sprintf("node 3 supports only feature level %d, but the cluster is at level %d",
		from.Level, cluster.MaxLevel), 30*time.Second)
	replace(current, absent)
	c.Command(t, []string{"upgrade"}, fmt.Sprint("cluster feature level: ", cluster.MaxLevel), "nothing to do")
	load.Verify(t)

	for _, n := range c.Nodes {
		n.Kill()
		refuses(t, from, n, "unknown format version")
	}
}

func raiseFeatureLevel(t *testing.T, addrs []string, level int16) {
	t.Helper()
	cl := e2e.Client(t, addrs)
	defer cl.Close()
	e2e.Eventually(t, 30*time.Second, "raising the feature level", func() error {
		req := kmsg.NewPtrUpdateFeaturesRequest()
		f := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
		f.Feature = "chronik.version"
		f.MaxVersionLevel = level
		f.UpgradeType = 1
		req.FeatureUpdates = append(req.FeatureUpdates, f)
		resp, err := req.RequestWith(e2e.Within(t), cl)
		if err == nil && resp.ErrorCode != 0 {
			err = fmt.Errorf("%+v", resp)
		}
		return err
	})
}

// refuses checks that the release refuses a stopped node's directory without changing it.
func refuses(t *testing.T, r e2e.Release, n *e2e.Node, message string) {
	t.Helper()
	before := e2e.FingerprintDir(t, n.Dir)
	p := e2e.Start(t, r.String(), t.TempDir(), n.Env, r.Binary(t), n.Args...)
	code := p.WaitExit(t, 10*time.Second)
	if out := strings.Join(p.Lines(), "\n"); code == 0 || !strings.Contains(out, message) {
		t.Errorf("node %d: exit code %d, want %q in:\n%s", n.ID, code, message, out)
	}
	if after := e2e.FingerprintDir(t, n.Dir); after != before {
		t.Errorf("node %d: the directory changed from\n%s\nto\n%s", n.ID, before, after)
	}
}

// TestReleasesRefuseNewCluster: a new cluster starts at the highest level, so the releases that lack it must stay out.
func TestReleasesRefuseNewCluster(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	n := e2e.StartStandalone(t)
	e2e.CreateTopic(t, []string{n.Addr}, "new", 1, 1, nil)
	n.Kill()
	for _, r := range e2e.Releases {
		if r.Level < int(cluster.MaxLevel) {
			refuses(t, r, n, fmt.Sprint("chronik.version=", cluster.MaxLevel))
		}
	}
}
