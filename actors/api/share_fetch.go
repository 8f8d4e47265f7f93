package api

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/traffic"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// shareFetchPart is one partition of a ShareFetch.
type shareFetchPart struct {
	key     sharePart
	at      message.SharePart
	part    *cluster.Partition
	fetch   bool // the client wants records, it does not only acknowledge some
	code    kerror.Code
	text    string
	ackCode kerror.Code
	ackText string
	acked   bool
	watch   uint64 // token of the ShareWatch under way, 0 if none
	batches [][]byte
	got     []message.ShareRange

	superseded bool // see message.ShareAcquireReply
}

// shareFetchCall is a ShareFetch request that is being handled.
type shareFetchCall struct {
	*Call
	req      *kmsg.ShareFetchRequest
	im       *cluster.Image
	session  *shareSession
	parts    []*shareFetchPart
	byKey    map[sharePart]*shareFetchPart
	records  int // how many may still be acquired
	bytes    int
	deadline time.Duration // monotonic
	patience time.Duration // monotonic; until then share-partitions may load their state
	acking   int
	asking   bool
	waiting  bool
	first    bool // the session's first fetch
	done     bool
	cancel   func()
	held     int64         // bytes of batches, charged to the client
	starved  time.Duration // how long it has waited for memory
}

// Acquire modes (KIP-1206).
const acquireStrictly = 1

// shareFetch answers ShareFetch 1-2 (KIP-932), which acknowledges records and acquires more. Version 2
// adds a strict limit for the number of records (KIP-1206) and the renewal of acquisition locks
// (KIP-1222).
func shareFetch(c *Call) {
	req := c.Request.(*kmsg.ShareFetchRequest)
	fail := func(code kerror.Code) {
		resp := kmsg.NewPtrShareFetchResponse()
		resp.ErrorCode = int16(code)
		c.Reply(resp)
	}
	if c.lacks(cluster.ShareVersion) {
		fail(kerror.UnsupportedVersion)
		return
	}
	var topic *cluster.Topic
	if len(req.Topics) > 0 {
		topic = c.Image().ByID[req.Topics[0].TopicID]
	}
	c.noteFetch(topic, false)
	k, ok := shareMember(req.GroupID, req.MemberID)
	if !ok || req.ShareSessionEpoch < shareCloses || req.ShareAcquireMode < 0 || req.ShareAcquireMode > acquireStrictly || renewsAndFetches(req) {
		fail(kerror.InvalidRequest)
		return
	}
	f := &shareFetchCall{Call: c, req: req, im: c.Image(), byKey: map[sharePart]*shareFetchPart{}, records: int(req.MaxRecords), bytes: max(int(req.MaxBytes), 1)}
	if most := c.Config().FetchMaxBytes; most > 0 {
		f.bytes = min(f.bytes, most)
	}
	var code kerror.Code
	if req.ShareSessionEpoch == shareOpens {
		if acknowledges(req) {
			fail(kerror.InvalidRequest)
			return
		}
		f.first = true
		f.session, code = c.openShare(k)
	} else {
		f.session, code = c.shareNext(k, req.ShareSessionEpoch)
	}
	if code == kerror.None && req.ShareSessionEpoch != shareCloses {
		code = c.updateShare(f.session, req)
	}
	if code == kerror.ShareSessionLimitReached { // the client tries again at once
		c.After(millis(req.MaxWaitMillis), func() { fail(code) })
		return
	}
	if code != kerror.None {
		fail(code)
		return
	}
	f.deadline, f.patience = c.Monotonic()+millis(req.MaxWaitMillis), c.Monotonic()+message.SharePatience
	if req.ShareSessionEpoch != shareCloses && !req.IsRenewAck {
		for _, p := range f.session.parts {
			f.part(p).fetch = true
		}
	}
	f.acknowledge()
	f.acquire(0)
}

// renewsAndFetches reports whether a request renews locks and asks for records, too, which is not
// allowed.
func renewsAndFetches(r *kmsg.ShareFetchRequest) bool {
	return r.IsRenewAck && (r.MaxWaitMillis > 0 || r.MinBytes > 0 || r.MaxBytes > 0 || r.MaxRecords > 0)
}

func acknowledges(req *kmsg.ShareFetchRequest) bool {
	for i := range req.Topics {
		for k := range req.Topics[i].Partitions {
			if len(req.Topics[i].Partitions[k].AcknowledgementBatches) > 0 {
				return true
			}
		}
	}
	return false
}

