//go:build e2e

package simtest

import (
	"bytes"
	"encoding/binary"
	"testing"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// mirrorBench plays the mirror manager and the metadata.
type mirrorBench struct {
	*bench
	meta cluster.Mirror
}

func mirroring() cluster.Mirror {
	return cluster.Mirror{Link: "l", State: cluster.Mirroring, Generation: 1, Term: 100_000}
}

func newMirrorBench(t *testing.T, o rig.Options) *mirrorBench {
	o.Mirror = new(mirroring())
	return &mirrorBench{newBench(t, o), mirroring()}
}

func (b *mirrorBench) enter(state cluster.MirrorState) {
	b.meta.State = state
	b.SetMirror(b.meta)
	b.RunFor(100 * time.Millisecond)
}

// offer sends a request to the leader. Like a fetcher, it reuses its buffers once they are free.
func (b *mirrorBench) offer(m message.AppendMirrored, batches ...[]byte) *rig.Asked[message.AppendMirroredReply] {
	l, freed := b.leader(), false
	b.RunFor(0)
	for _, raw := range batches {
		m.Batches = append(m.Batches, bytes.Clone(raw))
	}
	m.Epoch, m.Generation = l.MirrorLeads.Epoch, b.meta.Generation
	m.Free = func() {
		equal(b.t, "freed before", freed, false)
		freed = true
		for _, raw := range m.Batches {
			clear(raw)
		}
	}
	b.t.Cleanup(func() { equal(b.t, "freed", freed, true) })
	asked := rig.Ask[message.AppendMirroredReply](l, l.PID(rig.Group), func(to message.ReplyTo) any {
		m.ReplyTo = to
		return &m
	})
	b.RunFor(0)
	return asked
}

func (b *mirrorBench) position() message.MirrorPosition {
	b.t.Helper()
	a := b.offer(message.AppendMirrored{From: -1}).Wait()
	if a == nil {
		b.t.Fatalf("no position (%v)", b.Violation)
	}
	return a.Position
}

// mirror appends batches at the log's end, and wants a result.
func (b *mirrorBench) mirror(want kerror.Code, batches ...[]byte) message.MirrorPosition {
	b.t.Helper()
	a := b.offer(message.AppendMirrored{From: b.position().Next}, batches...).Wait()
	if a == nil || a.Reason != want {
		b.t.Fatalf("mirrored append: %+v, wanted %v (%v)", a, want, b.Violation)
	}
	return a.Position
}

// restart cuts the power of all nodes, after they have moved their logs to segments.
func (b *mirrorBench) restart() {
	b.RunFor(time.Second)
	for _, m := range b.Machines {
		b.flush(m)
	}
	for _, m := range b.Machines {
		m.Crash(0)
	}
	b.StartAll()
}

func (b *mirrorBench) inTransaction(id kafka.ProducerID, seq kafka.Sequence) []byte {
	return batch.Build(batch.Params{Producer: producer(id, 0, seq), Transactional: true},
		[]batch.Record{{Timestamp: b.stamp(), Value: []byte("t")}})
}

func (b *mirrorBench) commitMarker(id kafka.ProducerID) []byte {
	return batch.BuildMarker(batch.Producer{ID: id}, batch.Marker{Commit: true}, b.stamp())
}

// stored returns a batch as a source has it.
func stored(offset kafka.Offset, epoch kafka.LeaderEpoch, raw []byte) []byte {
	raw = bytes.Clone(raw)
	batch.Stamp(raw, offset, epoch)
	return raw
}

// emptied returns what Kafka's cleaner leaves of a producer's last batch.
func emptied(raw []byte) []byte {
	raw = bytes.Clone(raw[:batch.HeaderSize])
	binary.BigEndian.PutUint32(raw[8:], batch.HeaderSize-batch.LengthPrefix)
	binary.BigEndian.PutUint32(raw[57:], 0)
	binary.BigEndian.PutUint32(raw[17:], batch.Checksum(raw))
	return raw
}

func headerOf(raw []byte) *batch.Header {
	h, _ := batch.ParseHeader(raw)
	return &h
}
