package cluster

import (
	"chronik/protocol/kafka"
	"chronik/wal"
)

// Seed names the restore point from which a partition's log begins. It needs feature level 3, and is removed when
// the partition no longer depends on the point.
type Seed struct {
	// Source is the URL of the point's object store; "" is the cluster's own.
	Source string `json:"Source,omitempty"`
	Point  string `json:"Point"`
	// Topic is the topic's id in the point.
	Topic kafka.TopicID `json:"Topic"`
	// Term is the Raft term of the restored entries. It is above every leader epoch in them.
	Term wal.Term `json:"Term"`
	// SegmentBytes and SegmentMs decide where segments end. They are fixed here because the topic's configs could change
	// between two replicas' downloads.
	SegmentBytes int64 `json:"SegmentBytes"`
	SegmentMs    int64 `json:"SegmentMs"`

	// Gaps are what a partial restore leaves out. EndsTransactions is set if the restore lacks the transaction
	// coordinators' state, so that each partition must end its open transactions. Both need feature level 4.
	Gaps             []Gap `json:"Gaps,omitempty"`
	EndsTransactions bool  `json:"EndsTransactions,omitempty"`
}

// Gap is a part of a partition that is not restored: the Whole of it, or the offsets in [From, To).
type Gap struct {
	Partition kafka.PartitionIndex `json:"Partition,omitempty"`
	Whole     bool                 `json:"Whole,omitempty"`
	From      int64                `json:"From,omitempty"`
	To        int64                `json:"To,omitempty"`
	// Producer, if set, limits the gap to its batches.
	Producer *kafka.ProducerID `json:"Producer,omitempty"`
}

// Of returns a topic's seed with the gaps of one partition. s may be nil.
func (s *Seed) Of(partition kafka.PartitionIndex) *Seed {
	if s == nil || len(s.Gaps) == 0 {
		return s
	}
	own := *s
	own.Gaps = nil
	for _, g := range s.Gaps {
		if g.Partition == partition {
			own.Gaps = append(own.Gaps, g)
		}
	}
	return &own
}

// Origin identifies the restore point from which a cluster was restored.
type Origin struct {
	Source string `json:"Source"`
	Point  string `json:"Point"`
	// Producers is the first producer id of this cluster. Lower ones belong to the lost cluster.
	Producers kafka.ProducerID `json:"Producers"`
	// Missing describes what a partial restore has left out; abridged. It needs feature level 4. After any restore,
	// a last entry that begins with TablesDir names the tables that were left out, since level 5 has no field for them.
	Missing []string `json:"Missing,omitempty"`
}

// FirstProducer returns the lowest producer id that this cluster can have given out.
func (im *Image) FirstProducer() kafka.ProducerID {
	if im.Origin == nil {
		return 0
	}
	return im.Origin.Producers
}

// PointInUse reports whether a topic or table is being restored from a point in the cluster's own object store.
func (im *Image) PointInUse(point string) bool {
	for _, ref := range im.ByGroup {
		if s := ref.Partition.Seed; s != nil && s.Source == "" && s.Point == point {
			return true
		}
	}
	for _, t := range im.Tables {
		if t.Seed != nil && t.Seed.Point != "" && t.Seed.Point == point {
			return true
		}
	}
	return false
}
