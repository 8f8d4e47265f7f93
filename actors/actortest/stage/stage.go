package stage

import (
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/vfs/memfs"
)

// Stage is the context and the clock of one actor. It is not safe for concurrent use.
type Stage struct {
	actor.Context
	env.Clock
	Node   *actors.Node
	Mail   []any           // what was sent, oldest first
	Pauses []time.Duration // durations of timers that were started and not cancelled
	Passed time.Duration   // since the stage began; a test moves it on

	system  *actor.ActorSystem
	message any
	timers  []*timer // by when they are due
	inbox   inbox
}

// New returns a stage on node 1, which has a replica of a group, a metadata replica and an empty image.
func New(t testing.TB, replica wal.GroupID) *Stage {
	s := &Stage{system: actor.NewActorSystem()}
	t.Cleanup(s.system.Shutdown)
	s.system.ProcessRegistry.RegisterAddressResolver(func(to *actor.PID) (actor.Process, bool) {
		return &s.inbox, to.Equal(s.Self())
	})
	view := cluster.NewView(1, nil)
	view.SetReplica(replica, actor.NewPID("here", "replica"))
	e := &env.Env{Clock: s, FS: memfs.NewMem(), Log: slog.New(slog.NewTextHandler(io.Discard, nil))}
	s.Node = actors.NewNode(e, view, "")
	s.Node.Runtime = &actors.Runtime{}
	s.Node.Metrics = metrics.NewSet()
	s.Node.Config = func() *config.Broker { return &config.Broker{} }
	s.Node.Self = func() wal.ReplicaID { return 1 }
	s.Node.SegmentReader = actor.NewPID("here", "reader")
	s.Node.Transactions = actor.NewPID("here", "transactions")
	s.Node.SetMetadata(actor.NewPID("here", "metadata"))
	return s
}

// Peers adds other nodes to the image, each with a link.
func (s *Stage) Peers(ids ...kafka.NodeID) {
	im := *s.Node.View.Image()
	im.Nodes = map[kafka.NodeID]*cluster.Node{}
	for _, id := range ids {
		im.Nodes[id] = &cluster.Node{ID: id, Replica: wal.ReplicaID(id)}
	}
	s.Node.View.Publish(&im)
	s.Node.Link = func(wal.ReplicaID) *actor.PID { return actor.NewPID("here", "link") }
}

// With sets the message that Message returns.
func (s *Stage) With(m any) { s.message = m }

// Hand makes an actor receive a message.
func (s *Stage) Hand(to actor.Actor, m any) {
	s.With(m)
	to.Receive(s)
}

// Load starts a coordinator's shard, which was elected in an epoch, with an empty log.
func (s *Stage) Load(shard actor.Actor, epoch kafka.LeaderEpoch) {
	s.Hand(shard, &actor.Started{})
	s.Hand(shard, &message.DescribeReplicaReply{Answered: message.Answered{Token: Sent[message.DescribeReplica](s).Token}, Leader: true, LeaderEpoch: epoch})
}

// Sent returns the last message of type *T that was sent, or nil, and forgets all messages that were sent.
func Sent[T any](s *Stage) (found *T) {
	for _, m := range s.Mail {
		if x, ok := m.(*T); ok {
			found = x
		}
	}
	s.Mail = nil
	return found
}

// Last removes and returns the last message that was sent.
func (s *Stage) Last() any {
	m := s.Mail[len(s.Mail)-1]
	s.Mail = s.Mail[:len(s.Mail)-1]
	return m
}

// Message implements actor.Context.
func (s *Stage) Message() any { return s.message }

// Self implements actor.Context.
func (s *Stage) Self() *actor.PID { return actor.NewPID("here", "self") }

// ActorSystem implements actor.Context.
func (s *Stage) ActorSystem() *actor.ActorSystem { return s.system }

// Send implements actor.Context.
func (s *Stage) Send(_ *actor.PID, m any) { s.Mail = append(s.Mail, m) }

// Now implements env.Clock: time stands still unless a test moves Passed on.
func (s *Stage) Now() time.Time { return time.UnixMilli(1_000_000).Add(s.Passed) }

// Monotonic implements env.Clock.
func (s *Stage) Monotonic() time.Duration { return time.Second + s.Passed }
