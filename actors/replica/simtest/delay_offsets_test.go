//go:build e2e

package simtest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// delayedLog is a partition with one record per batch, and what a test knows about it.
type delayedLog struct {
	*bench
	stamps []kafka.Timestamp // by offset
	start  kafka.Offset
	open   kafka.Offset // where an open transaction begins, or the log's end
}

func (l *delayedLog) ask(m *rig.Machine, q message.ListOffsets) *message.ListOffsetsReply {
	q.LeaderEpoch = kafka.NoLeaderEpoch
	return rig.Ask[message.ListOffsetsReply](m, m.PID(rig.Group), func(to message.ReplyTo) any {
		q.ReplyTo = to
		return &q
	}).Wait()
}

// want returns the right answer while the records from due on wait.
func (l *delayedLog) want(q message.ListOffsets, due kafka.Offset) kafka.Offset {
	high := kafka.Offset(len(l.stamps))
	if q.Undelayed {
		due = high
	}
	end := due
	if q.ReadCommitted {
		end = min(due, l.open)
	}
	first := func(at kafka.Timestamp) kafka.Offset {
		i := slices.IndexFunc(l.stamps[l.start:end], func(t kafka.Timestamp) bool { return t >= at })
		if i < 0 {
			return kafka.NoOffset
		}
		return l.start + kafka.Offset(i)
	}
	switch q.Timestamp {
	case -1:
		return end
	case -2:
		return l.start
	case -3:
		if due == l.start {
			return kafka.NoOffset
		}
		return first(slices.Max(l.stamps[l.start:due]))
	case -4, -5, -6:
		q.Undelayed = true
		if q.Timestamp == -5 {
			due--
		}
		return min(l.ask(l.leader(), q).Offset, due)
	}
	if o := first(kafka.Timestamp(q.Timestamp)); o >= 0 || due == high {
		return o
	}
	return end
}

// check asks for every kind of offset.
func (l *delayedLog) check(due kafka.Offset) {
	asked := []int64{-1, -2, -3, -4, -5, -6, 0}
	for _, t := range l.stamps {
		asked = append(asked, int64(t), int64(t)+1)
	}
	for _, timestamp := range asked {
		for _, q := range []message.ListOffsets{{}, {ReadCommitted: true}, {Undelayed: true}} {
			q.Timestamp = timestamp
			got, want := l.ask(l.leader(), q), l.want(q, due)
			hasTime := timestamp < 0 || got.Offset < 0 || int64(got.Timestamp) >= timestamp
			if got.Reason != kerror.None || got.Offset != want || !hasTime || (got.Offset >= 0 && got.LeaderEpoch < 0) {
				l.t.Fatalf("offset %d is the first to wait; %+v: got %+v, want offset %d", due, q, got, want)
			}
		}
	}
	equal(l.t, "a follower's answer", l.ask(l.follower(), message.ListOffsets{}).Reason, kerror.NotLeaderOrFollower)
}

// No kind of ListOffsets may lead a consumer past a waiting record, wherever the records are.
func TestListOffsetsWhileRecordsWait(t *testing.T) {
	const delay, apart, records = 10 * time.Minute, time.Minute, 8
	for _, c := range []struct {
		name                      string
		segment                   int // bytes
		flushed, tiered           bool
		future, trimmed, openTxns bool
	}{
		{name: "in memory", segment: 1 << 20},
		{name: "in one segment", segment: 1 << 20, flushed: true},
		{name: "in segments", segment: 3500, flushed: true},
		{name: "after a record from the future", segment: 3500, flushed: true, future: true},
		{name: "after one that was trimmed", segment: 3500, flushed: true, future: true, trimmed: true},
		{name: "in an open transaction", segment: 3500, flushed: true, openTxns: true},
		{name: "tiered", segment: 3500, flushed: true, tiered: true},
		{name: "tiered, after a record from the future", segment: 3500, flushed: true, tiered: true, future: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			configs := map[string]string{"remote.storage.enable": fmt.Sprint(c.tiered), "local.retention.bytes": "1"}
			l := &delayedLog{bench: newBench(t, rig.Options{Nodes: 3, ObjectStore: c.tiered, Configs: configs, KeepBytes: 1,
				Broker: func(b *config.Broker) { b.TopicDefaults.SegmentBytes = int64(c.segment) }})}
			t.Cleanup(l.EndJobs)
			if c.future {
				l.stamps = append(l.stamps, l.stamp()+3_000_000)
				l.put(l.at(l.stamps[0], nil, "from the future"))
			}
			configs = delayOf(delay, "remote.storage.enable", fmt.Sprint(c.tiered), "local.retention.bytes", "1")
			l.reconfigure(configs)
			first, began := kafka.Offset(len(l.stamps)), l.Now
			l.open = first + records
			for i := range kafka.Offset(records) {
				var p batch.Params
				if c.openTxns && i == 3 {
					p, l.open = batch.Params{Producer: &batch.Producer{ID: 1}, Transactional: true}, first+i
				}
				raw := batch.Build(p, []batch.Record{{Timestamp: l.stamp(), Value: make([]byte, 1000)}})
				l.stamps = append(l.stamps, l.put(raw).LogAppendTime)
				if c.flushed {
					l.flush(l.leader())
				}
				l.RunFor(apart)
			}
			if c.trimmed {
				l.start = l.deleteBefore(first).LogStart
			}
			if local := l.ask(l.leader(), message.ListOffsets{Timestamp: -4, Undelayed: true}).Offset; c.tiered && local <= first+1 {
				t.Fatalf("the local log begins at offset %d, so no waiting record is only in the store", local)
			}
			for i := range kafka.Offset(records + 1) {
				l.RunFor(began + delay + time.Duration(i)*apart - apart/2 - l.Now)
				l.check(first + i)
			}
		})
	}
}
