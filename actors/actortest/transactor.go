package actortest

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	txnTimeout = 3 * time.Second
	// txnThink is the maximum time before a transactional producer begins its next transaction.
	txnThink = 250 * time.Millisecond
	// In one out of so many transactions, another producer takes over, or the producer is silent until the
	// timeout.
	followOneOutOf = 7
	silentOneOutOf = 14
)

// txnID is a transactional id, with the producers that use it one after the other.
type txnID struct {
	l    *Ledger
	name string
	// v2 selects the protocol of transaction.version 2: writing to a partition adds it to the transaction,
	// and each transaction has its own epoch.
	v2     bool
	copies bool
	last   *txnSession
	count  int
}

// start starts a new producer. Once it has its epoch, earlier ones are fenced.
func (id *txnID) start() {
	before := id.last
	id.count++
	s := &txnSession{id: id, client: id.l.w.c.NewClient(fmt.Sprintf("%s-%d", id.name, id.count)), number: id.count, addrs: map[target]string{}}
	id.last = s
	id.l.sessions++
	req := kmsg.NewPtrInitProducerIDRequest()
	req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.TransactionTimeoutMillis = 4, &id.name, -1, -1, int32(txnTimeout.Milliseconds())
	s.ask(target{kind: ofTransactions}, req, func(r kmsg.Response) kerror.Code { return kerror.Code(r.(*kmsg.InitProducerIDResponse).ErrorCode) }, func(r kmsg.Response, code kerror.Code) {
		if !s.good(code) {
			return
		}
		for p := before; p != nil; p = p.before {
			p.fenced = true
		}
		s.before = before
		x := r.(*kmsg.InitProducerIDResponse)
		s.producer, s.epoch = x.ProducerID, x.ProducerEpoch
		if id.copies {
			s.findPosition()
			return
		}
		s.next()
	})
}

// txnSession is one producer of a transactional id.
type txnSession struct {
	id       *txnID
	client   *Client
	number   int
	before   *txnSession
	addrs    map[target]string
	producer int64
	epoch    int16
	sequence [ledgerPartitions]int32
	position int64 // of a copier: the offset to copy next
	fenced   bool  // a later producer has its epoch
	over     bool

	txn    *txn
	offset int64 // committed with the transaction
	left   int   // number of responses that are missing
	broken bool  // the transaction can only be aborted
	doing  string
}

func (s *txnSession) String() string {
	return fmt.Sprintf("producer %d of %s (id %d, epoch %d) waits for %s", s.number, s.id.name, s.producer, s.epoch, s.doing)
}

// target is the recipient of a request.
type target struct {
	kind      int8
	partition int32
}

const (
	ofTransactions int8 = iota
	ofGroups
	ofPartition
)

func (s *txnSession) find(t target, then func(addr string)) {
	switch t.kind {
	case ofPartition:
		s.client.leader(ledgerTopic, t.partition, then)
	case ofGroups:
		s.client.coordinator(copyGroup, then)
	default:
		req := kmsg.NewPtrFindCoordinatorRequest()
		req.Version, req.CoordinatorKey, req.CoordinatorType = 2, s.id.name, 1
		s.client.Ask(s.client.anyBroker(), req, func(r kmsg.Response, err error) {
			if err != nil || r.(*kmsg.FindCoordinatorResponse).ErrorCode != 0 {
				then("")
				return
			}
			then(KafkaAddr(int(r.(*kmsg.FindCoordinatorResponse).NodeID)))
		})
	}
}

// ask repeats a request until the response is final. A request that the producer begins to send after it
// was fenced must be refused.
func (s *txnSession) ask(t target, req kmsg.Request, code func(kmsg.Response) kerror.Code, then func(kmsg.Response, kerror.Code)) {
	c := s.id.l.w.c
	late := s.fenced
	s.doing = fmt.Sprintf("%T", req)
	var try func()
	again := func() {
		delete(s.addrs, t)
		c.After(pause, try)
	}
	try = func() {
		if s.addrs[t] == "" {
			s.find(t, func(addr string) {
				if addr == "" {
					again()
					return
				}
				s.addrs[t] = addr
				try()
			})
			return
		}
		s.client.Ask(s.addrs[t], req, func(r kmsg.Response, err error) {
			if err != nil {
				again()
				return
			}
			switch x := code(r); {
			case x.Retriable(), x == kerror.RequestTimedOut, x == kerror.NotEnoughReplicasAfterAppend:
				again()
			case x == kerror.None && late:
				c.Fail("%s: a later producer has its epoch, and %T was taken", s, req)
			default:
				then(r, x)
			}
		})
	}
	try()
}

