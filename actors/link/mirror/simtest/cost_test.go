//go:build e2e

package simtest

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest"
	"chronik/actors/actortest/suite"
	"chronik/actors/node/budget"
	"chronik/wal"
)

func TestIdleMirrorsAreNotNamed(t *testing.T) {
	p := newPair(t, 200, nil)
	p.link(0)
	p.write(199, "a")
	p.awaitEqual(199)
	p.RunFor(5 * time.Second)
	fetches, named := 0, 0
	p.onFetch(func(r *kmsg.FetchRequest) { fetches, named = fetches+1, named+len(r.Topics) })
	p.RunFor(10 * time.Second)
	if fetches == 0 || fetches > 170 || named > 0 {
		t.Errorf("in 10 s, %d fetches named %d topics", fetches, named)
	}
}

func (p *pair) fill(partitions int32, batches, size int) {
	for i := range partitions {
		for range batches {
			p.write(i, strings.Repeat("x", size))
		}
	}
}

func TestRateLimitIsShared(t *testing.T) {
	t.Run("with sessions", func(t *testing.T) { checkRateLimit(t, "1000") })
	t.Run("without", func(t *testing.T) { checkRateLimit(t, "0") })
}

func checkRateLimit(t *testing.T, sessions string) {
	const partitions, rate, seconds = 20, 50_000, 20
	p := newPair(t, partitions, nil, func(c *actortest.Cluster) {
		c.Nodes[0].Settings.Kafka["max.incremental.fetch.session.cache.slots"] = sessions
	})
	p.fill(partitions, 10, 10_000)
	p.link(rate)
	p.RunFor(seconds * time.Second)
	var total int64
	for i, r := range p.reports() {
		total += r.Bytes
		if r.Bytes < rate*seconds/partitions/2 || r.LagMs < seconds*1000 {
			t.Errorf("partition %d: %+v", i, r)
		}
	}
	if total < rate*seconds*0.9 || total > rate*seconds*1.1 {
		t.Errorf("%d bytes in %d s at %d B/s", total, seconds, rate)
	}
}

func largeLog(c *actortest.Cluster) {
	c.Knobs.WAL = wal.Options{FileSize: 32 << 20, FirstFile: 1 << 20, Files: 4}
	c.Knobs.FlushBytes = 64 << 20
}

func TestStalledDiskBoundsMemory(t *testing.T) {
	suite.Require(t, suite.Integration)
	const partitions = 40
	p := newPair(t, partitions, nil, largeLog, func(c *actortest.Cluster) { c.Nodes[0].Settings.Kafka[budget.Setting] = "134217728" })
	p.link(0)
	p.pause(true)
	p.fill(partitions, 10, 50_000)
	p.source.SetDistance(p.target, 100*time.Millisecond)
	p.pause(false)
	node, fetched := p.target.Nodes[0], int64(0)
	p.source.Net.OnFrame = func(_, to int, frame []byte) {
		if to == node.ID {
			fetched += int64(len(frame))
		}
	}
	node.Hold(true, 4*time.Second)
	p.RunFor(3900 * time.Millisecond)
	if limit := node.Handle.Node.Budget.Mirrors(); fetched > limit*21/20 || fetched < limit/2 {
		t.Errorf("fetched %d bytes without a commit; the budget is %d", fetched, limit)
	}
	p.awaitEqual(0, partitions-1)
}

func TestOversizedBatchStopsOnlyItsPartition(t *testing.T) {
	suite.Require(t, suite.Extended)
	p := newPair(t, 9, nil)
	p.write(0, "oversized")
	p.write(8, "on the same connection")
	huge := make([]byte, 65<<20)
	p.source.Net.Replace = func(frame []byte) []byte {
		if strings.Contains(string(frame), "oversized") {
			return huge
		}
		return frame
	}
	p.link(0)
	p.awaitStop("too large", 0)
	p.awaitEqual(8)
}
