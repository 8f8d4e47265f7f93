package remote

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/remote/remotetest"
	"chronik/wal/segment"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func getFrom(stored []byte) Get {
	return func(at, n int64) ([]byte, error) {
		if at+n > int64(len(stored)) {
			return nil, io.ErrUnexpectedEOF
		}
		return stored[at : at+n], nil
	}
}

func scanAll(o Object, stored []byte) (batches [][]byte, rows []segment.AbortedTxn, err error) {
	err = Scan(o, getFrom(stored), func(b []byte, abort *segment.AbortedTxn) error {
		batches = append(batches, b)
		if abort != nil {
			rows = append(rows, *abort)
		}
		return nil
	})
	return batches, rows, err
}

// inSegments stores a log as group 2, with a roll after every so many batches.
func inSegments(t *testing.T, disk vfs.FS, l *remotetest.Log, every int) (
	*segment.SegmentReader, []segment.SegmentInfo,
) {
	s := must(segment.OpenSegments(disk, "segments", nil))
	t.Cleanup(s.Close)
	a := segment.SegmentAppend{Group: 2, Name: "t-0", Aborted: l.Aborted}
	for i, h := range l.Headers {
		a.Entries = append(a.Entries, segment.SegmentEntry{
			Entry:      wal.Entry{Index: wal.Index(len(a.Entries) + 1), Term: 1, Data: l.Batches[i]},
			BaseOffset: int64(h.BaseOffset), LastOffset: int64(h.LastOffset()), MaxTimestamp: int64(h.MaxTimestamp)})
		if i%every == every-1 {
			a.Entries = append(a.Entries, segment.SegmentEntry{BaseOffset: -1, LastOffset: -1, Roll: true,
				Entry: wal.Entry{Index: wal.Index(len(a.Entries) + 1), Term: 1}})
		}
	}
	return s.Reader(), must(s.Append(a)).Segments
}

// TestObjectsHoldTheLog: for random logs and ranges, an object from a segment is the same as one from memory, and has
// exactly the batches and the aborted transactions of its range, wherever their markers are.
func TestObjectsHoldTheLog(t *testing.T) {
	t.Parallel()
	for seed := range uint64(12) {
		random := rand.New(rand.NewPCG(seed, 0))
		l := remotetest.NewLog(random, 300, []int{10, 8 << 10, 60 << 10}[seed%3], false)
		reader, segments := inSegments(t, memfs.NewMem(), l, 20+random.IntN(150))
		for _, seg := range segments[:len(segments)-1] {
			from := seg.Base + random.Int64N(seg.NextOffset-seg.Base)*int64(seed%2)
			u := must(FromSegment(reader, 2, from, seg.NextOffset, l.Aborted[len(l.Aborted)/2:]))
			want := l.Batches[l.Find(from):l.Find(seg.NextOffset)]
			if same := must(FromBatches(from, seg.NextOffset, want, l.Aborted)); same.Object != u.Object {
				t.Fatalf("seed %d: from a segment %+v, from memory %+v", seed, u.Object, same.Object)
			}
			o := u.Object
			o.At = 7
			stored := append(make([]byte, o.At), must(io.ReadAll(u.Open()))...)
			batches, rows, err := scanAll(o, stored)
			markers := slices.DeleteFunc(slices.Clone(l.Aborted), func(a segment.AbortedTxn) bool {
				return a.Last < o.Base || a.Last >= o.Next
			})
			if err != nil || !slices.EqualFunc(batches, want, bytes.Equal) || !slices.Equal(rows, markers) {
				t.Fatalf("seed %d: %d of %d batches, rows %v, want %v: %v",
					seed, len(batches), len(want), rows, markers, err)
			}
			checkChunks(t, random, l, must(ParseIndex(o, stored[len(stored)-int(o.IndexSize):])).Small(), stored)
		}
	}
}

func checkChunks(t *testing.T, random *rand.Rand, l *remotetest.Log, x *Index, stored []byte) {
	for i := range x.Chunks() {
		c := must(x.ParseChunk(i, must(getFrom(stored)(x.ChunkRange(i)))))
		base, next := x.ChunkOffsets(i)
		for range 20 {
			from := base + random.Int64N(next-base)
			to := from + 1 + random.Int64N(next-from)
			got, want := c.Aborted(from, to), l.AbortedIn(from, to)
			if !slices.Equal(got, want) || x.ChunkAt(from) != i {
				t.Fatalf("offsets %d to %d of chunk %d: aborted %v, want %v", from, to, i, got, want)
			}
		}
	}
}

func small() (Object, []byte) {
	l := remotetest.NewLog(rand.New(rand.NewPCG(1, 1)), 12, 8, true)
	u := must(FromBatches(0, l.Next+3, l.Batches, l.Aborted))
	u.Object.Key = "some/key"
	return u.Object, must(io.ReadAll(u.Open()))
}

// TestFormatIsStable fails if the bytes of version 1 change.
func TestFormatIsStable(t *testing.T) {
	if o, stored := small(); hashOf(stored) != "6995e5a2dcede87f95f67f2ba3c952d5" || o.Gap != 3 || !o.Compacted {
		t.Errorf("%s, %+v", hashOf(stored), o)
	}
}

