// Package replicaload carries the sizes and traffic of replicas, and the free space of disks, to the autopilot.
package replicaload

import (
	"sync"
	"sync/atomic"

	"chronik/protocol/kafka"
	"chronik/wal"
)

// Gone is the size of a replica that has stopped.
const Gone = -1

// Changes collects changes of the replicas' sizes and traffic until the autopilot takes them, so that idle replicas are
// never asked. It is safe for concurrent use. A nil Changes, which a standalone node has, ignores them.
type Changes struct {
	shards [16]struct {
		sync.Mutex
		changes map[wal.GroupID]Change
	}
	disks atomic.Pointer[map[kafka.NodeID]DiskSpace]
}

// Change is what happened to one replica.
type Change struct {
	Sized   bool
	Size    int64
	Traffic int64 // bytes written and read
}

// DiskSpace is the size and the free space of a data volume, in bytes. Zero is unknown.
type DiskSpace struct {
	Total int64 `json:"Total"`
	Free  int64 `json:"Free"`
}

// SetSize records a replica's size.
func (l *Changes) SetSize(g wal.GroupID, bytes int64) { l.add(g, Change{Sized: true, Size: bytes}) }

// AddTraffic counts bytes that were written to a replica or read from it.
func (l *Changes) AddTraffic(g wal.GroupID, bytes int) { l.add(g, Change{Traffic: int64(bytes)}) }

func (l *Changes) add(g wal.GroupID, c Change) {
	if l == nil {
		return
	}
	s := &l.shards[uint64(g)%uint64(len(l.shards))]
	s.Lock()
	defer s.Unlock()
	if s.changes == nil {
		s.changes = map[wal.GroupID]Change{}
	}
	old := s.changes[g]
	if !c.Sized {
		c.Sized, c.Size = old.Sized, old.Size
	}
	c.Traffic += old.Traffic
	s.changes[g] = c
}

// Take removes the changes and passes them to each, in no particular order.
func (l *Changes) Take(each func(wal.GroupID, Change)) {
	for i := range l.shards {
		s := &l.shards[i]
		s.Lock()
		changes := s.changes
		s.changes = nil
		s.Unlock()
		for g, c := range changes {
			each(g, c)
		}
	}
}

// SetDisks publishes the nodes' disks. The caller must not change the map afterwards.
func (l *Changes) SetDisks(all map[kafka.NodeID]DiskSpace) { l.disks.Store(&all) }

// Disk returns what a node last reported. Only the metadata leader gets reports.
func (l *Changes) Disk(id kafka.NodeID) DiskSpace {
	if l == nil || l.disks.Load() == nil {
		return DiskSpace{}
	}
	return (*l.disks.Load())[id]
}
