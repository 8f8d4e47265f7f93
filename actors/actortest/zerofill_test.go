//go:build e2e

package actortest

import (
	"slices"
	"testing"
	"time"

	"chronik/actors/actortest/suite"
	"chronik/protocol/config"
	"chronik/wal"
	"chronik/wal/vfs"
)

// All times are virtual, so the results do not depend on the machine.
func TestKeptFilesAreZeroFilledUnderLightLoad(t *testing.T) {
	suite.Require(t, suite.Integration)
	if !vfs.CanReserve {
		t.Skip("files are filled when they are created")
	}
	for name, c := range map[string]struct {
		batchBytes, rate int
		extended         bool
		maxWrites        float64 // per batch, including zeros; 0: any
		maxBytes         float64 // per byte produced
	}{
		"light":  {64 << 10, 10_000_000, false, 1.8, 2.3},
		"off":    {64 << 10, 10_000_000, false, 0, 1.3},
		"small":  {16 << 10, 2_000_000, true, 1.3, 2.3},
		"medium": {64 << 10, 22_000_000, true, 1.8, 2.3},
		"heavy":  {256 << 10, 50_000_000, false, 0, 1.2},
		"peak":   {256 << 10, 150_000_000, true, 0, 1.2},
	} {
		t.Run(name, func(t *testing.T) {
			if c.extended {
				suite.Require(t, suite.Extended)
			}
			const fileSize = 4 << 20
			settings := map[string]string{}
			if name == "off" {
				settings[config.ZeroFillBelow] = "0"
			}
			l := newSteadyLoadWith(t, wal.Options{FileSize: fileSize}, settings, c.batchBytes, c.rate)
			perFile := time.Second * fileSize / time.Duration(c.rate)
			l.RunFor(max(2*perFile, time.Second)) // past the first files, and until the rate is known
			l.Nodes[0].UseVolume(vfs.GP3)
			l.latencies = nil
			l.RunFor(max(3*perFile, time.Second))
			if l.Violation != nil {
				t.Fatal(l.Violation)
			}
			slices.Sort(l.latencies)
			used, n := l.Nodes[0].VolumeUsage(), len(l.latencies)
			writes, bytes := float64(used.Writes)/float64(n), float64(used.WrittenBytes)/float64(n*c.batchBytes)
			t.Logf("%d batches, each %.2f writes and %.2f times its size; p50 %v, p99 %v",
				n, writes, bytes, l.latencies[n/2], l.latencies[n*99/100])
			if bytes > c.maxBytes || (c.maxWrites > 0 && writes > c.maxWrites) {
				t.Errorf("want at most %v writes and %v times the size", c.maxWrites, c.maxBytes)
			}
		})
	}
}
