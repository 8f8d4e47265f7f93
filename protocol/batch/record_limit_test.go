package batch

import (
	"errors"
	"testing"
)

func TestRecordsUpTo(t *testing.T) {
	for name, large := range map[string]Record{
		"value":   {Offset: 1, Value: make([]byte, 2000)},
		"headers": {Offset: 1, Headers: make([]RecordHeader, 100)},
	} {
		b := Build(Params{}, []Record{{Value: make([]byte, 900)}, large})
		for largest, want := range map[int]error{1000: ErrLargeRecord, 5000: nil, 0: nil} {
			var errs []error
			for _, err := range RecordsUpTo(b, largest) {
				errs = append(errs, err)
			}
			if len(errs) != 2 || errs[0] != nil || !errors.Is(errs[1], want) {
				t.Errorf("%s up to %d bytes: %v", name, largest, errs)
			}
		}
	}
}

func TestRecordsOrStubs(t *testing.T) {
	for codec := range Codec(5) {
		records := []Record{{Offset: 0, Timestamp: 5, Key: []byte("k"), Value: make([]byte, 200_000)}, {Offset: 1, Timestamp: 6, Value: []byte("a")},
			{Offset: 2, Timestamp: 1 << 40, Headers: make([]RecordHeader, 100)}, {Offset: 3, Timestamp: 7, Key: make([]byte, 5000)}}
		n := 0
		for r, err := range RecordsOrStubs(Build(Params{Codec: codec}, records), 1000) {
			if want := records[n]; r.Offset != want.Offset || r.Timestamp != want.Timestamp || errors.Is(err, ErrLargeRecord) == (n == 1) {
				t.Errorf("codec %d, record %d: offset %d at %d, %v", codec, n, r.Offset, r.Timestamp, err)
			}
			if string(r.Key) != []string{"k", "", "", ""}[n] {
				t.Errorf("codec %d, record %d: key %q", codec, n, r.Key)
			}
			n++
		}
		if n != len(records) {
			t.Errorf("codec %d: %d records", codec, n)
		}
	}
}
