package datafile

import (
	"testing"

	"chronik/protocol/batch"
)

func TestDeniedKeyIsCounted(t *testing.T) {
	w := NewWriter(Upgrade(BaseSchema()), func(Ref) (Known, bool) { return Known{Denied: true}, true }, 1<<20)
	if err := w.Add(0, &batch.Record{Key: []byte("\x00\x00\x00\x00\x01\x02")}); err != nil {
		t.Fatal(err)
	}
	if f, err := w.Close(); err != nil || f.BadRows != 0 || len(w.Reasons()) != 1 {
		t.Errorf("%d bad rows, reasons %v, error %v", f.BadRows, w.Reasons(), err)
	}
}
