//go:build e2e

package actortest

import (
	"errors"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/node/health"
	"chronik/wal"
)

// A node is moved with two copies, the second of which deletes nothing.
func TestSecondCopyOfADataDirectory(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		w, _ := withHistory(t, nodes, 10)
		w.CreateTiered("deleted", nodes)
		w.Fill("deleted", 5)
		n := w.c.Nodes[0]
		target := n.Disk.Kill()
		req := &kmsg.DeleteTopicsRequest{Version: 3, TopicNames: []string{"deleted"}, TimeoutMillis: 3000}
		w.Ask(func() string { return KafkaAddr(1) }, req, func(kmsg.Response) bool { return w.Newest().Topics["deleted"] == nil })
		w.Fill("a", 30)
		w.c.RunFor(70 * time.Second) // a purge replaces the files of the log
		want := w.records("a")
		n.CrashKeeping(1)
		for _, name := range n.Disk.Names() {
			content, err := wal.ReadFile(n.Disk, name)
			err = errors.Join(err, target.MkdirAll(path.Dir(name)), wal.ReplaceFile(target, path.Dir(name), path.Base(name), content))
			if err != nil {
				t.Fatal(err)
			}
		}
		outdated := false
		w.c.Tell(func(line string) { outdated = outdated || strings.Contains(line, "an outdated copy") })
		n.Disk = target
		n.Start()
		w.c.Tell(nil)
		if !outdated {
			t.Fatalf("the start has found no outdated file: %v", w.c.Violation)
		}
		RunTogether(w)
		w.awaitLeaderOn("a", 1)
		w.expectRecords("a", want)
		w.ExpectCondition(health.DataCorrupt, false)
		w.ExpectCondition(health.DataSetAside, true)
	}
}
