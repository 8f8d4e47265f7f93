package share

import (
	"bytes"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/coordinator"
	"chronik/actors/group/records"
	"chronik/actors/message"
	"chronik/protocol/batch"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

const (
	maxCalls   = 100_000 // waiting at a time
	maxBatch   = 512 << 10
	sweepEvery = time.Minute // how often to look for states of deleted topics
)

// shard is the share coordinator for one partition of __share_group_state, in one leader epoch. Requests
// that change something are decided in order, each on the state that the earlier ones will leave, and are
// appended together. While an append is under way, further requests wait.
type shard struct {
	node   *actors.Node
	log    *coordinator.Log
	loader coordinator.Loader

	resigned bool
	resuming ask.Handle
	states   map[message.ShareKey]*facts
	queue    []*message.ShareCall
	inflight []decided
	reads    coordinator.Reads
}

// decided is a request that waits for its append. next is the state that it leaves.
type decided struct {
	call *message.ShareCall // nil: no client has asked
	key  message.ShareKey
	next *facts
	did  bool // next must be stored
	no   *refusal
}

type resign struct{} // to a share-partition

func newShard(node *actors.Node, e *message.CoordinatorElected) func() actor.Actor {
	return func() actor.Actor {
		log := coordinator.NewLog(node, TopicName, e)
		s := &shard{node: node, log: log}
		s.reads = coordinator.NewReads(log, s.deposed)
		s.loader = coordinator.NewLoader(log, "share group state", s)
		return s
	}
}

// Receive implements actor.Actor.
func (s *shard) Receive(ctx actor.Context) {
	if s.loader.Receive(ctx) {
		return
	}
	switch m := ctx.Message().(type) {
	case *actor.Started:
		s.loader.Load()
		s.log.Box.Every(sweepEvery, s.sweep)
	case *message.ShareCall:
		s.call(ctx, m)
	case *coordinator.Resign:
		s.stop(ctx, kerror.NotCoordinator)
		s.resigned = true
		ctx.Poison(ctx.Self())
	}
}

func reply(ctx actor.Context, c *message.ShareCall, r kmsg.Response) {
	c.Send(ctx, &message.ShareReply{Answered: message.Answered{Token: c.Token}, Response: r})
}

func (s *shard) call(ctx actor.Context, c *message.ShareCall) {
	switch {
	case s.resigned:
		reply(ctx, c, Refuse(c.Request, c.Key, kerror.NotCoordinator))
	case !s.loader.Loaded(), len(s.queue)+s.reads.Len() >= maxCalls:
		reply(ctx, c, Refuse(c.Request, c.Key, kerror.CoordinatorLoadInProgress))
	case changes(c.Request):
		s.queue = append(s.queue, c)
		s.decide(ctx)
	default:
		s.reads.Add(func(code kerror.Code) { s.read(ctx, c, code) })
	}
}

// read answers a request from memory, after a read barrier that ended with code.
func (s *shard) read(ctx actor.Context, c *message.ShareCall, code kerror.Code) {
	if code != kerror.None {
		reply(ctx, c, Refuse(c.Request, c.Key, code))
		return
	}
	var no *refusal
	if !s.exists(c.Key) {
		no = refused(kerror.UnknownTopicOrPartition)
	}
	r := answer(c.Request, c.Key, s.state(c.Key), no).(*kmsg.ReadShareGroupStateSummaryResponse)
	if own := s.node.View.Image().GroupConfigs[c.Key.Group]; own[config.RetryBackoff] != "" {
		backoff := config.GroupOf(own, s.node.Config()).Share.Backoff
		extension.SetWaiting(&r.Topics[0].Partitions[0].UnknownTags, s.state(c.Key).waiting(backoff, s.log.Now()))
	}
	reply(ctx, c, r)
}

// decide decides the requests that wait, and appends the new states.
func (s *shard) decide(ctx actor.Context) {
	if !s.loader.Loaded() || len(s.inflight) > 0 || len(s.queue) == 0 {
		return
	}
	now := s.log.Now().UnixMilli()
	b := batch.NewBuilder(batch.Params{})
	tip := map[message.ShareKey]*facts{}
	n := 0
	for n < len(s.queue) && b.Size() < maxBatch {
		c := s.queue[n]
		n++
		cur, ok := tip[c.Key]
		if !ok {
			cur = s.state(c.Key)
		}
		d, topic := decided{call: c, key: c.Key}, s.node.View.Image().ByID[c.Key.Topic]
		exists := topic.Partition(c.Key.Index) != nil && !forOtherMirror(c.Request, topic.StorageID)
		d.next, d.did, d.no = decide(cur, c.Request, now, exists)
		if _, creates := c.Request.(*kmsg.InitializeShareGroupStateRequest); creates && d.did {
			d.next.storageID = topic.StorageID
		}
		if d.did {
			tip[c.Key] = d.next
			add(b, now, c.Key, d.next)
		}
		s.inflight = append(s.inflight, d)
	}
	s.queue = slices.Clone(s.queue[n:])
	// Refusals and unchanged states need no append, but this node may have lost its leadership: a read
	// barrier confirms it.
	if b.Count() == 0 {
		s.log.Barrier(s.confirmed)
		return
	}
	s.log.Append(b, s.appended)
}

// state returns a share-partition's state, or nil. That of a mirror's predecessor counts as none.
func (s *shard) state(k message.ShareKey) *facts {
	if f := s.states[k]; f != nil && !s.node.View.Image().Replaced(k.Topic, f.storageID) {
		return f
	}
	return nil
}

// forOtherMirror reports whether a request names another StorageID than this node's metadata have.
func forOtherMirror(req kmsg.Request, storageID kafka.TopicID) (other bool) {
	if r, ok := req.(*kmsg.InitializeShareGroupStateRequest); ok {
		r.UnknownTags.Each(func(tag uint32, id []byte) {
			other = other || tag == records.StorageTag && !bytes.Equal(id, storageID[:])
		})
	}
	return other
}

// exists reports whether this node's metadata has the partition.
func (s *shard) exists(k message.ShareKey) bool {
	return s.node.View.Image().ByID[k.Topic].Partition(k.Index) != nil
}

func add(b *batch.Builder, now int64, k message.ShareKey, f *facts) {
	var value []byte
	if f != nil {
		value = f.encode()
	}
	b.Add(kafka.Timestamp(now), keyOf(k), value)
}

func (s *shard) appended(r *message.AppendBatchReply) {
	ctx := s.log.Box.Context()
	switch r.Reason {
	case kerror.None, kerror.NotEnoughReplicas, kerror.KafkaStorageError, kerror.MessageTooLarge:
		s.settle(ctx, r.Reason)
	default: // the records may or may not be in the log
		s.log.ReportUnknownAppend(r.Reason)
		s.stop(ctx, coordinator.WriteError(r.Reason))
		s.loader.Load()
	}
}

// settle applies the decisions under way and answers their requests.
func (s *shard) settle(ctx actor.Context, code kerror.Code) {
	done := s.inflight
	s.inflight = nil
	for _, d := range done {
		if code == kerror.None && d.did {
			if d.next.archiving() {
				s.resumeLater()
			}
			if s.states[d.key] = d.next; d.next == nil {
				delete(s.states, d.key)
			}
		}
		switch {
		case d.call == nil:
		case code != kerror.None:
			reply(ctx, d.call, Refuse(d.call.Request, d.key, coordinator.WriteError(code)))
		default:
			reply(ctx, d.call, answer(d.call.Request, d.key, d.next, d.no))
		}
	}
	s.decide(ctx)
}

func (s *shard) confirmed(leads bool) {
	if leads {
		s.settle(s.log.Box.Context(), kerror.None)
	} else {
		s.deposed()
	}
}

func (s *shard) deposed() {
	s.stop(s.log.Box.Context(), kerror.NotCoordinator)
	s.loader.Load()
}

// stop answers all requests with code and drops the loaded states.
func (s *shard) stop(ctx actor.Context, code kerror.Code) {
	s.loader.Stop()
	for _, d := range s.inflight {
		if d.call != nil {
			reply(ctx, d.call, Refuse(d.call.Request, d.key, code))
		}
	}
	for _, c := range s.queue {
		reply(ctx, c, Refuse(c.Request, c.Key, code))
	}
	s.reads.Fail(code)
	s.states, s.inflight, s.queue = nil, nil, nil
}

// sweep looks for the states of deleted topics, and catches up with the metadata log before it removes them.
func (s *shard) sweep() {
	if s.loader.Loaded() && len(s.orphans()) > 0 {
		s.log.CatchUp(s.deleted)
	}
}

// orphans returns the keys of the states whose topics are known to be deleted or replaced.
func (s *shard) orphans() (found []message.ShareKey) {
	im := s.node.View.Image()
	for k, f := range s.states {
		if im.Ended(k.Topic, f.storageID) {
			found = append(found, k)
		}
	}
	slices.SortFunc(found, compareKeys)
	return found
}

// deleted removes the states of topics that certainly do not exist, as many as fit into a batch. The next
// sweep removes the rest.
func (s *shard) deleted(caught bool) {
	if !caught || len(s.inflight) > 0 {
		return
	}
	b := batch.NewBuilder(batch.Params{})
	for _, k := range s.orphans() {
		if b.Size() >= maxBatch {
			break
		}
		s.inflight = append(s.inflight, decided{key: k, did: true})
		add(b, s.log.Now().UnixMilli(), k, nil)
	}
	if b.Count() > 0 {
		s.log.Append(b, s.appended)
	}
}
