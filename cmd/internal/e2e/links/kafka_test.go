//go:build e2e

package links

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// deadline only detects a hang.
const deadline = 3 * time.Minute

func TestFromKafka(t *testing.T) {
	suite.Require(t, suite.Integration)
	suite.Alone(t)
	migrate(t, e2e.KafkaSource{})
}

func TestFromKafkaCluster(t *testing.T) {
	suite.Require(t, suite.Extended)
	suite.Alone(t)
	for _, version := range []string{"", e2e.Kafka3, e2e.Kafka2} {
		t.Run(cmp.Or(version, "current"), func(t *testing.T) { migrate(t, e2e.KafkaSource{Version: version, Nodes: 3}) })
	}
}

// migrate runs the scenarios on one pair of clusters. Each has its own link and topics.
func migrate(t *testing.T, source e2e.KafkaSource) {
	chronik := e2e.StartCluster(t, 3, "--config", chronikConfig(t))
	kafka := source.Start(t)
	t.Run("bytes", func(t *testing.T) { mirrorBytes(newClusters(t, kafka, chronik), source.Version) })
	if !suite.Selected(t, suite.Extended) {
		return
	}
	t.Run("streams", func(t *testing.T) { moveStreams(newClusters(t, kafka, chronik)) })
	// This one is last, since the nodes that it restarts end with it.
	t.Run("applications", func(t *testing.T) { moveApplications(newClusters(t, kafka, chronik)) })
}

func chronikConfig(t *testing.T, lines ...string) string {
	return e2e.ConfigFile(t, append(lines, "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=3",
		"transaction.state.log.num.partitions=1")...)
}

// clusters are the two ends of a link.
type clusters struct {
	*testing.T
	kafka          []*e2e.Kafka
	chronik        *e2e.Cluster
	source, target side
}

// side reaches one cluster.
type side struct {
	e2e.CommandLine
	admin *kadm.Client
}

func newClusters(t *testing.T, kafka []*e2e.Kafka, chronik *e2e.Cluster) *clusters {
	var addrs []string
	for _, k := range kafka {
		addrs = append(addrs, k.Addr)
	}
	return &clusters{t, kafka, chronik, newSide(t, addrs), newSide(t, chronik.Addrs())}
}

func newSide(t *testing.T, addrs []string) side {
	cli := e2e.CommandLine{T: t, Addrs: addrs}
	return side{cli, kadm.NewClient(cli.Client())}
}

func (s side) bootstrap() string { return strings.Join(s.Addrs, ",") }

// tryLink runs a link command, and logs its output.
func (c *clusters) tryLink(line string, more ...string) e2e.CommandResult {
	c.Helper()
	began := time.Now()
	r := c.target.Try("", "link "+line, more...)
	c.Logf("link %s: %v\n%s%s", line, time.Since(began).Round(time.Millisecond), r.Stderr, r.Stdout)
	if strings.Contains(r.Stdout+r.Stderr, linkPassword) {
		c.Error("the output has the link's password")
	}
	return r
}

// link runs a link command that must succeed.
func (c *clusters) link(line string, more ...string) {
	c.Helper()
	if r := c.tryLink(line, more...); r.Code != 0 {
		c.Fatalf("exit code %d\n%s", r.Code, c.status())
	}
}

func (c *clusters) createLink(name, topics string) {
	c.Helper()
	c.link("create "+name, "--source", c.source.bootstrap(), "--topics", topics)
}

func (c *clusters) status() string {
	r := c.target.Try("", "link status --partitions")
	return r.Stdout + r.Stderr
}

// await polls a condition, and logs the links' status if it never holds.
func (c *clusters) await(what string, condition func() error) {
	c.Helper()
	met := false
	defer func() {
		if !met {
			c.Log(c.status())
		}
	}()
	tick := time.NewTicker(100 * time.Millisecond) // most conditions ask both clusters
	defer tick.Stop()
	e2e.Eventually(c, deadline, what, func() error {
		err := condition()
		if err != nil {
			<-tick.C
		}
		return err
	})
	met = true
}

// committed returns a group's offsets by partition.
func (s side) committed(group string) (map[string]int64, error) {
	fetched, err := s.admin.FetchOffsets(kadm.RequireStable(e2e.Within(s.T)), group)
	offsets := map[string]int64{}
	fetched.Each(func(o kadm.OffsetResponse) { offsets[e2e.Key(o.Topic, o.Partition)] = o.At })
	if err = cmp.Or(err, fetched.Error()); err != nil {
		return nil, fmt.Errorf("reading the offsets at %s: %w", s.bootstrap(), err)
	}
	return offsets, nil
}

func (c *clusters) compareOffsets(group string) error {
	want, sourceErr := c.source.committed(group)
	got, err := c.target.committed(group)
	err = cmp.Or(sourceErr, err)
	if err == nil && (len(want) == 0 || !maps.Equal(got, want)) {
		return fmt.Errorf("group %s has the offsets %v in Chronik, and %v in Kafka", group, got, want)
	}
	return err
}
