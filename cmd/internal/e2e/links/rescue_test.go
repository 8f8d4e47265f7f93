//go:build e2e

package links

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/actors/node/health/remedy"
	"chronik/cmd/internal/e2e"
)

// TestRescueFromKafka has producers go on writing to Kafka after a forced promotion.
func TestRescueFromKafka(t *testing.T) {
	suite.Require(t, suite.Extended)
	c := newClusters(t, e2e.KafkaSource{}.Start(t), &e2e.Cluster{Nodes: []*e2e.Node{e2e.StartStandalone(t)}})
	e2e.CreateTopic(c, c.source.Addrs, "t", 1, 1, nil)
	plain, straddling := c.source.producer("t"), c.source.begin("t", "straddling")
	c.source.write(plain, 0, "copied")
	c.source.write(straddling, 0, "before")
	c.createLink("k", "t")
	c.link("status k --wait 1m")
	c.link("promote k --force --yes")
	c.source.write(straddling, 0, "after")
	c.source.Must(straddling.EndTransaction(t.Context(), kgo.TryCommit))
	aborted := c.source.begin("t", "aborted")
	c.source.write(aborted, 0, "never")

	replay := strings.Join(remedy.ReplayRescue.With("k").Command[1:], " ") + " --yes"
	await := func(text string) {
		c.await(text, func() error {
			if r := c.tryLink(replay); !strings.Contains(r.Stdout+r.Stderr, text) {
				return fmt.Errorf("%+v", r)
			}
			return nil
		})
	}
	await("open transaction")
	c.source.Must(aborted.EndTransaction(t.Context(), kgo.TryAbort))
	await("replayed 2 records")
	c.source.write(plain, 0, "later")
	await("replayed 1 record")
	c.await("the records", func() error {
		keys := strings.Fields(c.target.Try("", "topic consume t --to-end --columns key").Stdout)
		if got := strings.Join(keys, " "); !strings.HasSuffix(got, "copied before after later") || len(keys) > 5 {
			return fmt.Errorf("keys: %s", got)
		}
		return nil
	})
}
