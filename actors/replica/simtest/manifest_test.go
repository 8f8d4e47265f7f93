//go:build e2e

package simtest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/protocol/config"
)

// TestManifestIsMended damages a manifest. Scrubbing must find that while the running node still knows its
// content, and have it written again. Otherwise the partition would be lost at the next start.
func TestManifestIsMended(t *testing.T) {
	b := filled(t, rig.Options{Broker: func(c *config.Broker) { c.ScrubInterval = 500 * time.Millisecond }})
	m, told := b.leader(), b.told()
	want := b.manifest(m)
	flip(t, m.Disk, "manifest")
	if !b.RunUntil(20*time.Second, func() bool { return slices.Equal(b.manifest(m), want) }) {
		t.Fatalf("it stays damaged: %s", strings.Join(*told, "\n"))
	}
	if !strings.Contains(strings.Join(*told, "\n"), "corrupt manifest") {
		t.Error("nobody is told")
	}
}
