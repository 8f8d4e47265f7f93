package actortest

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
)

const (
	ledgerTopic      = "ledger"
	ledgerPartitions = 3
	original         = 0 // the partition that is copied
	copied           = 2 // the partition of the copies
	copyGroup        = "copying"
)

// ledgerConfigs make segments roll, so that aborted transactions are in several of them.
var ledgerConfigs = map[string]string{"segment.ms": "1500"}

// fate is how a transaction ends, or is meant to end.
type fate int8

const (
	undecided fate = iota
	aborting
	committing
)

// txn is one transaction, as its client knows it.
type txn struct {
	number int
	by     string
	values [ledgerPartitions][]string
	asked  fate
	told   bool // the client was told that it ended that way
	marker fate // as in the first marker that was read
}

func (t *txn) count() (n int) {
	for _, v := range t.values {
		n += len(v)
	}
	return n
}

// Ledger is a topic with transactions only. It has producers for both transaction protocols (the one before
// KIP-890, and that of transaction.version 2), and a copier that reads one partition, writes to another one
// and commits its offsets in the same transaction. They commit, abort, or stay silent until their
// transaction times out, and are replaced by others with the same transactional id while they still run.
// Readers read what is committed from the beginning, again and again.
type Ledger struct {
	Commits, Aborts int // that the clients know of

	w        *Workload
	moved    *Workload // the topic, as its mover needs it
	mover    *Mover
	client   *Client
	ready    bool
	ids      []*txnID
	txns     []*txn
	sessions int // producers that have not finished
	readers  []*ledgerReader
	told     []map[int32]int64 // per partition: the last stable offset returned in each leader epoch
	checked  bool
	asking   bool

	neverSilent bool // no producer lets a transaction time out on purpose
}

// NewLedger creates the topic and starts the clients.
func NewLedger(w *Workload) *Ledger {
	l := &Ledger{w: w, client: w.c.NewClient("ledger"), moved: &Workload{Topic: ledgerTopic, c: w.c, partitions: ledgerPartitions}}
	l.client.CreateTopicWith(ledgerTopic, ledgerPartitions, int16(min(3, len(w.c.Nodes))), ledgerConfigs, func() {
		if l.ready {
			return
		}
		l.ready = true
		l.mover = NewMover(l.moved)
		l.mover.All = w.mover.All
		for i := range int32(ledgerPartitions) {
			l.told = append(l.told, map[int32]int64{})
			l.readers = append(l.readers, newLedgerReader(l, i))
		}
		for _, id := range []*txnID{{name: "old", l: l}, {name: "new", v2: true, l: l}, {name: "copier", v2: w.c.Seed%2 == 0, copies: true, l: l}} {
			l.ids = append(l.ids, id)
			id.start()
		}
		l.askEnd()
	})
	return l
}

// begin adds a new transaction.
func (l *Ledger) begin(by string) *txn {
	t := &txn{number: len(l.txns), by: by}
	l.txns = append(l.txns, t)
	return t
}

// of returns the transaction to which a value belongs, or nil.
func (l *Ledger) of(value string) *txn {
	var n, k int
	if _, err := fmt.Sscanf(value, "%d.%d", &n, &k); err != nil || n < 0 || n >= len(l.txns) {
		return nil
	}
	return l.txns[n]
}

// stop lets the clients finish their transactions and begin no new ones.
func (l *Ledger) stop() { l.moved.stopped = true }

func (l *Ledger) stuck() string {
	if !l.ready {
		return "the ledger has no topic"
	}
	if l.sessions > 0 {
		for _, id := range l.ids {
			if id.last != nil && !id.last.over {
				return id.last.String()
			}
		}
		return fmt.Sprintf("%d sessions of transactional producers are not at their end", l.sessions)
	}
	for _, r := range l.readers {
		if !r.done {
			return fmt.Sprintf("the reader of partition %d of the ledger is at %d of %d (stable %d), at %q", r.partition, r.offset, r.high, r.stable, r.addr)
		}
	}
	if s := l.mover.stuck(); s != "" {
		return "ledger: " + s
	}
	if !l.checked {
		if !l.asking {
			l.asking = true
			l.check()
		}
		return "the offset of the copier is not known"
	}
	return ""
}

// check compares the copies with the originals, once the offset that the copier has committed is known.
func (l *Ledger) check() {
	committedOffset(l.client, func(offset int64, ok bool) {
		if !ok {
			l.w.c.After(pause, l.check)
			return
		}
		l.checked = true
		from, to := l.readers[original].shown, l.readers[copied].shown
		n := 0
		for ; n < len(from) && from[n].offset < offset; n++ {
			if n >= len(to) {
				l.w.c.Fail("offset %d was committed with the copies, and there is none of offset %d", offset, from[n].offset)
				return
			}
			if source := l.source(to[n].value); source != from[n].offset {
				l.w.c.Fail("copy %d is of offset %d, it should be of %d", n, source, from[n].offset)
				return
			}
		}
		if len(to) > n {
			l.w.c.Fail("there are %d copies, and offset %d was committed with them: %d records lie below it", len(to), offset, n)
		}
	})
}

