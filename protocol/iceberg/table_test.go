package iceberg

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
)

func TestNames(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	for _, v := range []int64{0, 9, 99_999_999_999} {
		name := DataFileName(v, r)
		if version, metadata, ok := ParseName(name); version != v || metadata || !ok {
			t.Errorf("%s: %d, %t, %t", name, version, metadata, ok)
		}
		if name >= After(v) || After(v) >= DataFileName(v+1, r) {
			t.Errorf("%s is out of order", After(v))
		}
	}
	name := newFixture(t, 1).table.Name()
	if version, metadata, ok := ParseName(name); version != 1 || !metadata || !ok {
		t.Errorf("%s: %d, %t, %t", name, version, metadata, ok)
	}
	for _, foreign := range []string{"", After(1), name + ".tmp", "metadata/" + name, "+" + name[1:], name[:20] + "X" + name[21:]} {
		if _, _, ok := ParseName(foreign); ok {
			t.Errorf("accepted %q", foreign)
		}
	}
}

// Random commits are compared with a model, while a sweep deletes all that the table does not name.
func TestRandomCommits(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := range uint64(2) {
		f := newFixture(t, seed)
		r := f.rand
		live := map[string]DataFile{}
		gone := map[string]bool{}
		var keep int64
		for range 100 {
			f.now = f.now.Add(time.Duration(r.IntN(200)-20) * time.Minute)
			c := Change{ExpireBefore: f.now.Add(-6 * time.Hour), KeepSnapshot: keep}
			if r.IntN(2) == 0 {
				c.Merged = f.merged(1 << 20)
			}
			for range []int{0, 1, 3, 3, 8, 90}[r.IntN(6)] {
				first := f.now.Add(-time.Duration(r.IntN(72)) * time.Hour)
				c.Append = append(c.Append, f.file(1+r.Int64N(100), first, first.Add(time.Duration(r.IntN(20))*time.Hour)))
			}
			switch r.IntN(12) {
			case 0:
				c.Location = testLocation + strings.Repeat("x", r.IntN(3))
			case 1:
				c.Schema = new(testSchema(Long))
			case 2, 3:
				c.DeleteBefore = f.now.Add(-2 * day)
			case 4:
				keep = f.table.Snapshot()
				c.KeepSnapshot = keep
			}
			// A failed attempt leaves orphans.
			f.dir.failAt = f.dir.calls + 1 + r.IntN(8)
			if _, err := f.try(c); err != nil && !errors.Is(err, errInjected) {
				t.Fatal(err)
			}
			f.dir.failAt = 0
			before := f.table.meta.current()
			f.commit(c)
			reopened, err := Open(f.dir, f.dir.lastWritten)
			if err != nil || !reflect.DeepEqual(reopened, f.table) {
				t.Fatalf("the last file written is not the table: %v", err)
			}
			applyToModel(live, c)
			f.compare(live)
			if now := f.table.meta.current(); now.Time < before.Time || (keep != 0 && !f.table.meta.hasSnapshot(keep)) {
				t.Fatalf("snapshot %+v follows %+v, and %d is to be kept", now, before, keep)
			}
			for _, file := range c.Append {
				f.dir.files[file.Name] = nil
			}
			if c.Merged != nil {
				f.dir.files[c.Merged.Into.Name] = nil
			}
			f.sweep(gone)
		}
	}
}

func applyToModel(live map[string]DataFile, c Change) {
	if c.Merged != nil {
		for _, file := range c.Merged.Plan.Files {
			delete(live, file.Name)
		}
		live[c.Merged.Into.Name] = c.Merged.Into
	}
	for _, file := range c.Append {
		live[file.Name] = file
	}
	maps.DeleteFunc(live, func(_ string, file DataFile) bool { return time.UnixMicro(file.newest()).Before(c.DeleteBefore) })
}

func (f *fixture) compare(live map[string]DataFile) {
	var totals Totals
	for _, e := range f.entries(f.table.meta.current()) {
		if !reflect.DeepEqual(e.DataFile, live[e.Name]) {
			f.Fatalf("got %+v, want %+v", e.DataFile, live[e.Name])
		}
		totals = Totals{Rows: totals.Rows + e.Rows, Files: totals.Files + 1, Bytes: totals.Bytes + e.Size}
	}
	if totals != f.table.Totals() || totals.Files != int64(len(live)) {
		f.Fatalf("the manifests have %+v, the summary %+v, and the model %d files", totals, f.table.Totals(), len(live))
	}
}

