package logdiff

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

// fakeLog serves one batch for each read.
type fakeLog struct {
	start, end int64
	batches    [][]byte
	aborted    []kmsg.FetchResponseTopicPartitionAbortedTransaction
	beforeRead func()
}

// parseLog reads batches that are separated by spaces, with records that are separated by commas. "a1" is key a with
// value 1, "a" a tombstone, and "_" a removed record. ">" marks the log start, and "!" an aborted batch.
func parseLog(text string) *fakeLog {
	l := &fakeLog{beforeRead: func() {}}
	for word := range strings.FieldsSeq(text) {
		word, aborted := strings.CutPrefix(word, "!")
		var params batch.Params
		if aborted {
			params = batch.Params{Transactional: true, Producer: &batch.Producer{ID: kafka.ProducerID(l.end)}}
			l.aborted = append(l.aborted, kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: l.end, FirstOffset: l.end})
		}
		b, base := batch.NewBuilder(params), l.end
		for record := range strings.SplitSeq(word, ",") {
			record, starts := strings.CutPrefix(record, ">")
			if starts {
				l.start = l.end
			}
			b.Add(kafka.Timestamp(l.end), []byte(record[:1]), append([]byte(nil), record[1:]...))
			l.end++
		}
		raw := b.Build()
		batch.Stamp(raw, kafka.Offset(base), 0)
		l.batches = append(l.batches, raw)
	}
	l.filter(func(r *batch.Record) bool { return r.Key[0] != '_' })
	return l
}

func (l *fakeLog) filter(keep func(*batch.Record) bool) {
	for i, raw := range l.batches {
		l.batches[i], _ = batch.Filter(raw, 1000, keep)
	}
	l.batches = slices.DeleteFunc(l.batches, func(raw []byte) bool { return raw == nil })
}

// compact removes the records that are replaced below an offset.
func (l *fakeLog) compact(below int64) {
	newest := map[string]kafka.Offset{}
	for _, raw := range l.batches {
		for r := range batch.Records(raw) {
			if int64(r.Offset) < below {
				newest[string(r.Key)] = r.Offset
			}
		}
	}
	l.filter(func(r *batch.Record) bool { return r.Offset >= newest[string(r.Key)] })
}

func (l *fakeLog) read(_ context.Context, offset int64, records bool) (message.LogChunk, error) {
	l.beforeRead()
	p := kmsg.FetchResponseTopicPartition{LogStartOffset: l.start, LastStableOffset: l.end, HighWatermark: l.end,
		AbortedTransactions: l.aborted}
	if offset < l.start {
		return ChunkOf(&p, offset, records)
	}
	for _, raw := range l.batches {
		if h, _ := batch.ParseHeader(raw); int64(h.LastOffset()) >= offset {
			p.RecordBatches = slices.Concat(raw, raw[:20])
			return ChunkOf(&p, offset, records)
		}
	}
	return ChunkOf(&p, max(offset, l.end), records)
}

func TestCompare(t *testing.T) {
	plain := Options{}
	compacted := Options{Compacted: true, MaxKeys: 1}
	promoted := Options{Promoted: true, PromotedAt: 2}
	for _, c := range []struct {
		Options
		source, mirror, want string
	}{
		{plain, "", "", "0-0+0"},
		{plain, "a1,b1 _ c1 _", "a1,b1 _ c1 _", "0-5+0"},
		{plain, "a1 b1 c1", "a1", "0-1+2"},
		{plain, "_ _ >c1", "a1", "offsets 1 to 1 expired"},
		{Options{Purged: true}, "_ _ >c1", "a1", "1-1+1"},
		{plain, "_ >b1", "a1", "1-1+1"},
		{plain, "_ >b1", "", "0-0+1"},
		{plain, "a1,>b1 c1", "_,>b1 c1", "1-3+0"},
		{plain, "a1,>b1 c1", "_,>b2 c1", "the record at offset 1 differs"},
		{plain, "a1,>b1 c1", "_,>b1 c2", "the batch at offset 2 differs"},
		{plain, "a1 a2", "_ a2", "only the source has the batch at offset 0"},
		{plain, "a1 _", "a1 b1", "only the mirror has the batch at offset 1"},
		{plain, "a1", "a1 b1", "the source ends at offset 1"},
		{plain, "a1 b1", "_ >b1", "the mirror starts at offset 1"},
		{promoted, "a1 b1", "_ >b1 c1", "1-2+0"},
		{promoted, "a1 b1", "a1 b2 c1", "the batch at offset 1 differs"},
		{Options{Promoted: true, PromotedAt: 1, SourceFinal: true}, "a1 b1", "a1 b1", "beyond the promotion"},
		{compacted, "_,b1 a2,b2", "a1,_ a2,b2", "0-4+0"},
		{compacted, "_ b1 a2", "a1 b1", "0-2+1"},
		{compacted, "_ _ b1", "a1 a b1", "0-3+0"},
		{compacted, "a1 _ b1", "a1 !a2 b1", "0-3+0"},
		{compacted, "a1 !a2 b1", "_ !a2 b1", "offset 0 is the newest of its key only in the source"},
		{compacted, "_ _ b1", "a1 _ b1", "offset 0 is the newest of its key only in the mirror"},
		{compacted, "a1 a b1", "a1 _ b1", "offset 0 is the newest of its key only in the mirror"},
		{compacted, "a1 b1,c1,d1,e1 a2", "a1 b1,c1,d1,e1 _", "offset 5 is the newest of its key only in the source"},
		{compacted, "a1 a2", "a3 a2", "the record at offset 0 differs"},
	} {
		r, err := Compare(t.Context(), parseLog(c.source).read, parseLog(c.mirror).read, c.Options)
		got := r.Difference
		if got == "" {
			got = fmt.Sprintf("%d-%d+%d", r.From, r.To, r.Pending)
		}
		if err != nil || !strings.Contains(got, c.want) {
			t.Errorf("%q and %q: got %q, %v; want %q", c.source, c.mirror, got, err, c.want)
		}
	}
}

