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

// The log and defragmentation each write a byte once, and the drained files replace the zeros. All times are virtual.
func TestLightLoadIsWrittenTwice(t *testing.T) {
	suite.Require(t, suite.Integration)
	const fileSize, batchBytes, rate = 8 << 20, 16 << 10, 10_000_000
	l := newSteadyLoadWith(t, wal.Options{FileSize: fileSize, Files: 4},
		map[string]string{config.DefragmentDelay: "500", "node.memory.bytes": "268435456"}, batchBytes, rate)
	l.RunFor(9 * time.Second) // until the first windows are drained
	l.Nodes[0].UseVolume(vfs.GP3)
	l.latencies = nil
	l.RunFor(10 * time.Second)
	if l.Violation != nil {
		t.Fatal(l.Violation)
	}
	slices.Sort(l.latencies)
	used, n := l.Nodes[0].VolumeUsage(), len(l.latencies)
	bytes := float64(used.WrittenBytes) / float64(n*batchBytes)
	t.Logf("%d batches, each %.2f times its size; p50 %v, p99 %v", n, bytes, l.latencies[n/2], l.latencies[n*99/100])
	if bytes > 2.35 {
		t.Error("want at most 2.35 times the size")
	}
}