func (f *fixture) sweep(gone map[string]bool) {
	names := f.names()
	for name := range names {
		if _, exists := f.dir.files[name]; gone[name] || !exists {
			f.Fatalf("version %d names the deleted file %s", f.table.Version(), name)
		}
	}
	for name := range f.dir.files {
		if !names[name] {
			gone[name] = true
			delete(f.dir.files, name)
		}
	}
	snapshots := f.table.meta.Snapshots
	if len(snapshots) == 0 {
		return
	}
	for _, e := range f.entries(snapshots[f.rand.IntN(len(snapshots))]) {
		if !names[e.Name] {
			f.Fatalf("a retained snapshot has lost %s", e.Name)
		}
	}
}

// streamed returns the files that Spark's streaming reader gets from a snapshot. It numbers the manifests that an append
// wrote by their added and existing entries, reads the added ones, and stops at the summary's added-data-files.
func (f *fixture) streamed(s snapshot) (names []string) {
	first := int64(0)
	for _, m := range f.manifests(s) {
		if s.Summary.Operation != "append" || m.snapshot != s.ID {
			continue
		}
		entries, err := readManifest(f.dir, m)
		f.ok(err)
		for i, e := range slices.DeleteFunc(entries, func(e entry) bool { return e.status != added }) {
			if first+int64(i) < s.Summary.AddedFiles {
				names = append(names, e.Name)
			}
		}
		first += m.live()
	}
	return names
}

func TestStreamingReaderSeesEachFileOnce(t *testing.T) {
	f := newFixture(t, 1)
	var want, got []string
	for i := range 60 {
		c := Change{}
		if i%4 == 0 && i > 30 {
			c.Merged = f.merged(1 << 20)
		}
		for j := range 9 {
			c.Append = append(c.Append, f.file(5, epoch, epoch.Add(time.Duration(j)*4*time.Hour)))
			want = append(want, c.Append[j].Name)
		}
		f.commit(c)
	}
	for _, s := range f.table.meta.Snapshots {
		got = append(got, f.streamed(s)...)
		manifests := f.manifests(s)
		if len(manifests) > maxFresh+2*len(specs) {
			t.Fatalf("%d manifests", len(manifests))
		}
		heads := map[int]bool{}
		for _, m := range slices.DeleteFunc(manifests, func(m manifest) bool { return !m.head }) {
			if heads[m.spec] {
				t.Fatal("a spec has two heads, of which release 0.4.0 would drop one")
			}
			heads[m.spec] = true
		}
	}
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Fatalf("got %d files, want %d", len(got), len(want))
	}
}

func TestQuietTableKeepsItsLastAppend(t *testing.T) {
	f := newFixture(t, 1)
	var files []DataFile
	for range 10 {
		files = append(files, f.file(1, epoch, epoch))
	}
	f.append(files...)
	f.commit(Change{Merged: f.merged(1 << 20)})
	f.commit(Change{ExpireBefore: f.now.Add(day)})
	if due, _ := f.table.Due(0); !due.IsZero() || len(f.table.meta.Snapshots) != 2 {
		t.Fatalf("%d snapshots, of which one is due at %v", len(f.table.meta.Snapshots), due)
	}
	f.append(f.file(1, epoch, epoch))
	due, _ := f.table.Due(0)
	f.commit(Change{ExpireBefore: due})
	if n := len(f.table.meta.Snapshots); n != 1 {
		t.Fatalf("%d snapshots after the next append", n)
	}
}

