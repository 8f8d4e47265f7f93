//go:build e2e

package links

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestKafkaCleansDuringFirstCopy has the cleaner remove a key's records after the mirror has copied the first.
func TestKafkaCleansDuringFirstCopy(t *testing.T) {
	suite.Require(t, suite.Extended)
	for _, version := range []string{"", e2e.Kafka2} {
		t.Run(cmp.Or(version, "current"), func(t *testing.T) {
			chronik := &e2e.Cluster{Nodes: []*e2e.Node{e2e.StartStandalone(t)}}
			c := newClusters(t, e2e.KafkaSource{Version: version}.Start(t), chronik)

			overtakeMirror(c, "updated", []byte("new"))
			c.link("promote updated --yes --quiet-period 200ms")
			c.link("verify updated")

			overtakeMirror(c, "deleted", nil)
			c.target.Fails(1, "compaction:deleted", "link promote deleted --yes --quiet-period 200ms")
			if r := c.tryLink("verify deleted"); r.Code != 1 || !strings.Contains(r.Stdout, "newest of its key only in the mirror") {
				t.Errorf("verify exits with %d", r.Code)
			}
			c.link("promote deleted --yes --quiet-period 200ms --accept compaction:deleted")
		})
	}
}

// overtakeMirror creates a topic and a link of one name. The link has then copied only the key's first value, and the
// source has only the last, unless that is a tombstone.
func overtakeMirror(c *clusters, name string, last []byte) {
	s := c.source
	e2e.CreateTopic(c, s.Addrs, name, 1, 1, map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("1"),
		"min.cleanable.dirty.ratio": new("0"), "delete.retention.ms": new("0"), "min.compaction.lag.ms": new("86400000")})
	cl := s.producer(name)
	for _, value := range [][]byte{[]byte("first"), []byte("second"), last} {
		s.Must(cl.ProduceSync(e2e.Within(c.T), &kgo.Record{Key: []byte("key"), Value: value}).FirstErr())
	}
	c.link("create "+name+" --rate-limit 1", "--source", s.bootstrap(), "--topics", name)
	c.await("the first record", func() error {
		if end := c.logs(c.target, name)[0].end; end != 1 {
			return fmt.Errorf("the mirror ends at %d", end)
		}
		return nil
	})
	c.link("pause " + name)
	s.configure(name, "min.compaction.lag.ms", "0")
	c.await("Kafka's cleaner", func() error {
		s.write(cl, 0, "roll")
		if slices.ContainsFunc(c.logs(s, name)[0].committed, func(r *kgo.Record) bool { return r.Offset < 2 || r.Value == nil }) {
			return errors.New("the key's records are still there")
		}
		return nil
	})
	c.link("update " + name + " --rate-limit 0")
	c.link("resume " + name)
}