// good reports whether the producer may continue. If not, it ends, and another one starts unless there is
// one already.
func (s *txnSession) good(code kerror.Code) bool {
	switch {
	case s.over:
		return false
	case code == kerror.None:
		return true
	case code == kerror.TransactionAbortable && s.id.v2 && s.txn != nil && s.txn.asked == undecided:
		s.broken = true
		return true
	case code == kerror.ProducerFenced, code == kerror.InvalidProducerEpoch,
		// The transaction has timed out and was aborted, so the commit looks like a repeated request with
		// another outcome. Kafka's transaction.version 2 does the same, and its producers treat all of these
		// errors as fatal.
		code == kerror.InvalidTxnState && s.id.v2 && s.txn != nil && s.txn.asked == committing:
		s.close()
		if s.id.last == s {
			s.id.start()
		}
	default:
		s.id.l.w.c.Fail("%s: %v", s, code)
	}
	return false
}

func (s *txnSession) close() {
	s.over = true
	s.id.l.sessions--
}

func (s *txnSession) findPosition() {
	committedOffset(s.client, func(offset int64, ok bool) {
		if !ok {
			s.id.l.w.c.After(pause, s.findPosition)
			return
		}
		s.position = offset
		s.next()
	})
}

// next begins the next transaction after a while.
func (s *txnSession) next() {
	s.doing = "its next transaction"
	s.id.l.w.c.After(s.id.l.soon(txnThink), s.begin)
}

