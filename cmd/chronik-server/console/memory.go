package console

import (
	"errors"
	"net/http"

	"chronik/actors/node/budget"
	"chronik/protocol/config"
)

const (
	// readBytes is the memory of an ordinary read: a fetch response, a codec's window, one record and a page.
	readBytes     = 16 << 20
	responseBytes = 4 << 20
	recordBytes   = 2 << 20
	pageBytes     = 1 << 20
)

// errLarge ends an ordinary read at a batch that needs more memory.
var errLarge = errors.New("the batch needs more memory")

// readers divides budget.Console among the requests that read records. An ordinary read holds one share. One that
// meets a large batch holds all of them, and may then exceed the budget by that batch and one of its records.
type readers struct {
	shares slots
	// gate serializes acquiring shares, so that a call that needs all of them is not starved, and two cannot deadlock.
	gate slots
}

func newReaders(b budget.Budget) readers {
	return readers{shares: make(slots, max(b.Console()/readBytes, 1)), gate: make(slots, 1)}
}

// reserve takes the memory of an ordinary read until the call ends.
func (c *call) reserve() error {
	ctx, cancel := c.partContext()
	defer cancel()
	if !c.awaitTurn(ctx, c.console.readers.shares) {
		return refuse(http.StatusServiceUnavailable, "another request of this user is reading records; try again")
	}
	c.cleanup = append(c.cleanup, c.release)
	return c.takeShares(1)
}

// reserveAll upgrades the share from reserve to all shares. The call must not hold a fetch response, since it releases
// its share while it waits.
func (c *call) reserveAll() error {
	c.release()
	err := c.takeShares(cap(c.console.readers.shares))
	c.exclusive = err == nil
	return err
}

func (c *call) takeShares(n int) error {
	ctx, cancel := c.partContext()
	defer cancel()
	r := c.console.readers
	if r.gate.acquire(ctx) {
		for c.shares < n && r.shares.acquire(ctx) {
			c.shares++
		}
		<-r.gate
	}
	if c.shares < n {
		c.release()
		return refuse(http.StatusServiceUnavailable, "the memory for reading records is in use; try again")
	}
	return nil
}

func (c *call) release() {
	for ; c.shares > 0; c.shares-- {
		<-c.console.readers.shares
	}
}

// largestRecord returns the memory that decoding a record may take.
func (c *call) largestRecord() int {
	if c.exclusive {
		return int(max(c.console.Node.Budget.OneRequest(), readBytes))
	}
	return recordBytes
}

// allowsLargeBatches reports whether a fetch from a topic may bring more than responseBytes.
func (s *Console) allowsLargeBatches(topic string) bool {
	return s.topicConfig(topic).MaxMessageBytes > responseBytes
}

func (s *Console) topicConfig(topic string) *config.Topic {
	t := s.Node.View.Image().Topics[topic]
	if t == nil {
		return &config.Topic{}
	}
	cfg, _ := config.EffectiveTopic(t.Configs, s.Node.Config())
	return cfg
}
