package e2e

import (
	"crypto/rand"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/protocol/batch"
	"chronik/wal"
	"chronik/wal/vfs"
)

// diskLimit returns how many MB a second the disk makes durable, for one writer of 4 MiB at a time.
func diskLimit(t *testing.T) float64 {
	t.Helper()
	const size = 256 << 20
	name, piece := filepath.Join(t.TempDir(), "limit"), make([]byte, 4<<20)
	rand.Read(piece)
	f, err := vfs.OS{}.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer os.Remove(name)
	f = vfs.Direct(vfs.OS{}, f, name, 4096)
	defer f.Close()
	err = f.Allocate(size)
	began := time.Now()
	for at := 0; at < size && err == nil; at += len(piece) {
		if err = f.WriteV([][]byte{piece}, int64(at)); err == nil {
			err = f.Datasync()
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return size / 1e6 / time.Since(began).Seconds()
}

// TestBenchStartLarge: from the start of the process to the first acknowledged record, after kill -9 of a node with
// 100 GB in batches of 64 KB. Its indexes are real, and its segments have holes for batches.
func TestBenchStartLarge(t *testing.T) {
	suite.Require(t, suite.Benchmark)
	c := newContest(t)
	n := StartStandalone(t)
	n.Damaged = true
	CreateTopic(t, []string{n.Addr}, "large", 1, 1, nil)
	c.run("produce", n.Addr, nil, "--topic", "large", "--batch", "65536", "--rate", "500", "--duration", "1s")
	n.Kill()
	inflate(t, filepath.Join(n.Dir, "segments"), 100)
	r := row{Work: "start to first ack, 100 GB", Figure: "s, ours", Goal: 1, Low: true}
	for range c.rounds {
		n.launch(t)
		r.Ours = append(r.Ours, firstAck(t, n.Addr, "large").Seconds())
		n.Kill()
	}
	if size := sizeOf(t, n.Dir); size < 100e9 {
		t.Fatalf("the node has %d bytes", size)
	}
	c.add(r)
}

// inflate appends segments of 1 GiB to each partition in a directory, as if it had copied them from a leader.
func inflate(t *testing.T, dir string, segments int) {
	t.Helper()
	s, err := wal.OpenSegments(sparseFS{vfs.OS{}}, dir)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	now := time.Now().UnixMilli()
	data := batch.Build(batch.Params{}, []batch.Record{{Value: make([]byte, 64<<10)}})
	for g, st := range s.Groups() {
		var checkpoint map[string]any // see actors/replica/state.go
		if err := json.Unmarshal(st.Checkpoint[1:], &checkpoint); err != nil {
			t.Fatal(err)
		}
		for range segments {
			a := wal.SegmentAppend{Group: g, Name: st.Name, NextOffset: st.NextOffset}
			for range 1 << 30 / len(data) {
				st.Last.Index++
				a.Entries = append(a.Entries, wal.SegmentEntry{Entry: wal.Entry{Index: st.Last.Index, Term: st.Last.Term, Data: data},
					BaseOffset: st.NextOffset, LastOffset: st.NextOffset, MaxTimestamp: now})
				st.NextOffset++
			}
			a.Entries[len(a.Entries)-1].Roll = true
			checkpoint["Last"], checkpoint["State"].(map[string]any)["NextOffset"] = st.Last, st.NextOffset
			raw, _ := json.Marshal(checkpoint) // it was JSON before
			a.Checkpoint = append(st.Checkpoint[:1:1], raw...)
			if _, err := s.Append(a); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// sparseFS leaves holes where batches are written.
type (
	sparseFS   struct{ vfs.FS }
	sparseFile struct{ vfs.File }
)

func (s sparseFS) Open(name string) (vfs.File, error)   { return sparse(s.FS.Open(name)) }
func (s sparseFS) Create(name string) (vfs.File, error) { return sparse(s.FS.Create(name)) }

func sparse(f vfs.File, err error) (vfs.File, error) { return sparseFile{f}, err }

func (f sparseFile) WriteV(parts [][]byte, end int64) error {
	for _, p := range parts {
		end += int64(len(p))
	}
	return f.Truncate(end)
}
