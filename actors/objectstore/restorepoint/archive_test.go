package restorepoint

import (
	"errors"
	"testing"
	"time"

	"chronik/actors/objectstore"
)

func TestArchivedPointIsNotPassedOver(t *testing.T) {
	t.Parallel()
	b := &bucket{t: t}
	m := &Manifest{Time: noon}
	for m.Sequence = 1; m.Sequence <= 2; m.Sequence++ {
		m.Time = m.Time.Add(100 * time.Millisecond)
		m.ID = NewID(m.Time, 0)
		b.must(m.Commit(t.Context(), b))
	}
	b.Archive(PointsDir+m.ID, true)
	if got, err := Find(t.Context(), b, time.Time{}); !errors.Is(err, objectstore.ErrArchived) {
		t.Errorf("found %+v, %v", got, err)
	}
}

func TestArchivedVerdictStillCounts(t *testing.T) {
	t.Parallel()
	b, id := &bucket{t: t}, NewID(noon, 0)
	b.must(put(t.Context(), b, CorruptDir+id, []byte(`{"Problem":"x"}`)))
	b.Archive(CorruptDir, true)
	if all, err := ReadVerdicts(t.Context(), b); err != nil || !all.blame(id) {
		t.Errorf("read %+v, %v", all, err)
	}
}
