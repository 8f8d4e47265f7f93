package replica

import (
	"strings"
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

// producerMemory is a replica's part of the node's memory for producers.
type producerMemory struct {
	// reserved maps each producer that this replica admitted from the node's reserve to its user. Only the reserve has
	// per-user limits: the log does not record users, so followers cannot attribute their memory.
	reserved map[kafka.ProducerID]string
	counted  int // producers included in the node's usage
}

// count brings the node's usage up to date, and releases the memory of the producers that are no longer known.
func (pm *producerMemory) count(node *actors.Node, partition string, known producers) {
	if len(known) < max(pm.counted, len(pm.reserved)) {
		for id, user := range pm.reserved {
			if known[id] == nil {
				delete(pm.reserved, id)
				node.Usage.ProducerReserve.Add(user, -producerBytes)
			}
		}
		if len(pm.reserved) == 0 {
			pm.reserved = nil
		}
	}
	if len(known) != pm.counted {
		node.Usage.Producers.Add("", topicOf(partition), int64(len(known)-pm.counted)*producerBytes)
	}
	pm.counted = len(known)
}

// topicOf returns the topic of a partition's name, such as orders-3.
func topicOf(partition string) string {
	return partition[:max(strings.LastIndexByte(partition, '-'), 0)]
}

// addsProducer reports whether a batch needs memory for its producer. Markers and coordinators' records end or continue
// what was admitted.
func addsProducer(known producers, m *message.AppendBatch) bool {
	h := &m.Header
	return h.ProducerID != kafka.NoProducer && !h.Control() && !m.Coordinator && known[h.ProducerID] == nil
}

// producerLimit returns the node-wide usage up to which a partition admits producers without the reserve. Partitions with
// few producers get at least twice the share, so that a flood of ids in one partition does not block the others.
func producerLimit(known producers, node *actors.Node) int64 {
	limit := node.Usage.Limit(&node.Usage.Producers, node.Budget)
	if len(known) < fewProducers {
		return max(limit, 2*node.Budget.Producers())
	}
	return limit
}

// roomForProducer reports whether the limit admits one more producer. The topics with most producers are refused first.
func roomForProducer(node *actors.Node, partition string, known producers) bool {
	return node.Usage.Producers.AdmitPrefix("", topicOf(partition), producerBytes, producerLimit(known, node), node.Budget.Ceiling())
}

// admitsProducer reports whether there is memory for a batch's producer. Only a leader asks, before it proposes:
// followers store whatever is in the log.
func admitsProducer(node *actors.Node, partition string, known producers, m *message.AppendBatch) bool {
	usage, b := &node.Usage, node.Budget
	return !addsProducer(known, m) ||
		(m.User != "" && usage.ProducerReserve.Room(m.User, budget.Reserve(b.Producers())) >= producerBytes) ||
		roomForProducer(node, partition, known)
}

// charge is called before a batch is appended. A new producer beyond the limit counts against its user.
func (pm *producerMemory) charge(node *actors.Node, known producers, m *message.AppendBatch) {
	usage, id := &node.Usage, m.Header.ProducerID
	if m.User == "" || !addsProducer(known, m) || usage.Producers.Used()+producerBytes <= producerLimit(known, node) {
		return
	}
	if _, again := pm.reserved[id]; !again {
		put(&pm.reserved, id, m.User)
		usage.ProducerReserve.Add(m.User, producerBytes)
	}
}

// producerExpiration returns how long a partition with n producers remembers an idle one. Under memory pressure, partitions
// with many producers keep them only as long as a retry may arrive.
func producerExpiration(node *actors.Node, n int) time.Duration {
	keep := keepProducers(node.Config().ProducerIDExpiration, n)
	if p := producerPressure(node); p > 1 || (p > 0 && n >= fewProducers) {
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
