package broker

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"syscall"

	"github.com/VictoriaMetrics/metrics"
	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/access/auth"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/faults"
	"chronik/actors/metadata"
	"chronik/actors/node/budget"
	"chronik/actors/node/replicaload"
	"chronik/actors/node/traffic"
	"chronik/actors/peerlink/transit"
	"chronik/actors/registry"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
	"chronik/wal/segment"
)

// Options configures a node.
type Options struct {
	Settings *config.Settings
	Env      *env.Env
	Runtime  *actors.Runtime
	Metrics  *metrics.Set
	// Budget is the node's memory. If it is zero, node.memory.bytes or else budget.DefaultMemory applies.
	Budget budget.Budget
	// Release is the program's version, which `cluster upgrade` shows.
	Release string
	// Auth is the node's authentication, if the caller needs it before the start; nil: Start opens it.
	Auth *auth.Service
	// NoSync skips every fdatasync. Tests use it to prove that they detect lost writes.
	NoSync bool
	// Faults lets operators inject faults; Env.FS must then be its Disk. Nil disables this.
	Faults *faults.Injection
	// WAL, FlushBytes, KeepBytes and SnapshotEvery override sizes. Tests use small ones. See packages
	// replica and metadata.
	WAL                   wal.Options
	FlushBytes, KeepBytes int64
	SnapshotEvery         int
	// TableFileBytes overrides the size of the data files of tables.
	TableFileBytes int64
	// Transit overrides the thresholds of replication through the object store.
	Transit transit.Sizes
	// Probe is handed to all actors; see actors.Node.
	Probe func(event any)
	// Restart, if set, ends the node as a crash would and starts it again. It returns only if it fails.
	Restart func()

	rejoins bool // the node runs beside its rolled-back data; see rollback.go
}

// Handle is a started node.
type Handle struct {
	Node      *actors.Node
	Broker    *actor.PID
	Registry  *registry.Service
	KafkaAddr string // host:port as bound
	RaftAddr  string // "" in standalone
	Directory wal.DirectoryID
	NodeID    kafka.NodeID
}

// MultiNodeError is returned when a node is started in standalone mode, but its cluster has other nodes.
type MultiNodeError struct {
	Dir       string
	Nodes     []kafka.NodeID // of the cluster; if only this one, others still had a vote in the log
	Self      kafka.NodeID
	PeerAddr  string // where other nodes reach this one; "" if unknown
	Dedicated bool   // whether some nodes are dedicated controllers
}

func (e *MultiNodeError) Error() string {
	if len(e.Nodes) == 1 {
		return fmt.Sprintf("%s was stopped before the removed nodes had left its metadata quorum: multi-node needs "+
			"raft-cluster", e.Dir)
	}
	return fmt.Sprintf("%s belongs to a cluster of %d nodes: multi-node needs raft-cluster", e.Dir, len(e.Nodes))
}

// ListenError is returned when a port cannot be opened.
type ListenError struct {
	Flag, Addr string
	Err        error
}

func (e *ListenError) Error() string { return fmt.Sprintf("cannot listen on %s: %v", e.Addr, e.Err) }
func (e *ListenError) Unwrap() error { return e.Err }

// opened is what Start found in the data directory.
type opened struct {
	dir      *wal.Dir
	log      *wal.Log
	segments *segment.Segments
	snapshot []byte // nil if the node had no cluster
	onDisk
}

// onDisk is the data of replicas that do not run yet.
type onDisk struct {
	recovery *wal.Recovery
	// inSegments is what the segments held at the start; the segment writer owns them from then on.
	inSegments map[wal.GroupID]*segment.SegmentState
	damaged    map[wal.GroupID][]*wal.CorruptionError // damage found in their files
}

