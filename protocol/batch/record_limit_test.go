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
