//go:build e2e

package durability

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestRefusalsNameTheRemedy corrupts or removes each file without which a node does not start.
func TestRefusalsNameTheRemedy(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	n := e2e.StartStandalone(t)
	e2e.CreateTopic(t, []string{n.Addr}, "t", 1, 1, nil)
	n.Stopped(t)
	logs, err := filepath.Glob(filepath.Join(n.Dir, "wal", "*"))
	if err != nil || len(logs) == 0 {
		t.Fatal(logs, err)
	}
	for _, name := range []string{filepath.Join(n.Dir, "format.json"), filepath.Join(n.Dir, "metadata.snapshot"),
		logs[0]} {
		good, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, at := range []int{8, 30, -1} { // a version, some content, the whole file
			bad := bytes.Clone(good)
			if at >= 0 {
				bad[at] ^= 0x40
				err = os.WriteFile(name, bad, 0o644)
			} else if name != logs[0] {
				err = os.Remove(name)
			}
			if err != nil {
				t.Fatal(err)
			}
			e2e.Refused(t, n.Args, "from a backup", "--dump TOPIC-P --json")
		}
		if err := os.WriteFile(name, good, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// TestLostLogIsRefusedAndRepaired follows the remedy for a lost newest file.
func TestLostLogIsRefusedAndRepaired(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	n := e2e.StartStandalone(t)
	e2e.CreateTopic(t, []string{n.Addr}, "t", 1, 1, nil)
	e2e.Refused(t, []string{"repair", n.Dir}, "stop its node first")
	n.Stopped(t)
	if err := os.Remove(filepath.Join(n.Dir, "wal", "00000001.wal")); err != nil {
		t.Fatal(err)
	}
	e2e.ServerCommand(t, "Metadata may be lost", "repair", n.Dir)
	e2e.Refused(t, n.Args, "are missing", "chronik-server repair "+n.Dir)
	e2e.Refused(t, []string{"verify-log", n.Dir}, "are missing")
	e2e.ServerCommand(t, "Repaired", "repair", n.Dir, "--accept-data-loss")
	e2e.ServerCommand(t, "no corruption", "verify-log", n.Dir)
}