func (l *Ledger) source(value string) int64 {
	var n, k int
	var source int64
	if _, err := fmt.Sscanf(value, "%d.%d<%d", &n, &k, &source); err != nil {
		return -1
	}
	return source
}

// verify compares what was read with what the clients know of their transactions.
func (l *Ledger) verify() {
	there := map[string]int{}
	for _, r := range l.readers {
		for _, s := range r.shown {
			there[s.value]++
		}
		r.verifyStable()
	}
	for _, t := range l.txns {
		n := 0
		for _, values := range t.values {
			for _, v := range values {
				if there[v] > 1 {
					l.w.c.Fail("%q is %d times in the ledger", v, there[v])
				}
				n += there[v]
			}
		}
		switch {
		case t.asked != committing && n > 0:
			l.w.c.Fail("%d records of transaction %d by %s are there, and nobody asked to commit it", n, t.number, t.by)
		case t.asked == committing && t.told && n != t.count(), n != 0 && n != t.count():
			l.w.c.Fail("%d of %d records of transaction %d by %s are there", n, t.count(), t.number, t.by)
		}
	}
}

// askEnd asks a leader for the last stable offset (ListOffsets, latest, read_committed). It must never
// decrease, neither within a leader epoch nor from one to the next.
func (l *Ledger) askEnd() {
	c := l.w.c
	if l.w.stopped {
		return
	}
	c.After(4*askEnds, l.askEnd)
	partition := int32(c.Rand.IntN(ledgerPartitions))
	l.client.leader(ledgerTopic, partition, func(addr string) {
		if addr == "" {
			return
		}
		req := kmsg.NewPtrListOffsetsRequest()
		req.Version, req.ReplicaID, req.IsolationLevel = 5, -1, 1
		t := kmsg.NewListOffsetsRequestTopic()
		t.Topic = ledgerTopic
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.Timestamp = partition, -1, -1
		t.Partitions = append(t.Partitions, p)
		req.Topics = append(req.Topics, t)
		l.client.Ask(addr, req, func(r kmsg.Response, err error) {
			if err == nil {
				l.endTold(partition, &r.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0])
			}
		})
	})
}

func (l *Ledger) endTold(partition int32, a *kmsg.ListOffsetsResponseTopicPartition) {
	switch code := kerror.Code(a.ErrorCode); {
	case code.Retriable():
		return
	case code != kerror.None:
		l.w.c.Fail("asking for the stable end of partition %d: %v", partition, code)
		return
	}
	for epoch, before := range l.told[partition] {
		if epoch <= a.LeaderEpoch && a.Offset < before {
			l.w.c.Fail("partition %d is stable up to %d, says the leader of epoch %d, and was up to %d in epoch %d", partition, a.Offset, a.LeaderEpoch, before, epoch)
			return
		}
	}
	l.told[partition][a.LeaderEpoch] = a.Offset
}

// committedOffset fetches the offset that the copier's group has committed. ok is false if it is not known
// yet, or if a transaction may still change it.
func committedOffset(c *Client, then func(offset int64, ok bool)) {
	c.coordinator(copyGroup, func(addr string) {
		if addr == "" {
			then(0, false)
			return
		}
		req := kmsg.NewPtrOffsetFetchRequest()
		req.Version, req.Group, req.RequireStable = 7, copyGroup, true
		t := kmsg.NewOffsetFetchRequestTopic()
		t.Topic, t.Partitions = ledgerTopic, []int32{original}
		req.Topics = append(req.Topics, t)
		c.Ask(addr, req, func(r kmsg.Response, err error) {
			if err != nil {
				then(0, false)
				return
			}
			f := r.(*kmsg.OffsetFetchResponse)
			code := kerror.Code(f.ErrorCode)
			if code == kerror.None {
				code = kerror.Code(f.Topics[0].Partitions[0].ErrorCode)
			}
			switch {
			case code == kerror.None:
				then(max(f.Topics[0].Partitions[0].Offset, 0), true)
			case code.Retriable():
				then(0, false)
			default:
				c.cluster.Fail("reading the commits of %s: %v", copyGroup, code)
			}
		})
	})
}

// soon returns a random duration below d.
func (l *Ledger) soon(d time.Duration) time.Duration {
	return time.Duration(l.w.c.Rand.Int64N(int64(d)))
}
