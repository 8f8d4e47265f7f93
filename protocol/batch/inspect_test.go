package batch

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// FuzzInspection compares what an inspection sees with Records, and checks that it never changes a verdict.
func FuzzInspection(f *testing.F) {
	names := [...]string{"k", "v", "other"}
	rng := rand.New(rand.NewPCG(1, 2))
	field := func() []byte {
		if rng.IntN(5) == 0 {
			return nil
		}
		b := make([]byte, rng.IntN(1<<rng.IntN(18)))
		for i := range b[:min(len(b), 300)] {
			b[i] = byte(rng.Uint32())
		}
		return b
	}
	for codec := Uncompressed; codec <= Zstd; codec++ {
		for _, count := range []int{1, 100} {
			records := make([]Record, count)
			for i := range records {
				records[i] = Record{Key: field(), Value: field()}
				for range rng.IntN(4) {
					records[i].Headers = append(records[i].Headers, RecordHeader{names[rng.IntN(3)], field()})
				}
			}
			f.Add(Build(Params{Codec: codec}, records))
		}
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		h, ok := ParseHeader(raw)
		if !ok || !h.Codec().Valid() || h.Size != len(raw) {
			return
		}
		o := Options{LogAppendTime: true, Limits: Limits{Decompressed: 8 << 20}}
		_, plain := records(raw, &h, &o)
		o.Inspection = &Inspection{Headers: [2]string(names[:2]), Head: [2]int{HeaderHead, HeaderHead},
			Known: [2]Prefix{PrefixOf(nil)}, Visit: func(*Fields) bool { return true }}
		if _, err := records(raw, &h, &o); (err == nil) != (plain == nil) {
			t.Fatalf("%v with an inspection, %v without", err, plain)
		} else if err != nil {
			return
		}
		var want []Record
		for r := range Records(raw) {
			want = append(want, r)
		}
		visits := 0
		o.Inspection.Visit = func(got *Fields) bool {
			visits++
			r := want[got.Index]
			for i, data := range [][]byte{r.Key, r.Value} {
				var header []byte
				for _, x := range r.Headers {
					if x.Key == names[i] {
						header = x.Value
					}
				}
				if !isHead(got.Data[i], data) || !isHead(got.Header[i], header) || got.Cut[i] != (len(got.Data[i]) < len(data)) {
					t.Fatalf("field %d of record %d differs", i, got.Index)
				}
			}
			return true
		}
		_, _ = records(raw, &h, &o)
		if err := Inspect(raw, o.Inspection); err != nil || visits != 2*len(want) {
			t.Fatalf("%d visits of %d records: %v", visits, len(want), err)
		}
	})
}

func isHead(head, whole []byte) bool {
	return (head == nil) == (whole == nil) && bytes.HasPrefix(whole, head) && len(head) >= min(len(whole), HeaderHead)
}
