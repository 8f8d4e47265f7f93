package transaction

import (
	"chronik/actors"
	"chronik/actors/node/budget"
)

// Estimates of memory in bytes.
const (
	idBytes   = 700 // a transactional id in use, without its name
	partBytes = 150 // a partition of an open transaction, including its missing marker
)

// fewParts is how many partitions a transaction may always have.
const fewParts = 8

// footprint is a machine's part of the node's usage.
type footprint struct {
	user      string // whose share it counts against: the last to initialize the id on this coordinator
	id, parts budget.Holding
}

// memory is the node's budget for transactions. The zero value admits everything.
type memory struct{ node *actors.Node }

func (x memory) admitID(user, id string) bool {
	return x.node == nil ||
		x.node.Usage.TransactionalIDs.AdmitPrefix(user, budget.Prefix(id), int64(idBytes+len(id)), x.idLimit(), x.node.Budget.Ceiling())
}

func (x memory) idLimit() int64 {
	return x.node.Usage.Limit(&x.node.Usage.TransactionalIDs, x.node.Budget)
}

// admitParts reports whether a transaction may grow from have to want partitions.
func (x memory) admitParts(user string, have, want int) bool {
	return x.node == nil || want <= fewParts ||
		x.node.Usage.TransactionPartitions.AdmitFor(user, int64(want-have)*partBytes,
			x.node.Budget.TransactionPartitions())
}

// count brings the node's usage up to date with a machine.
func (s *shard) count(m *machine) {
	parts := 0
	for _, f := range []*facts{m.cur, m.next} {
		if f != nil {
			parts = max(parts, len(f.parts))
		}
	}
	m.footprint.id.Prefix = budget.Prefix(m.id)
	s.node.Usage.TransactionalIDs.Hold(&m.footprint.id, m.footprint.user, int64(idBytes+len(m.id)))
	s.node.Usage.TransactionPartitions.Hold(&m.footprint.parts, m.footprint.user, int64(parts)*partBytes)
}

// release takes a machine that the shard drops out of the node's usage.
func (s *shard) release(m *machine) {
	s.node.Usage.TransactionalIDs.Hold(&m.footprint.id, m.footprint.user, 0)
	s.node.Usage.TransactionPartitions.Hold(&m.footprint.parts, m.footprint.user, 0)
}