// Start opens the data directory, recovers the log, and starts the node's actors. It returns when Kafka
// clients can connect. If it returns an error, nothing was started.
func Start(o Options) (*Handle, error) {
	var err error
	if o.Auth == nil { // first, so that a wrong setting leaves the data directory alone
		if o.Auth, err = auth.Open(o.Env, o.Settings); err != nil {
			return nil, err
		}
	}
	if o, err = withBudget(o); err != nil {
		return nil, err
	}
	if o, err = resumeRejoin(o); err != nil {
		return nil, err
	}
	st, err := open(o)
	if err != nil {
		return nil, err
	}
	b, err := newBroker(o, st)
	if err == nil {
		err = b.node.Divergences.Load(st.recovery.Groups)
	}
	if err == nil {
		err = b.openPorts()
	}
	if err != nil {
		st.close()
		return nil, err
	}
	reportAside(b.node)
	return b.spawn(), nil
}

func open(o Options) (*opened, error) {
	s, fsys := o.Settings, o.Env.FS
	st := &opened{}
	var err error
	if st.dir, err = wal.OpenDir(fsys, s.DataDir, s.NodeID, randomID(o.Env.Rand)); err != nil {
		return nil, err
	}
	if st.snapshot, err = metadata.Load(fsys, s.DataDir); errors.Is(err, fs.ErrNotExist) {
		st.snapshot, err = nil, nil
	}
	if st.snapshot != nil && st.dir.Format.ClusterID == "" {
		st.snapshot = nil // the process ended while it adopted a cluster: the directory is still blank
	}
	if err == nil {
		err = checkIDFree(fsys, s.DataDir, st.dir.Format)
	}
	if err == nil {
		err = checkSnapshot(s, st)
	}
	if err == nil {
		w := o.logOptions()
		w.Owner = wal.OwnerOf(fsys, s.DataDir, st.dir.Format)
		w.Salt = o.Env.NewRand().Uint64()
		w.NoSync, w.Logf = o.NoSync, func(f string, a ...any) { o.Env.Log.Warn(fmt.Sprintf(f, a...)) }
		st.log, st.recovery, err = wal.Open(fsys, path.Join(s.DataDir, "wal"), w)
		if errors.Is(err, syscall.ENOSPC) && segment.ReleaseReserve(fsys, path.Join(s.DataDir, "segments")) {
			st.log, st.recovery, err = wal.Open(fsys, path.Join(s.DataDir, "wal"), w)
		}
	}
	var last *cluster.Image
	if err == nil {
		last, err = metadata.CheckStored(s.DataDir, st.dir.Format, st.snapshot, st.recovery.Groups)
	}
	if err == nil && last != nil && last.Security != nil {
		err = o.Auth.CheckEnrolled(s)
	}
	if err == nil && last != nil {
		err = metadata.CheckRole(last.NodeByReplica(st.dir.Format.Replica), s.Role == config.ControllerOnly)
	}
	if err == nil {
		err = checkMode(s, st)
	}
	if err == nil {
		openSegments := segment.OpenSegmentsToMend
		if s.Mode == config.Standalone {
			openSegments = segment.OpenSegments
		}
		st.segments, err = openSegments(fsys, path.Join(s.DataDir, "segments"), st.log.Sharing())
	}
	if err == nil {
		err = setAsideOrphans(o, st, last)
	}
	if err == nil {
		err = st.segments.Settle(st.recovery.Groups)
	}
	if err == nil {
		err = st.loadLog(o, last)
	}
	if err != nil {
		st.close()
		return nil, err
	}
	if n := st.segments.Reindexed; n > 0 {
		o.Env.Log.Warn("rebuilt missing or corrupt segment indexes", "segments", n)
	}
	st.inSegments = st.segments.Groups()
	st.damaged = st.segments.Damaged
	for _, g := range slices.Sorted(maps.Keys(st.damaged)) {
		for _, d := range st.damaged[g] {
			o.Env.Log.Error("corrupt file; the affected records are unavailable until repaired from another replica",
				"raft_group", uint64(g), "error", d)
		}
	}
	return st, nil
}

