package restorepoint

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/objectstore"
	"chronik/wal/remote"
	"chronik/wal/tier"
)

func (b *bucket) open(string) (objectstore.Store, error) { return b, nil }

func (b *bucket) suspended() (id, pack string) {
	id = NewID(noon, 1)
	pack = DataDir + id + "/pack-0"
	b.must(SaveProgress(b.t.Context(), b, id, []SavedPiece{{Piece: b.object(pack, 0)}}))
	b.must(Abandon(b.t.Context(), b, id))
	return id, pack
}

// A point begins, and a late tombstone arrives, before each listing of a sweep in turn.
func TestSweepSparesAResumedPoint(t *testing.T) {
	t.Parallel()
	for at, lists := 1, 1; at <= lists; at++ {
		b, ctx := &bucket{t: t}, t.Context()
		id, pack := b.suspended()
		lists = 0
		b.onList = func(string) {
			lists++
			if lists == at {
				b.must(Mark(ctx, &b.Memory, NewID(noon, 2)))
				b.must(Discard(ctx, &b.Memory, id))
			}
		}
		if _, err := new(Needs).Sweep(ctx, b); !errors.Is(err, ErrUnderWay) {
			b.must(err)
		}
		if !slices.Contains(b.keys(), pack) {
			t.Errorf("listing %d: the pack was deleted", at)
		}
		if lists == at {
			lists++
		}
	}
}

func TestResumable(t *testing.T) {
	t.Parallel()
	b, ctx := &bucket{t: t}, t.Context()
	id, pack := b.suspended()
	expect := func(verdicts Verdicts, want ...string) {
		t.Helper()
		if got, err := Resumable(ctx, b, "", verdicts); err != nil || !slices.Equal(got, want) {
			t.Errorf("got %q, want %q; %v", got, want, err)
		}
	}
	finished, _ := b.point(1, Partition{})
	b.must(Mark(ctx, b, finished.ID))
	expect(nil, id)
	expect(Verdicts{{Packs: []string{pack}}})
	b.must(Delete(ctx, b, id))
	expect(nil)
}

func TestRotationSpreadsRereads(t *testing.T) {
	t.Parallel()
	const day, count = 24 * time.Hour, 300
	l, packs, reads := ledger{checks: map[string]PackCheck{}}, map[string]PackCheck{}, 0
	for round := range 90 {
		now := noon.Add(time.Duration(round) * day)
		for i := range count {
			packs[fmt.Sprint(i)] = PackCheck{Time: now, Bytes: 8 << 30}
		}
		due := l.due(packs, day, true)
		reads += len(due)
		for _, key := range due {
			l.checks[key] = packs[key]
		}
		for key := range packs {
			if age := now.Sub(l.checks[key].Time); age > 45*day || (round > 0 && len(due) > count/15) {
				t.Fatalf("round %d read %d packs, and left one unchecked for %v", round, len(due), age)
			}
		}
	}
	if reads != 3*count {
		t.Errorf("%d reads", reads)
	}
}

func TestRotationKeepsItsInterval(t *testing.T) {
	t.Parallel()
	const week = 7 * 24 * time.Hour
	for spread, size := range map[bool]int64{false: 20 << 40, true: 63 << 30} {
		l := ledger{checks: map[string]PackCheck{"pack": {Time: noon, Bytes: size}}}
		if len(l.due(map[string]PackCheck{"pack": {Time: noon.Add(week), Bytes: size}}, week, spread)) != 1 {
			t.Errorf("%d bytes are not read again", size)
		}
	}
}

func TestLedgerDistrustsChanges(t *testing.T) {
	t.Parallel()
	l := ledger{checks: map[string]PackCheck{"pack": {Time: noon}}}
	for _, now := range []PackCheck{{Time: noon, Bytes: 1}, {Time: noon, Modified: noon}, {Time: noon.Add(-time.Hour)}} {
		if !l.lastRead("pack", now).IsZero() {
			t.Errorf("%+v counts as checked", now)
		}
	}
}

