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
	// Term is that of the restored entries. It is above every leader epoch in them.
	Term wal.Term `json:"Term"`
	// SegmentBytes and SegmentMs decide where segments end. Configs could change between two replicas' downloads.
	SegmentBytes int64 `json:"SegmentBytes"`
	SegmentMs    int64 `json:"SegmentMs"`
}

// Origin says from what a cluster was restored.
type Origin struct {
	Source string `json:"Source"`
	Point  string `json:"Point"`
	// Producers is the first producer id of this cluster. Lower ones belong to the lost cluster.
	Producers kafka.ProducerID `json:"Producers"`
}

// FirstProducer returns the lowest producer id that this cluster can have given out.
func (im *Image) FirstProducer() kafka.ProducerID {
	if im.Origin == nil {
		return 0
	}
	return im.Origin.Producers
}

// PointInUse reports whether a topic is being restored from a point in the cluster's own object store.
func (im *Image) PointInUse(point string) bool {
	for _, ref := range im.ByGroup {
		if s := ref.Partition.Seed; s != nil && s.Source == "" && s.Point == point {
			return true
		}
	}
	return false
}
