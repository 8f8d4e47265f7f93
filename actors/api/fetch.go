package api

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
	"chronik/wal/segment"
)

// wanted is what a client asks for of a partition.
type wanted struct {
	offset           kafka.Offset
	epoch, lastEpoch kafka.LeaderEpoch
	maxBytes         int
}

// fetchPart is one partition of a fetch. A fetch session keeps it for the next fetch.
type fetchPart struct {
	key     partKey
	want    wanted
	told    *message.Watermarks // what the client of a session was last told, nil if nothing; immutable
	rank    uint64              // the lowest in a session is served first
	named   uint64              // the session's last fetch that named it
	watch   watch
	changed OnReply[*message.FetchReply] // ends a watch
	found
}

// found is what a fetch has found of a partition so far.
type found struct {
	topic     *cluster.Topic
	part      *cluster.Partition
	reserved  int64 // bytes charged for a read from segments or the object store
	readBytes int   // the limit of that read
	first     bool  // it returns the first batch of the response, even beyond that limit
	maxFirst  int   // see segment.ColdRange.MaxFirst
	large     bool  // the next batch has exceeded maxFirst
	paced     bool  // it is background work
	mapped    bool  // it may return batches in a mapping
	pid       *actor.PID
	code      kerror.Code
	reply     *message.FetchReply // the latest
	batches   [][]byte
	summaries []segment.Summary // one per batch if the batches may be mapped, and so must not be read; otherwise nil
	aborted   []message.AbortedTransaction
	size      int
	full      bool         // there is more to read, but the next batch does not fit
	hole      bool         // the segments have no records from the offset up to where the client may read
	token     uint64       // of the request to the replica, 0 if none is under way
	nearby    kafka.NodeID // in-sync replica in the consumer's rack
	preferred kafka.NodeID // nearby, if it has the offset that the client asks for; or the leader, if this follower lacks it or lags
	remote    remoteState
}

// fetchCall is a Fetch request that is being handled.
type fetchCall struct {
	*Call
	req       *kmsg.FetchRequest
	im        *cluster.Image
	rack      string // see consumerRack
	session   *session
	partial   bool // incremental response: unchanged partitions are omitted
	parts     []*fetchPart
	limit     int           // bytes for the whole response
	deadline  time.Duration // monotonic
	waiting   int           // replicas that have not replied yet
	parked    bool
	undelayed bool   // delivery.delay.ms does not apply
	ending    uint64 // token of the message with which finishSoon ends the wait
	done      bool
	downloads bool     // the deadline is that of remote.fetch.max.wait.ms
	cold      int64    // bytes charged to Shared.coldBytes
	planned   int      // upper estimate of the response's record bytes, for fetchPace
	free      []func() // for the buffers of what was read from segments, once the response is sent
	cancel    func()
	starved   time.Duration // how long it has waited for memory
}

// manyPartitions is the size above which a fetch may hold memory that others need, so that its wait is limited.
const manyPartitions = 32

// fetch answers Fetch 4-18.
func fetch(c *Call) {
	req := c.Request.(*kmsg.FetchRequest)
	f := &fetchCall{Call: c, req: req, im: c.Image()}
	f.undelayed = f.ignoresDelay()
	f.rack = f.consumerRack()
	f.limit = max(int(req.MaxBytes), 0)
	if most := c.Config().FetchMaxBytes; most > 0 {
		f.limit = min(f.limit, most)
	}
	f.deadline = c.Monotonic() + millis(req.MaxWaitMillis)
	if code := f.openSession(); code != kerror.None {
		resp := kmsg.NewPtrFetchResponse()
		resp.SetVersion(req.Version)
		resp.ErrorCode = int16(code)
		c.Client.Shared.errors.count(resp)
		c.ReplyParts(protocol.EncodeFetch(c.Header.CorrelationID, resp, nil), nil)
		return
	}
	if f.session != nil {
		f.beginSession()
	}
	if len(f.parts) > manyPartitions {
		f.deadline = min(f.deadline, c.Monotonic()+Patience)
	}
	exists := false
	var topic *cluster.Topic
	for _, p := range f.parts {
		f.resolve(p)
		exists = exists || p.part != nil
		topic = p.topic
	}
	c.noteFetch(topic, req.IsolationLevel == 1)
	if exists && unknownIsolation(req.IsolationLevel) {
		f.refuseIsolation()
		return
	}
	f.ask(0)
}