func TestRotationRereadsCorruptPacks(t *testing.T) {
	t.Parallel()
	b, ctx := &bucket{t: t}, t.Context()
	m, row := b.point(0, Partition{})
	expect := func(problems int) {
		t.Helper()
		rotation := &Rotation{Store: b, Now: func() time.Time { return noon }, Interval: time.Hour}
		if r, err := (Verifier{Open: b.open, Rotation: rotation}).Verify(ctx, m.ID); err != nil || len(r.Problems) != problems {
			t.Fatalf("%+v, %v", r, err)
		}
	}
	expect(0)
	b.must(put(ctx, b, row.Pieces[0].Key, make([]byte, row.Pieces[0].Size)))
	expect(0) // it is not due
	report, err := b.verify(m.ID, false)
	b.must(err)
	b.must(StoreVerdict(ctx, b, report, true))
	expect(1)
	b.must(b.Delete(ctx, CorruptDir+m.ID))
	expect(1)
}

// Each partition's page stands for 4,096 objects.
func TestInventorySamplesTieredObjects(t *testing.T) {
	t.Parallel()
	b, ctx := &bucket{t: t}, t.Context()
	var rows []*Partition
	var lost string
	for id := (PartitionID{}); id.Index < 40; id.Index++ {
		dir := tier.Dir{Partition: int32(id.Index)}
		lost = dir.String() + "0"
		page, data := remote.EncodePage([]remote.Object{b.object(lost, 0)})
		page.Key = dir.KeyOf(&page, 3, 0)
		b.must(put(ctx, b, page.Key, data))
		rows = append(rows, &Partition{PartitionID: id, End: 1, Tiered: []remote.Object{page}})
	}
	m, _ := b.point(0, Partition{})
	part, err := WritePart(ctx, b, m.ID, rows, nil)
	b.must(errors.Join(err, b.Delete(ctx, lost)))
	m.Parts = []Blob{part}
	var inventory Inventory
	found := 0
	for m.Sequence = 1; m.Sequence <= 22; m.Sequence++ {
		var listed []string
		b.onList = func(prefix string) { listed = append(listed, strings.TrimPrefix(prefix, tier.Prefix)) }
		problems, err := inventory.Check(ctx, b.open, m, true)
		if err != nil || len(listed) > 5 || slices.Contains(listed, "") {
			t.Fatalf("point %d listed %q and found %+v; %v", m.Sequence, listed, problems, err)
		}
		found += len(problems)
	}
	if found != 2 {
		t.Errorf("%d problems", found)
	}
	b.must(m.Commit(ctx, b))
	expect := func(want int) {
		t.Helper()
		problems, err := inventory.Check(ctx, b.open, m, false)
		b.must(err)
		r, err := Verifier{Open: b.open, QuickTiered: true}.Verify(ctx, m.ID)
		b.must(err)
		if len(problems) != want || len(r.Problems) != want {
			t.Errorf("want %d problems: the point has %+v, its verification %+v", want, problems, r.Problems)
		}
	}
	expect(1)
	b.object(lost, 0)
	expect(0)
	if inventory.pages[fingerprint(rows[0].Tiered[0].Key)].intact == nil {
		t.Error("the rows of an intact page are kept")
	}
	b.must(errors.Join(b.Delete(ctx, tier.Dir{}.String()+"0"), put(ctx, b, tier.Dir{Partition: 1}.String()+"0", []byte{0})))
	expect(2)
}

func TestVerificationKeepsOnlyLostTieredObjects(t *testing.T) {
	t.Parallel()
	b := &bucket{t: t}
	rows := slices.Repeat([]remote.Object{b.object(tier.Prefix+"intact", 0)}, maxPending)
	rows[0].Key = tier.Prefix + "lost"
	x := Verifier{Open: b.open, QuickTiered: true}.begin("")
	b.must(x.expand(t.Context(), rows, 0, "t-0"))
	if len(x.pending) > 0 || len(x.uses) != 1 || x.uses[0].Key != rows[0].Key {
		t.Errorf("%d objects are pending, and %d kept", len(x.pending), len(x.uses))
	}
}

func FuzzProgressAndLedger(f *testing.F) {
	f.Add([]byte(`[{"Piece":{"Key":"x","At":-1}}]`))
	f.Add([]byte(`{"x":{"Bytes":1}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		b, ctx := &bucket{t: t}, t.Context()
		var w blobWriter
		w.add(nil)
		w.buffer.Reset()
		w.zip.Reset(&w.buffer)
		_, _ = w.zip.Write(text)
		data := w.finish()
		b.must(put(ctx, b, blobOf("id", progressKind, data).Key, data))
		b.must(put(ctx, b, fmt.Sprintf("%s%018d-%.32s", CheckedDir, 1, hashOf(data)), data))
		b.must(EachSavedPiece(ctx, b, "id", func(SavedPiece, int64) {}))
		b.must(new(ledger).load(ctx, b))
	})
}
