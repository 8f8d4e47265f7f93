package restorepoint

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/memstore"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
	"chronik/wal/remote"
)

var noon = time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)

type bucket struct {
	memstore.Memory
	t      *testing.T
	onList func(prefix string)
}

func (b *bucket) List(ctx context.Context, prefix, after string) (objectstore.Page, error) {
	if b.onList != nil {
		b.onList(prefix)
	}
	return b.Memory.List(ctx, prefix, after)
}

func (b *bucket) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *bucket) keys() (keys []string) {
	b.must(objectstore.Walk(b.t.Context(), &b.Memory, "", func(o objectstore.Object) error {
		keys = append(keys, o.Key)
		return nil
	}))
	return keys
}

// object stores one record under a key.
func (b *bucket) object(key string, offset int64) remote.Object {
	raw := batch.Build(batch.Params{}, []batch.Record{{Value: []byte(key)}})
	raw[7] = byte(offset)
	u, err := remote.FromBatches(offset, offset+1, [][]byte{raw}, nil)
	b.must(err)
	data, err := io.ReadAll(u.Open())
	b.must(errors.Join(err, put(b.t.Context(), b, key, data)))
	u.Object.Key = key
	return u.Object
}

// tiered returns a page with one object, and another object.
func (b *bucket) tiered() []remote.Object {
	page, data := remote.EncodePage([]remote.Object{b.object("segments/0", 0)})
	page.Key = "segments/page"
	b.must(put(b.t.Context(), b, page.Key, data))
	return []remote.Object{page, b.object("segments/1", 1)}
}

// point takes a point of one partition, which has the objects of an earlier row and one more record.
func (b *bucket) point(minute int, row Partition) (*Manifest, Partition) {
	ctx, at := b.t.Context(), noon.Add(time.Duration(minute)*time.Minute)
	m := &Manifest{ID: NewID(at, 0), Time: at.Add(time.Second), Partitions: 1}
	row.Pieces = append(slices.Clip(row.Pieces), b.object(DataDir+m.ID+"/pack-0", row.End))
	row.End++
	part, err := WritePart(ctx, b, m.ID, []*Partition{&row}, nil)
	b.must(err)
	m.Parts = []Blob{part}
	m.Catalog, err = (&Catalog{Topics: []Topic{{Name: "t", ID: kafka.TopicID{}, Partitions: 1}}}).Write(ctx, b, m.ID)
	b.must(errors.Join(err, m.Commit(ctx, b)))
	return m, row
}

func (b *bucket) verify(id string, quick bool) (*Report, error) {
	open := func(string) (objectstore.Store, error) { return b, nil }
	return Verifier{Open: open, Quick: quick}.Verify(b.t.Context(), id)
}

func TestVerifyNamesEachDamagedObject(t *testing.T) {
	t.Parallel()
	b, ctx := &bucket{t: t}, t.Context()
	m, _ := b.point(0, Partition{Tiered: b.tiered(), End: 2})
	if r, err := b.verify(m.ID, false); err != nil || len(r.Problems) > 0 || r.Objects != len(b.keys()) {
		t.Fatalf("%+v, %v; there are %q", r, err, b.keys())
	}
	for _, key := range b.keys() {
		good, err := b.Get(ctx, key, 1<<20)
		b.must(err)
		expect := func(what string, quick, missing bool) {
			r, err := b.verify(m.ID, quick)
			if missing && key == PointsDir+m.ID && errors.Is(err, ErrNoPoint) {
				return
			}
			if err != nil || len(r.Problems) != 1 || r.Problems[0].Object != key || r.Problems[0].Missing != missing {
				t.Fatalf("%s %s: %+v, %v", key, what, r, err)
			}
		}
		for i := 20; i < len(good); i += 7 { // a manifest begins with its version
			bad := bytes.Clone(good)
			bad[i] ^= 1
			b.must(put(ctx, b, key, bad))
			expect(fmt.Sprint("with a wrong byte ", i), false, false)
		}
		b.must(put(ctx, b, key, good[:len(good)-1]))
		expect("cut short", true, false)
		b.must(b.Delete(ctx, key))
		expect("deleted", true, true)
		b.must(put(ctx, b, key, good))
	}
	b.must(errors.Join(b.Delete(ctx, "segments/0"), b.Delete(ctx, "segments/1")))
	if r, err := b.verify(m.ID, false); err != nil || len(r.Problems) != 2 || r.Problems[1].Partitions[0] != "t-0" ||
		r.Problems[1].TieredTo != 2 {
		t.Errorf("two objects deleted: %+v, %v", r, err)
	}
}

func TestRowsWithGapsAreRefused(t *testing.T) {
	t.Parallel()
	for _, pieces := range [][]remote.Object{nil, {{Base: 1, Next: 4}}, {{Next: 3}}, {{Next: 5}},
		{{Next: 1}, {Base: 2, Next: 4}}, {{Next: 3}, {Base: 2, Next: 4}}} {
		if _, err := WritePart(t.Context(), &bucket{}, "x", []*Partition{{End: 4, Pieces: pieces}}, nil); err == nil {
			t.Errorf("%+v passed for offsets 0 to 4", pieces)
		}
	}
}

func TestFind(t *testing.T) {
	t.Parallel()
	b, ctx := &bucket{t: t}, t.Context()
	first, row := b.point(0, Partition{})
	second, _ := b.point(1, row)
	for at, want := range map[time.Time]*Manifest{{}: second, second.Time: second, first.Time: first,
		second.Time.Add(-1): first, first.Time.Add(-1): nil} {
		if m, err := Find(ctx, b, at); (want == nil && !errors.Is(err, ErrNoPoint)) || (want != nil && m.ID != want.ID) {
			t.Errorf("at %v: %+v, %v", at, m, err)
		}
	}
	b.must(put(ctx, b, PointsDir+second.ID, []byte("{")))
	if m, err := Find(ctx, b, time.Time{}); !errors.Is(err, ErrCorrupt) {
		t.Errorf("with a corrupt manifest: %+v, %v", m, err)
	}
}

