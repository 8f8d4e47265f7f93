package registry

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/coordinator"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/actors/node/health"
	"chronik/actors/peerlink"
	"chronik/protocol/batch"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/schemaapi"
)

const (
	// roundBytes is the size at which a round is closed, counting its records, its responses and the schemas that it has
	// parsed.
	roundBytes = 512 << 10
	// announceEvery bounds how long a node that has missed a deletion serves the schema, once it is connected again.
	announceEvery = 5 * time.Second
	// slowLoad is how long loading may take before it is reported.
	slowLoad = 30 * time.Second
	// refusalShown is how long the health condition for a refused write stays raised.
	refusalShown = 10 * time.Minute
)

var errLoading = schemaapi.Errorf(schemaapi.NoLeader, "the schema registry is loading; try again")

// shard owns the state for one leader epoch. It works in rounds: it runs the waiting queries in order, and answers
// them when their records are committed or, if they have none, after a read barrier.
type shard struct {
	*Service
	log      *coordinator.Log
	loader   coordinator.Loader
	state    *state
	revision revision
	resigned bool

	queue    []*task
	checking []*task                        // wait for the checker
	jobs     budget.FairQueue[string, *job] // of checking, by client
	checker  *actor.PID
	busy     bool  // the checker has a job
	queued   int64 // bytes of queue and checking
	round    round

	loading time.Duration // time spent loading so far
	report  report
}

// round is a group of queries that share one append or read barrier.
type round struct {
	queries []*task
	results []*result
	changes []change
}

func newShard(service *Service, e *message.CoordinatorElected) *shard {
	s := &shard{Service: service, log: coordinator.NewLog(service.node, cluster.SchemasTopic, e),
		state: newState(&service.node.Usage.Schemas), revision: revision{Epoch: e.Epoch},
		report: report{Service: service, subject: fmt.Sprint("epoch ", e.Epoch)}}
	s.loader = coordinator.NewLoader(s.log, "schemas", s)
	return s
}

// Receive implements actor.Actor.
func (s *shard) Receive(ctx actor.Context) {
	if s.loader.Receive(ctx) {
		return
	}
	switch m := ctx.Message().(type) {
	case *actor.Started:
		s.loader.Load()
		s.log.Box.Every(announceEvery, func() { s.tick(ctx) })
	case *frame:
		s.enqueue(ctx, s.newTask(m))
	case *peerlink.Request:
		serve(ctx, m, func(f *frame) { s.enqueue(ctx, s.newTask(f)) })
	case *job:
		s.checked(m)
	case *coordinator.Resign:
		s.resigned = true
		s.log.Box.Close()
		s.abandon(ctx)
		s.loader.Stop()
		s.Reset()
		s.report.clear()
		ctx.Poison(ctx.Self())
	default:
		return
	}
	s.advance(ctx)
}

func (s *shard) advance(ctx actor.Context) {
	s.startRound(ctx)
	s.startJob(ctx)
}

// Reset implements coordinator.Shard.
func (s *shard) Reset() {
	s.state.release()
	s.state = newState(s.state.meter)
	s.report.count(s.state)
}

// Replay implements coordinator.Shard.
func (s *shard) Replay(h *batch.Header, _ []byte, records iter.Seq2[batch.Record, error]) error {
	s.revision.Offset = max(s.revision.Offset, h.NextOffset())
	if h.Control() {
		return nil
	}
	for record, err := range records {
		if err != nil {
			return err
		}
		k, r, err := decodeRow(record.Key, record.Value)
		if err != nil {
			return err
		}
		s.state.replay(k, r)
	}
	return nil
}

// Loaded implements coordinator.Shard.
func (s *shard) Loaded(ctx actor.Context, took time.Duration) {
	s.log.Loaded(len(s.state.rows), "schemas loaded", "schemas", len(s.state.uses), "duration", took)
	s.loading = 0
	s.report.loaded(s.state)
	s.announce(ctx)
}

func (s *shard) tick(ctx actor.Context) {
	if s.loader.Loaded() {
		s.announce(ctx)
		s.report.refresh(s.state)
		return
	}
	s.loading += announceEvery
	if s.loading >= slowLoad {
		s.report.raise(health.RegistryUnavailable, health.Condition{Problem: "the schema registry cannot load " +
			cluster.SchemasTopic, Advice: "see the node's log, and check the topic's replicas"})
	}
}

func (s *shard) announce(ctx actor.Context) {
	nodes := s.node.View.Image().Nodes
	for _, id := range slices.Sorted(maps.Keys(nodes)) {
		if f := (&frame{Revision: s.revision}); nodes[id].Replica == s.node.Self() {
			ctx.Send(s.manager.Load(), f)
		} else if link := s.node.Link(nodes[id].Replica); link != nil {
			ctx.Send(link, new(f.encode()))
		}
	}
}

func (s *shard) reply(ctx actor.Context, to *task, r *result) {
	f := &frame{Token: to.Token, Result: r}
	if s.loader.Loaded() { // until then, the caches are all that can answer
		f.Revision = s.revision
	}
	s.respond(ctx, to.frame, f)
}