// unknownIsolation reports whether a level is neither read_uncommitted nor read_committed.
func unknownIsolation(level int8) bool { return level != 0 && level != 1 }

// refuseIsolation answers a fetch with an unknown isolation level like Apache Kafka, which fails only
// once there is a partition to read. Up to version 12 each partition has the error, too. A session that
// the request was to open is dropped.
func (f *fetchCall) refuseIsolation() {
	resp := kmsg.NewPtrFetchResponse()
	resp.SetVersion(f.req.Version)
	resp.ErrorCode, resp.SessionID = int16(kerror.UnknownServerError), f.req.SessionID
	for i := range f.req.Topics {
		if f.req.Version >= 13 {
			break
		}
		t := kmsg.NewFetchResponseTopic()
		t.Topic = f.req.Topics[i].Topic
		for _, p := range f.req.Topics[i].Partitions {
			t.Partitions = append(t.Partitions, f.partition(&fetchPart{key: partKey{index: p.Partition}, found: found{code: kerror.UnknownServerError, preferred: kafka.NoNode}}, nil))
		}
		resp.Topics = append(resp.Topics, t)
	}
	if f.partial {
		f.endSession()
	} else if f.session != nil {
		f.Client.sessions.remove(f.session.id, f.Client.Shared)
	}
	f.Client.Shared.errors.count(resp)
	f.ReplyParts(protocol.EncodeFetch(f.Header.CorrelationID, resp, nil), nil)
}

// openSession determines the partitions to fetch: those of the request or, in an incremental fetch, those
// of its session (KIP-227).
func (f *fetchCall) openSession() kerror.Code {
	s, shared := &f.Client.sessions, f.Client.Shared
	switch epoch := f.req.SessionEpoch; {
	case f.req.Version < 7 || epoch == -1:
		s.remove(f.req.SessionID, shared)
		f.parts = requested(f.req)
	case epoch == 0:
		s.remove(f.req.SessionID, shared)
		f.parts = requested(f.req)
		f.session = s.add(f.parts, f.req.Version >= 13, f.Config().MaxFetchSessions, shared)
	default:
		x, code := s.next(f.req, shared)
		if code != kerror.None {
			return code
		}
		f.session, f.partial = x, true
	}
	return kerror.None
}

// resolve finds the partition's local replica.
func (f *fetchCall) resolve(p *fetchPart) {
	p.found = found{nearby: kafka.NoNode, preferred: kafka.NoNode}
	p.topic, p.part, p.pid, p.code = f.lookup(f.im, p.key.topic, p.key.id, f.req.Version >= 13, p.key.index)
	if p.code == kerror.None && f.refusesDelayed(p.topic) {
		p.code = kerror.TopicAuthorizationFailed
	}
	if p.code == kerror.None && f.rack != "" {
		p.nearby = f.nearby(p)
	}
	if p.code == kerror.NotLeaderOrFollower { // the replica has moved to another node
		f.sendBack(p)
	}
}

// ask sends a fetch to the replica of each partition that may have more data. A replica without any may
// wait that long for it.
func (f *fetchCall) ask(wait time.Duration) {
	var asked []*fetchPart
	for _, p := range f.parts {
		if p.code == kerror.None && !p.hole && p.remote != remoteFailed {
			asked = append(asked, p)
		}
	}
	f.waiting = len(asked)
	if len(asked) == 0 && !f.parked {
		f.collected()
		return
	}
	for _, p := range asked {
		f.askReplica(p, wait)
	}
}

