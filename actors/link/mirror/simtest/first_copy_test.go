//go:build e2e

package simtest

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/kafka"
)

// beginSlowCopy links a partition of 40 records, of which one is copied each second.
func beginSlowCopy(t *testing.T) *pair {
	p := newPair(t, 1, nil)
	p.fill(1, 40, 1000)
	p.link(1000)
	p.RunFor(2 * time.Second)
	return p
}

// expireUpTo trims the source while the link is paused, restarts both clusters, and returns the mirror's end before that.
func (p *pair) expireUpTo(offset int64) kafka.Offset {
	p.pause(true)
	end := p.reports()[0].Position.End
	p.trim(0, offset)
	p.restart(p.source)
	p.restart(p.target)
	p.pause(false)
	return end
}

func (p *pair) raised(kind health.Kind) bool {
	return len(p.target.Nodes[0].Handle.Node.Health.Conditions.Of(kind)) > 0
}

func TestOnlyTheFirstCopyRestarts(t *testing.T) {
	p := beginSlowCopy(t)
	skipped := 15 - p.expireUpTo(15)
	p.await("the condition", func() bool { return p.raised(health.MirrorRestarted) })
	p.write(0, "in a later epoch")
	skipped += 41 - p.expireUpTo(41)
	p.awaitEqual(0)
	p.await("the end of the condition", func() bool { return !p.raised(health.MirrorRestarted) })

	p.pause(true)
	p.write(0, "a", "b")
	p.awaitStop("expired", p.expireUpTo(42))
	want := message.FirstCopy{Phase: message.CaughtUp, Skipped: int64(skipped), RestartedAt: 41}
	if got := p.reports()[0].Position.FirstCopy; got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestEmptyMirrorRemembersCatchingUp(t *testing.T) {
	p := newPair(t, 1, nil)
	p.link(0)
	p.RunFor(2 * time.Second)
	p.pause(true)
	p.write(0, "a", "b")
	p.awaitStop("expired", p.expireUpTo(1))
}

// A mirror from level 6 may have caught up without a record of it.
func TestOlderMirrorRestartsOnlyAfterRecopy(t *testing.T) {
	limitLevel(t, cluster.Level6)
	p := beginSlowCopy(t)
	limitLevel(t, cluster.Level7)
	p.restart(p.target)
	p.await("level 7", func() bool {
		_, err := p.here.Await("", &kmsg.UpdateFeaturesRequest{Version: 1, TimeoutMillis: 3000,
			FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{
				{Feature: cluster.ChronikVersion, MaxVersionLevel: int16(cluster.Level7), UpgradeType: 1}}})
		return err == nil && p.target.Nodes[0].View().Image().AtLeast(cluster.Level7)
	})
	p.RunFor(3 * time.Second)
	p.awaitStop("expired", p.expireUpTo(22))

	if _, err := p.here.Await("", &kmsg.DeleteTopicsRequest{Version: 4, TopicNames: []string{"t"}, TimeoutMillis: 3000}); err != nil {
		t.Fatal(err)
	}
	p.await("the new copy", func() bool {
		r := p.reports()
		return len(r) > 0 && r[0].Position.End > 22
	})
	p.expireUpTo(38)
	p.awaitEqual(0)
}

// The source keeps 60 s of records in segments of 5 s, and the link is three times as fast as the producers.
func TestFirstCopyOutrunsRetention(t *testing.T) {
	suite.Require(t, suite.Integration)
	const partitions, size, kept = 20, 1000, 60
	p := newPair(t, partitions, nil)
	p.fill(partitions, kept, size)
	p.link(3 * partitions * size)
	for second := range int64(kept) {
		next := p.Now + time.Second
		p.fill(partitions, 1, size)
		for i := second % 5; i < partitions; i += 5 {
			p.trim(int32(i), second+5)
		}
		p.RunFor(max(next-p.Now, 0))
	}
	var skipped int64
	for i, r := range p.reports() {
		if r.Position.FirstCopy.Phase != message.CaughtUp || r.Problem != "" {
			t.Fatalf("%+v", r)
		}
		skipped += r.Position.FirstCopy.Skipped
		p.awaitEqual(int32(i))
	}
	if skipped == 0 {
		t.Error("no partition had to restart")
	}
}