func (s *shard) enqueue(ctx actor.Context, f *task) {
	switch {
	case s.resigned || f.Revision.Epoch != s.log.Epoch:
		s.reply(ctx, f, retry(errNoLeader))
	case !s.loader.Loaded():
		s.reply(ctx, f, retry(errLoading))
	case s.queued >= s.node.Budget.SchemaRequests():
		s.reply(ctx, f, retry(ErrBusy))
	default:
		s.queue = append(s.queue, f)
		s.queued += f.Query.size()
	}
}

func (s *shard) startRound(ctx actor.Context) {
	if len(s.round.queries) > 0 || len(s.queue) == 0 {
		return
	}
	r, records := &s.round, batch.NewBuilder(batch.Params{})
	now, losses := kafka.Timestamp(s.log.Now().UnixMilli()), lossCount(s.node.View.Image(), s.log.Epoch)
	work, taken := 0, 0
	for _, f := range s.queue {
		taken++
		x := s.newExecution(s.state, f, losses)
		result := x.run()
		if result == nil {
			s.checking = append(s.checking, f)
			s.jobs.Push(f.Query.client(), x.suspended)
			continue
		}
		if x.full != nil {
			s.report.raise(health.RegistryFull, *x.full)
		}
		for _, c := range x.changes {
			records.Add(now, c.key.encode(), c.next.encode())
		}
		if len(result.Readers) > 0 && len(r.changes) == 0 { // committed, and as current as any cache
			s.reply(ctx, f, result)
		} else {
			r.queries = append(r.queries, f)
			r.results = append(r.results, result)
			r.changes = append(r.changes, x.changes...)
		}
		s.queued -= f.Query.size()
		work += x.inlined + len(result.body)
		if len(r.queries) > 0 && work+records.Size() >= roundBytes {
			break
		}
	}
	s.queue = slices.Delete(s.queue, 0, taken)
	if len(r.changes) > 0 {
		s.log.Append(records, func(m *message.AppendBatchReply) {
			s.appended(ctx, m)
			s.advance(ctx)
		})
	} else if len(r.queries) > 0 {
		s.log.Barrier(func(leads bool) { s.confirmed(ctx, leads) })
	}
}

func (s *shard) confirmed(ctx actor.Context, leads bool) {
	if leads {
		s.answer(ctx)
	} else {
		s.abandon(ctx)
		s.loader.Load()
	}
	s.advance(ctx)
}

func (s *shard) checked(j *job) {
	s.busy = false
	switch at := slices.Index(s.checking, j.task); {
	case at < 0: // abandoned
	case j.done():
		s.checking, s.queue = slices.Delete(s.checking, at, at+1), append(s.queue, j.task)
	default:
		s.jobs.PushFront(j.task.Query.client(), j)
	}
}

func (s *shard) startJob(ctx actor.Context) {
	j := s.jobs.Pop(func(string) bool { return !s.busy })
	if j == nil {
		return
	}
	if s.checker == nil {
		c := checker{ctx.Self()}
		s.checker = ctx.Spawn(s.node.Runtime.Props(actors.KindRegistry, func() actor.Actor { return c }))
	}
	s.busy = true
	ctx.Send(s.checker, j)
}

func (s *shard) appended(ctx actor.Context, m *message.AppendBatchReply) {
	switch m.Reason {
	case kerror.None:
		removes := slices.ContainsFunc(s.round.changes, change.removes)
		if removes {
			s.revision.Offset = m.BaseOffset + 1
			s.announce(ctx)
			for _, r := range s.round.results {
				r.Outdated = true
			}
		}
		s.report.committed(s.state, removes)
		s.answer(ctx)
	case kerror.NotEnoughReplicas, kerror.KafkaStorageError, kerror.MessageTooLarge: // nothing was appended
		s.refuse(ctx, "cannot write to "+cluster.SchemasTopic+": "+cmp.Or(m.Message, m.Reason.Text()))
	default:
		s.log.ReportUnknownAppend(m.Reason)
		s.abandon(ctx)
		s.loader.Load()
	}
}

func (s *shard) answer(ctx actor.Context) {
	for i, f := range s.round.queries {
		s.reply(ctx, f, s.round.results[i])
	}
	s.round = round{}
}

// refuse rolls back and fails the writes of a round. Its other queries run again, since they may have seen the writes.
func (s *shard) refuse(ctx actor.Context, why string) {
	s.report.raise(health.RegistryUnavailable, health.Condition{Problem: "the schema registry " + why,
		Advice: "check the disks and the replicas of the topic"})
	r := s.round
	s.round = round{}
	s.state.undo(r.changes)
	for i, f := range r.queries {
		if r.results[i].Changed {
			s.reply(ctx, f, failure(schemaapi.Errorf(schemaapi.StoreFailed, "%s", why)))
		} else {
			s.enqueue(ctx, f)
		}
	}
}

// abandon fails all queries as retriable, except the current round's writes, which are reported as in doubt.
func (s *shard) abandon(ctx actor.Context) {
	for i, r := range s.round.results {
		s.round.results[i] = retry(errNoLeader)
		if r.Changed {
			s.round.results[i] = inDoubt()
		}
	}
	s.answer(ctx)
	for _, f := range slices.Concat(s.queue, s.checking) {
		s.reply(ctx, f, retry(errNoLeader))
	}
	s.queue = nil
	s.checking = nil
	s.queued = 0
	s.jobs.Drain()
}
