//go:build e2e

package admin

import (
	"math"
	"slices"
	"testing"
)

func TestTimestampsBeyond2262(t *testing.T) {
	r := newTopicRig(t, 1, map[string]string{"message.timestamp.after.max.ms": "9223372036854775807", "retention.ms": "-1"})
	// In nanoseconds, the second one overflows to exactly the first.
	want := []int64{1000, 1<<58 + 1000, maxTimestamp, maxTimestamp + 1, 1.8e15, 1.8e18, -1, 0, math.MaxInt64}
	for _, timestamp := range want[:len(want)-1] {
		r.must(r.producer.Write(Record{Timestamp: &timestamp, Value: Bytes("v")}))
	}
	r.must(r.producer.Flush(r.ctx))
	_, offset, err := r.Records.ProduceParsed(r.ctx, "t", Record{Timestamp: &want[len(want)-1]})
	r.must(err)
	var got []int64
	r.must(r.Records.Consume(r.ctx, Query{Topic: "t", From: Start(), ToEnd: true}, func(records []Record) error {
		for _, x := range records {
			got = append(got, *x.Timestamp)
		}
		return nil
	}))
	if !slices.Equal(got, want) || int(offset) != len(want)-1 {
		t.Errorf("got %d, the last at offset %d; want %d", got, offset, want)
	}
}
