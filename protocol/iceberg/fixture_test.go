package iceberg

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

const (
	day          = 24 * time.Hour
	testLocation = "s3://bucket/tables/t"
)

var epoch = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)

// memory is a directory that counts its calls.
type memory struct {
	files        map[string][]byte
	calls, bytes int
	failAt       int // the call that fails, if not 0
	lastWritten  string
}

var errInjected = errors.New("injected failure")

func (m *memory) Read(name string) ([]byte, error) {
	m.calls++
	data, ok := m.files[name]
	m.bytes += len(data)
	if m.calls == m.failAt {
		return nil, errInjected
	}
	if !ok {
		return nil, fs.ErrNotExist
	}
	return data, nil
}

func (m *memory) Write(name string, data []byte) error {
	m.calls++
	m.bytes += len(data)
	if m.calls == m.failAt {
		return errInjected
	}
	m.files[name] = data
	m.lastWritten = name
	return nil
}

// fixture is a table whose data files are only described.
type fixture struct {
	testing.TB
	dir   *memory
	rand  *rand.Rand
	now   time.Time
	table *Table
}

func testSchema(kind Kind) Schema {
	return Schema{Fields: []Field{
		{ID: 1, Name: "n", Type: Type{Kind: kind}},
		{ID: TimestampField, Name: "kafka_timestamp", Type: Type{Kind: TimestampTZ}},
	}}
}

func newFixture(t testing.TB, seed uint64) *fixture {
	f := &fixture{TB: t, dir: &memory{files: map[string][]byte{}}, rand: rand.New(rand.NewPCG(seed, 0)), now: epoch}
	f.table = New(f.dir, testSchema(Int), f.rand)
	f.commit(Change{Location: testLocation})
	return f
}

func (f *fixture) ok(err error) {
	if err != nil {
		f.Helper()
		f.Fatal(err)
	}
}

func (f *fixture) try(c Change) (*Table, error) {
	c.Now, c.Rand = f.now, f.rand
	return f.table.Commit(c)
}

func (f *fixture) commit(c Change) {
	f.Helper()
	next, err := f.try(c)
	f.ok(err)
	f.table = next
}

func long(v int64) []byte { return binary.LittleEndian.AppendUint64(nil, uint64(v)) }

func sized(rows int64, first, last time.Time) DataFile {
	return DataFile{Rows: rows, Size: 2000 + 50*rows, Columns: []ColumnStats{
		{ID: TimestampField, Size: 8 * rows, Values: rows, Lower: long(first.UnixMicro()), Upper: long(last.UnixMicro())}}}
}

func (f *fixture) named(file DataFile) DataFile {
	file.Name = DataFileName(f.table.Version()+1, f.rand)
	return file
}

func (f *fixture) file(rows int64, first, last time.Time) DataFile {
	return f.named(sized(rows, first, last))
}

func (f *fixture) append(files ...DataFile) { f.commit(Change{Append: files}) }

func join(files []DataFile) DataFile {
	rows := int64(0)
	first := int64(math.MaxInt64)
	last := int64(math.MinInt64)
	for _, file := range files {
		rows += file.Rows
		first = min(first, int64(binary.LittleEndian.Uint64(file.timestamps().Lower)))
		last = max(last, file.newest())
	}
	return sized(rows, time.UnixMicro(first), time.UnixMicro(last))
}

// merged returns the result of the next merge, or nil.
func (f *fixture) merged(limit int64) *Merged {
	plan, err := f.table.PlanMerge(limit, f.now)
	f.ok(err)
	if plan == nil {
		return nil
	}
	return &Merged{Plan: plan, Into: f.named(join(plan.Files))}
}

func (f *fixture) manifests(s snapshot) []manifest {
	manifests, err := readList(f.dir, s)
	f.ok(err)
	return manifests
}

func (f *fixture) entries(s snapshot) []entry {
	var all []entry
	for _, m := range f.manifests(s) {
		entries, err := readManifest(f.dir, m)
		f.ok(err)
		for _, e := range entries {
			if days := e.days(); m.spec == daySpec && (days.first < m.days.first || days.last > m.days.last) {
				f.Fatalf("a manifest of days %v has a file of days %v", m.days, days)
			}
			if e.sequence < m.minSequence || e.fileSequence > m.sequence || (e.status == added) != (e.snapshot == m.snapshot) {
				f.Fatalf("%+v does not fit %+v", e, m)
			}
		}
		all = append(all, entries...)
	}
	return all
}

func (f *fixture) names() map[string]bool {
	names := map[string]bool{}
	f.ok(f.table.Names(func(name string) {
		if names[name] {
			f.Fatalf("%s is visited twice", name)
		}
		names[name] = true
	}))
	return names
}