// checkSnapshot returns an error if the directory belongs to a cluster, but its metadata are missing or
// unreadable.
func checkSnapshot(s *config.Settings, st *opened) error {
	if st.snapshot == nil {
		if st.dir.Format.ClusterID != "" {
			return fmt.Errorf("%w: %s belongs to cluster %s, but has no %s",
				wal.ErrMissingFile, s.DataDir, st.dir.Format.ClusterID, metadata.SnapshotName)
		}
		return nil
	}
	_, err := metadata.Peek(st.snapshot)
	return err
}

// checkMode returns an error if standalone mode is not possible because the cluster has other nodes. The
// snapshot alone does not tell: nodes may have joined or left in the log after it.
func checkMode(s *config.Settings, st *opened) error {
	if st.snapshot == nil || s.Mode != config.Standalone {
		return nil
	}
	m, err := metadata.LastMembers(st.dir.Format.Replica, st.snapshot, st.recovery.Groups[wal.MetaGroup])
	if err != nil {
		return err
	}
	if len(m.Nodes) > 1 || m.Voters > 1 {
		return &MultiNodeError{s.DataDir, m.Nodes, kafka.NodeID(st.dir.Format.NodeID), m.PeerAddr, m.Dedicated}
	}
	if !m.Votes { // it could never elect a leader
		return fmt.Errorf("this node was removed from its cluster, which continues on node %d; start it with an "+
			"empty data directory", m.Nodes[0])
	}
	return nil
}

func (st *opened) close() {
	if st.segments != nil {
		st.segments.Close()
	}
	if st.log != nil {
		_ = st.log.Close()
	}
	if st.dir != nil {
		_ = st.dir.Close()
	}
}

// initialUsers returns the users that a new cluster starts with.
func initialUsers(o Options) (*cluster.Users, error) {
	switch s := o.Settings; {
	case s.InitialUsersFile != "":
		return o.Auth.InitialUsers(s.InitialUsersFile)
	case s.InitialUsers != "":
		return o.Auth.ParseUsers("KAFKA_CLIENT_USERS", "user list", []byte(s.InitialUsers))
	}
	return nil, nil
}

func newBroker(o Options, st *opened) (*Broker, error) {
	f := st.dir.Format
	node := actors.NewNode(o.Env, cluster.NewView(kafka.NodeID(f.NodeID), o.Env.Meanwhile), o.Settings.DataDir)
	node.Runtime, node.Metrics, node.Probe = o.Runtime, o.Metrics, o.Probe
	b := &Broker{o: o, st: st, node: node, log: o.Env.Log}
	node.Budget = o.Budget
	o.limitBacklog(&node.Backlog)
	node.Release = o.Release
	if o.Settings.Mode == config.RaftCluster {
		node.Loads = &replicaload.Changes{}
	}
	node.Traffic = traffic.New(o.Settings.Rack, node.View, o.Env.Clock.Now())
	if node.Traffic != nil {
		node.Metrics.RegisterMetricsWriter(node.Traffic.WriteMetrics)
	}
	b.assemble()
	var err error
	if st.snapshot == nil {
		if b.formation.initialUsers, err = initialUsers(o); err != nil {
			return nil, err
		}
	}
	if err := b.provisioning.securePeers(); err != nil {
		return nil, err
	}
	node.Self = func() wal.ReplicaID { return wal.ReplicaID(b.identity.self.Load()) }
	node.Link, node.RolledBack = b.peers.link, b.rollback.rolledBack
	cfg, err := config.EffectiveBroker(o.Settings, nil, nil)
	if err != nil {
		return nil, err
	}
	if err := checkCapacity(o.Settings.Mode, cfg, node.Budget); err != nil {
		return nil, err
	}
	if o.Env.Objects != nil {
		o.Env.Objects.SetForkMemory(node.Budget.Transfers())
	}
	b.config.Store(b.provisioning.withSecurity(cfg, node.View.Image()))
	node.Config = b.config.Load
	if err := openAudit(node); err != nil {
		return nil, err
	}
	if st.snapshot == nil && o.Settings.Mode == config.Standalone {
		if err := b.formation.formAlone(); err != nil {
			return nil, err
		}
	}
	return b, nil
}