func TestEveryByteIsVerified(t *testing.T) {
	o, stored := small()
	if _, rows, err := scanAll(o, stored); err != nil || len(rows) == 0 {
		t.Fatal(rows, err)
	}
	for i := range stored {
		stored[i] ^= 1 << (i % 8)
		var corrupt *CorruptionError
		batches, _, err := scanAll(o, stored)
		if !errors.As(err, &corrupt) || corrupt.Object != o.Key || len(batches) > 0 {
			t.Fatalf("byte %d of %d changed: %d batches, %v", i, len(stored), len(batches), err)
		}
		stored[i] ^= 1 << (i % 8)
	}
	if _, _, err := scanAll(o, stored[:len(stored)-1]); err == nil || !strings.Contains(err.Error(), o.Key) {
		t.Errorf("a short object: %v", err)
	}
	index := stored[o.Size-o.IndexSize:]
	index[len(index)-12]++
	o.Hash = hashOf(index)
	if !errors.Is(Scan(o, getFrom(stored), nil), wal.ErrUnknownVersion) {
		t.Error("version 2 is not refused as unknown")
	}
}

func TestCorruptSegmentIsNotUploaded(t *testing.T) {
	disk := memfs.NewMem()
	reader, segments := inSegments(t, disk, remotetest.NewLog(rand.New(rand.NewPCG(2, 2)), 30, 100, false), 20)
	if _, err := FromSegment(reader, 2, 0, segments[0].NextOffset+1, nil); !errors.Is(err, ErrNoSegment) {
		t.Errorf("a range of two segments: %v", err)
	}
	u := must(FromSegment(reader, 2, 0, segments[0].NextOffset, nil))
	content := must(wal.ReadFile(disk, u.source))
	content[len(content)-2] ^= 1
	if err := disk.Remove(u.source); err != nil {
		t.Fatal(err)
	}
	must(must(disk.Create(u.source)).WriteAt(content, 0))
	var corrupt *wal.CorruptionError
	if b, err := io.ReadAll(u.Open()); !errors.As(err, &corrupt) || len(b) > 0 {
		t.Errorf("%d bytes, %v", len(b), err)
	}
}

// repeated is a segment of one batch over and over, with rising offsets.
type repeated struct{ one []byte }

func (r repeated) Close() error { return nil }

func (r repeated) ReadAt(p []byte, at int64) (int, error) {
	for i := 0; i < len(p); i += len(r.one) {
		copy(p[i:], r.one)
		batch.Stamp(p[i:], kafka.Offset((at+int64(i))/int64(len(r.one))), 1)
	}
	return len(p), nil
}

func TestLargeSegmentTakesLittleMemory(t *testing.T) {
	source := repeated{batch.Build(batch.Params{}, []batch.Record{{Value: make([]byte, 32<<10)}})}
	b := make([]byte, len(source.one))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	u := &Upload{open: func() (segment.Batches, error) { return source, nil }}
	for o := &u.Object; o.Bytes < 1<<30; o.Next++ {
		must(source.ReadAt(b, o.Bytes))
		must(0, u.add(&segment.Row{Pos: o.Bytes, Base: o.Next, Last: o.Next,
			Length: uint32(len(b)), CRC: batch.Whole(b)}))
	}
	n := must(io.Copy(io.Discard, must(u.finish(nil)).Open()))
	runtime.ReadMemStats(&after)
	if n != u.Object.Size || after.TotalAlloc-before.TotalAlloc > 4<<20 {
		t.Errorf("%d of %d bytes written, %d allocated", n, u.Object.Size, after.TotalAlloc-before.TotalAlloc)
	}
}

func TestPages(t *testing.T) {
	list := []Object{{Key: "a", Base: 5, Next: 9, Gap: 1, Batches: 2, Bytes: 200, MaxTimestamp: 70},
		{Key: "b", Store: "s3://other", Base: 9, Next: 12, Gap: 3, MaxTimestamp: -1}}
	o, b := EncodePage(list)
	if o.Base != 5 || o.Next != 12 || o.Gap != 4 || o.Bytes != 200 || o.MaxTimestamp != 70 || !o.IsPage() {
		t.Errorf("%+v", o)
	}
	o.Store, list[0].Store = "s3://old", "s3://old"
	if got, err := DecodePage(o, b); err != nil || !reflect.DeepEqual(got, list) {
		t.Errorf("%+v, %v", got, err)
	}
	var corrupt *CorruptionError
	if _, err := DecodePage(o, bytes.Replace(b, []byte("200"), []byte("201"), 1)); !errors.As(err, &corrupt) {
		t.Errorf("a changed page: %v", err)
	}
}

// FuzzObject gives any bytes a descriptor with the right hash, so that they reach the parsers.
func FuzzObject(f *testing.F) {
	seed, stored := small()
	f.Add(stored, uint16(seed.IndexSize), seed.Bytes, seed.Gap)
	_, page := EncodePage([]Object{seed})
	f.Add(page, uint16(0), int64(0), int64(0))
	f.Fuzz(func(t *testing.T, stored []byte, indexSize uint16, size, gap int64) {
		o := seed
		o.Size = int64(len(stored))
		o.IndexSize = int64(indexSize)
		o.Bytes = size
		o.Gap = gap
		o.Hash = hashOf(stored[max(o.Size-o.IndexSize, 0):])
		next := o.Base
		err := Scan(o, getFrom(stored), func(b []byte, _ *segment.AbortedTxn) error {
			h, ok := batch.ParseHeader(b)
			if !ok || int64(h.BaseOffset) < next {
				t.Fatalf("the batch after offset %d is %+v", next, h)
			}
			next = int64(h.NextOffset())
			return nil
		})
		if err == nil && next+gap != o.Next {
			t.Fatalf("the batches end at %d, the object at %d", next, o.Next)
		}
		o.Hash, o.Objects = hashOf(stored), 1
		if list, err := DecodePage(o, stored); err == nil && (list[0].Base != o.Base || list[0].Next != o.Next) {
			t.Fatalf("page %+v lists %+v", o, list)
		}
	})
}
