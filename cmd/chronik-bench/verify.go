package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ledger records what was acknowledged: for each partition, the number of the send at each base offset.
type ledger struct {
	o     options
	batch prebuilt
	mu    sync.Mutex
	acked map[int32]map[int64]uint64
}

func newLedger(o options) *ledger {
	return &ledger{o: o, batch: buildBatch(o), acked: map[int32]map[int64]uint64{}}
}

func (l *ledger) add(partition int32, offset int64, number uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.acked[partition] == nil {
		l.acked[partition] = map[int64]uint64{}
	}
	l.acked[partition][offset] = number
}

// awaited has the acknowledged batches of a partition that are still to be read, in order. Each takes one
// element, however many records it has.
type awaited struct {
	numbers map[int64]uint64 // by base offset
	bases   []int64
	records int64 // of each batch
	next    int64 // offset after the last record that was read
}

// take returns the number of the send that a record belongs to. mine is false for a record that was not
// acknowledged or was read before.
func (a *awaited) take(offset int64) (number uint64, mine bool) {
	for len(a.bases) > 0 && offset >= a.bases[0]+a.records {
		a.bases = a.bases[1:]
	}
	if len(a.bases) == 0 || offset < a.bases[0] || offset < a.next {
		return 0, false
	}
	a.next = offset + 1
	return a.numbers[a.bases[0]], true
}

// readBack reads every acknowledged record and compares it with what was sent. It returns the number of
// records.
func (l *ledger) readBack() (int64, error) {
	from := map[int32]kgo.Offset{}
	left := map[int32]*awaited{}
	var seen, want int64
	for p, numbers := range l.acked {
		a := &awaited{numbers: numbers, bases: slices.Sorted(maps.Keys(numbers)), records: int64(l.batch.records)}
		for i, base := range a.bases[1:] {
			if base < a.bases[i]+a.records {
				return 0, fmt.Errorf("--verify: partition %d: offset %d was acknowledged twice", p, base)
			}
		}
		want += int64(len(a.bases)) * a.records
		from[p], left[p] = kgo.NewOffset().At(a.bases[0]), a
	}
	if want == 0 {
		return 0, fmt.Errorf("--verify: nothing was acknowledged")
	}
	cl, err := dial(l.o, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{l.o.topic: from}))
	if err != nil {
		return 0, err
	}
	defer cl.Close()
	for seen < want {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		fs := cl.PollFetches(ctx)
		cancel()
		if fs.Empty() || fs.Err() != nil {
			return seen, fmt.Errorf("--verify: %d of %d acknowledged records were read back, then nothing for 10 s (%v)", seen, want, fs.Err())
		}
		for it := fs.RecordIter(); !it.Done(); {
			r := it.Next()
			n, mine := left[r.Partition].take(r.Offset)
			if !mine {
				continue
			}
			if err := l.compare(r, n, l.acked[r.Partition]); err != nil {
				return seen, err
			}
			seen++
		}
	}
	return seen, nil
}

// compare checks one record. Only the first one of an uncompressed batch contains the number of the send.
func (l *ledger) compare(r *kgo.Record, number uint64, first map[int64]uint64) error {
	if !bytes.HasPrefix(r.Value, []byte(marker)) || len(r.Value) < len(marker)+8 {
		return fmt.Errorf("--verify: partition %d offset %d has a record that this run did not send",
			r.Partition, r.Offset)
	}
	got := binary.BigEndian.Uint64(r.Value[len(marker):])
	if _, isFirst := first[r.Offset]; !isFirst || l.o.codec != "none" {
		number = 0
	}
	if got != number {
		return fmt.Errorf("--verify: partition %d offset %d has the record of send %x, acknowledged was %x", r.Partition, r.Offset, got, number)
	}
	for i := len(marker) + 8; i < len(r.Value); i++ {
		if r.Value[i] != byte('a'+i%26) {
			return fmt.Errorf("--verify: partition %d offset %d: byte %d of the record is altered", r.Partition, r.Offset, i)
		}
	}
	return nil
}
