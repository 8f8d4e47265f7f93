//go:build e2e

package simtest

import (
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/wal"
)

// TestFlushShare: how much a replica gathers for a flush depends on what the others have gathered, and not on how
// many they are.
func TestFlushShare(t *testing.T) {
	const mb = 1 << 20
	b := newBench(t, rig.Options{FlushBytes: 16 * mb, WAL: wal.Options{FileSize: 8 * mb, FirstFile: 8 * mb}})
	node := b.leader().Actors
	node.Replicas.Store(10_000)
	b.put(b.filler(mb / 2))
	one := node.Backlog.Bytes.Load()
	if one <= mb/2 || one > mb/2+mb/32 {
		t.Fatalf("a batch counts as %d bytes", one)
	}
	for range 2 {
		b.put(b.filler(mb / 2))
	}
	b.RunFor(time.Second)
	equal(t, "gathered beside idle replicas", node.Backlog.Gathering.Load(), 3*one)

	const others = 178 * mb
	node.Backlog.Gathering.Add(others)
	b.append(b.leader(), b.filler(mb/2))
	if !b.RunUntil(time.Second, node.Backlog.Writing.Load) {
		t.Fatal("no flush began, although little is left of the budget")
	}
	equal(t, "backlog during the flush", node.Backlog.Bytes.Load(), 4*one)
	equal(t, "gathered during the flush", node.Backlog.Gathering.Load(), others)
	b.RunFor(time.Second)
	equal(t, "backlog after the flush", node.Backlog.Bytes.Load(), 0)
	equal(t, "gathered after the flush", node.Backlog.Gathering.Load(), others)
}

// TestFlushInSmallContainer: where the backlog's limit is low, replicas flush long before it slows producers down.
func TestFlushInSmallContainer(t *testing.T) {
	const mb = 1 << 20
	b := newBench(t, rig.Options{FlushBytes: 16 * mb, WAL: wal.Options{FileSize: 8 * mb, FirstFile: 8 * mb}})
	node := b.leader().Actors
	node.Backlog.Limit = 96 * mb
	node.Backlog.Gathering.Add(60 * mb)
	b.append(b.leader(), b.filler(mb/2))
	if !b.RunUntil(time.Second, node.Backlog.Writing.Load) {
		t.Fatal("no flush began, although nearly two thirds of the limit are gathered")
	}
}
