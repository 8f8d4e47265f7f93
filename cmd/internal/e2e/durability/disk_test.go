//go:build e2e

package durability

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestDiskReturnsBesideAMountNamespace cuts the power of a disk while a mount namespace, like those of the manual's
// tests, has a copy of its mount. The disk must work again and have what was synced.
func TestDiskReturnsBesideAMountNamespace(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	e2e.Needs(t, "unshare")
	d := e2e.NewDisk(t, 64<<20)
	write := func(name string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(d.Dir, name), []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	holder := e2e.Start(t, "namespace", t.TempDir(), nil, "unshare", "--mount", "sh", "-c", "echo ready; exec tail -f /dev/null")
	holder.WaitLine(t, "ready", 10*time.Second)
	write("synced")
	d.Sync(t)
	d.Cut(t)
	d.Power(t)
	if got := e2e.ReadText(t, filepath.Join(d.Dir, "synced")); got != "synced" {
		t.Errorf("the synced file contains %q", got)
	}
	write("later")
}
