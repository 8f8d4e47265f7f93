package broker

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/auth"
	"chronik/actors/cluster"
	"chronik/actors/connection"
	"chronik/actors/env"
	"chronik/actors/group"
	"chronik/actors/health"
	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/actors/producerid"
	"chronik/actors/remoteio"
	"chronik/actors/restore"
	"chronik/actors/segmentio"
	"chronik/actors/share"
	"chronik/actors/storeowner"
	"chronik/actors/telemetry"
	"chronik/actors/transaction"
	"chronik/actors/walwriter"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// tickEvery is the node's tick, which is also one tick of Raft.
const tickEvery = 100 * time.Millisecond

// child is a replica actor of this node.
type child struct {
	pid     *actor.PID
	self    wal.ReplicaID
	target  []wal.ReplicaID
	topic   kafka.TopicID
	name    string
	configs map[string]string
	until   uint64 // the tick that ends its rest; 0: it gets ticks
	revival uint32 // generation of the latest unclean election that it was told of
}

// Broker is the root actor.
type Broker struct {
	o        Options
	st       *opened
	node     *actors.Node
	log      *slog.Logger
	self     atomic.Uint64 // registration number
	config   atomic.Pointer[config.Broker]
	linkPIDs sync.Map // wal.ReplicaID -> *actor.PID; for Node.Link

	auth                        *auth.Service
	provisioning                provisioning
	initialUsers                *cluster.Users // of a cluster that this node forms
	kafkaListener, raftListener env.Listener
	connections                 *connection.Shared
	replicas                    map[wal.GroupID]*child
	spawner                     *actors.Spawner      // of replicas
	leaving                     map[wal.GroupID]bool // replicas that are being stopped and deleted
	order                       []wal.GroupID        // of replicas, sorted; they get messages in this order
	awake                       awake                // the replicas that get ticks
	overfull                    overfull             // the replicas that wait for memory
	usage                       usage
	restoring                   restoring
	moving                      moving                           // leaderships that are handed over to other nodes
	seen                        map[kafka.TopicID]*cluster.Topic // topics as of the last reconciliation
	again                       map[kafka.TopicID]bool           // those in seen that wait for a newer image
	unusable                    map[wal.GroupID]*unusable        // replicas that cannot start
	renewing                    []wal.GroupID                    // those of them that the last command named
	renewal                     uint64                           // its token
	metaLast                    wal.Index                        // the end of the metadata log when this node started
	creating                    map[string]bool
	peers                       peers
	ignored                     ignoredLog
	admissions                  map[uint64]*peer                    // blank nodes being admitted, by token of the command
	leading                     map[wal.GroupID]*cluster.Leadership // groups that this node leads, for gossip
	said                        map[wal.GroupID]*cluster.Leadership // what leaders on other nodes last reported
	leaderless                  map[wal.GroupID]bool                // replicas that knew no leader at the last look
	superseded                  string                              // why this node is out, if its cluster was recovered without it
	incarnation                 uint64
	formed                      bool
	current                     bool         // this node knows everything that the cluster knew when it started
	open                        bool         // whether clients are served
	early                       []*accepted  // connections accepted before that
	turned                      atomic.Int64 // connections refused for lack of descriptors, not logged yet
	ticks                       uint64
	disk                        message.DiskState
	waiting                     []message.ReplyTo // to be answered after the shutdown
	stopping                    bool
	token                       uint64
	asked                       map[uint64]*creation // topics being created, by token
	shutdownPhase               int
	shutdownTicks               int
	replicasToStop              int
	faults                      *actor.PID // the fault keeper; nil without --enable-fault-injection

	loggedMissingStore bool
}

type ticked struct{}

func (b *Broker) spawn() *Handle {
	v := b.node.View
	b.node.SetBroker(b.node.Runtime.System.Root.Spawn(b.node.Runtime.Props(actors.KindBroker, func() actor.Actor { return b })))
	h := &Handle{Node: b.node, Broker: b.node.Broker(), KafkaAddr: b.kafkaListener.Addr(), Directory: b.st.dir.Format.Directory, NodeID: v.NodeID}
	if b.raftListener != nil {
		h.RaftAddr = b.raftListener.Addr()
	}
	return h
}

