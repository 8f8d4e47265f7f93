package remote

import (
	"io"
	"testing"

	"chronik/protocol/batch"
	"chronik/wal/segment"
)

// FuzzDescribe: whatever an object's bytes are, only its true descriptor is returned.
func FuzzDescribe(f *testing.F) {
	b := batch.Build(batch.Params{}, []batch.Record{{Timestamp: 9, Value: []byte("v")}})
	batch.Stamp(b, 5, 3)
	u, err := FromBatches(5, 7, [][]byte{b}, []segment.AbortedTxn{{Producer: 1, First: 5, Last: 8}})
	if err != nil {
		f.Fatal(err)
	}
	whole, _ := io.ReadAll(u.Open())
	for i := range whole {
		f.Add(whole[:i+1])
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		got, err := Describe(Object{Size: int64(len(data)), Hash: u.Object.Hash, Base: 5, Next: 7},
			func(at, n int64) ([]byte, error) { return data[at:][:n], nil })
		if (err == nil && (got.Object != u.Object || got.Epoch != 3 || len(got.Unended) != 1)) ||
			(err != nil && string(data) == string(whole)) {
			t.Fatalf("%+v, %v", got, err)
		}
	})
}