func (s *txnSession) begin() {
	l := s.id.l
	if l.w.stopped {
		s.close()
		return
	}
	if s.id.copies && !s.readSome() {
		s.next()
		return
	}
	if !s.id.copies {
		s.txn = l.begin(s.id.name)
		only := l.w.c.Rand.IntN(4) // 0: only the first partition; 1: only the second; else both
		for p := range copied {
			for k := range 1 + l.w.c.Rand.IntN(3) {
				if only == p || only > 1 {
					s.txn.values[p] = append(s.txn.values[p], fmt.Sprintf("%d.%d", s.txn.number, 10*p+k))
				}
			}
		}
	}
	s.broken = false
	if l.w.c.Rand.IntN(followOneOutOf) == 0 {
		l.w.c.After(l.soon(time.Second), func() {
			if s.id.last == s && !s.over && !l.w.stopped {
				s.id.start()
			}
		})
	}
	if s.id.v2 {
		s.write()
		return
	}
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch = 3, s.id.name, s.producer, s.epoch
	t := kmsg.NewAddPartitionsToTxnRequestTopic()
	t.Topic = ledgerTopic
	for p, v := range s.txn.values {
		if len(v) > 0 {
			t.Partitions = append(t.Partitions, int32(p))
		}
	}
	req.Topics = append(req.Topics, t)
	s.ask(target{kind: ofTransactions}, req, func(r kmsg.Response) kerror.Code {
		for _, p := range r.(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions {
			if p.ErrorCode != 0 && kerror.Code(p.ErrorCode) != kerror.OperationNotAttempted {
				return kerror.Code(p.ErrorCode)
			}
		}
		return kerror.None
	}, func(_ kmsg.Response, code kerror.Code) {
		if s.good(code) {
			s.write()
		}
	})
}

// readSome prepares a transaction with the next records to copy. It returns false if there are none.
func (s *txnSession) readSome() bool {
	l := s.id.l
	var t *txn
	for _, r := range l.readers[original].shown {
		if r.offset < s.position {
			continue
		}
		if t == nil {
			t = l.begin(s.id.name)
		}
		t.values[copied] = append(t.values[copied], fmt.Sprintf("%d.%d<%d", t.number, len(t.values[copied]), r.offset))
		if s.offset = r.offset + 1; len(t.values[copied]) == 4 {
			break
		}
	}
	s.txn = t
	return t != nil
}

// write sends all records of the transaction, to all partitions at once.
func (s *txnSession) write() {
	s.left = 1
	for p, v := range s.txn.values {
		if len(v) > 0 {
			s.left++
			s.produce(int32(p), v)
		}
	}
	if s.id.copies {
		s.left++
		s.addOffsets()
	}
	s.arrived(kerror.None)
}

// arrived handles the response to one of the writes. After the last one, the transaction ends.
func (s *txnSession) arrived(code kerror.Code) {
	if !s.good(code) {
		return
	}
	if s.left--; s.left > 0 {
		return
	}
	l := s.id.l
	if l.w.c.Rand.IntN(silentOneOutOf) == 0 && !l.w.stopped && !l.neverSilent {
		s.doing = "its transaction to time out"
		l.w.c.After(txnTimeout+l.soon(txnTimeout), s.end)
		return
	}
	s.end()
}

func (s *txnSession) produce(partition int32, values []string) {
	c := s.id.l.w.c
	records := make([]batch.Record, len(values))
	for i, v := range values {
		records[i] = batch.Record{Timestamp: kafka.Timestamp(Epoch.Add(c.Now).UnixMilli()), Value: []byte(v)}
	}
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.TransactionID, req.Acks, req.TimeoutMillis = 8, &s.id.name, -1, 3000
	if s.id.v2 {
		req.Version = 12
	}
	t := kmsg.NewProduceRequestTopic()
	t.Topic = ledgerTopic
	p := kmsg.NewProduceRequestTopicPartition()
	p.Partition = partition
	p.Records = batch.Build(batch.Params{Producer: &batch.Producer{ID: kafka.ProducerID(s.producer), Epoch: kafka.ProducerEpoch(s.epoch), Sequence: kafka.Sequence(s.sequence[partition])}, Transactional: true}, records)
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	s.sequence[partition] += int32(len(values))
	s.ask(target{ofPartition, partition}, req, func(r kmsg.Response) kerror.Code {
		return kerror.Code(r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
	}, func(_ kmsg.Response, code kerror.Code) { s.arrived(code) })
}

// addOffsets adds the offset that a copier has reached to its transaction.
func (s *txnSession) addOffsets() {
	if s.id.v2 {
		s.commitOffsets(5)
		return
	}
	req := kmsg.NewPtrAddOffsetsToTxnRequest()
	req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = 3, s.id.name, s.producer, s.epoch, copyGroup
	s.ask(target{kind: ofTransactions}, req, func(r kmsg.Response) kerror.Code { return kerror.Code(r.(*kmsg.AddOffsetsToTxnResponse).ErrorCode) }, func(_ kmsg.Response, code kerror.Code) {
		if s.good(code) {
			s.commitOffsets(3)
		}
	})
}

func (s *txnSession) commitOffsets(version int16) {
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.Version, req.TransactionalID, req.Group, req.ProducerID, req.ProducerEpoch, req.Generation = version, s.id.name, copyGroup, s.producer, s.epoch, -1
	t := kmsg.NewTxnOffsetCommitRequestTopic()
	t.Topic = ledgerTopic
	p := kmsg.NewTxnOffsetCommitRequestTopicPartition()
	p.Partition, p.Offset = original, s.offset
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	s.ask(target{kind: ofGroups}, req, func(r kmsg.Response) kerror.Code {
		return kerror.Code(r.(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
	}, func(_ kmsg.Response, code kerror.Code) { s.arrived(code) })
}

// end commits or aborts the transaction.
func (s *txnSession) end() {
	t := s.txn
	if t.asked = committing; s.broken || s.id.l.w.c.Rand.IntN(4) == 0 {
		t.asked = aborting
	}
	req := kmsg.NewPtrEndTxnRequest()
	req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = 3, s.id.name, s.producer, s.epoch, t.asked == committing
	if s.id.v2 {
		req.Version = 5
	}
	s.ask(target{kind: ofTransactions}, req, func(r kmsg.Response) kerror.Code { return kerror.Code(r.(*kmsg.EndTxnResponse).ErrorCode) }, func(r kmsg.Response, code kerror.Code) {
		if !s.good(code) {
			return
		}
		t.told = true
		if t.asked == aborting {
			s.id.l.Aborts++
		} else {
			s.id.l.Commits++
			if s.id.copies {
				s.position = s.offset
			}
		}
		if s.id.v2 {
			x := r.(*kmsg.EndTxnResponse)
			if x.ProducerID == s.producer && x.ProducerEpoch != s.epoch+1 {
				s.id.l.w.c.Fail("%s: the next epoch is %d", s, x.ProducerEpoch)
			}
			s.producer, s.epoch, s.sequence = x.ProducerID, x.ProducerEpoch, [ledgerPartitions]int32{}
		}
		s.txn = nil
		s.next()
	})
}