// part returns the state of a partition in this fetch, and creates it if necessary.
func (f *shareFetchCall) part(k sharePart) *shareFetchPart {
	if p := f.byKey[k]; p != nil {
		return p
	}
	p := &shareFetchPart{key: k}
	p.at, p.part, p.code = f.shareAt(f.im, f.session.key.group, k)
	f.byKey[k] = p
	f.parts = append(f.parts, p)
	return p
}

// acknowledge passes the request's acknowledgements on to the share-partitions.
func (f *shareFetchCall) acknowledge() {
	for i := range f.req.Topics {
		t := &f.req.Topics[i]
		for k := range t.Partitions {
			if len(t.Partitions[k].AcknowledgementBatches) == 0 {
				continue
			}
			p := f.part(sharePart{t.TopicID, t.Partitions[k].Partition})
			p.acked = true
			if p.code != kerror.None {
				p.ackCode, p.ackText = p.code, p.text
				continue
			}
			var acks []message.ShareAck
			for _, b := range t.Partitions[k].AcknowledgementBatches {
				acks = append(acks, message.ShareAck{First: b.FirstOffset, Last: b.LastOffset, Types: b.AcknowledgeTypes})
			}
			f.acking++
			f.acknowledgeShare(p.at, f.session.key.member, acks, f.req.IsRenewAck, func(code kerror.Code, text string) {
				p.ackCode, p.ackText = code, text
				f.acking--
				f.maybeAnswer()
			})
		}
	}
}

// acquire asks the partitions for records, one after the other, until the limits are reached.
func (f *shareFetchCall) acquire(from int) {
	f.asking = true
	for i := from; i < len(f.parts); i++ {
		p := f.parts[i]
		if !p.fetch || p.code != kerror.None {
			continue
		}
		if f.Client.shares[f.session.key] != f.session {
			f.records = 0 // the session has been closed, and its records released
		}
		if f.records <= 0 || f.bytes <= 0 {
			break
		}
		room := min(f.bytes, f.Client.Shared.fetchRoom(f.Client.user))
		if room <= 0 && f.held == 0 && f.starved < memoryTimeout {
			f.starved += memoryBackoff
			f.After(memoryBackoff, func() { f.acquire(i) })
			return
		}
		if room <= 0 {
			f.records = 0
			break
		}
		f.Client.charge(int64(room))
		f.session.uses(p.at)
		ask := &message.ShareAcquire{SharePart: p.at, Member: f.session.key.member, Session: f.session.number, MaxBytes: room, MaxRecords: f.records,
			MustFit: f.held > 0,
			Strict:  f.req.Version >= 2 && f.req.ShareAcquireMode == acquireStrictly, Patience: max(f.patience-f.Monotonic(), 0)}
		askFor(f.Call, f.Client.Node.Shares, func(r message.ReplyTo) any {
			ask.ReplyTo = r
			return ask
		}, func(r *message.ShareAcquireReply, ok bool) {
			f.Client.charge(-int64(room))
			f.acquired(p, r, ok)
			f.acquire(i + 1)
		})
		return
	}
	f.asking = false
	f.collected()
}

func (f *shareFetchCall) acquired(p *shareFetchPart, r *message.ShareAcquireReply, ok bool) {
	switch {
	case !ok, r.Reason == kerror.CoordinatorNotAvailable:
		// A disk stands still, or the state of the share-partition is not loaded yet, so there are no records
		// for now. Java's share consumer would end at an error that says so.
	case r.Reason != kerror.None:
		p.code, p.text = r.Reason, r.Message
	case r.Superseded:
		p.superseded = true
	default:
		p.batches, p.got = append(p.batches, r.Batches...), append(p.got, r.Acquired...)
		for _, g := range r.Acquired {
			f.records -= int(g.Last - g.First + 1)
		}
		for _, b := range r.Batches {
			f.bytes -= len(b)
			f.held += int64(len(b))
			f.Client.charge(int64(len(b)))
		}
	}
}

