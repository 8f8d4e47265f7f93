package mirror

import (
	"errors"
	"slices"
	"testing"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

func at(base kafka.Offset, b []byte) []byte {
	batch.Stamp(b, base, 1)
	return b
}

// two returns a batch of two records.
func two(base kafka.Offset, value string) []byte {
	return at(base, batch.Build(batch.Params{}, []batch.Record{{Value: []byte(value)}, {}}))
}

func TestCursor(t *testing.T) {
	old := two(10, "x")
	old[magicAt] = 1
	plain, compacted, overdue := rules{end: 20}, rules{end: 20, compacted: true}, rules{end: 20, compacted: true, overdue: true}
	for _, c := range []struct {
		name    string
		recheck bool
		rules   rules
		data    []byte
		next    kafka.Offset
		err     error
	}{
		{"cut off", false, plain, slices.Concat(two(10, "x"), two(12, "x")[:65]), 12, nil},
		{"gap", false, compacted, two(14, "x"), 16, nil},
		{"empty batch", false, compacted, at(10, batch.BuildPlaceholder(3)), 13, nil},
		{"overlap", false, plain, two(9, "x"), 10, errCorrupt},
		{"wild offset", false, plain, two(1<<40, "x"), 10, errCorrupt},
		{"shifted offset", false, plain, slices.Concat(two(10, "x"), two(18, "x"), two(14, "x")), 12, errCorrupt},
		{"no room", false, plain, slices.Concat(two(10, "x"), two(12, "x"), two(14, "x")), 14, nil},
		{"zeroes", false, plain, make([]byte, 100), 10, errCorrupt},
		{"old format", false, plain, old, 10, errOldFormat},
		{"late but whole", false, overdue, two(10, "x"), 12, nil},
		{"late with a gap", false, overdue, slices.Concat(two(10, "x"), two(14, "x")), 12, errOverdue},
		{"late and thinned", false, overdue, at(10, batch.BuildPlaceholder(3)), 10, errOverdue},
		{"same tail", true, plain, slices.Concat(two(8, "last"), two(10, "x")), 12, nil},
		{"other tail", true, compacted, slices.Concat(two(8, "x"), two(10, "x")), 10, errTruncated},
		{"other boundary", true, plain, two(9, "last"), 10, errTruncated},
		{"emptied tail", true, compacted, at(8, batch.BuildPlaceholder(2)), 10, nil},
		{"removed tail", true, compacted, two(10, "x"), 12, nil},
		{"tail removed by an earlier policy", true, rules{end: 20, dense: true}, two(10, "x"), 10, errGap},
		{"the same with consent", true, plain, two(10, "x"), 12, nil},
	} {
		c.rules.room = 2 * batchOverhead
		cur := cursor{next: 10, lastEnd: 10, lastCRC: batch.Checksum(two(8, "last")), recheck: c.recheck}
		if _, err := cur.advance(c.data, c.rules); !errors.Is(err, c.err) || cur.next != c.next {
			t.Errorf("%s: at %d with %v, want %d with %v", c.name, cur.next, err, c.next, c.err)
		}
	}
}

func TestCursorProbesGaps(t *testing.T) {
	for name, c := range map[string]struct {
		responses map[kafka.Offset][]byte
		next      kafka.Offset
		err       error
	}{
		"once compacted":      {map[kafka.Offset][]byte{10: two(16, "x"), 15: slices.Concat(two(16, "x"), two(22, "x"))}, 24, nil},
		"skipped segment":     {map[kafka.Offset][]byte{10: two(16, "x"), 15: two(14, "x")}, 10, errCorrupt},
		"skipped batch":       {map[kafka.Offset][]byte{10: slices.Concat(two(10, "x"), two(12, "x")[:65]), 12: two(14, "x")}, 12, errCorrupt},
		"skipped after a gap": {map[kafka.Offset][]byte{10: slices.Concat(two(10, "x"), two(16, "x")[:65]), 12: two(20, "x")}, 12, errCorrupt},
		"seen gap, no probe":  {map[kafka.Offset][]byte{10: slices.Concat(two(10, "x"), two(16, "x")[:65]), 12: two(16, "x")}, 18, nil},
		"cut off after a gap": {map[kafka.Offset][]byte{10: slices.Concat(two(10, "x"), two(13, "x")[:65]), 12: two(13, "x")}, 15, nil},
	} {
		cur := cursor{next: 10}
		var err error
		for range len(c.responses) {
			_, err = cur.advance(c.responses[cur.offset()], rules{end: 30, room: maxFetch, probeGaps: true})
		}
		if !errors.Is(err, c.err) || cur.next != c.next {
			t.Errorf("%s: at %d with %v, want %d with %v", name, cur.next, err, c.next, c.err)
		}
	}
}

// TestCursorAtSegmentEnd: the source returns nothing between the last batch, at 8, and offset 14.
func TestCursorAtSegmentEnd(t *testing.T) {
	last, following := two(8, "last"), two(14, "x")
	for name, c := range map[string]struct {
		dense         bool
		before, after []byte
		next          kafka.Offset
		err           error
	}{
		"compacted":           {false, last, following, 16, nil},
		"corrupt last batch":  {false, slices.Concat(last, two(10, "x")[:65]), following, 10, errCorrupt},
		"never compacted":     {true, last, slices.Concat(following, two(16, "x")), 10, errGap},
		"a later gap":         {true, last, slices.Concat(following, two(18, "x")), 20, nil},
		"a later empty batch": {true, last, slices.Concat(following, at(16, batch.BuildPlaceholder(2))), 18, nil},
	} {
		cur := cursor{next: 10, lastEnd: 10, lastCRC: batch.Checksum(last)}
		var err error
		for fetches := 0; err == nil && cur.next == 10 && fetches < 4; fetches++ {
			data := c.after
			if cur.offset() < 10 {
				data = c.before
			}
			var got run
			got, err = cur.advance(data, rules{end: 30, room: maxFetch, probeGaps: true, dense: c.dense})
			cur.recheck = cur.recheck || got.unconfirmed
		}
		if !errors.Is(err, c.err) || cur.next != c.next {
			t.Errorf("%s: at %d with %v, want %d with %v", name, cur.next, err, c.next, c.err)
		}
	}
}

func FuzzCursor(f *testing.F) {
	f.Add(slices.Concat(two(10, "a"), two(14, "b"), two(2, "c")), false)
	f.Fuzz(func(t *testing.T, data []byte, recheck bool) {
		c := cursor{next: 10, lastEnd: 10, recheck: recheck}
		got, _ := c.advance(data, rules{end: 100, room: maxFetch, compacted: true})
		next := kafka.Offset(10)
		for _, b := range got.batches {
			h, _ := batch.ParseHeader(b)
			if !batch.Intact(b) || h.BaseOffset < next || h.NextOffset() <= next {
				t.Fatalf("accepted %+v at offset %d", h, next)
			}
			next = h.NextOffset()
		}
		if c.next != next {
			t.Fatalf("the cursor is at %d, the batches end at %d", c.next, next)
		}
	})
}
