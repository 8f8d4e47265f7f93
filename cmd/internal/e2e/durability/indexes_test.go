//go:build e2e

package durability

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestIndexesRebuilt deletes and damages indexes of segments while a node is down. It must start, rebuild
// them, and serve every record by offset and by time.
func TestIndexesRebuilt(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	n := e2e.StartStandalone(t)
	set := func(s string) *string { return &s }
	e2e.CreateTopic(t, []string{n.Addr}, "indexed", 1, 1, map[string]*string{"segment.bytes": set("1048576")})
	cl := e2e.Client(t, []string{n.Addr}, kgo.DefaultProduceTopic("indexed"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer cl.Close()
	const records = 400
	first := time.Now().Add(-time.Hour).Truncate(time.Millisecond)
	for i := range records {
		r := &kgo.Record{Value: fmt.Appendf(make([]byte, 20<<10), "%d", i), Timestamp: first.Add(time.Duration(i) * time.Second)}
		if err := cl.ProduceSync(e2e.Within(t), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	n.Kill()
	n.Restart(t) // what was in memory only moves on
	n.Kill()
	files, err := filepath.Glob(filepath.Join(n.Dir, "segments", "*", "*.idx"))
	if err != nil || len(files) < 4 {
		t.Fatalf("indexes are %v, %v", files, err)
	}
	for i, name := range files {
		if i%2 == 0 {
			err = os.Remove(name)
		} else {
			var f *os.File
			if f, err = os.OpenFile(name, os.O_WRONLY, 0); err == nil {
				_, err = f.WriteAt([]byte("damage"), 70)
				_ = f.Close()
			}
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	n.Restart(t)
	n.WaitLine(t, "rebuilt missing or corrupt segment indexes", time.Second)
	got := readOffsets(t, n.Addr, "indexed", records)
	for i, o := range got {
		if o != int64(i) {
			t.Fatalf("offset %d came at place %d", o, i)
		}
	}
	adm := kadm.NewClient(cl)
	for i := 0; i < records; i += 37 {
		listed, err := adm.ListOffsetsAfterMilli(e2e.Within(t), first.Add(time.Duration(i)*time.Second-500*time.Millisecond).UnixMilli(), "indexed")
		if err != nil {
			t.Fatal(err)
		}
		if o, _ := listed.Lookup("indexed", 0); o.Offset != int64(i) {
			t.Errorf("half a second before record %d comes offset %d", i, o.Offset)
		}
	}
}

// readOffsets reads so many records from the beginning and returns their offsets.
func readOffsets(t *testing.T, addr, topic string, count int) (out []int64) {
	t.Helper()
	cl := e2e.Client(t, []string{addr}, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}))
	defer cl.Close()
	for ctx := e2e.Within(t); len(out) < count; {
		fs := cl.PollFetches(ctx)
		if err := fs.Err(); err != nil {
			t.Fatalf("after %d records: %v", len(out), err)
		}
		fs.EachRecord(func(r *kgo.Record) { out = append(out, r.Offset) })
	}
	return out
}