func TestCompareKeys(t *testing.T) {
	for _, c := range []struct {
		source, mirror string
		upTo           int64
		want           string
	}{
		{"_ _ b1", "a1 _ b1", 3, "offset 0 is the newest of its key only in the mirror"},
		{"_ _ b1", "a1 a b1", 3, "to 3"},
		{"_ _ b1 a2", "a1 _ b1", 3, "to 3"},
		{"_ _ b1", "a1 _ b1", 4, "to 3"},
	} {
		r, err := CompareKeys(t.Context(), parseLog(c.source).read, parseLog(c.mirror).read, c.upTo, 0)
		if got := cmp.Or(r.Difference, fmt.Sprint("to ", r.To)); err != nil || !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

// Keys that both sides have take no memory, however many a batch holds.
func TestEqualKeysAreReadOnce(t *testing.T) {
	b := batch.NewBuilder(batch.Params{})
	for i := range maxEntries + 10 {
		b.Add(0, fmt.Append(nil, i), []byte("v"))
	}
	reads := 0
	theirs := &fakeLog{end: int64(b.Count()), batches: [][]byte{b.Build()}, beforeRead: func() { reads++ }}
	ours := &fakeLog{end: theirs.end, batches: slices.Clone(theirs.batches), beforeRead: func() {}}
	if r, err := CompareKeys(t.Context(), theirs.read, ours.read, 0, 0); err != nil || r.Difference != "" || reads != 2 {
		t.Errorf("%+v, %v after %d reads", r, err, reads)
	}
	theirs.filter(func(r *batch.Record) bool { return r.Offset != maxEntries+5 })
	if r, err := CompareKeys(t.Context(), theirs.read, ours.read, 0, 0); err != nil || !strings.Contains(r.Difference, fmt.Sprint(maxEntries+5)) {
		t.Errorf("%+v, %v", r, err)
	}
}

func TestUnreadableLogIsNotEqual(t *testing.T) {
	l := parseLog("a1 b1")
	l.batches[1][batch.HeaderSize] ^= 1
	if _, err := Compare(t.Context(), l.read, l.read, Options{Compacted: true}); err == nil {
		t.Error("equally corrupt logs passed")
	}
	down := func(context.Context, int64, bool) (message.LogChunk, error) {
		return message.LogChunk{}, context.DeadlineExceeded
	}
	if _, err := Compare(t.Context(), down, parseLog("").read, Options{}); !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
}

// Compaction and retention during a comparison are no difference, and hide none.
func TestCompareWhileLogsChange(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		draw := func() (text string) {
			for range 20 {
				text += fmt.Sprintf("%c%c%s", " ,"[random.IntN(2)], 'a'+random.IntN(8), "12"[:random.IntN(3)])
			}
			return text[1:] + " "
		}
		unique := fmt.Sprintf("%c1 ", 'A'+seed%26)
		text := draw() + unique + draw()
		theirs, lost := parseLog(text+draw()), seed%3 == 0
		if lost {
			text = strings.Replace(text, unique, "_ ", 1)
		}
		ours := parseLog(text)
		for _, l := range []*fakeLog{theirs, ours} {
			l.beforeRead = func() {
				switch random.IntN(12) {
				case 0:
					l.compact(random.Int64N(l.end))
				case 1:
					ours.start, theirs.start = theirs.start, min(theirs.start+random.Int64N(8), 20)
				}
			}
		}
		r, err := Compare(t.Context(), theirs.read, ours.read, Options{Compacted: true, MaxKeys: 2 + random.IntN(10)})
		if err != nil || lost != (r.Difference != "") || (lost && !strings.Contains(r.Difference, "offset 20 ")) {
			t.Errorf("seed %d, lost %v: %+v, %v", seed, lost, r, err)
		}
	}
}

// A mirror that has missed a marker must not pass because only what precedes the transaction is compared.
func TestMissedMarker(t *testing.T) {
	stuck := func(ctx context.Context, offset int64, records bool) (message.LogChunk, error) {
		c, err := parseLog("a1 b1 _ c1").read(ctx, offset, records)
		c.Stable = 1
		return c, err
	}
	r, err := Compare(t.Context(), parseLog("a1 _ _ c1").read, stuck, Options{Compacted: true})
	if err != nil || !strings.Contains(r.Difference, "last stable offset") {
		t.Errorf("%+v, %v", r, err)
	}
}

func TestReplacingRecordExpiresUnread(t *testing.T) {
	for reads := range 8 {
		theirs, left := parseLog("_ b1 c1 a2 d1"), reads
		theirs.beforeRead = func() {
			if left == 0 {
				theirs.start = 4
			}
			left--
		}
		r, err := Compare(t.Context(), theirs.read, parseLog("a1 b1 c1 a2 d1").read, Options{Compacted: true})
		if err != nil || r.Difference != "" {
			t.Errorf("after %d reads: %+v, %v", reads, r, err)
		}
	}
}

// A busy key is replaced again and again, and its latest record moves beyond each end that was seen.
func TestBusyKeyIsNoDifference(t *testing.T) {
	for last := range 12 {
		theirs, reads := parseLog("_ b1 c1 d1 a2"), 0
		theirs.beforeRead = func() {
			reads++
			if reads == last {
				next := parseLog("_ b1 c1 d1 _ a3")
				theirs.batches, theirs.end = next.batches, next.end
			}
		}
		r, err := CompareKeys(t.Context(), theirs.read, parseLog("a1 b1").read, 2, 1<<20)
		if err != nil || r.Difference != "" {
			t.Errorf("replaced at read %d: %+v, %v", last, r, err)
		}
	}
}

// After a forced promotion, the source may still have a transaction open.
func TestUnstableOffsetsOfPromotedMirrorArePending(t *testing.T) {
	open := func(ctx context.Context, offset int64, records bool) (message.LogChunk, error) {
		c, err := parseLog("a1 b1 c1").read(ctx, offset, records)
		c.Stable = 1
		return c, err
	}
	r, err := Compare(t.Context(), open, parseLog("a1 b1 c2").read, Options{Compacted: true, Promoted: true, PromotedAt: 3})
	if err != nil || r.To != 1 || r.Pending != 2 {
		t.Errorf("%+v, %v", r, err)
	}
}

func TestCompareResumes(t *testing.T) {
	for mirrored, want := range map[string]string{"a1 b1 c1 d1": "[3 4]", "a1 b1 c2 d1": "[]", "a1 b1 c1 d2": "[3]"} {
		var reached []int64
		o := Options{Verified: 3, Progress: func(offset int64) { reached = append(reached, offset) }}
		got, err := Compare(t.Context(), parseLog("a1 b1 c1 d1").read, parseLog(mirrored).read, o)
		if err != nil || fmt.Sprint(reached) != want || (got.Difference == "") != (len(reached) == 2) {
			t.Errorf("%s: reached %v: %+v, %v", mirrored, reached, got, err)
		}
	}
}

// The tombstone of k is gone from both sides, but only the source has applied it.
func TestResumedCompareStartsOverAtAGap(t *testing.T) {
	for rest, gap := range map[string]bool{"_ c1": true, "c1 _": true, "c1,_,d1": true, "c1,d1 e1": false} {
		got, err := Compare(t.Context(), parseLog("_ a1 b1 "+rest).read, parseLog("k1 a1 b1 "+rest).read, Options{Compacted: true, Verified: 3})
		if err != nil || (got.Difference != "") != gap {
			t.Errorf("%s: %+v, %v", rest, got, err)
		}
	}
}

func TestCRCSumCoversEveryByte(t *testing.T) {
	p := &kmsg.FetchResponseTopicPartition{RecordBatches: parseLog("a1,b1").batches[0]}
	req := message.LinkReadRequest{CRC: true}
	want, err := ChunkFor(p, req)
	if err != nil {
		t.Fatal(err)
	}
	for i := range p.RecordBatches {
		p.RecordBatches[i]++
		if got, err := ChunkFor(p, req); err == nil && slices.Equal(got.Sums, want.Sums) {
			t.Errorf("byte %d is not covered", i)
		}
		p.RecordBatches[i]--
	}
}
