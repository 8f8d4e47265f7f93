//go:build e2e

package durability

import (
	"bytes"
	"errors"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
	"chronik/wal/vfs"
)

// TestFullDiskAfterReflink copies a data directory on XFS, which shares its blocks, and fills the disk. The node must
// refuse records instead of crashing, restart, take commands, and go on once there is room.
func TestFullDiskAfterReflink(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	for _, steps := range [][]string{
		{"stop", "copy", "start"}, // the producer fills the disk
		{"copy"},
		{"stop", "copy", "start", "fill"},
		{"kill", "copy", "fill", "start"},
		{"fill", "produce", "free", "copy", "fill"},
	} {
		t.Run(filepath.Join(steps...), func(t *testing.T) {
			r := newReflinkRun(t)
			for _, step := range steps {
				r.do(step)
			}
			for _, step := range []string{"produce", "kill", "start", "stop", "fill", "start"} {
				r.do(step)
			}
			if got := len(e2e.ReadAll(t, []string{r.node.Addr}, "full")); got != r.acknowledged {
				t.Fatalf("%d records are there, %d were acknowledged", got, r.acknowledged)
			}
			if _, err := kadm.NewClient(r.client).DeleteTopic(t.Context(), "full"); err != nil {
				t.Fatal(err)
			}
			r.shell(`rm -r backup filler*`)
			e2e.Eventually(t, time.Minute, "a record is accepted again", func() error {
				return produceOnce(t, r.client, "after", []byte("x"))
			})
		})
	}
}

// TestReflinkedReserveIsReplaced uses a reserve of written zeros, as tar leaves it. XFS does not share unwritten blocks.
func TestReflinkedReserveIsReplaced(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	r := newReflinkRun(t)
	r.do("stop")
	r.shell(`dd if=/dev/zero of=data/segments/reserve bs=1M count=40 conv=notrunc`)
	r.do("copy")
	r.do("start")
	f, err := vfs.OS{}.Open(filepath.Join(r.disk, "data/segments/reserve"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	if size, err := f.Size(); err != nil || size == 0 || vfs.Reflinked(f) {
		t.Errorf("deleting the reserve would free nothing: %d bytes, error %v", size, err)
	}
}

type reflinkRun struct {
	t            *testing.T
	disk         string
	node         *e2e.Node
	client       *kgo.Client
	acknowledged int
}

// newReflinkRun starts a node that has filled several files of its log.
func newReflinkRun(t *testing.T) *reflinkRun {
	t.Helper()
	r := &reflinkRun{t: t, disk: loopDisk(t, "xfs", "400M", "defaults")}
	r.node = e2e.StandaloneIn(t, filepath.Join(r.disk, "data"))
	r.node.Env = append(r.node.Env, "KAFKA_NODE_MEMORY_BYTES=268435456") // for small log files
	r.do("start")
	r.shell(`fallocate -l 1M spare`)
	e2e.CreateTopic(t, []string{r.node.Addr}, "full", 1, 1, nil)
	e2e.CreateTopic(t, []string{r.node.Addr}, "after", 1, 1, nil)
	for range 70 {
		if err := r.produce(); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

func (r *reflinkRun) produce() error {
	err := produceOnce(r.t, r.client, "full", bytes.Repeat([]byte{'v'}, 900_000))
	if err == nil {
		r.acknowledged++
	}
	return err
}

func (r *reflinkRun) do(step string) {
	switch step {
	case "start":
		r.node.Restart(r.t)
		r.client = e2e.Client(r.t, []string{r.node.Addr}, kgo.MaxVersions(kversion.V3_0_0()))
		r.t.Cleanup(r.client.Close)
	case "stop":
		r.node.Signal(syscall.SIGTERM)
		r.node.WaitExit(r.t, time.Minute)
	case "kill":
		r.node.Kill()
	case "copy": // a running node may delete a file meanwhile
		r.shell(`cp -a --reflink=always data backup; test -d backup/wal`)
	case "free": // for the copy's inodes
		r.shell(`rm spare`)
	case "fill":
		r.shell(`f=$(mktemp fillerXXXX) || exit 0
for s in 65536 4096 256 16 4; do while fallocate -o "$(stat -c %s "$f")" -l ${s}K "$f"; do :; done; done`)
	case "produce":
		e2e.AwaitLeaders(r.t, kadm.NewClient(r.client), "full", 1)
		for err := error(nil); !errors.Is(err, kerr.KafkaStorageError); {
			if err = r.produce(); err != nil && !errors.Is(err, kerr.KafkaStorageError) {
				r.t.Fatalf("after %d records: %v", r.acknowledged, err)
			}
		}
	}
}

func (r *reflinkRun) shell(script string) {
	if out, err := e2e.Run(r.t, time.Minute, "", "sh", "-c", `cd "$0" || exit; `+script, r.disk); err != nil {
		r.t.Fatalf("%s: %v\n%s", script, err, out)
	}
}