// Receive dispatches messages to their methods.
func (b *Broker) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *actor.Started:
		b.started(ctx)
	case *ticked:
		b.tick(ctx)
	case *accepted:
		b.accept(ctx, m)
	case *message.ImagePublished:
		b.published(ctx, m)
	case *message.MetadataCurrent:
		b.current = true
		b.reconfigure(ctx)
		b.auth.SetCurrent(b.node.View.Image())
		b.logPendingUpgrade()
		b.logMissingObjectStore()
		b.metaLast = min(b.metaLast, b.node.View.Image().Index) // entries after that were never committed
		b.openUp(ctx)
		b.reconcile(ctx)
	case *message.LeadershipChanged:
		b.leadershipChanged(ctx, m)
	case *message.EnsureTopic:
		b.ensureTopic(ctx, m)
	case *message.MetaCommandReply:
		if !b.renewed(m) && !b.admissionAnswered(ctx, m) {
			b.created(ctx, m)
		}
	case *message.TakeSnapshotReply:
		b.snapshotTaken(ctx, m)
	case *message.DiskState:
		b.diskChanged(ctx, m)
	case *message.ReplicaGone:
		b.replicaGone(ctx, m)
	case *planned:
		b.planned(ctx, m)
	case *restore.Downloaded:
		b.downloaded(ctx, m)
	case *message.ReplicaRests:
		b.replicaRests(m)
	case *message.ReplicaWakes:
		b.replicaWakes(m.Group)
	case *message.Provision:
		b.provision(ctx, m)
	case *message.NodeReady:
		b.readiness(ctx, m)
	case *message.DescribeLog:
		b.describeLog(ctx, m)
	case *message.AddFault, *message.RemoveFaults, *message.ListFaults:
		ctx.Send(b.faults, m)
	case *message.Shutdown:
		b.shutdown(ctx, m)
	case *message.ShutdownReply:
		b.shutdownAnswered(ctx)
	default:
		b.peerMessage(ctx)
	}
}

func (b *Broker) started(ctx actor.Context) {
	n, p := b.node, b.node.Runtime.Props
	b.startAudit(ctx)
	n.SetBroker(ctx.Self())
	n.WAL = ctx.Spawn(p(actors.KindWAL, walwriter.New(n, b.st.log)))
	n.SegmentWriter = ctx.Spawn(p(actors.KindSegmentWriter, segmentio.NewWriter(n, b.st.segments)))
	n.SegmentReader = ctx.Spawn(p(actors.KindSegmentReader, segmentio.NewReader(n, b.st.segments.Reader(), 2)))
	if n.Env.Objects != nil {
		n.RemoteReader = ctx.Spawn(p(actors.KindRemoteReader, remoteio.NewReader(n)))
	}
	n.Cleaner = ctx.Spawn(p(actors.KindCleaner, segmentio.NewCleaner(n, b.st.segments.Reader())))
	ctx.Spawn(p(actors.KindScrubber, segmentio.NewScrubber(n, b.st.segments.Reader())))
	b.startTiering(ctx)
	n.Groups = ctx.Spawn(p(actors.KindGroup, group.NewManager(n)))
	n.Transactions = ctx.Spawn(p(actors.KindTransaction, transaction.NewManager(n)))
	n.Shares = ctx.Spawn(p(actors.KindShare, share.NewManager(n)))
	n.ProducerIDs = ctx.Spawn(p(actors.KindProducerIDs, producerid.New(n)))
	n.Telemetry = ctx.Spawn(p(actors.KindTelemetry, telemetry.New(n)))
	b.connections, b.spawner = connection.NewShared(n), n.Runtime.Spawner(actors.KindReplica)
	if b.o.Faults != nil {
		b.faults = ctx.Spawn(p(actors.KindFaultKeeper, b.o.Faults.Keeper(n)))
	}
	b.auth.Start(ctx, n)
	storeowner.Start(ctx, n)
	b.startPeers(ctx)
	if b.st.snapshot != nil {
		b.startMetadata(ctx)
	}
	b.gauges()
	b.registerUsage()
	n.Env.Clock.After(tickEvery, b.sendTick)
}

func (b *Broker) sendTick() { b.node.Runtime.System.Root.Send(b.node.Broker(), &ticked{}) }

// startMetadata starts the metadata replica, when the node starts, or when it has formed or joined a
// cluster.
func (b *Broker) startMetadata(ctx actor.Context) {
	known, err := metadata.Peek(b.st.snapshot)
	if err != nil {
		b.node.Env.Fatal("FATAL: " + err.Error())
		return
	}
	f := b.st.dir.Format
	b.self.Store(uint64(f.Replica))
	restored := b.st.recovery.Groups[wal.MetaGroup]
	b.metaLast = known.Position.Index
	if restored != nil {
		b.metaLast = max(b.metaLast, restored.Last().Index)
	}
	if restored == nil || restored.Birth == nil {
		// The log continues after the snapshot.
		ctx.Send(b.node.WAL, &message.WriteLog{Write: wal.Write{Group: wal.MetaGroup, Reset: &known.Position, Birth: &wal.Birth{Group: wal.MetaGroup, Name: "__meta-0", Voters: known.Voters}}})
	}
	produce, err := metadata.New(metadata.Options{Node: b.node, Restored: restored, Snapshot: b.st.snapshot, Register: b.registration(),
		Factor:       func(topic string) int16 { return internalTopic(topic, b.config.Load()).ReplicationFactor },
		FileMetadata: b.o.Settings.FileMetadata, SnapshotEvery: b.o.SnapshotEvery, Incarnation: b.nextIncarnation()})
	if err != nil {
		b.node.Env.Fatal("FATAL: cannot start the metadata log: " + err.Error())
		return
	}
	b.formed = true
	b.node.SetMetadata(ctx.Spawn(b.node.Runtime.Props(actors.KindMetadata, produce)))
	b.log.Info("cluster "+known.ClusterID, "node", f.NodeID, "directory", f.Directory.String())
	b.meetNodes(ctx)
	b.reconcile(ctx)
}

