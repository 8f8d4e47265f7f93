//go:build e2e

package durability

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestDamagedSharedFile overwrites batches in a shared file of the running leader. A consumer must read every
// record as it was written, and afterwards the replicas must have the same data.
func TestDamagedSharedFile(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	c := e2e.StartCluster(t, 3, "--config", e2e.ConfigFile(t, "fetch.cache.max.bytes=0")) // the consumer must read the file
	e2e.CreateTopic(t, c.Addrs(), "rot", 1, 3, map[string]*string{"segment.bytes": kadm.StringPtr("8388608")})
	c.AwaitInSync(t, "rot")
	load := e2e.StartLoad(t, c.Addrs(), "rot", 0, 1)
	leader := c.Leader(t, "rot", 0)
	var kept []string
	e2e.Eventually(t, time.Minute, "a kept file", func() error {
		load.Fill(t, 20, 500<<10, 1)
		kept, _ = filepath.Glob(filepath.Join(leader.Dir, "wal", "*.data"))
		if len(kept) == 0 {
			return errors.New("there is none")
		}
		return nil
	})
	f, err := os.OpenFile(kept[0], os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteAt(bytes.Repeat([]byte("rot"), 200<<10), 4<<20) // longer than any gap between two batches
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		t.Fatal(err)
	}
	load.Verify(t)
	leader.WaitLine(t, "repaired corrupt segment", time.Minute)
	c.StopAll(t)
	leader.Verify(t)
	c.SameOnDisk(t, "rot-0")
}
