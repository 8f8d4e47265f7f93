package cluster

import "chronik/wal"

// LossTerms is how many terms a group skips at least when its log may have lost committed entries. No leader epoch is
// then used twice, even if lost replicas held elections that no survivor has heard of. The transaction coordinator
// recognizes the loss by the gap.
const LossTerms = 100_000

// LossProducers is how many producer ids a cluster skips when its metadata log may have lost committed entries.
const LossProducers = 1_000_000_000_000

// Losses returns a counter, derived from NextProducer, that grows whenever the metadata are restored, recovered or
// repaired. The schema registry skips a million ids for each, so any other large skip of NextProducer would use up its
// ids.
func (im *Image) Losses() int64 {
	return int64((im.NextProducer - (im.ProducerSkip.To - im.ProducerSkip.From)) / LossProducers)
}

// Revival is a partition's latest unclean election. One replica, the survivor, continues the log without a
// majority, and all other replicas that existed then are excluded for good.
type Revival struct {
	Survivor wal.ReplicaID `json:"Survivor"`
	// Generation is the assignment generation that the election created. Replicas of earlier assignments are excluded.
	Generation uint32 `json:"Generation"`
	// Term is the term in which the survivor continues: far above any term that the excluded replicas may have reached,
	// so that no leader epoch is used twice.
	Term wal.Term `json:"Term"`
	// Era is Fence.Era at the election.
	Era uint64 `json:"Era,omitempty"`
}

// Excludes reports whether a replica may no longer take part in the group. r may be nil.
func (r *Revival) Excludes(id wal.ReplicaID) bool {
	return r != nil && id != r.Survivor && id.Generation() < r.Generation
}

// Superseded reports whether a directory was a member before `chronik-server recover` rebuilt the cluster
// without it.
func (im *Image) Superseded(registration wal.ReplicaID) bool {
	return registration != 0 && registration < im.RecoveredBelow && im.NodeByReplica(registration) == nil
}

// TermFloor returns the highest term that the metadata record for the partition. A node that has lost its replica knows
// no other.
func (p *Partition) TermFloor() wal.Term {
	term := p.RestoredTerm
	if p.Revival != nil {
		term = max(term, p.Revival.Term)
	}
	if p.Seed != nil {
		term = max(term, p.Seed.Term)
	}
	return term
}