func TestCommitRefuses(t *testing.T) {
	f := newFixture(t, 1)
	var files []DataFile
	for range 10 {
		files = append(files, f.file(1, epoch, epoch))
	}
	f.append(files...)
	good := f.merged(1 << 20)
	fresh := f.file(1, epoch, epoch)
	merge := func(rows int64, files ...DataFile) Change {
		return Change{Merged: &Merged{Plan: &Merge{Files: files}, Into: f.file(rows, epoch, epoch)}}
	}
	for problem, c := range map[string]Change{
		"not a data file of version 3": {Append: files[:1]},
		"added twice":                  {Append: []DataFile{fresh, fresh}},
		"into one with 9":              merge(9, files...),
		"only 1 of the 2":              merge(1, files[0], fresh),
		"only 2 of the 3":              merge(2, files[0], files[1], files[1]),
		"no timestamptz":               {Schema: &Schema{}},
		"invalid schema":               {Schema: new(testSchema("time"))},
		"the limit is":                 {Properties: map[string]string{"a": strings.Repeat("x", MaxFileSize)}},
	} {
		if _, err := f.try(c); err == nil || !strings.Contains(err.Error(), problem) {
			t.Errorf("got %v, want %q", err, problem)
		}
	}
	f.commit(Change{Merged: good})
	if _, err := f.try(merge(10, files...)); err == nil {
		t.Error("merged the same files twice")
	}
}

func TestPartitionSpec(t *testing.T) {
	nulls := sized(2, epoch, epoch)
	nulls.Columns[0].Nulls = 1
	zero := time.Unix(0, 0)
	for i, c := range []struct {
		file DataFile
		want span
	}{
		{sized(1, zero, zero.Add(day-time.Microsecond)), span{0, 0}},
		{sized(1, zero, zero.Add(day)), span{0, 1}},
		{sized(1, zero.Add(-day), zero.Add(-time.Microsecond)), span{-1, -1}},
		{sized(1, zero.Add(-time.Microsecond), zero), span{-1, 0}},
		{nulls, anyDay},
		{DataFile{Rows: 1, Size: 1}, anyDay},
	} {
		f := newFixture(t, 1)
		f.append(f.named(c.file))
		m := f.manifests(f.table.meta.current())[0]
		oneDay := c.want.first == c.want.last
		if c.file.days() != c.want || (m.spec == daySpec) != oneDay || (oneDay && m.days != c.want) {
			t.Errorf("case %d: days %v in %+v", i, c.file.days(), m)
		}
	}
}

func TestBoundsAreWidened(t *testing.T) {
	four := func(bits uint32) []byte { return binary.LittleEndian.AppendUint32(nil, bits) }
	for _, c := range []struct {
		kind          Kind
		narrow, wider []byte
	}{
		{Long, four(0xffff_fffe), long(-2)},
		{Double, four(math.Float32bits(-1.5)), long(int64(math.Float64bits(-1.5)))},
		{Decimal, four(7), four(7)},
		{String, []byte{}, []byte{}},
	} {
		f := newFixture(t, 1)
		f.append(f.named(DataFile{Rows: 1, Size: 1, Columns: []ColumnStats{{ID: 1, NaNs: new(int64(3)), Lower: c.narrow}}}))
		f.commit(Change{Schema: new(testSchema(c.kind)), Location: "file:///rewritten"})
		want := []ColumnStats{{ID: 1, NaNs: new(int64(3)), Lower: c.wider}}
		if got := f.entries(f.table.meta.current())[0].Columns; !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v", c.kind, got)
		}
	}
}

// A caller that commits at each time that Due returns always makes progress.
func TestDue(t *testing.T) {
	f := newFixture(t, 1)
	var keep int64
	for i := range 5 {
		f.now = f.now.Add(time.Hour)
		f.append(f.file(1, epoch, f.now.Add(time.Duration(i)*day)), f.named(DataFile{Rows: 1, Size: 1}))
		if i == 1 {
			keep = f.table.Snapshot()
		}
	}
	for files := int64(10); files > 5; files-- {
		_, due := f.table.Due(keep)
		f.commit(Change{DeleteBefore: due.Add(-time.Microsecond)})
		early := f.table.Totals().Files
		f.commit(Change{DeleteBefore: due})
		if left := f.table.Totals().Files; early != files || left != files-1 {
			t.Fatalf("of %d files, %d are left just before the time and %d at it", files, early, left)
		}
	}
	for range 6 {
		if due, _ := f.table.Due(keep); !due.IsZero() {
			f.commit(Change{ExpireBefore: due, KeepSnapshot: keep})
		}
	}
	expire, data := f.table.Due(keep)
	if s := f.table.meta.Snapshots; !expire.IsZero() || !data.IsZero() || len(s) != 2 || s[0].ID != keep {
		t.Fatalf("due at %v and %v with %+v", expire, data, s)
	}
	if n := strings.Count(string(f.dir.files[f.table.Name()]), `{"timestamp-ms":`); n != len(f.table.meta.MetadataLog)+1 {
		t.Fatal("the snapshot log has a gap")
	}
}

