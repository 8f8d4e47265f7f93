package actors

import (
	"sync"
	"sync/atomic"

	"chronik/protocol/kafka"
	"chronik/wal"
)

// ReplicaGone is the size of a replica that has stopped.
const ReplicaGone = -1

// Loads collects changes of the replicas' sizes and traffic until the autopilot takes them, so that idle replicas are
// never asked. It is safe for concurrent use. A nil Loads, which a standalone node has, ignores them.
type Loads struct {
	shards [16]struct {
		sync.Mutex
		changes map[wal.GroupID]LoadChange
	}
	disks atomic.Pointer[map[kafka.NodeID]DiskSpace]
}

// LoadChange is what happened to one replica.
type LoadChange struct {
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
func (l *Loads) SetSize(g wal.GroupID, bytes int64) { l.add(g, LoadChange{Sized: true, Size: bytes}) }

// AddTraffic counts bytes that were written to a replica or read from it.
func (l *Loads) AddTraffic(g wal.GroupID, bytes int) { l.add(g, LoadChange{Traffic: int64(bytes)}) }

func (l *Loads) add(g wal.GroupID, c LoadChange) {
	if l == nil {
		return
	}
	s := &l.shards[uint64(g)%uint64(len(l.shards))]
	s.Lock()
	defer s.Unlock()
	if s.changes == nil {
		s.changes = map[wal.GroupID]LoadChange{}
	}
	old := s.changes[g]
	if !c.Sized {
		c.Sized, c.Size = old.Sized, old.Size
	}
	c.Traffic += old.Traffic
	s.changes[g] = c
}

// Take removes the changes and passes them to each, in no particular order.
func (l *Loads) Take(each func(wal.GroupID, LoadChange)) {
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
func (l *Loads) SetDisks(all map[kafka.NodeID]DiskSpace) { l.disks.Store(&all) }

// Disk returns what a node last reported. Only the metadata leader gets reports.
func (l *Loads) Disk(id kafka.NodeID) DiskSpace {
	if l == nil || l.disks.Load() == nil {
		return DiskSpace{}
	}
	return (*l.disks.Load())[id]
}
