package registry

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/access/audit"
	"chronik/actors/access/gate"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/coordinator"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/actors/node/health"
	"chronik/actors/node/metric"
	"chronik/actors/peerlink"
	"chronik/actors/registry/registrycall"
	"chronik/protocol/acl"
	"chronik/protocol/kafka"
	"chronik/protocol/schemaapi"
	"chronik/wal"
)

const retryEvery = 50 * time.Millisecond

var errNoLeader = schemaapi.Errorf(schemaapi.NoLeader, "the schema registry has no leader; try again, or run `chronik-server cluster doctor`")

// manager forwards a node's requests to the shard, local or remote, and retries them when the leader changes.
type manager struct {
	*Service
	box    *ask.Box
	shards *coordinator.Shards
	parser *actor.PID // nil until it is needed

	lookups, changes, scans lane
	paused                  []*pending          // wait for the next tick
	active                  map[uint64]*pending // by the token of the attempt
	memory                  budget.Pool
	token                   uint64
	ticking                 ask.Handle
	refusal                 string // why the topic could not be created
}

// pending is a Call or a Resolve that has not been answered yet.
type pending struct {
	to       message.ReplyTo
	query    *query
	request  *request // nil for a Resolve
	lane     *lane
	deadline time.Duration
	last     *result // of the last attempt
	inDoubt  bool    // an attempt may have changed the registry
	creates  bool    // it needs the topic

	leader *cluster.Leadership // whose answer it waits for, or nil
}

func newManager(s *Service) *manager {
	produce := func(_ *actors.Node, e *message.CoordinatorElected) func() actor.Actor {
		return func() actor.Actor { return newShard(s, e) }
	}
	return &manager{Service: s, box: s.node.NewBox(), shards: coordinator.NewShards(s.node, actors.KindRegistry, produce),
		lookups: newLane(16, 0), changes: newLane(16, 4), scans: newLane(1, 0),
		active: map[uint64]*pending{}}
}

// Receive implements actor.Actor.
func (m *manager) Receive(ctx actor.Context) {
	if m.box.Receive(ctx) {
		m.dispatch(ctx)
		return
	}
	switch msg := ctx.Message().(type) {
	case *registrycall.Call:
		m.call(ctx, msg)
	case *registrycall.Resolve:
		m.admit(ctx, &pending{to: msg.ReplyTo, query: &query{Key: (*Key)(&msg.Key), Internal: true}})
	case *message.CoordinatorElected:
		m.shards.Elected(ctx, msg)
	case *message.PeerRegistry:
		if f, err := decodeFrame(msg); err == nil { // otherwise it counts as lost
			m.deliver(ctx, f)
		}
	case *peerlink.Request:
		if shard := m.shards.Of(0); shard != nil {
			ctx.Send(shard, msg)
		} else {
			serve(ctx, msg, func(f *frame) { m.deliver(ctx, f) })
		}
	case *frame:
		m.deliver(ctx, msg)
	case *message.TopicRefused:
		m.refusal = msg.Text
	case *emptyJob:
		m.ranEmpty(ctx, msg)
	case *parseJob:
		if msg.err != nil {
			m.settle(ctx, msg.answer.Token, failure(msg.err))
		} else if p := m.take(msg.answer.Token); p != nil {
			m.finish(ctx, p, msg.answer.Result, msg.entry)
		}
	default:
		return
	}
	m.dispatch(ctx)
}

func (m *manager) call(ctx actor.Context, c *registrycall.Call) {
	p := &pending{to: c.ReplyTo,
		query: &query{Method: c.Method, Path: c.Path, body: c.Body, Caller: caller(c.Caller), Internal: c.Internal}}
	a := p.query.access(m.gate)
	if response, ok := m.cachedResponse(a, c.Request); ok {
		c.Send(ctx, &registrycall.CallReply{Answered: message.Answered{Token: c.Token}, Response: response})
		return
	}
	var err error
	p.request, err = parseRequest(c.Request)
	if err == nil {
		err = a.authorize(p.request)
	}
	if err != nil {
		m.reply(ctx, p, failure(err), nil)
		return
	}
	m.admit(ctx, p)
}

func (m *manager) admit(ctx actor.Context, p *pending) {
	if !m.memory.Take(p.query.user(), p.query.size(), m.node.Budget.SchemaRequests()) {
		m.reply(ctx, p, failure(ErrBusy), nil)
		return
	}
	p.deadline = m.node.Env.Clock.Monotonic() + registrycall.RequestTimeout
	switch {
	case p.request != nil && p.request.scans():
		p.lane = &m.scans
	case p.request != nil && p.request.method != http.MethodGet:
		p.lane = &m.changes
	default:
		p.lane = &m.lookups
	}
	p.lane.push(p)
}

func (m *manager) lanes() [3]*lane { return [...]*lane{&m.lookups, &m.changes, &m.scans} }

