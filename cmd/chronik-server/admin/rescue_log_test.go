//go:build e2e

package admin

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// modelLog is a partition with plain records and interleaved transactions.
type modelLog struct {
	batches [][]byte
	bases   []int64
	end     int64
	units   []*modelUnit
}

// modelUnit is a transaction, or a batch outside of one.
type modelUnit struct {
	producer kafka.ProducerID
	offsets  []int64
	last     int64 // the offset of its marker or last record
	aborted  bool
}

func (l *modelLog) add(raw []byte, records int) (offsets []int64) {
	batch.Stamp(raw, kafka.Offset(l.end), 0)
	l.batches, l.bases = append(l.batches, raw), append(l.bases, l.end)
	for range records {
		offsets = append(offsets, l.end)
		l.end++
	}
	return offsets
}

func newModelLog(rng *rand.Rand) *modelLog {
	l := &modelLog{}
	producers := make([]batch.Producer, 5)
	open := make([]*modelUnit, 5)
	finish := func(i int) { // a transaction may have no records in this partition
		u := open[i]
		if u == nil {
			u = &modelUnit{}
		}
		u.producer, u.aborted, u.last = kafka.ProducerID(i), rng.IntN(3) == 0, l.end
		l.add(batch.BuildMarker(producers[i], batch.Marker{Commit: !u.aborted}, 1), 1)
		l.units, open[i] = append(l.units, u), nil
		if i%2 == 1 { // transaction version 2
			producers[i].Epoch++
			producers[i].Sequence = 0
		}
	}
	for i := range producers {
		producers[i].ID = kafka.ProducerID(i)
	}
	for range rng.IntN(1000) {
		i, records := rng.IntN(len(producers)+1), make([]batch.Record, 1+rng.IntN(3))
		switch {
		case i == len(producers):
			offsets := l.add(batch.Build(batch.Params{}, records), len(records))
			l.units = append(l.units, &modelUnit{offsets: offsets, last: l.end - 1})
		case rng.IntN(2+i*i*i) == 0: // some transactions span several steps of the search
			finish(i)
		default:
			if open[i] == nil {
				open[i] = &modelUnit{}
			}
			raw := batch.Build(batch.Params{Producer: &producers[i], Transactional: true}, records)
			open[i].offsets = append(open[i].offsets, l.add(raw, len(records))...)
			producers[i].Sequence += kafka.Sequence(len(records))
		}
	}
	for i := range producers {
		finish(i)
	}
	return l
}

func (l *modelLog) read(offset int64, batches int) message.LogChunk {
	from, _ := slices.BinarySearch(l.bases, offset+1)
	to := min(from-1+batches, len(l.batches))
	c := message.LogChunk{Batches: slices.Concat(l.batches[from-1 : to]...), Next: append(l.bases, l.end)[to]}
	for _, u := range l.units {
		if u.aborted && len(u.offsets) > 0 && u.offsets[0] < c.Next && u.last >= offset {
			c.Aborted = append(c.Aborted, cluster.AbortedTransaction{Producer: u.producer, First: kafka.Offset(u.offsets[0])})
		}
	}
	return c
}

func TestTailHasWhatWasCommittedFromTheCutOn(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		l := newModelLog(rng)
		tail := &logTail{cut: l.bases[rng.IntN(len(l.bases))], end: l.end, start: rng.Int64N(l.end) * int64(rng.IntN(2))}
		if seed%10 == 0 {
			tail.cut = 0
		}
		tail.read = func(_ context.Context, offset int64) (message.LogChunk, error) {
			return l.read(offset, 1+rng.IntN(60)), nil
		}
		var want, surveyed, got []int64
		incomplete := false
		for _, u := range l.units {
			if !u.aborted && u.last >= tail.cut {
				want = append(want, u.offsets...)
				incomplete = incomplete || (len(u.offsets) > 0 && u.offsets[0] < tail.start)
			}
		}
		want = slices.DeleteFunc(slices.Sorted(slices.Values(want)), func(offset int64) bool { return offset < tail.start })
		into := func(offsets *[]int64) func(*storedBatch) error {
			return func(b *storedBatch) error {
				return tail.records(b, func(r *batch.Record) error {
					*offsets = append(*offsets, int64(r.Offset))
					return nil
				})
			}
		}
		if err := tail.survey(t.Context(), into(&surveyed)); err != nil {
			t.Fatal(seed, err)
		}
		if err := tail.each(t.Context(), into(&got)); err != nil {
			t.Fatal(seed, err)
		}
		slices.Sort(surveyed)
		if !slices.Equal(got, want) || !slices.Equal(surveyed, want) {
			t.Fatalf("seed %d, start %d, cut %d:\nwant %v\ngot  %v\nsurvey %v", seed, tail.start, tail.cut, want, got, surveyed)
		}
		if warned := tail.clipped || tail.start > tail.cut; (incomplete && !warned) || (warned && tail.start == 0) {
			t.Fatalf("seed %d: incomplete %t, warned %t", seed, incomplete, warned)
		}
	}
}

func TestPromotionOffset(t *testing.T) {
	for _, c := range []struct {
		name, divergedFrom string
		end, sourceEnd     kafka.Offset
		want               int64 // -1: unknown
	}{
		{"diverged", "t", 5, 9, 5},
		{"set aside whole", "t", 0, 9, 0},
		{"recovered without its cutover", "t", 9, -1, -1},
		{"recovered, and without a leader", "t", -1, -1, -1},
		{"promoted", "", 5, 5, 5},
		{"added after the promotion", "", 5, -1, 0},
	} {
		got, known := promotionOffset(&admincall.LinkTopicInfo{DivergedFrom: c.divergedFrom, PartitionCount: 1,
			Partitions: []admincall.LinkPartitionInfo{{End: c.end, SourceEnd: c.sourceEnd}}}, 0)
		if known != (c.want >= 0) || (known && got != c.want) {
			t.Errorf("%s: %d, known %t", c.name, got, known)
		}
	}
}

func TestReplayHasTimeForEachPartition(t *testing.T) {
	topic := &RescueTopic{Partitions: slices.Repeat([]*RescuePartition{{RescueCounts: RescueCounts{Records: 1}}, {}}, 600)}
	if got := replayTimeout([]*RescueTopic{topic}, false); got != 11*time.Minute {
		t.Errorf("600 partitions with records get %v", got)
	}
}
