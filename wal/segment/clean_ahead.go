package segment

import "chronik/protocol/kafka"

// lookAhead handles transactions that stay open for a long time. The keys of a transaction are read at its
// marker. If the map of keys is full before that, the compaction would end where the transaction begins, and
// so would every later one. So the first pass then searches for the markers without reading keys, and starts
// again. Knowing the outcomes, it can read all committed keys in the order of the log.
type lookAhead struct {
	looking, looked bool
	upTo            int64 // where the map was full; only transactions that begin below matter
	committed       map[kafka.ProducerID][][2]int64
}

// decided returns the end of what can be compacted: up to there, all keys are in the map and all transactions
// are decided.
func (c *Cleaning) decided() int64 {
	end := c.end
	for _, t := range c.txns {
		end = min(end, t.first)
	}
	return end
}

// learnt ends the first pass if it need not read on.
func (c *Cleaning) learnt() {
	switch {
	case c.ahead.looking && (c.reached < c.ahead.upTo || len(c.txns) > 0), !c.ahead.looking && !c.full():
		return
	case !c.ahead.looking:
		c.ahead.upTo = c.reached
	}
	c.scan.close()
	c.scan, c.at, c.pending = nil, len(c.old), nil
}

// lookAgain reports, at the end of the first pass, whether this has to start again.
func (c *Cleaning) lookAgain() bool {
	a := &c.ahead
	switch {
	case a.looking:
		a.looking, a.looked = false, true
	case !a.looked && c.full() && c.decided()-c.cleaned < max((a.upTo-c.cleaned)/2, 1): // otherwise, enough can be compacted anyway
		a.looking, a.committed = true, map[kafka.ProducerID][][2]int64{}
	default:
		return false
	}
	return true
}