// dispatch starts attempts while there is room, and keeps the timer running while requests remain.
func (m *manager) dispatch(ctx actor.Context) {
	for _, l := range m.lanes() {
		for p := l.start(); p != nil; p = l.start() {
			m.attempt(ctx, p)
		}
	}
	if !m.ticking.Pending() && len(m.active)+len(m.paused) > 0 {
		m.ticking = m.box.After(retryEvery, func() { m.tick(ctx) })
	}
}

// leader returns the leadership of the registry's log, and its node if that can be reached. Both are nil without a topic.
func (m *manager) leader() (*cluster.Leadership, *cluster.Node) {
	im := m.node.View.Image()
	t := im.Topics[cluster.SchemasTopic]
	if !t.HoldsSchemas() {
		return nil, nil
	}
	l := m.node.View.Leader(t.Partitions[0].Group)
	if l.Leader == kafka.NoNode || !m.node.View.Online(l.Leader) {
		return l, nil
	}
	return l, im.Nodes[l.Leader]
}

func (m *manager) attempt(ctx actor.Context, p *pending) {
	m.token++
	m.active[m.token], p.leader = p, nil
	switch l, node := m.leader(); {
	case node != nil:
		p.leader = l
		m.ask(ctx, node.Replica, &frame{Token: m.token, Revision: revision{Epoch: l.Epoch()}, Query: p.query})
	case l != nil || m.node.Metadata() == nil:
		m.settle(ctx, m.token, retry(errNoLeader))
	case p.creates:
		m.settle(ctx, m.token, m.createTopic(ctx))
	default: // another node may just have created the topic
		token := m.token
		m.box.CatchUp(registrycall.RequestTimeout/3, func(caught bool) { m.caughtUp(ctx, token, caught) })
	}
}

// ask sends a query to the shard's node. A local query is not encoded.
func (m *manager) ask(ctx actor.Context, to wal.ReplicaID, q *frame) {
	if to == m.node.Self() {
		ctx.Send(ctx.Self(), q)
		return
	}
	done := func(r message.PeerRegistry, err error) {
		switch f, malformed := decodeFrame(&r); {
		case errors.Is(err, ask.ErrTimeout): // see tick
		case err != nil && !errors.Is(err, peerlink.ErrDisconnected): // it was not sent
			m.settle(ctx, q.Token, retry(errNoLeader))
		case err != nil || malformed != nil:
			m.settle(ctx, q.Token, inDoubt())
		default:
			f.Token = q.Token
			m.deliver(ctx, f)
		}
	}
	peerlink.SchemaQuery.Ask(m.box, m.node, to, registrycall.RequestTimeout, q.encode(), done)
}

// caughtUp continues an attempt after a metadata barrier. If there is still no topic, the query runs against an empty
// registry.
func (m *manager) caughtUp(ctx actor.Context, token uint64, caught bool) {
	if l, _ := m.leader(); l != nil || !caught {
		m.settle(ctx, token, retry(errNoLeader))
	} else if p := m.active[token]; p != nil {
		ctx.Send(m.startParser(ctx), &emptyJob{token: token, query: p.query})
	}
}

// ranEmpty handles the result of a query against an empty registry. A query that would write triggers the topic's creation.
func (m *manager) ranEmpty(ctx actor.Context, job *emptyJob) {
	if p := m.active[job.token]; p != nil && job.result.Changed {
		p.creates = true
		job.result = m.createTopic(ctx)
	}
	m.settle(ctx, job.token, job.result)
}

// createTopic requests the creation of the registry's topic. It returns a retriable result, or a failure if the topic cannot
// be created.
func (m *manager) createTopic(ctx actor.Context) *result {
	im := m.node.View.Image()
	if err := im.Require(cluster.Level4, "the schema registry"); err != nil {
		return failure(schemaapi.Errorf(schemaapi.NotPermitted, "%v", err))
	}
	if t := im.Topics[cluster.SchemasTopic]; t != nil && !t.HoldsSchemas() {
		return failure(schemaapi.Errorf(schemaapi.NotPermitted,
			"the schema registry needs the topic name %s; move that topic's records and delete it", t.Name))
	}
	if why := m.refusal; why != "" {
		m.refusal = ""
		return failure(schemaapi.Errorf(schemaapi.StoreFailed, "cannot create %s: %s", cluster.SchemasTopic, why))
	}
	ctx.Send(m.node.Broker(),
		&message.EnsureTopic{ReplyTo: message.ReplyTo{PID: ctx.Self()}, Name: cluster.SchemasTopic, Internal: true})
	return retry(errNoLeader)
}

func (m *manager) startParser(ctx actor.Context) *actor.PID {
	if m.parser == nil {
		m.parser = ctx.Spawn(m.node.Runtime.Props(actors.KindRegistry, func() actor.Actor { return parser{m.Service} }))
	}
	return m.parser
}

