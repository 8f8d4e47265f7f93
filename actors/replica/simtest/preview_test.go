//go:build e2e

package simtest

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

func (b *bench) preview(m *rig.Machine, configs map[string]string, q message.PreviewDeletion) *message.PreviewDeletionReply {
	b.t.Helper()
	q.Config, _ = config.EffectiveTopic(configs, m.Actors.Config())
	return rig.Ask[message.PreviewDeletionReply](m, m.PID(rig.Group), func(to message.ReplyTo) any {
		q.ReplyTo = to
		return &q
	}).Wait()
}

// TestPreviewMatchesRetention compares a preview with what the same configs then delete.
func TestPreviewMatchesRetention(t *testing.T) {
	const hour = time.Hour / time.Millisecond
	outcomes := map[string]int{}
	for seed := range uint64(40) {
		rng := rand.New(rand.NewPCG(seed, 0))
		b := newBench(t, rig.Options{Seed: seed + 1, Nodes: 1, FlushBytes: []int64{1, 2500, 1 << 20}[rng.IntN(3)],
			Configs: map[string]string{"retention.ms": "-1"},
			Broker:  func(c *config.Broker) { c.RetentionCheck, c.TopicDefaults.SegmentBytes = time.Second, 2000 }})
		batches := 1 + rng.IntN(12)
		for i := range batches {
			age := time.Duration(batches-i+rng.IntN(2)) * time.Hour
			b.put(b.at(b.stamp()-kafka.Timestamp(age.Milliseconds()), nil, "a", string(make([]byte, rng.IntN(900)))))
		}
		next := map[string]string{"retention.ms": "-1"}
		if rng.IntN(3) > 0 {
			next["retention.ms"] = fmt.Sprint(rng.IntN(8)*int(hour) + int(hour)/2)
		}
		if rng.IntN(2) > 0 {
			next["retention.bytes"] = fmt.Sprint(rng.IntN(5) * 1000)
		}
		before := b.describe(b.leader())
		got := b.preview(b.leader(), next, message.PreviewDeletion{Retention: true})
		b.RunFor(3 * time.Second)
		equal(t, "the log start after a preview", b.describe(b.leader()).LogStart, 0)

		b.reconfigure(next)
		b.RunFor(5 * time.Second)
		b.flush(b.leader())
		after := b.describe(b.leader())
		if got.Records != int64(after.LogStart) || got.Bytes != before.SizeBytes-after.SizeBytes || got.UpTo {
			t.Errorf("seed %d, %v: %+v, but %d records and %d bytes were deleted", seed, next, got, after.LogStart,
				before.SizeBytes-after.SizeBytes)
		}
		outcomes[fmt.Sprint(after.LogStart > 0, after.LogStart < after.HighWatermark)]++
	}
	equal(t, "outcomes among none, some and all", len(outcomes), 3)
}

func TestPreviewOfTieredData(t *testing.T) {
	r := newTierRig(t, 3, tierConfigs("local.retention.bytes", "1"))
	r.fill(20)
	equal(t, "a follower's answer", r.preview(r.follower(), nil, message.PreviewDeletion{}).Reason, kerror.NotLeaderOrFollower)

	smaller := tierConfigs("local.retention.bytes", "1", "retention.bytes", "15000")
	got := r.preview(r.leader(), smaller, message.PreviewDeletion{Retention: true})
	r.Configure(smaller)
	r.RunFor(3 * time.Second)
	_, start := r.state(r.leader())
	if start == 0 || got.Records < start || (got.Records > start && !got.UpTo) || got.Bytes < 1000*start {
		t.Errorf("%+v, but %d records were deleted", got, start)
	}

	off := map[string]string{"remote.log.delete.on.disable": "true"}
	got = r.preview(r.leader(), off, message.PreviewDeletion{})
	r.Configure(off)
	r.RunFor(time.Second)
	_, local := r.state(r.leader())
	if local <= start || got.Records != local-start || got.Bytes < 1000*got.Records {
		t.Errorf("%+v, but turning tiering off deleted %d records", got, local-start)
	}
}

func TestPreviewOfDelayedRecords(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 1, Configs: delayOf(time.Hour)})
	b.put(b.values("a", "b"))
	b.RunFor(time.Second)
	retention := message.PreviewDeletion{Retention: true}
	equal(t, "waiting records that retention deletes",
		b.preview(b.leader(), delayOf(time.Hour, "retention.bytes", "0"), retention).Records, 0)
	got := b.preview(b.leader(), map[string]string{"retention.bytes": "0"}, retention)
	if got.Records != 2 || !got.UpTo {
		t.Errorf("without the delay: %+v", got)
	}
}
