package segment

import (
	"sync"
	"time"

	"chronik/wal"
)

const (
	// maxStreams bounds both tables of streams, to half a megabyte together. A full table is emptied.
	maxStreams = 2048
	// demandTimeout is how long after its last read a partition counts as catching up.
	demandTimeout = 2 * time.Second
	// wholeLog is the share of a partition that has the log to itself.
	wholeLog = 1 << 16
)

// streams is what the readers of a node know about sequential reads. It only affects their speed: a bookmark is
// checked against the rows before it is used.
type streams struct {
	mu        sync.Mutex
	bookmarks map[streamKey]bookmark
	demands   map[wal.GroupID]demand
}

// streamKey names the offset at which a read has ended.
type streamKey struct {
	group  wal.GroupID
	offset int64
}

// bookmark records where a sequential read continues, so that the next read need not search the index.
type bookmark struct {
	row, ref int64 // the index row and the reference of the next batch
	rows     int64 // rows consumed by the last read
	ahead    int64 // the first reference that was not read ahead
	hits     int64 // reads in a row that did not need the disk
}

// demand says where in the shared files a partition is being read.
type demand struct {
	at    int64 // see catalog.inLog
	share int64 // the partition's fraction of the log's bytes there, in units of 1/wholeLog
	seen  time.Duration
}

// take removes and returns a bookmark, or the zero value.
func (s *streams) take(k streamKey) bookmark {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.bookmarks[k]
	delete(s.bookmarks, k)
	return b
}

func (s *streams) put(k streamKey, b bookmark) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bookmarks == nil || len(s.bookmarks) >= maxStreams {
		s.bookmarks = map[streamKey]bookmark{}
	}
	s.bookmarks[k] = b
}

func (s *streams) announce(g wal.GroupID, d demand) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.demands == nil || len(s.demands) >= maxStreams {
		s.demands = map[wal.GroupID]demand{}
	}
	s.demands[g] = d
}

// dense reports whether the partitions being read within the given distance of d own at least half of the log's bytes there.
func (s *streams) dense(d demand, within int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	var share int64
	for g, other := range s.demands {
		if d.seen-other.seen > demandTimeout {
			delete(s.demands, g)
		} else if max(d.at-other.at, other.at-d.at) <= within {
			share += other.share
		}
	}
	return share >= wholeLog/2
}