// deliver passes a query to this node's shard, or handles what a shard has sent.
func (m *manager) deliver(ctx actor.Context, f *frame) {
	if f.Query != nil {
		if shard := m.shards.Of(0); shard != nil {
			ctx.Send(shard, f)
		} else {
			m.respond(ctx, f, &frame{Token: f.Token, Result: retry(errNoLeader)})
		}
		return
	}
	m.cache.advance(f.Revision)
	p, r := m.active[f.Token], f.Result
	switch {
	case r == nil:
		m.node.Health.Conditions.Clear(health.RegistryUnavailable, "")
	case p == nil:
	case p.query.Key != nil && r.Status == http.StatusOK:
		p.leader = nil
		ctx.Send(m.startParser(ctx), &parseJob{key: *p.query.Key, answer: f})
	default:
		if len(r.Readers) > 0 {
			m.cache.put(p.query.Path, cachedResult(r), f)
		}
		m.settle(ctx, f.Token, r)
	}
}

// take ends an attempt and returns its request, or nil if the attempt has already ended.
func (m *manager) take(token uint64) *pending {
	p := m.active[token]
	delete(m.active, token)
	if p != nil {
		p.lane.end(p)
	}
	return p
}

// settle ends an attempt with a result. A deletion in doubt is not repeated: "latest" could name another version.
func (m *manager) settle(ctx actor.Context, token uint64, r *result) {
	switch p := m.take(token); {
	case p == nil:
	case r.Retry || (r.InDoubt && p.query.Method != http.MethodDelete):
		p.last, p.inDoubt = r, p.inDoubt || r.InDoubt
		m.paused = append(m.paused, p)
	default:
		m.finish(ctx, p, r, nil)
	}
}

func (m *manager) tick(ctx actor.Context) {
	now := m.node.Env.Clock.Monotonic()
	l, node := m.leader()
	for _, token := range slices.Sorted(maps.Keys(m.active)) {
		switch p := m.active[token]; {
		case now >= p.deadline:
			m.expire(ctx, m.take(token), failure(registrycall.ErrTimeout))
		case p.leader != nil && (node == nil || l.Term != p.leader.Term):
			m.settle(ctx, token, inDoubt())
		}
	}
	waiting := m.paused
	m.paused = nil
	for _, l := range m.lanes() {
		waiting = append(waiting, l.ready.Drain()...)
	}
	for _, p := range waiting {
		if now < p.deadline {
			p.lane.push(p)
		} else {
			m.expire(ctx, p, cmp.Or(p.last, failure(ErrBusy)))
		}
	}
}

// expire fails a request that has timed out. If the topic exists, it also raises a health condition, which the shard's next
// announcement clears.
func (m *manager) expire(ctx actor.Context, p *pending, r *result) {
	if l, _ := m.leader(); l != nil {
		c := health.Condition{Problem: "requests to the schema registry time out",
			Advice: "check the leader and the replicas of " + cluster.SchemasTopic}
		if m.node.Health.Conditions.Raise(health.RegistryUnavailable, c) {
			m.node.Env.Log.Warn(c.Problem, "error", r.response().Err())
		}
	}
	m.finish(ctx, p, r, nil)
}

// finish answers a request that was admitted. A write that changed nothing, such as of a known schema, is not audited.
func (m *manager) finish(ctx actor.Context, p *pending, r *result, e *registrycall.Entry) {
	m.memory.Add(p.query.user(), -p.query.size())
	auditedRoute := p.request != nil && p.request.event != ""
	if auditedRoute && (r.Changed || p.inDoubt || r.Status != http.StatusOK) {
		resource := acl.Cluster
		name := acl.ClusterName
		outcome := audit.OK
		if p.request.namesSubject() {
			resource, name = acl.Topic, schemaapi.TopicOf(p.request.subject)
		}
		if err := r.response().Err(); err != nil {
			outcome = fmt.Sprint("error ", err.Code)
		}
		detail := strings.TrimSpace(p.query.Method + " " + p.query.Path + " " + r.Detail)
		m.gate.Recorder(gate.Subject(p.query.Caller)).Change(p.request.event, resource, name, detail, outcome)
	}
	m.reply(ctx, p, r, e)
}

func (m *manager) reply(ctx actor.Context, p *pending, r *result, e *registrycall.Entry) {
	m.node.Metrics.GetOrCreateCounter(metric.Name("chronik_registry_requests_total", "status", strconv.Itoa(r.Status))).Inc()
	if answered := (message.Answered{Token: p.to.Token}); p.query.Key != nil {
		p.to.Send(ctx, &registrycall.ResolveReply{Answered: answered, Entry: e, Err: r.response().Err()})
	} else {
		p.to.Send(ctx, &registrycall.CallReply{Answered: answered, Response: r.response()})
	}
}