func TestSweepKeepsWhatPointsNeed(t *testing.T) {
	t.Parallel()
	b, ctx := &bucket{t: t}, t.Context()
	var n Needs
	sweep := func(want int, wantErr error) {
		t.Helper()
		if got, err := n.Sweep(ctx, b); got != want || !errors.Is(err, wantErr) {
			t.Fatalf("deleted %d, %v; want %d, %v", got, err, want, wantErr)
		}
	}
	first, row := b.point(0, Partition{Tiered: b.tiered(), End: 2})
	second, row := b.point(1, row)
	sweep(0, nil)
	if !n.Has("segments/0") || !n.Has("segments/page") || !n.Has("segments/1") || n.Has("segments/2") {
		t.Error("the tiered objects that are needed are not exactly those that the points name")
	}

	pending := NewID(noon.Add(time.Hour), 0)
	b.must(errors.Join(Mark(ctx, b, pending), Delete(ctx, b, first.ID)))
	b.object(DataDir+pending+"/pack-0", 0)
	sweep(0, ErrUnderWay)
	if !n.Has("segments/2") {
		t.Error("a key may be deleted while a point is under way")
	}
	b.must(Abandon(ctx, b, pending))
	sweep(3, nil) // the abandoned pack, and the first part and catalog

	// A whole point is taken between two listings, and the one that it builds on is deleted.
	var third *Manifest
	b.must(put(ctx, b, DeletedDir+second.ID, nil)) // a new tombstone alone would stop the sweep
	lists := 0
	b.onList = func(string) {
		lists++
		switch lists {
		case 6:
			b.must(Delete(ctx, b, second.ID))
		case 8:
			third, _ = b.point(2, row)
		}
	}
	sweep(0, ErrUnderWay)
	sweep(2, nil)
	if r, err := b.verify(third.ID, false); err != nil || len(r.Problems) > 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	b.must(Delete(ctx, b, third.ID))
	sweep(5, nil)
	if n.Has("segments/0") || len(n.named)+len(n.read)+len(n.pages) > 0 {
		t.Errorf("without points: %+v", n)
	}
}

func TestUnreadablePointStopsTheSweep(t *testing.T) {
	t.Parallel()
	b := &bucket{t: t}
	m, _ := b.point(0, Partition{})
	b.must(b.Delete(t.Context(), m.Parts[0].Key))
	if n, err := new(Needs).Sweep(t.Context(), b); n > 0 || err == nil || !strings.Contains(err.Error(), m.ID) {
		t.Errorf("deleted %d, %v", n, err)
	}
}

func TestSeal(t *testing.T) {
	t.Parallel()
	read := func(name string) ([]byte, error) { return []byte(name), nil }
	key, _ := ReadKey(read, strings.Repeat("k", 32)+"\n")
	other, _ := ReadKey(read, strings.Repeat("o", 32))
	if _, err := ReadKey(read, strings.Repeat("k", 31)+"\n"); err == nil {
		t.Error("a short key was accepted")
	}
	c := &Catalog{Public: []byte("public"), Sealed: key.Seal([]byte("secret"), "id")}
	if got, err := c.Snapshot("id", key); string(got) != "secret" || bytes.Contains(c.Sealed.Data, got) {
		t.Errorf("got %q, %v from %q", got, err, c.Sealed.Data)
	}
	for _, k := range []*Key{nil, other} {
		if _, err := c.Snapshot("id", k); !errors.Is(err, ErrKey) || !strings.Contains(err.Error(), key.ID()) {
			t.Errorf("with key %v: %v", k, err)
		}
	}
	if _, err := c.Snapshot("another point", key); !errors.Is(err, ErrCorrupt) {
		t.Errorf("for another point: %v", err)
	}
}

func TestKeyFileAsUsersSaveIt(t *testing.T) {
	t.Parallel()
	read := func(name string) ([]byte, error) { return []byte(name), nil }
	const first, second = "c2VjcmV0IGtleSBvZiB0aGlzIHRlc3Q", "gYW5kIG9mIG5vdGhpbmcgZWxzZQ=="
	wide := "\xff\xfe" + strings.Join(strings.Split(first+"\r\n"+second+"\r\n", ""), "\x00") + "\x00"
	files := []string{first + "\n" + second + "\n", "\ufeff" + first + "\n" + second,
		first + "\r\n" + second + "\r\n", "\ufeff" + first + "\r\n" + second + "\r\n", wide}
	for _, written := range files {
		sealer, _ := ReadKey(read, written)
		if released := bytes.TrimSpace([]byte(written)); !bytes.Equal(sealer.secret, released) {
			t.Errorf("%q seals with %q, which 0.4.0 cannot open", written, sealer.secret)
		}
		for _, given := range files {
			key, _ := ReadKey(read, given)
			if got, err := key.Open(sealer.Seal([]byte("secret"), "id"), "id"); string(got) != "secret" {
				t.Errorf("sealed with %q, opened with %q: %v", written, given, err)
			}
		}
	}
}

func FuzzManifest(f *testing.F) {
	point := must.JSON(&Manifest{ID: "id"})
	f.Add(must.JSON(envelope{version, hashOf(point), point}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, err := decodeManifest(PointsDir, "id", b); err == nil && m.ID != "id" {
			t.Errorf("accepted %+v", m)
		}
	})
}