func TestSnapshotOutlivesItsReplacement(t *testing.T) {
	f := newFixture(t, 1)
	f.append(f.file(1, epoch, epoch))
	first, name := f.table.Snapshot(), f.table.Name()
	for _, c := range []struct {
		wait           time.Duration
		snapshot, file bool
	}{{day, true, true}, {time.Minute, true, true}, {time.Hour, true, false}, {6 * time.Hour, false, false}} {
		f.now = f.now.Add(c.wait)
		f.commit(Change{Append: []DataFile{f.file(1, epoch, epoch)}, ExpireBefore: f.now.Add(-6 * time.Hour)})
		if f.table.meta.hasSnapshot(first) != c.snapshot || f.names()[name] != c.file {
			t.Fatalf("%+v does not hold", c)
		}
	}
}

func TestMetadataIsBounded(t *testing.T) {
	suite.Require(t, suite.Integration)
	f := newFixture(t, 1)
	f.append(f.file(1, epoch, epoch))
	keep := f.table.Snapshot()
	for i := range maxSnapshots {
		s := f.table.meta.current()
		s.ID = int64(i + 1)
		f.table.meta.Snapshots = append(f.table.meta.Snapshots, s)
		f.table.meta.MetadataLog = append(f.table.meta.MetadataLog, f.table.meta.MetadataLog[0])
	}
	f.commit(Change{Append: []DataFile{f.file(1, epoch, epoch)}, KeepSnapshot: keep})
	if m := f.table.meta; len(m.Snapshots) != maxSnapshots || m.Snapshots[0].ID != keep || len(m.MetadataLog) != maxMetadataLog {
		t.Fatalf("%d snapshots and %d earlier files", len(m.Snapshots), len(m.MetadataLog))
	}
	f = newFixture(t, 1)
	for i := range 6 {
		schema := testSchema(Int)
		schema.Fields[0].Doc = strings.Repeat("x", metadataTarget/4+i)
		f.commit(Change{Schema: &schema, Append: []DataFile{f.file(1, epoch, epoch)}})
		if size := len(f.dir.files[f.table.Name()]); size > metadataTarget || f.table.Schema().ID != i+1 {
			t.Fatalf("schema %d in %d bytes", f.table.Schema().ID, size)
		}
	}
}

func TestRelocation(t *testing.T) {
	f := newFixture(t, 1)
	for range 3 {
		var files []DataFile
		for i := range 150 {
			files = append(files, f.file(1, epoch, epoch.Add(time.Duration(i%2)*day)))
		}
		f.append(files...)
	}
	f.commit(Change{Location: "file:///new/"})
	for name := range f.names() {
		if data := string(f.dir.files[name]); strings.Contains(data, testLocation) || strings.Contains(data, "new//") {
			t.Errorf("%s has a wrong path", name)
		}
	}
	if len(f.table.meta.Snapshots) != 1 || f.table.Totals().Files != 450 {
		t.Fatalf("got %+v", f.table.meta.Snapshots)
	}
}

func TestCorruptFilesAreErrors(t *testing.T) {
	f := newFixture(t, 1)
	f.append(f.file(1, epoch, epoch), f.file(1, epoch, epoch.Add(day)))
	list := func() error {
		table, err := Open(f.dir, f.table.Name())
		if err != nil {
			return err
		}
		return table.Names(func(string) {})
	}
	f.ok(f.table.CurrentNames(func(name string) {
		data, ok := f.dir.files[name]
		if !ok {
			return
		}
		for i := range data {
			flipped := slices.Clone(data)
			flipped[i] ^= 1
			for _, f.dir.files[name] = range [][]byte{flipped, data[:i]} {
				if i%7 == 0 && !errors.Is(list(), ErrCorrupt) {
					t.Fatalf("%s at %d: %v", name, i, list())
				}
			}
		}
		delete(f.dir.files, name)
		if err := list(); !errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrCorrupt) {
			t.Fatalf("without %s: %v", name, err)
		}
		f.dir.files[name] = data
	}))
}
