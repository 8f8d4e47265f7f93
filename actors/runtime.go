package actors

import (
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"
	"go.etcd.io/raft/v3/raftpb"

	"chronik/actors/access/audit"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/actors/node/background"
	"chronik/actors/node/budget"
	"chronik/actors/node/divergence"
	"chronik/actors/node/expiry"
	"chronik/actors/node/health"
	"chronik/actors/node/metric"
	"chronik/actors/node/replicaload"
	"chronik/actors/node/traffic"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// Runtime makes Props for a kind, in production (NewRuntime) or in a simulation (actortest). Actors must
// spawn all children with it.
type Runtime struct {
	System *actor.ActorSystem
	Props  func(k Kind, produce func() actor.Actor) *actor.Props
	// Watch finds the busiest actors. In a simulation it finds none.
	Watch Watch
	// Threads is GOMAXPROCS. It is 0 in a simulation, which must not depend on the machine.
	Threads int

	// The dispatchers are nil in a simulation.
	pool *pool
	warm *warmDispatcher
}

// Spawner spawns very many actors of one kind with the same Props, which each of them keeps: that saves 250
// bytes an actor. It belongs to their parent.
type Spawner struct {
	props *actor.Props
	next  func() actor.Actor
}

// Spawner returns a Spawner for a kind.
func (r *Runtime) Spawner(k Kind) *Spawner {
	s := &Spawner{}
	s.props = r.Props(k, func() actor.Actor { return s.next() })
	return s
}

// Spawn spawns a child. produce is called before it returns, and never again, since no actor is restarted.
func (s *Spawner) Spawn(ctx actor.Context, produce func() actor.Actor) *actor.PID {
	s.next = produce
	defer func() { s.next = nil }()
	return ctx.Spawn(s.props)
}

// Node is what every actor of a broker gets when it is created.
type Node struct {
	Addresses
	*expiry.Guard

	Env     *env.Env
	Runtime *Runtime
	View    *cluster.View
	// Config returns the node's current effective broker configuration, which is immutable.
	Config func() *config.Broker
	// DataDir is the data directory's path inside Env.FS.
	DataDir string
	// Release is the program's version.
	Release string
	// Self is this directory's registration number; 0 until the node is registered.
	Self func() wal.ReplicaID
	// Link returns the actor of the link to a peer, or nil.
	Link func(wal.ReplicaID) *actor.PID
	// RolledBack, if set, takes the place of Env.Fatal when a replica finds that it has lost acknowledged entries.
	// It ends the node, too.
	RolledBack func(what string)
	// Metrics is this node's own set, so that two nodes can live in one process. A metric is registered where
	// it is counted. The functions of gauges run on the goroutine of an HTTP request: they may read only
	// atomic values and View.
	Metrics *metrics.Set
	// Audit takes security events. It is nil if the node has neither an authorizer nor an audit log.
	Audit *audit.Log
	// Sampler picks the batches whose traces go to Inspector.
	Sampler metric.Sampler
	// Replicas is the number of partition replicas on this node, which share the limits on memory. Only the
	// broker actor changes it.
	Replicas atomic.Int64
	// Budget is the node's memory and its shares. It never changes.
	Budget budget.Budget
	// Usage is what groups, producers and transactions use of their shares.
	Usage budget.Usage
	// Health is what `cluster doctor` is told about the disk and the process.
	Health health.Gauges
	// Divergences has the replicas that may have the last copy of committed entries.
	Divergences *divergence.Set
	// Backlog is what the replicas have waiting for segments.
	Backlog Backlog
	// Background paces the work that no producer waits for; see Pace.
	Background background.Scheduler
	// Tasks is the progress of long-running work; see ReportTask.
	Tasks background.Tasks
	// Loads is what the autopilot is told about replicas. It is nil on a standalone node.
	Loads *replicaload.Changes
	// Traffic counts the bytes between racks. It is nil on a node without a rack.
	Traffic *traffic.Counters
	// Tiered is what the leaders of tiered partitions share.
	Tiered health.Tiered
	// MinTransitRate is transit.Sizes.PartitionRate. It is set before any replica starts.
	MinTransitRate int64
	// Rounds is twice the number of rounds of the log that have ended, plus one while any is under way. If
	// it is odd and does not change, the disk does not answer.
	Rounds atomic.Uint64
	// Probe, if set, is called with the events that tests check: Elected, Voted, Compacted, Reconfigured,
	// Applied. It is nil in production.
	Probe func(event any)

	delayedReads atomic.Int64 // the memory of replies that wait in SendPaced
}

// NewNode returns a node with the parts that need its environment. The caller sets the others.
func NewNode(e *env.Env, view *cluster.View, dataDir string) *Node {
	n := &Node{Env: e, View: view, DataDir: dataDir}
	n.Guard = expiry.NewGuard(e, &n.Health.Conditions)
	n.Divergences = divergence.NewSet(e, dataDir, &n.Health.Conditions)
	return n
}

// NewBox returns what an actor needs for requests, metadata commands and timers.
func (n *Node) NewBox() *ask.Box { return ask.New(n.Env.Clock, n.Metadata) }

// AwaitCommand runs a metadata command for a goroutine outside the actors, and blocks until it has a reply.
func (n *Node) AwaitCommand(kind message.CommandKind, body []byte, timeout time.Duration) *message.MetaCommandReply {
	metadata, system := n.Metadata(), n.Runtime.System
	if metadata == nil {
		return &message.MetaCommandReply{Reason: kerror.NotController}
	}
	future := actor.NewFuture(system, timeout)
	system.Root.Send(metadata, &message.MetaCommand{ReplyTo: message.ReplyTo{PID: future.PID()}, Kind: kind,
		Body: body, Deadline: n.Env.Clock.Now().Add(timeout)})
	answer, _ := future.Result()
	if reply, ok := answer.(*message.MetaCommandReply); ok {
		return reply
	}
	return &message.MetaCommandReply{Reason: kerror.RequestTimedOut}
}

// The events of Probe.
type (
	// Elected reports that a replica leads a group in a term.
	Elected struct {
		Group   wal.GroupID
		Term    wal.Term
		Replica wal.ReplicaID
	}
	// Voted reports that a replica grants its vote to a candidate. Pre-votes are not binding and not
	// reported.
	Voted struct {
		Group        wal.GroupID
		Term         wal.Term
		Replica, For wal.ReplicaID
	}
	// Compacted reports that the result of a compaction has replaced a group's segments.
	Compacted struct {
		Group   wal.GroupID
		Removed int64 // records
	}
	// Reconfigured reports that a replica has applied a change of its group's configuration, and the new
	// one.
	Reconfigured struct {
		Group wal.GroupID
		Index wal.Index
		Conf  *raftpb.ConfState
	}
	// Applied reports that a replica applies committed entries.
	Applied struct {
		Group       wal.GroupID
		Incarnation uint64 // of the replica, unique within the node's process; 0 during recovery
		Entries     []wal.Entry
	}
	// Diverged reports that a replica has committed entries which its leader lacks.
	Diverged struct{ Group wal.GroupID }
)
