//go:build e2e

package durability

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// eachFile visits the files of a directory that a node may be changing.
func eachFile(dir string, visit func(name string, info fs.FileInfo)) {
	_ = filepath.Walk(dir, func(name string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().IsRegular() {
			visit(name, info)
		}
		return nil
	})
}

// TestSharedFiles writes two topics into the same files of the log, and deletes one. The other must be whole in a copy
// of the directory, and after its batches were drained. The full form waits until no file has a deleted record.
func TestSharedFiles(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	const size, records, doomed = 128 << 10, 800, 6 // doomed: records of the deleted topic for each of the other
	n := e2e.StartStandalone(t)
	addrs := []string{n.Addr}
	e2e.CreateTopic(t, addrs, "stays", 2, 1, nil)
	e2e.CreateTopic(t, addrs, "goes", 2, 1, nil)
	cl := e2e.Client(t, addrs, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(64))
	defer cl.Close()
	secret := []byte("a record of the deleted topic")
	failed := func(_ *kgo.Record, err error) {
		if err != nil {
			t.Error(err)
		}
	}
	gone := bytes.Repeat(secret, size/len(secret))
	for i := range int64(records) {
		cl.Produce(context.Background(), &kgo.Record{Topic: "stays", Value: e2e.Payload(i, size)}, failed)
		for range doomed {
			cl.Produce(context.Background(), &kgo.Record{Topic: "goes", Value: gone}, failed)
		}
	}
	failed(nil, cl.Flush(context.Background()))
	whole := func(n *e2e.Node) {
		t.Helper()
		if got := e2e.ReadAll(t, []string{n.Addr}, "stays"); len(got) != records {
			t.Fatalf("%d of %d records are there", len(got), records)
		}
	}
	used := func() (total int64) {
		eachFile(n.Dir, func(_ string, info fs.FileInfo) { total += info.Sys().(*syscall.Stat_t).Blocks * 512 })
		return total
	}
	before := used()
	if _, err := kadm.NewClient(cl).DeleteTopic(context.Background(), "goes"); err != nil {
		t.Fatal(err)
	}
	e2e.Eventually(t, time.Minute, "the space to come back", func() error {
		if drained := e2e.Metric(t, n, "chronik_drained_bytes_total"); drained == 0 || used() > before-records*doomed*size/3 {
			return fmt.Errorf("%d of %d bytes are in use, %v were drained", used(), before, drained)
		}
		return nil
	})
	whole(n)
	began := time.Now()
	e2e.Eventually(t, 3*time.Minute, "the deleted records to leave the disk", func() (err error) {
		eachFile(n.Dir, func(name string, _ fs.FileInfo) {
			if b, _ := os.ReadFile(name); err == nil && bytes.Contains(b, secret) {
				err = fmt.Errorf("%s has some", name)
			}
		})
		return err
	})
	t.Logf("no file has a deleted record after %v; %d MB are in use", time.Since(began), used()/1e6)
	n.Kill()
	copied := filepath.Join(t.TempDir(), "copy")
	for _, command := range [][]string{{"cp", "-a", n.Dir, copied}, {e2e.Binary(t), "verify-log", copied}} {
		if out, err := e2e.Run(t, time.Minute, "", command[0], slices.Clone(command[1:])...); err != nil {
			t.Fatalf("%v: %v\n%s", command, err, out)
		}
	}
	restored := e2e.StandaloneIn(t, copied)
	restored.Restart(t)
	whole(restored)
}
