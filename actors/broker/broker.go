package broker

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/autopilot"
	"chronik/actors/cluster"
	"chronik/actors/connection"
	"chronik/actors/group"
	"chronik/actors/link"
	"chronik/actors/link/mirror"
	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/actors/node/loglimit"
	"chronik/actors/objectstore/remoteio"
	"chronik/actors/objectstore/restore"
	"chronik/actors/objectstore/storeowner"
	"chronik/actors/peerlink"
	"chronik/actors/peerlink/transit"
	"chronik/actors/producerid"
	"chronik/actors/registry"
	"chronik/actors/registry/validation"
	"chronik/actors/replica/copyqueue"
	"chronik/actors/segmentio"
	"chronik/actors/share"
	"chronik/actors/telemetry"
	"chronik/actors/transaction"
	"chronik/actors/walwriter"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/provision"
	"chronik/wal"
)

// tickEvery is the node's tick, which is also one tick of Raft.
const tickEvery = 100 * time.Millisecond

// lifecycle is how far the node is between its start and its end. Only Broker changes it; its parts read it.
type lifecycle struct {
	ticks    uint64
	formed   bool // the node has a cluster, and its metadata replica runs
	current  bool // this node knows everything that the cluster knew when it started
	stopping bool
}

// Broker is the root actor. It passes each message to the parts that it concerns.
type Broker struct {
	o      Options
	st     *opened
	node   *actors.Node
	box    *ask.Box
	log    *slog.Logger
	config atomic.Pointer[config.Broker]
	life   lifecycle

	identity     *identity
	peers        *peers
	impairment   *impairment
	strangers    *strangers
	formation    *formation
	admissions   *admissions
	rollback     *rollback
	provisioning *provisioning
	restoring    *restoring
	replicas     *replicas
	renewals     *renewals
	leaders      *leaders
	moving       *moving
	catchUp      *catchUp
	expiry       *expiryGate
	rules        *ruleReporter
	topics       *topicCreator
	purger       *purger
	clients      *clients
	registry     *registry.Service
	usage        usage
	ignored      ignoredLog

	closing closing
	faults  *actor.PID // the fault keeper; nil without --enable-fault-injection

	hadLinks           bool // an image since the start had a cluster link
	loggedMissingStore bool
}

// assemble creates the parts. Each is given only parts that were created before it.
func (b *Broker) assemble() {
	o, node, settings, log, life := &b.o, b.node, b.o.Settings, b.log, &b.life
	b.box = node.NewBox()
	b.identity = newIdentity(node, settings, b.st.dir, b.st.snapshot, endpoints(o.Auth.Listeners))
	b.rollback = &rollback{env: o.Env, dir: node.DataDir, restartNode: o.Restart}
	b.peers = newPeers(node, settings, life, b.identity.hello.Load)
	b.peers.faults = o.Faults
	b.impairment = &impairment{node: node, mesh: &b.peers.mesh, links: map[kafka.NodeID]*linkHealth{}}
	b.strangers = &strangers{node: node, settings: settings, log: log, life: life, peers: b.peers,
		invalidLog: loglimit.Limiter{Every: sayEvery * tickEvery},
		removedLog: loglimit.Limiter{Every: 6 * sayEvery * tickEvery}}
	b.restoring = &restoring{node: node, settings: settings, log: log}
	b.formation = &formation{node: node, settings: settings, log: log, life: life, identity: b.identity,
		peers: b.peers, restoring: b.restoring}
	b.admissions = &admissions{node: node, log: log, life: life, identity: b.identity, peers: b.peers, box: b.box}
	b.provisioning = &provisioning{node: node, settings: settings, log: log, life: life, auth: o.Auth, peers: b.peers}
	b.leaders = newLeaders(node, b.peers)
	b.renewals = &renewals{node: node, log: log, box: b.box}
	b.replicas = &replicas{node: node, log: log, life: life, st: &b.st.onDisk, ignored: &b.ignored,
		leaders: b.leaders, restoring: b.restoring, renewals: b.renewals, scheduler: scheduler{node: node},
		flushBytes: o.FlushBytes, keepBytes: o.KeepBytes, spawner: node.Runtime.Spawner(actors.KindReplica),
		running: map[wal.GroupID]*child{}, leaving: map[wal.GroupID]bool{}, strays: strays{},
		seen: map[kafka.TopicID]*cluster.Topic{}, again: map[kafka.TopicID]bool{}}
	b.moving = &moving{node: node, log: log, life: life, peers: b.peers, leaders: b.leaders, replica: b.replicas.pid,
		inUse: b.replicas.inUse}
	b.catchUp = &catchUp{node: node, life: life}
	absent := &absences{peers: b.peers}
	b.expiry = &expiryGate{node: node, life: life, clocks: &clocks{node: node, peers: b.peers, absent: absent},
		settings: &sharedSettings{node: node, peers: b.peers, absent: absent, own: cluster.EncodeSettings(settings.Shared()),
			heard: map[kafka.NodeID]cluster.Settings{}}}
	node.SuspendExpiry()
	b.rules = &ruleReporter{node: node}
	b.topics = &topicCreator{node: node, log: log, box: b.box, creating: map[string]bool{}}
	b.purger = &purger{node: node, box: b.box, evictions: evictionLog{node: node}}
	b.clients = &clients{node: node, log: log, life: life, auth: o.Auth}
}

