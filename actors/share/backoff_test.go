package share

import (
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/share/window"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

func setBackoff(s *stage.Stage, ms string) {
	s.Node.View.Publish(&cluster.Image{GroupConfigs: map[string]map[string]string{"": {config.RetryBackoff: ms}},
		ByID: map[kafka.TopicID]*cluster.Topic{{}: {Name: "t"}}})
}

// loadFailed starts a share-partition whose first records were delivered twice.
func loadFailed(s *stage.Stage, records int64, inherited *waits) *partition {
	p := newPartition(s.Node, actor.NewPID("here", "manager"), message.SharePart{Log: 1}, 1)
	p.inherited, p.members["m"], p.heard = inherited, 1, s.Now()
	s.Hand(p, &actor.Started{})
	read := stage.Sent[message.ShareCall](s)
	stored := &facts{batches: []window.Batch{{Last: records - 1, Deliveries: 2}}}
	s.Hand(p, &message.ShareReply{Answered: message.Answered{Token: read.Token}, Response: answer(read.Request, read.Key, stored, nil)})
	return p
}

// wakesAfter parks a fetch, and expects it to wake after exactly so long.
func wakesAfter(t *testing.T, s *stage.Stage, p *partition, d time.Duration) {
	t.Helper()
	s.Hand(p, &message.ShareWatch{ReplyTo: message.ReplyTo{PID: s.Self(), Token: 7}, Wait: time.Hour})
	s.Pass(p, d-time.Millisecond)
	if len(p.watches) == 0 {
		t.Fatal("woken early")
	}
	s.Pass(p, time.Millisecond)
	if len(p.watches) > 0 {
		t.Fatal("not woken when the record is due")
	}
}

func TestBackoffStartsAgainUnderANewLeader(t *testing.T) {
	s, _ := reader(t, 0)
	setBackoff(s, "1000")
	wakesAfter(t, s, loadFailed(s, 1, nil), 2*time.Second)
}

func TestBackoffOutlastsItsReaders(t *testing.T) {
	s, _ := reader(t, 0)
	setBackoff(s, "1000")
	p := loadFailed(s, 1, nil)
	s.Pass(p, 1500*time.Millisecond)
	s.Hand(p, &message.ShareRelease{Member: "m", Session: 1})
	gone := stage.Sent[partGone](s)
	var kept keptWaits
	kept.put(gone.key, gone.waits)
	if kept.take(p.at, 2) != nil {
		t.Error("waits are kept although another node may have led")
	}
	kept.put(gone.key, gone.waits)
	wakesAfter(t, s, loadFailed(s, 1, kept.take(p.at, 1)), 500*time.Millisecond)
}

func TestBackoffBacklogIsReported(t *testing.T) {
	s, _ := reader(t, 0)
	setBackoff(s, "60000")
	p := loadFailed(s, window.MaxBacklog, nil)
	if p.acquirable() || len(s.Node.Health.Conditions.Of(health.RetryBacklogFull)) != 1 {
		t.Error("the backlog is full, and grows or is not reported")
	}
	setBackoff(s, "0")
	if !p.acquirable() || len(s.Node.Health.Conditions.Of(health.RetryBacklogFull)) != 0 {
		t.Error("records still wait without a backoff")
	}
}

func TestCompletedRetriesAreStoredAsOneRange(t *testing.T) {
	s, _ := reader(t, 0)
	setBackoff(s, "1000")
	p := loadFailed(s, 3, &waits{})
	p.w.Acquire(0, []int64{5}, window.Take{Member: "m", Until: s.Now().Add(time.Hour), Records: 6, Locks: 100})
	s.Hand(p, &message.ShareAcknowledge{ReplyTo: message.ReplyTo{PID: s.Self()}, Member: "m",
		Batches: []message.ShareAck{{First: 1, Last: 5, Types: []int8{window.TypeAccept}}}})
	before := &facts{batches: []window.Batch{{Last: 2, Deliveries: 2}}}
	after, _, _ := decide(before, stage.Sent[message.ShareCall](s).Request, 0, true)
	if b := after.batches; len(b) != 2 || b[1].First != 1 || b[1].Last != 5 || b[1].State != window.Archived {
		t.Errorf("stored: %+v", b)
	}
}

func TestBackoffIsNotLagUntilItIsOver(t *testing.T) {
	f := &facts{batches: []window.Batch{{Last: 1, Deliveries: 1}, {First: 2, Last: 2, Deliveries: 2},
		{First: 3, Last: 9, Deliveries: 1, State: window.Acknowledged}}}
	for ms, want := range map[int64]int64{999: 3, 1000: 1, 2000: 0} {
		if got := f.waiting(config.Backoff{First: time.Second, Max: time.Hour}, time.UnixMilli(ms)); got != want {
			t.Errorf("after %d ms, %d records wait instead of %d", ms, got, want)
		}
	}
}
