package replica

import (
	"time"

	"chronik/actors"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/protocol/kafka"
)

// producerBytes is the estimated memory of a producer id in a replica: in the end state, the flushed state and
// the checkpoint.
const producerBytes = 600

// fewProducers is the number of producer ids below which a partition is not the cause of a shortage.
const fewProducers = 100

const tooManyProducers = "the broker has no memory for more producer ids until idle ones expire; reuse producers, " +
	"or " + budget.Remedy

// reservedProducers has the user of each producer that this replica admitted from the node's reserve. Only the reserve
// has shares: the log does not name users, so followers cannot tell who has filled their memory.
type reservedProducers map[kafka.ProducerID]string

func (rp *reservedProducers) add(pool *budget.Pool, id kafka.ProducerID, user string) {
	if *rp == nil {
		*rp = reservedProducers{}
	}
	if _, again := (*rp)[id]; !again {
		(*rp)[id] = user
		pool.Add(user, producerBytes)
	}
}

// release returns the memory of the producers that are no longer known.
func (rp *reservedProducers) release(pool *budget.Pool, known producers) {
	for id, user := range *rp {
		if known[id] == nil {
			delete(*rp, id)
			pool.Add(user, -producerBytes)
		}
	}
	if len(*rp) == 0 {
		*rp = nil
	}
}

// countProducers brings this replica's part of the node's usage up to date.
func (r *Replica) countProducers() {
	held, known := int64(r.flush.producers)*producerBytes, r.log.end.Producers
	if r.closing {
		known = nil
	}
	n := len(known)
	if n < max(int(r.flush.producers), len(r.reserved)) {
		r.reserved.release(&r.o.Node.Usage.ProducerReserve, known)
	}
	r.o.Node.Usage.Producers.Update(&held, int64(n)*producerBytes)
	r.flush.producers = int32(n)
}

// addsProducer reports whether a batch needs memory for its producer. Markers and coordinators' records end or continue
// what was admitted.
func addsProducer(known producers, m *message.AppendBatch) bool {
	h := &m.Header
	return h.ProducerID != kafka.NoProducer && !h.Control() && !m.Coordinator && known[h.ProducerID] == nil
}

// producerLimit returns the node's usage up to which a partition admits producers without the reserve. Those with few
// go on to twice the limit, so that a flood of ids in one does not stop the others.
func producerLimit(known producers, b budget.Budget) int64 {
	if len(known) < fewProducers {
		return 2 * b.Producers()
	}
	return b.Producers()
}

// admitsProducer reports whether there is memory for a batch's producer. Only a leader asks, before it proposes:
// followers store whatever is in the log.
func (r *Replica) admitsProducer(m *message.AppendBatch) bool {
	known, usage, b := r.log.end.Producers, &r.o.Node.Usage, r.o.Node.Budget
	return !addsProducer(known, m) ||
		m.User != "" && usage.ProducerReserve.Room(m.User, budget.Reserve(b.Producers())) >= producerBytes ||
		usage.Producers.Admit(producerBytes, producerLimit(known, b))
}

// chargeProducer is called before a batch is appended. A new producer beyond the limit counts against its user.
func (r *Replica) chargeProducer(m *message.AppendBatch) {
	known, usage, b := r.log.end.Producers, &r.o.Node.Usage, r.o.Node.Budget
	if m.User != "" && addsProducer(known, m) && usage.Producers.Used()+producerBytes > producerLimit(known, b) {
		r.reserved.add(&usage.ProducerReserve, m.Header.ProducerID, m.User)
	}
}

// producerExpiration returns how long silent producers are remembered. When the node's memory for them runs
// short, partitions with many keep them only as long as a retry may come.
func (r *Replica) producerExpiration() time.Duration {
	n, node := len(r.log.end.Producers), r.o.Node
	keep := keepProducers(node.Config().ProducerIDExpiration, n)
	if p := producerPressure(node); p > 1 || p > 0 && n >= fewProducers {
		return min(keep, longRetry)
	}
	return keep
}

// producerPressure returns 1 if the node's memory for producers runs short, 2 if it is far exceeded, and otherwise 0.
func producerPressure(node *actors.Node) int {
	switch used, limit := node.Usage.Producers.Used(), node.Budget.Producers(); {
	case used > limit/2*3:
		return 2
	case used > limit/4*3:
		return 1
	}
	return 0
}