func (f *fetchCall) askReplica(p *fetchPart, wait time.Duration) {
	offset := p.want.offset
	if n := len(p.batches); n > 0 {
		offset = nextOffset(p.batches[n-1])
	}
	last := kafka.NoLeaderEpoch
	if f.req.Version >= 12 && len(p.batches) == 0 {
		last = p.want.lastEpoch
	}
	var nearest wal.ReplicaID
	if n := f.im.Nodes[p.nearby]; n != nil && len(p.batches) == 0 {
		nearest = n.Replica
	}
	p.token = askWithin(f.Call, wait+Patience, p.pid, func(r message.ReplyTo) any {
		return &message.Fetch{ReplyTo: r, Offset: offset, MaxBytes: max(min(p.want.maxBytes, f.limit)-p.size, 0), MinOne: len(p.batches) == 0, Wait: wait, Withdrawn: true,
			LeaderEpoch: p.want.epoch, LastFetchedEpoch: last, ReadCommitted: f.req.IsolationLevel == 1, Follower: f.req.Version >= 11, Nearest: nearest,
			Undelayed: f.undelayed, NeedsNewLeader: nearest != 0 && f.needsNewLeader()}
	}, func(r *message.FetchReply, ok bool) { f.answered(p, r, ok) })
}

// nextOffset returns the offset after a stored batch.
func nextOffset(b []byte) kafka.Offset {
	return kafka.Offset(binary.BigEndian.Uint64(b)) + kafka.Offset(int32(binary.BigEndian.Uint32(b[23:]))) + 1
}

// answered handles a replica's reply, or nil if there was none in time.
func (f *fetchCall) answered(p *fetchPart, r *message.FetchReply, ok bool) {
	if ok && r.UnknownPosition {
		f.unknownPosition(p, r)
		return
	}
	f.accept(p, r, ok)
}

// accept adds a reply to the response. Unless ok is set, the client is told to look for the leader instead.
func (f *fetchCall) accept(p *fetchPart, r *message.FetchReply, ok bool) {
	p.token, p.remote = 0, notRemote
	switch {
	case !ok:
		p.code = kerror.NotLeaderOrFollower
	case r.Reason != kerror.None:
		// Batches that were read before are dropped, as in Apache Kafka: the client must find the new leader.
		p.code, p.reply, p.batches, p.size = r.Reason, r, nil, 0
	default:
		p.reply = r
		if r.Elsewhere {
			p.preferred = p.nearby
			f.noteRedirect(p)
		}
		// Several replies may report the same aborted transaction.
		p.aborted = message.MergeAborted(p.aborted, r.Aborted, math.MaxInt64)
		if len(p.batches) == 0 {
			p.batches = r.Batches
		} else {
			p.batches = append(p.batches, r.Batches...)
		}
		for _, b := range r.Batches {
			p.size += len(b)
		}
		end := r.HighWatermark
		if f.req.IsolationLevel == 1 {
			end = r.LastStable
		}
		p.full = len(p.batches) > 0 && nextOffset(p.batches[len(p.batches)-1]) < end
		if r.Remote != nil && len(p.batches) == 0 {
			f.awaitRemote(p)
			return
		}
	}
	f.settled(p)
}

// settled continues the fetch once it is known what a partition has.
func (f *fetchCall) settled(p *fetchPart) {
	f.waiting--
	switch {
	case f.done:
	case f.parked:
		f.woken(p)
	case f.waiting == 0:
		f.collected()
	}
}

// collected is called once every replica has replied. It ends the fetch, or waits for more data.
func (f *fetchCall) collected() {
	left := f.deadline - f.Monotonic()
	if f.enough() || left <= 0 {
		f.readCold()
		return
	}
	f.parked = true
	f.cancel = f.After(left, f.finishWait)
	// The timer ends the wait for all partitions at once, before the replicas do.
	f.ask(left + grace)
}