func (b *Broker) nextIncarnation() uint64 {
	b.incarnation++
	return b.incarnation
}

// registration returns this node's own registration as its flags define it.
func (b *Broker) registration() *cluster.Node {
	s, f := b.o.Settings, b.st.dir.Format
	n := &cluster.Node{ID: kafka.NodeID(f.NodeID), Replica: f.Replica, Directory: f.Directory, Host: s.AdvertisedHost, Port: int32(s.AdvertisedPort), Rack: s.Rack, PeerAddr: b.peerAddr(), Supports: cluster.OwnSupport()}
	n.Listeners = b.endpoints()
	if n.Host != "" && n.Port == 0 {
		n.Port = int32(s.KafkaPort)
	}
	return n
}

// tick passes ticks on. The WAL writer gets one per second, to check its free space.
func (b *Broker) tick(ctx actor.Context) {
	b.ticks++
	t := &message.Tick{Now: b.node.Env.Clock.Now(), N: 1}
	if b.node.Metadata() != nil {
		ctx.Send(b.node.Metadata(), t)
	}
	b.tickReplicas(ctx, t)
	if b.ticks%10 == 0 {
		ctx.Send(b.node.WAL, t)
		b.sayTurnedAway()
		b.node.ExpiryTime() // a jump of the clock is timed from when it is first seen
	}
	b.tickPeers(ctx, t)
	b.tickOpen(ctx)
	b.tickLeaders(ctx)
	b.tickRenewals(ctx)
	b.tickLeaderless()
	b.tickOverfull(ctx)
	b.logRefusals()
	b.tickShutdown(ctx)
	b.node.Env.Clock.After(tickEvery, b.sendTick)
}

func (b *Broker) diskChanged(ctx actor.Context, m *message.DiskState) {
	if m.Full {
		b.log.Error("disk full; rejecting produce requests and offset commits until space is freed", "error", m.Why)
		b.node.Health.Conditions.Raise(health.DiskFull, health.Condition{Problem: "the disk is full: " + m.Why,
			Advice: "enlarge the volume, delete a topic, or run `chronik-server topic trim TOPIC --all`"})
	} else {
		b.node.Health.Conditions.Clear(health.DiskFull, "")
		b.log.Info("disk space available again")
	}
	b.disk = *m
	b.node.View.SetDiskFull(m.Full)
	for _, g := range b.order {
		ctx.Send(b.replicas[g].pid, m)
	}
}

// readiness answers a request to /readyz.
func (b *Broker) readiness(ctx actor.Context, m *message.NodeReady) {
	out := &message.NodeReadyReply{Answered: message.Answered{Token: m.Token}, Node: b.node.View.NodeID}
	switch waits := b.whyNotCurrent(); {
	case b.stopping:
		out.Why = "shutting down"
	case b.whyRestoring() != "":
		out.Why = b.whyRestoring()
	case waits != "":
		out.Why = waits
	case b.disk.Full:
		out.Why = "disk full: " + b.disk.Why
	case b.moving.stalled():
		out.Why = "disk stalled"
	default:
		out.Ready = true
	}
	m.Send(ctx, out)
}

// whyNotCurrent returns what keeps this node from knowing everything that the cluster knows, or "".
func (b *Broker) whyNotCurrent() string {
	switch {
	case b.superseded != "":
		return b.superseded
	case !b.formed:
		return b.waitsFor()
	case b.node.View.Leader(wal.MetaGroup).Leader == kafka.NoNode:
		return "No leader elected yet: " + b.waitsFor()
	case !b.current:
		return "replaying the metadata log"
	}
	return ""
}

// gauges registers the node's gauges.
func (b *Broker) gauges() {
	v := b.node.View
	count := func(f func(l *cluster.Leadership, replicas int) bool) func() float64 {
		return func() float64 {
			n := 0
			for g, ref := range v.Image().ByGroup {
				if f(v.Leader(g), len(ref.Partition.Replicas)) {
					n++
				}
			}
			return float64(n)
		}
	}
	b.node.Metrics.NewGauge("chronik_partitions_leaderless", count(func(l *cluster.Leadership, _ int) bool { return l.Leader == kafka.NoNode }))
	b.node.Metrics.NewGauge("chronik_partitions_offline", count(func(l *cluster.Leadership, _ int) bool { return l.Leader == kafka.NoNode || !v.Online(l.Leader) }))
	b.node.Metrics.NewGauge("chronik_partitions_under_replicated", count(func(l *cluster.Leadership, n int) bool {
		return l.Leader == v.NodeID && len(v.InSync(l)) < n
	}))
	b.node.Metrics.NewGauge("chronik_replicas_awake", func() float64 { return float64(b.awake.count.Load()) })
	b.node.Metrics.NewGauge("chronik_segments_backlog_bytes", func() float64 { return float64(b.node.Backlog.Bytes.Load()) })
	b.handedOver(false)
	b.handedOver(true)
	b.node.Metrics.NewGauge("chronik_partitions_led", count(func(l *cluster.Leadership, _ int) bool { return l.Leader == v.NodeID }))
}
