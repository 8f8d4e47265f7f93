package iceberg

import (
	"runtime"
	"testing"
)

// sample returns a table with all kinds of entries under both specs.
func sample(t testing.TB) *fixture {
	f := newFixture(t, 1)
	f.append(f.file(1, epoch, epoch), f.file(2, epoch, epoch.Add(day)))
	f.commit(Change{Schema: new(testSchema(Long)), Append: []DataFile{f.file(3, epoch.Add(day), epoch.Add(day))},
		DeleteBefore: epoch.Add(day), Properties: map[string]string{"a": "b"}})
	return f
}

// The name has the checksum of the file, which has the names of all others. Stored tables must stay readable:
// if this fails after a release, keep a decoder for the old form.
func TestFormatIsPinned(t *testing.T) {
	if name := sample(t).table.Name(); name != "000000000003-16a0a28bb2ad56c7125662be.metadata.json" {
		t.Fatalf("got %s", name)
	}
}

// FuzzDecode calls the decoders directly, since no mutated file would pass its checksum.
func FuzzDecode(f *testing.F) {
	table := sample(f)
	for name := range table.names() {
		f.Add(table.dir.files[name])
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for spec := range specs {
			if entries, err := decodeManifest(data, spec); err == nil {
				planner{limit: testLimit}.plan(entries)
				again, err := decodeManifest(encodeManifest(testLocation, Schema{}, spec, entries), spec)
				if err != nil || len(again) != len(entries) {
					t.Fatalf("%d of %d entries are left: %v", len(again), len(entries), err)
				}
			}
		}
		_, _ = decodeList(data)
		if meta, err := decodeMetadata(data); err == nil {
			(&Table{meta: meta}).Due(0)
			if _, err := decodeMetadata(meta.encode()); err != nil {
				t.Fatal(err)
			}
		}
		ParseName(string(data))
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; used > 1<<20+400*uint64(len(data)) {
			t.Fatalf("%d bytes took %d of memory", len(data), used)
		}
	})
}
