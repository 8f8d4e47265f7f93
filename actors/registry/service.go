package registry

import (
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/access/gate"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/actors/registry/registrycall"
	"chronik/protocol/schemaapi"
)

// The errors that transports share with the registry.
var (
	ErrBusy            = schemaapi.Errorf(schemaapi.Unavailable, "the schema registry has too many requests; try again")
	ErrRequestTooLarge = schemaapi.Errorf(schemaapi.TooLarge, "the request body exceeds %d MiB", schemaapi.MaxRequest>>20)
)

// Service is what a node's registry actors, connections and HTTP requests share. It is safe for concurrent use.
type Service struct {
	node    *actors.Node
	gate    *gate.Gate
	cache   cache
	manager atomic.Pointer[actor.PID]
	buffers budget.Pool

	hits              *metrics.Counter
	schemas, subjects atomic.Int64
}

// NewService returns the registry of a node that has its config, budget and audit log.
func NewService(node *actors.Node) *Service {
	s := &Service{node: node, gate: gate.Of(node), cache: cache{limit: node.Budget.SchemaCache()},
		hits: node.Metrics.NewCounter("chronik_registry_cache_hits_total")}
	node.Metrics.NewGauge("chronik_registry_cache_bytes", func() float64 { return float64(s.cache.bytes.Load()) })
	node.Metrics.NewGauge("chronik_registry_schemas", func() float64 { return float64(s.schemas.Load()) })
	node.Metrics.NewGauge("chronik_registry_subjects", func() float64 { return float64(s.subjects.Load()) })
	return s
}

// Start spawns the manager.
func (s *Service) Start(ctx actor.Context) *actor.PID {
	s.manager.Store(ctx.Spawn(s.node.Runtime.Props(actors.KindRegistry, func() actor.Actor { return newManager(s) })))
	return s.manager.Load()
}

// Cached returns the result of an earlier Resolve, or nil, without allocating. Subjects may have been added since.
func (s *Service) Cached(k registrycall.Key) *registrycall.Entry {
	var buffer [32 + maxSubject]byte
	if item := s.cache.get(Key(k).cacheKey(buffer[:0])); item != nil {
		return item.entry
	}
	return nil
}

func (s *Service) cachedResponse(a access, r schemaapi.Request) (_ schemaapi.Response, ok bool) {
	item := s.cache.get([]byte(r.Path))
	if r.Method != http.MethodGet || item == nil || !slices.ContainsFunc(item.readers, a.visible) || !a.mayRead(item.readers) {
		return schemaapi.Response{}, false
	}
	s.hits.Inc()
	return schemaapi.Response{Status: http.StatusOK, Body: item.body()}, true
}

// Do makes a Call from outside the actor system. It blocks.
func (s *Service) Do(caller gate.Subject, r schemaapi.Request) schemaapi.Response {
	if response, ok := s.cachedResponse(access{gate: s.gate, caller: caller}, r); ok {
		return response
	}
	manager, system := s.manager.Load(), s.node.Runtime.System
	if manager == nil {
		return errNoLeader.Response()
	}
	future := actor.NewFuture(system, registrycall.ReplyTimeout)
	system.Root.Send(manager, &registrycall.Call{ReplyTo: message.ReplyTo{PID: future.PID()}, Request: r, Caller: caller})
	reply, err := future.Result()
	if err != nil {
		return registrycall.ErrTimeout.Response()
	}
	return reply.(*registrycall.CallReply).Response
}

// HoldBuffer reserves memory for a body that is read from a client or written to it, and reports whether there was any.
func (s *Service) HoldBuffer(caller gate.Subject, bytes int64) bool {
	return s.buffers.Overdraw(userOf(caller), bytes, s.node.Budget.SchemaRequests())
}

// ReleaseBuffer undoes HoldBuffer.
func (s *Service) ReleaseBuffer(caller gate.Subject, bytes int64) {
	s.buffers.Add(userOf(caller), -bytes)
}

// respond sends the result of a query to the manager that has asked.
func (s *Service) respond(ctx actor.Context, to *frame, f *frame) {
	if to.reply != nil {
		to.reply(f.encode(), nil)
	} else {
		ctx.Send(s.manager.Load(), f)
	}
}

func (s *Service) newTask(f *frame) *task {
	clock := s.node.Env.Clock
	return &task{frame: f, clock: clock, deadline: clock.Monotonic() + checkTimeout, jobs: map[string]*job{}}
}

func (s *Service) newExecution(st *state, t *task, losses int64) *execution {
	im := s.node.View.Image()
	return &execution{access: t.Query.access(s.gate), task: t, state: st, now: t.clock.Now(), losses: losses,
		level6: im.AtLeast(cluster.Level6), level7: im.AtLeast(cluster.Level7), lineage: lineageOf(im),
		memory: s.node.Budget.Schemas(), evicts: s.node.Config().EvictDeletedSubjects}
}

// runAlone runs a query and its jobs on the caller's goroutine.
func (s *Service) runAlone(st *state, q *query, losses int64) (*result, []change) {
	t := s.newTask(&frame{Query: q})
	for {
		x := s.newExecution(st, t, losses)
		if r := x.run(); r != nil {
			return r, x.changes
		}
		x.suspended.run()
	}
}