type ticked struct{}

func (b *Broker) spawn() *Handle {
	v := b.node.View
	b.registry = registry.NewService(b.node)
	b.node.SetBroker(b.node.Runtime.System.Root.Spawn(b.node.Runtime.Props(actors.KindBroker, func() actor.Actor { return b })))
	h := &Handle{Node: b.node, Registry: b.registry, Broker: b.node.Broker(), KafkaAddr: b.clients.kafkaListener.Addr(), Directory: b.st.dir.Format.Directory, NodeID: v.NodeID}
	if b.peers.raftListener != nil {
		h.RaftAddr = b.peers.raftListener.Addr()
	}
	return h
}

// Receive dispatches messages to their methods.
func (b *Broker) Receive(ctx actor.Context) {
	if b.box.Receive(ctx) {
		return
	}
	switch m := ctx.Message().(type) {
	case *actor.Started:
		b.started(ctx)
	case *ticked:
		b.tick(ctx)
	case *accepted:
		b.clients.accept(ctx, m)
	case *message.ImagePublished:
		b.published(ctx, m)
	case *message.MetadataCurrent:
		b.life.current = true
		b.catchUp.begin()
		b.moving.followMaintenance()
		b.reconfigure(ctx)
		b.o.Auth.SetCurrent(b.node.View.Image())
		b.logPendingUpgrade()
		b.logMissingObjectStore()
		b.replicas.metadataCurrent()
		b.peers.compareFlags()
		b.clients.openUp(ctx)
		b.replicas.reconcile(ctx)
	case *message.LeadershipChanged:
		if m.Group == wal.MetaGroup || b.replicas.running[m.Group] != nil { // otherwise the replica was removed
			b.replicas.scheduler.leaderReported(ctx, m)
			b.leaders.leadershipChanged(ctx, m)
		}
	case *message.EnsureTopic:
		b.topics.ensureTopic(ctx, m)
	case *message.DiskState:
		b.diskChanged(ctx, m)
	case *message.ReplicaGone:
		b.replicas.replicaGone(ctx, m)
	case *planned:
		if b.restoring.planned(m, !b.life.formed && !b.life.stopping) {
			b.advanceFormation(ctx)
		}
	case *restore.Downloaded:
		b.replicas.downloaded(ctx, m)
	case *message.ReplicaRests:
		b.replicas.scheduler.rest(ctx, b.replicas.running[m.Group], m)
	case *message.ReplicaWakes:
		b.replicas.scheduler.wake(ctx, b.replicas.running[m.Group])
	case *message.Provision:
		b.provisioning.provision(ctx, m, b.reconfigure)
	case *peerlink.Request:
		m.Serve(ctx, peerlink.Secure.With(func(r provision.Request, reply func(provision.Status, error)) {
			reply(b.provisioning.forwarded(ctx, r, b.reconfigure))
		}), peerlink.ClientRequest.With(func(r peerlink.ProxiedRequest, reply func([]byte, error)) {
			b.clients.serveProxied(b.box, r, reply)
		}), peerlink.ForecastPurge.With(b.purger.forecast))
	case *message.NodeReady:
		b.readiness(ctx, m)
	case *message.ListStrays:
		b.replicas.strays.list(ctx, m)
	case *message.DescribeLog:
		b.replicas.describeLog(ctx, m)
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
	n.SegmentReader = ctx.Spawn(p(actors.KindSegmentReader, segmentio.NewReader(n, b.st.segments.Reader(), segmentio.Readers(n))))
	n.CopyServer = ctx.Spawn(p(actors.KindCopyServer, segmentio.NewCopyServer(n, b.st.segments.Reader())))
	n.CopyQueue = ctx.Spawn(p(actors.KindCopyQueue, copyqueue.New(n)))
	if n.Env.Objects != nil {
		n.RemoteReader = ctx.Spawn(p(actors.KindRemoteReader, remoteio.NewReader(n)))
	}
	n.Cleaner = ctx.Spawn(p(actors.KindCleaner, segmentio.NewCleaner(n, b.st.segments.Reader())))
	n.Scrubber = ctx.Spawn(p(actors.KindScrubber, segmentio.NewScrubber(n, b.st.segments.Reader())))
	b.startTiering(ctx)
	n.Groups = ctx.Spawn(p(actors.KindGroup, group.NewManager(n)))
	n.Transactions = ctx.Spawn(p(actors.KindTransaction, transaction.NewManager(n)))
	n.Shares = ctx.Spawn(p(actors.KindShare, share.NewManager(n)))
	n.Registry = b.registry.Start(ctx)
	n.ProducerIDs = ctx.Spawn(p(actors.KindProducerIDs, producerid.New(n)))
	n.Mirrors = ctx.Spawn(p(actors.KindMirror, mirror.New(n)))
	n.Telemetry = ctx.Spawn(p(actors.KindTelemetry, telemetry.New(n)))
	b.clients.connections = connection.NewShared(n)
	b.clients.connections.Validation = validation.Start(ctx, n, b.registry)
	if b.o.Faults != nil {
		b.faults = ctx.Spawn(p(actors.KindFaultKeeper, b.o.Faults.Keeper(n)))
	}
	b.o.Auth.Start(ctx, n)
	storeowner.Start(ctx, n)
	b.startBackups(ctx)
	n.Autopilot = ctx.Spawn(p(actors.KindAutopilot, autopilot.New(n)))
	n.ClusterLinks = ctx.Spawn(p(actors.KindClusterLink, link.New(n)))
	if b.peers.raftListener != nil {
		b.peers.transit = transit.Start(ctx, n, b.o.Transit)
	}
	b.peers.startPeers(ctx, b.identity.snapshot)
	if b.identity.snapshot != nil {
		b.startMetadata(ctx)
	}
	b.gauges()
	b.impairment.register()
	b.usage.register(n, b.replicas.overfull.gauge.Load)
	n.Env.Clock.After(tickEvery, b.sendTick)
}

func (b *Broker) sendTick() { b.node.Runtime.System.Root.Send(b.node.Broker(), &ticked{}) }

// startMetadata starts the metadata replica, when the node starts, or when it has formed or joined a
// cluster.
func (b *Broker) startMetadata(ctx actor.Context) {
	known, err := metadata.Peek(b.identity.snapshot)
	if err != nil {
		b.node.Env.Fatal("FATAL: " + err.Error())
		return
	}
	f := b.st.dir.Format
	restored := b.st.recovery.Groups[wal.MetaGroup]
	b.replicas.metadataStarted(known.Position.Index, restored)
	if restored == nil || restored.Birth == nil {
		// The log continues after the snapshot.
		ctx.Send(b.node.WAL, &message.WriteLog{Write: wal.Write{Group: wal.MetaGroup, Reset: &known.Position, Birth: &wal.Birth{Group: wal.MetaGroup, Name: "__meta-0", Voters: known.Voters}}})
	}
	produce, err := metadata.New(metadata.Options{Node: b.node, Restored: restored, Snapshot: b.identity.snapshot, Register: b.identity.registration(),
		Factor:       func(topic string) int16 { return internalTopic(topic, b.config.Load()).ReplicationFactor },
		FileMetadata: b.o.Settings.FileMetadata, SnapshotEvery: b.o.SnapshotEvery, Incarnation: b.replicas.nextIncarnation()})
	if err != nil {
		b.node.Env.Fatal("FATAL: cannot start the metadata log: " + err.Error())
		return
	}
	b.life.formed = true
	b.node.SetMetadata(ctx.Spawn(b.node.Runtime.Props(actors.KindMetadata, produce)))
	b.log.Info("cluster "+known.ClusterID, "node", f.NodeID, "directory", f.Directory.String())
	b.peers.meetNodes(ctx)
	b.replicas.reconcile(ctx)
}

// tick passes ticks on. The WAL writer gets one per second, to check its free space.
func (b *Broker) tick(ctx actor.Context) {
	b.life.ticks++
	t := &message.Tick{Now: b.node.Env.Clock.Now(), N: 1}
	if b.node.Metadata() != nil {
		ctx.Send(b.node.Metadata(), t)
	}
	b.replicas.tickReplicas(ctx, t)
	if b.life.ticks%10 == 0 {
		ctx.Send(b.node.WAL, t)
		b.clients.sayTurnedAway()
	}
	b.tickExpiry(ctx)
	if b.life.ticks%10 == 0 && b.life.current && !b.life.stopping {
		b.purger.tick()
	}
	b.tickPeers(ctx)
	b.clients.tickOpen(ctx, b.peers.outcast(), b.peers.whyNotCurrent)
	b.moving.tickLeaders(ctx)
	b.catchUp.tick()
	b.renewals.tickRenewals(b.life.ticks)
	b.replicas.tickLeaderless()
	b.replicas.tickOverfull(ctx)
	if b.life.ticks%refusalTicks == 0 {
		b.usage.logRefusals(b.log, b.life.ticks)
		b.watchLimits()
	}
	b.usage.heap.tick(b.node, b.life.ticks)
	b.tickShutdown(ctx)
	b.node.Env.Clock.After(tickEvery, b.sendTick)
}

func (b *Broker) diskChanged(ctx actor.Context, m *message.DiskState) {
	if m.Full {
		b.log.Error("disk full; rejecting produce requests and offset commits until space is freed", "error", m.Why)
		advice := "enlarge the volume, or give up a topic's records: %s shows how many"
		if b.node.Env.Objects == nil && len(b.node.View.Image().Tables) > 0 {
			advice += "; Iceberg tables are on this disk too, see `table list`"
		}
		b.node.Health.Conditions.Raise(health.DiskFull,
			health.Condition{Problem: "the disk is full: " + m.Why}.Advise(advice, remedy.PreviewTrim.With()))
	} else {
		b.node.Health.Conditions.Clear(health.DiskFull, "")
		b.log.Info("disk space available again")
	}
	b.node.View.SetDiskFull(m.Full)
	b.replicas.setDisk(ctx, m)
}

// readiness answers a request to /readyz.
func (b *Broker) readiness(ctx actor.Context, m *message.NodeReady) {
	out := &message.NodeReadyReply{Answered: message.Answered{Token: m.Token}, Node: b.node.View.NodeID}
	out.Removed = b.peers.outcast() || b.life.current && b.node.View.Image().Nodes[out.Node] == nil
	switch waits := b.peers.whyNotCurrent(); {
	case b.life.stopping:
		out.Why = "shutting down"
	case b.restoring.whyRestoring() != "":
		out.Why = b.restoring.whyRestoring()
	case waits != "":
		out.Why = waits
	case b.replicas.disk.Full:
		out.Why = "disk full: " + b.replicas.disk.Why
	case b.moving.stalled():
		out.Why = "disk stalled"
	default:
		out.Why = b.catchUp.why()
		out.Ready = out.Why == ""
	}
	m.Send(ctx, out)
}

// gauges registers the node's gauges.
func (b *Broker) gauges() {
	v := b.node.View
	count := func(f func(l *cluster.Leadership, replicas int) bool) func() float64 {
		return func() float64 {
			n := 0
			for g, ref := range v.Image().ByGroup {
				if ref.Topic.Deletion == nil && f(v.Leader(g), len(ref.Partition.Replicas)) {
					n++
				}
			}
			return float64(n)
		}
	}
	b.node.Metrics.NewGauge("chronik_topics_soft_deleted", func() float64 { return float64(len(v.Image().SoftDeleted)) })
	b.node.Metrics.NewGauge("chronik_partitions_leaderless", count(func(l *cluster.Leadership, _ int) bool { return l.Leader == kafka.NoNode }))
	b.node.Metrics.NewGauge("chronik_partitions_offline", count(func(l *cluster.Leadership, _ int) bool { return l.Leader == kafka.NoNode || !v.Online(l.Leader) }))
	b.node.Metrics.NewGauge("chronik_partitions_under_replicated", count(func(l *cluster.Leadership, n int) bool {
		return l.Leader == v.NodeID && len(v.InSync(l)) < n
	}))
	b.node.Metrics.NewGauge("chronik_replicas_awake", func() float64 { return float64(b.replicas.scheduler.awake.count.Load()) })
	b.node.Metrics.NewGauge("chronik_segments_backlog_bytes", func() float64 { return float64(b.node.Backlog.Bytes.Load()) })
	for _, why := range []string{"preferred", "unfit", "maintenance"} {
		b.moving.handedOver(why)
	}
	b.node.Metrics.NewGauge("chronik_partitions_led", count(func(l *cluster.Leadership, _ int) bool { return l.Leader == v.NodeID }))
}
