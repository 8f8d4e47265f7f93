//go:build e2e

package durability

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// smallRecord is a size whose batches are copied into the files of their segment. Larger ones stay in shared files.
const smallRecord = 7000

// sealedFiles are the data files of a node's segments that are as large as the segments of these tests become.
func sealedFiles(t testing.TB, n *e2e.Node) []string {
	t.Helper()
	all, err := filepath.Glob(n.Dir + "/segments/*/*.log")
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(all, func(name string) bool { i, err := os.Stat(name); return err != nil || i.Size() < 800<<10 })
}

// flip changes bits in three places of a file, and in its index beside it.
func flip(t testing.TB, name string) {
	t.Helper()
	for _, name := range []string{name, strings.TrimSuffix(name, ".log") + ".idx"} {
		f, err := os.OpenFile(name, os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		i, err := f.Stat()
		if err != nil {
			t.Fatal(err)
		}
		for _, at := range []int64{5, i.Size() / 2, i.Size() - 9} {
			var b [1]byte
			_, rerr := f.ReadAt(b[:], at)
			b[0] ^= 0x10
			_, werr := f.WriteAt(b[:], at)
			if err := errors.Join(rerr, werr); err != nil {
				t.Fatal(err)
			}
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			t.Fatal(err)
		}
	}
}

// TestDamagedSegments flips bits in segments of the running leader, of a running follower and of a stopped
// node, and truncates and removes files of the latter, all under load. No consumer may read wrong data.
// Scrubbing must find and repair everything, and finally all disks must verify and have the same data.
func TestDamagedSegments(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c := e2e.StartCluster(t, 3)
	e2e.CreateTopic(t, c.Addrs(), "rot", 1, 3, map[string]*string{"segment.bytes": kadm.StringPtr("1048576")})
	c.AwaitInSync(t, "rot")
	load := e2e.StartLoad(t, c.Addrs(), "rot", 2, 100)
	load.Observe(t, 1)
	load.Fill(t, 1200, smallRecord, 1)
	leader := c.Leader(t, "rot", 0)
	var others []*e2e.Node
	for _, n := range c.Nodes {
		e2e.Eventually(t, 20*time.Second, "sealed segments", func() error {
			if have := len(sealedFiles(t, n)); have < 6 {
				return fmt.Errorf("node %d has %d", n.ID, have)
			}
			return nil
		})
		if n != leader {
			others = append(others, n)
		}
	}
	cl := e2e.Client(t, c.Addrs())
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	if _, err := kadm.NewClient(cl).AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "log.scrub.interval.ms", Value: kadm.StringPtr("1000")}}); err != nil {
		t.Fatal(err)
	}
	stopped := others[1]
	stopped.Kill()
	files := sealedFiles(t, stopped)
	flip(t, files[0])
	if err := errors.Join(os.Truncate(files[1], 1000), os.Remove(files[2])); err != nil {
		t.Fatal(err)
	}
	stopped.Restart(t)
	flip(t, sealedFiles(t, leader)[3])
	flip(t, sealedFiles(t, others[0])[4])
	load.AwaitMore(t, 300, 30*time.Second)
	for n, want := range map[*e2e.Node]int{leader: 1, others[0]: 1, stopped: 3} {
		e2e.Eventually(t, 60*time.Second, "repairs", func() error {
			if have := strings.Count(strings.Join(n.Lines(), "\n"), "repaired corrupt segment"); have < want {
				return fmt.Errorf("node %d has repaired %d of %d", n.ID, have, want)
			}
			return nil
		})
	}
	load.Verify(t)
	c.StopAll(t)
	for _, n := range c.Nodes {
		n.Verify(t)
	}
	c.SameOnDisk(t, "rot-0")
	for i, name := range sealedFiles(t, leader)[:6] {
		want, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, n := range others {
			if got, err := os.ReadFile(sealedFiles(t, n)[i]); err != nil || string(got) != string(want) {
				t.Errorf("%s is another one on node %d (%v)", name, n.ID, err)
			}
		}
	}
}

// TestDamageStandalone starts a standalone node with damaged segments. It must log file and offset, refuse
// the lost data with KAFKA_STORAGE_ERROR, serve everything else, and leave the files as they are.
func TestDamageStandalone(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t)
	e2e.CreateTopic(t, []string{n.Addr}, "rot", 1, 1, map[string]*string{"segment.bytes": kadm.StringPtr("1048576")})
	load := e2e.StartLoad(t, []string{n.Addr}, "rot", 0, 1)
	load.Fill(t, 600, smallRecord, 1)
	n.Kill()
	n.Damaged = true
	files := sealedFiles(t, n)
	flip(t, files[0])
	damaged, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	n.Restart(t)
	read := func(from int64) error {
		cl := e2e.Client(t, []string{n.Addr}, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"rot": {0: kgo.NewOffset().At(from)}}), kgo.KeepRetryableFetchErrors())
		defer cl.Close()
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		fs := cl.PollFetches(ctx)
		for _, e := range fs.Errors() {
			return e.Err
		}
		return nil
	}
	e2e.Eventually(t, 20*time.Second, "a leader, and what is whole", func() error { return read(450) })
	if err := read(0); !errors.Is(err, kerr.KafkaStorageError) {
		t.Errorf("what is damaged is answered with %v", err)
	}
	n.WaitLine(t, "corrupt segment;.*"+filepath.Base(strings.TrimSuffix(files[0], ".log"))+`.*offset`, 10*time.Second)
	if now, err := os.ReadFile(files[0]); err != nil || string(now) != string(damaged) {
		t.Errorf("the damaged file was changed (%v)", err)
	}
}