// collected ends the fetch if there is anything to report, or waits for records.
func (f *shareFetchCall) collected() {
	left := f.deadline - f.Monotonic()
	something, wanted := false, false
	for _, p := range f.parts {
		// As in enough, unknown partitions do not end the wait.
		something = something || len(p.got) > 0 || p.code != kerror.None && p.part != nil || p.acked
		wanted = wanted || p.fetch && p.code == kerror.None
	}
	if something || !wanted || left <= 0 || f.records <= 0 {
		f.done = true
		f.maybeAnswer()
		return
	}
	f.waiting = true
	f.cancel = f.After(left, f.wake)
	for _, p := range f.parts {
		if p.fetch && p.code == kerror.None && !p.superseded {
			ask := &message.ShareWatch{SharePart: p.at, Wait: left + grace}
			p.watch = askWithin(f.Call, left+Patience, f.Client.Node.Shares, func(r message.ReplyTo) any {
				ask.ReplyTo = r
				return ask
			}, func(*message.ShareWatchReply, bool) {
				p.watch = 0
				f.wake()
			})
		}
	}
}

// wake ends the wait, because there may be records or the time is up.
func (f *shareFetchCall) wake() {
	if !f.waiting {
		return
	}
	f.waiting = false
	f.cancel()
	for _, p := range f.parts {
		if p.watch != 0 {
			f.Forget(p.watch)
			f.Tell(f.Client.Node.Shares, &message.ShareUnwatch{ReplyTo: message.ReplyTo{PID: f.host.Self(), Token: p.watch}, SharePart: p.at})
			p.watch = 0
		}
	}
	f.withhold()
	f.acquire(0)
}

// maybeAnswer replies once all acknowledgements and records are there.
func (f *shareFetchCall) maybeAnswer() {
	if !f.done || f.acking > 0 || f.asking || f.Answered() {
		return
	}
	f.withhold()
	if f.req.ShareSessionEpoch == shareCloses {
		f.closeShare(f.session)
	} else {
		f.session.rotate()
	}
	resp := kmsg.NewPtrShareFetchResponse()
	resp.AcquisitionLockTimeoutMillis = f.lockTimeout(f.session.key.group)
	topics := map[kafka.TopicID]int{}
	leaders := map[kafka.NodeID]bool{}
	for _, p := range f.parts {
		if len(p.got) == 0 && p.code == kerror.None && !p.acked && !f.first {
			continue
		}
		at, ok := topics[p.key.id]
		if !ok {
			at = len(resp.Topics)
			topics[p.key.id] = at
			t := kmsg.NewShareFetchResponseTopic()
			t.TopicID = p.key.id
			resp.Topics = append(resp.Topics, t)
		}
		resp.Topics[at].Partitions = append(resp.Topics[at].Partitions, f.answerPart(p, leaders))
	}
	for _, b := range f.brokers(f.im) {
		if leaders[b.id] {
			x := kmsg.NewShareFetchResponseNodeEndpoint()
			x.NodeID, x.Host, x.Port, x.Rack = int32(b.id), b.host, b.port, b.rack
			resp.NodeEndpoints = append(resp.NodeEndpoints, x)
		}
	}
	f.Client.charge(-f.held) // the connection counts the encoded response
	f.Reply(resp)
}

func (f *shareFetchCall) answerPart(p *shareFetchPart, leaders map[kafka.NodeID]bool) kmsg.ShareFetchResponseTopicPartition {
	x := kmsg.NewShareFetchResponseTopicPartition()
	x.Partition, x.Records = p.key.index, []byte{}
	if p.fetch && p.code != kerror.None {
		x.ErrorCode, x.ErrorMessage = int16(p.code), nullable(p.text)
	}
	if p.ackCode != kerror.None {
		x.AcknowledgeErrorCode, x.AcknowledgeErrorMessage = int16(p.ackCode), nullable(p.ackText)
	}
	code := p.code
	if code == kerror.None {
		code = p.ackCode
	}
	leader, epoch := f.shareLeader(f.im, p.part, code)
	x.CurrentLeader.LeaderID, x.CurrentLeader.LeaderEpoch = int32(leader), int32(epoch)
	leaders[leader] = true
	for _, b := range p.batches {
		x.Records = append(x.Records, b...)
	}
	records := 0
	for _, g := range p.got {
		records += int(g.Last - g.First + 1)
		y := kmsg.NewShareFetchResponseTopicPartitionAcquiredRecord()
		y.FirstOffset, y.LastOffset, y.DeliveryCount = g.First, g.Last, g.Deliveries
		x.AcquiredRecords = append(x.AcquiredRecords, y)
	}
	f.countSent(f.im, p.part, traffic.ShareFetch, "", records, len(x.Records))
	return x
}

// lockTimeout returns a group's acquisition lock timeout in milliseconds.
func (c *Call) lockTimeout(group string) int32 {
	return int32(config.GroupOf(c.Image().GroupConfigs[group], c.Config()).Share.LockDuration.Milliseconds())
}
