package verify

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/segment"
	"chronik/wal/vfs"
)

var exportedLines = []string{
	`{"offset":0,"timestamp":1,"key":"k","value":"\u003cé\u003e\u001b",` +
		`"headers":[{"key":"h","value":{"base64":"AP8="}},{"key":"null","value":null}]}`,
	`{"offset":1,"timestamp":2,"key":{"base64":"wps="},"value":""}`,
	`{"offset":2,"timestamp":3,"key":null,"value":"aborted","transaction":"aborted"}`,
	`{"offset":4,"timestamp":3,"key":null,"value":"committed","transaction":"committed"}`,
	`{"offset":6,"timestamp":3,"key":null,"value":"open","transaction":"open","above_high_watermark":true}`,
}

// exportedNode returns a directory with the records of exportedLines: offsets up to 4 in a segment, the rest in
// the log.
func exportedNode(t *testing.T) string {
	t.Helper()
	producer := batch.Producer{ID: 7}
	transactional := func(value string) []byte {
		return batch.Build(batch.Params{Producer: &producer, Transactional: true},
			[]batch.Record{{Timestamp: 3, Value: []byte(value)}})
	}
	w := wal.Write{Group: 2, Birth: &wal.Birth{Group: 2, Name: "t-0"}, HardState: &wal.HardState{Term: 1, Commit: 5}}
	var entries []segment.SegmentEntry
	next := kafka.Offset(0)
	for i, b := range [][]byte{
		batch.Build(batch.Params{Codec: batch.Zstd}, []batch.Record{
			{Timestamp: 1, Key: []byte("k"), Value: []byte("<é>\x1b"),
				Headers: []batch.RecordHeader{{Key: "h", Value: []byte{0, 0xff}}, {Key: "null"}}},
			{Timestamp: 2, Key: []byte("\u009b"), Value: []byte{}}}),
		transactional("aborted"), batch.BuildMarker(producer, batch.Marker{}, 3),
		transactional("committed"), batch.BuildMarker(producer, batch.Marker{Commit: true}, 3),
		transactional("open"),
	} {
		batch.Stamp(b, next, 1)
		h, _ := batch.ParseHeader(b)
		e := wal.Entry{Index: wal.Index(i + 1), Term: 1, Data: b}
		w.Entries, next = append(w.Entries, e), h.NextOffset()
		entries = append(entries, segment.SegmentEntry{Entry: e, BaseOffset: int64(h.BaseOffset),
			LastOffset:   int64(h.LastOffset()),
			MaxTimestamp: int64(h.MaxTimestamp)})
	}
	dir := t.TempDir()
	n := &node{}
	var errs [3]error
	n.dir, errs[0] = wal.OpenDir(vfs.OS{}, dir, 1, wal.DirectoryID{1})
	n.log, _, errs[1] = wal.Open(vfs.OS{}, filepath.Join(dir, "wal"), small())
	n.segs, errs[2] = segment.OpenSegments(vfs.OS{}, filepath.Join(dir, "segments"), nil)
	if errs != [3]error{} {
		t.Fatal(errs)
	}
	defer n.stop()
	mustCommit(t, n.log, w)
	var open segment.OpenTxns
	res := mustAppend(t, n.segs, segment.SegmentAppend{Group: 2, Name: "t-0", Entries: entries[:4], Checkpoint: []byte("x"),
		Aborted: rowsIn(&open, entries[:4])})
	mustCommit(t, n.log, wal.Write{Group: 2, Release: &res.Last})
	return dir
}

// TestExport: every record that verifies is exported, whatever else is corrupt.
func TestExport(t *testing.T) {
	t.Parallel()
	flip := func(at int) func([]byte) []byte { return func(b []byte) []byte { b[at] ^= 1; return b } }
	const first = "segments/2/00000000000000000000"
	for name, c := range map[string]struct {
		file   string
		change func([]byte) []byte // nil removes the file
		want   []string
	}{
		"intact":           {"", nil, exportedLines},
		"corrupt manifest": {"segments/2/" + segment.ManifestName, flip(20), exportedLines},
		"corrupt index":    {first + ".idx", flip(3), exportedLines},
		"missing index":    {first + ".idx", nil, exportedLines},
		"corrupt format":   {"format.json", flip(0), exportedLines},
		"corrupt batch":    {first + ".log", flip(batch.HeaderSize + 2), exportedLines}, // the log still has a copy
		"missing segment":  {first + ".log", nil, exportedLines},
	} {
		dir := exportedNode(t)
		if file := filepath.Join(dir, c.file); c.change != nil {
			b, err := os.ReadFile(file)
			if err != nil || os.WriteFile(file, c.change(b), 0o644) != nil {
				t.Fatal(name, err)
			}
		} else if c.file != "" && os.Remove(file) != nil {
			t.Fatal(name)
		}
		var out strings.Builder
		r, err := Export(vfs.OS{}, dir, "t-0", nil, nil, &out)
		if err != nil {
			t.Fatal(name, err)
		}
		got := strings.Split(strings.TrimSpace(out.String()), "\n")
		if !slices.Equal(got, c.want) || r.Damaged() != (c.file != "") {
			t.Errorf("%s: problems %v, exported\n%s", name, r.Problems, &out)
		}
	}
}

func TestExportFindsRenamedPartition(t *testing.T) {
	t.Parallel()
	dir := exportedNode(t)
	for group, stored := range map[wal.GroupID]bool{2: true, 99: false} {
		var out strings.Builder
		_, err := Export(vfs.OS{}, dir, "renamed-0", func(*Salvaged) wal.GroupID { return group }, nil, &out)
		if (err == nil) != stored || (out.Len() > 0) != stored {
			t.Errorf("group %d: %v, exported %q", group, err, &out)
		}
	}
}
