package restproxy

import (
	"math"
	"slices"
	"sync"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
)

const (
	// The pool keeps at most maxIdleProducers, which have written to at most maxIdleSequences partitions in all.
	maxIdleProducers = 1024
	maxIdleSequences = 100_000
	// lastEpoch is the highest epoch at which a producer is reused. It leaves room for more epoch bumps than one request can
	// need.
	lastEpoch = math.MaxInt16 / 2
)

// producer is an idempotent producer. One request uses it at a time.
type producer struct {
	principal string
	id        kafka.ProducerID
	// sequences is by topic name, like Produce requests. A recreated topic continues the numbers, so none repeats.
	sequences map[kafka.TopicPartition]*batch.Producer
}

// at returns the epoch and the sequence number of the next batch for a partition.
func (p *producer) at(topic string, partition int32) *batch.Producer {
	key := kafka.TopicPartition{Topic: topic, Partition: kafka.PartitionIndex(partition)}
	if p.sequences[key] == nil {
		p.sequences[key] = &batch.Producer{ID: p.id}
	}
	return p.sequences[key]
}

// producerPool reuses producers, since partitions remember each id for a long time.
type producerPool struct {
	mu        sync.Mutex
	idle      []*producer // the least recently used first
	sequences int
}

// take returns an idle producer of a principal, or nil.
func (p *producerPool) take(principal string) *producer {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, found := range slices.Backward(p.idle) {
		if found.principal == principal {
			p.remove(i)
			return found
		}
	}
	return nil
}

func (p *producerPool) put(used *producer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, used)
	p.sequences += len(used.sequences)
	for len(p.idle) > maxIdleProducers || p.sequences > maxIdleSequences {
		p.remove(0)
	}
}

func (p *producerPool) remove(i int) {
	p.sequences -= len(p.idle[i].sequences)
	p.idle = slices.Delete(p.idle, i, i+1)
}
