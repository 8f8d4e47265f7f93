package replica

import (
	"time"

	"chronik/actors"
	"chronik/actors/budget"
	"chronik/actors/message"
	"chronik/protocol/kafka"
)

// producerBytes is the estimated memory of a producer id in a replica: in the end state, the flushed state and
// the checkpoint.
const producerBytes = 600

// fewProducers is the number of producer ids below which a partition is not the cause of a shortage.
const fewProducers = 100

const tooManyProducers = "the broker has no memory for more producer ids until idle ones expire; reuse producers, " +
	"or " + budget.Remedy

// countProducers brings this replica's part of the node's usage up to date.
func (r *Replica) countProducers() {
	held, n := int64(r.flush.producers)*producerBytes, len(r.log.end.Producers)
	if r.closing {
		n = 0
	}
	r.o.Node.Usage.Producers.Update(&held, int64(n)*producerBytes)
	r.flush.producers = int32(n)
}

// admitsProducer reports whether there is memory for a batch's producer. Only a leader asks, before it proposes:
// followers store whatever is in the log. Markers and coordinators' records end or continue what was admitted.
// Partitions with few producers go on to twice the limit, so that a flood of ids in one does not stop the others.
func (r *Replica) admitsProducer(m *message.AppendBatch) bool {
	known, h := r.log.end.Producers, &m.Header
	if h.ProducerID == kafka.NoProducer || h.Control() || m.Coordinator || known[h.ProducerID] != nil {
		return true
	}
	limit := r.o.Node.Budget.Producers()
	if len(known) < fewProducers {
		limit *= 2
	}
	return r.o.Node.Usage.Producers.Admit(producerBytes, limit)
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
