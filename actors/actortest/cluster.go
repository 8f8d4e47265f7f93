package actortest

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"chronik/actors"
	"chronik/actors/broker"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/protocol/config"
	"chronik/wal"
	"chronik/wal/vfs"
	"chronik/wal/vfs/memfs"
)

// Node is one simulated machine: a disk that survives crashes, and at most one running broker. A life of
// the node is the time from a start to the next crash.
type Node struct {
	ID       int
	Skew     time.Duration // of its wall clock
	Disk     *memfs.Mem
	Settings config.Settings
	// NoSync makes the node's disk skip every fdatasync, which is a planted bug.
	NoSync bool
	// Boot, if set, starts only some actors instead of a broker, for their own tests (package rig).
	Boot func(e *env.Env, rt *actors.Runtime) error
	// Exchange, if set, answers the requests to an outside catalog.
	Exchange func(*http.Request) (env.HTTPResponse, error)
	// Heap, if set, stands in for the measured heap.
	Heap env.Heap
	// Handle is the running broker; nil while the node is down, or if Boot is set.
	Handle *broker.Handle

	cluster     *Cluster
	world       *World
	net         *Network
	alive       bool
	away        bool
	dead        bool // away for good
	incarnation uint64
	crashIn     int // disk operations until it crashes; 0: not planned
	failIn      int // syncs until one fails; 0: not planned
	failed      bool
	hold        hold
	syncDelay   time.Duration
	files       *vfs.Faults // Disk, as the running broker sees it
	device      *vfs.Device // nil without UseVolume
	jobs        *executor
	rotten      bool // its segments may be damaged
	logRotten   bool // its log may be damaged
	rolledBack  bool // its disk was replaced by an older copy
}

// Cluster is a set of nodes that form one raft-cluster in a world, node 1 with --bootstrap.
type Cluster struct {
	*World
	Net   *Network
	Nodes []*Node
	Knobs Knobs
	// Crashes counts all crashes, Lost those that may have lost unsynced writes.
	Crashes, Lost int
	committed     map[wal.GroupID]int64 // end of what any replica has applied, as a Kafka offset
	jumped        time.Duration         // when a wall clock last jumped
	committedAt   map[groupTerm]int64   // the same when a leader was elected
	leads         map[wal.GroupID]leading
	Disks         *Disks
	// Objects is nil until UseObjectStore.
	Objects *ObjectStores
	// OnEvent is called with the probe events of all nodes.
	OnEvent func(node *Node, event any)
	// OnWarning is called with what a node logs as a warning or an error.
	OnWarning func(node *Node, text string)
	// OnTopic is called when a node has applied the creation of a topic.
	OnTopic func(node *Node, topic string)
}

// NewCluster prepares n nodes, 1 to 5, without starting them. Kafka clients reach node i at KafkaAddr(i).
func NewCluster(seed uint64, n int) *Cluster { return newCluster(newNetwork(NewWorld(seed)), 1, n) }

// newCluster prepares n nodes with the ids from first on.
func newCluster(net *Network, first, n int) *Cluster {
	w := net.world
	c := &Cluster{World: w, Net: net, Knobs: usual(), committed: map[wal.GroupID]int64{}, committedAt: map[groupTerm]int64{}, leads: map[wal.GroupID]leading{}}
	c.Disks = newDisks(c)
	for i := first; i < first+n; i++ {
		s := config.Settings{Mode: config.RaftCluster, KafkaPort: 9092, BindAddr: fmt.Sprintf("node-%d", i), AdvertisedHost: fmt.Sprintf("node-%d", i), AdvertisedPort: 9092,
			NodeID: int32(i), DataDir: "data", Kafka: map[string]string{"offsets.topic.num.partitions": "2", "group.initial.rebalance.delay.ms": "300", "log.cleaner.backoff.ms": "400", "transaction.state.log.num.partitions": "2", "share.coordinator.state.topic.num.partitions": "2", "transaction.abort.timed.out.transaction.cleanup.interval.ms": "500"}, RaftAddr: fmt.Sprintf("node-%d:5001", i), Bootstrap: i == first}
		s.Kafka["autopilot.mode"] = "off" // see UseAutopilot
		for j := first; j < first+n; j++ {
			if j != i {
				s.Peers = append(s.Peers, config.Peer{ID: int32(j), Addr: fmt.Sprintf("node-%d:5001", j)})
			}
		}
		c.Nodes = append(c.Nodes, &Node{ID: i, Disk: memfs.NewMem(), Settings: s, cluster: c, world: w, net: c.Net})
	}
	return c
}

// KafkaAddr returns the address at which clients reach a node.
func KafkaAddr(id int) string { return fmt.Sprintf("node-%d:9092", id) }

// Alive reports whether the node runs.
func (n *Node) Alive() bool { return n.alive }

// Leave crashes the node. Start then does nothing until Return is called.
func (n *Node) Leave() {
	n.Crash()
	n.away = true
}

// Return starts a node that has left.
func (n *Node) Return() {
	n.away = false
	n.Start()
}

// Start starts the node's broker. It does nothing if the node runs already.
func (n *Node) Start() {
	if n.alive || n.away {
		return
	}
	n.alive = true
	n.incarnation++
	n.world.telling("node %d  START", n.ID)
	defer n.caught()
	source := func() *rand.Rand { return rand.New(rand.NewPCG(n.world.Rand.Uint64(), uint64(n.ID))) }
	n.Disk.Before = n.beforeDisk
	e := &env.Env{Clock: clock{n}, Rand: source(), NewRand: source, Network: &network{world: n.world, node: n, net: n.net}, FS: n.mount(),
		Log: n.logger(), Buffer: buffer, Fatal: n.fatal, Meanwhile: n.meanwhile, Objects: n.objectClient()}
	e.Tables, e.Exchange = e.Objects, n.Exchange
	e.Heap = n.Heap
	if n.Boot != nil {
		if err := n.Boot(e, n.runtime()); err != nil {
			n.world.Fail("node %d does not start: %v", n.ID, err)
		}
		return
	}
	settings, k := n.Settings, n.cluster.Knobs
	k.WAL.LoadBytes = k.LoadBytes
	if k.FetchCache {
		e.NewSlab = memfs.NewSlab
	}
	h, err := broker.Start(broker.Options{Settings: &settings, Env: e, Runtime: n.runtime(), Metrics: metrics.NewSet(), NoSync: n.NoSync,
		WAL: k.WAL, FlushBytes: k.FlushBytes, KeepBytes: k.KeepBytes, SnapshotEvery: k.SnapshotEvery, TableFileBytes: k.TableFileBytes, Probe: n.probe,
		Budget: budget.Budget{Bytes: k.Memory}, Restart: n.restart, Transit: k.Transit})
	if n.Disk.Capacity > 0 && errors.Is(err, syscall.ENOSPC) {
		n.crash("no room to start: "+err.Error(), 1)
		return
	}
	if damage := (*wal.CorruptionError)(nil); n.logRotten && errors.As(err, &damage) {
		n.crash("refused: "+err.Error(), 1)
		return
	}
	if err != nil {
		n.world.Fail("node %d does not start: %w", n.ID, err)
		return
	}
	n.Handle = h
}

// buffer implements env.Env.Buffer. What is freed is wiped, so that a later use shows.
func buffer(n int) env.Frame {
	b := make([]byte, n)
	return env.Frame{Payload: b, Free: func() { clear(b) }}
}

// Probe handles an event of the node's actors. Start passes it to the broker; Boot must do so itself.
func (n *Node) Probe(event any) { n.probe(event) }

// Life returns a number that changes with each start and crash of the node. It tells events of another life
// apart.
func (n *Node) Life() uint64 { return n.incarnation }

func (n *Node) probe(event any) {
	if n.cluster.OnEvent != nil {
		n.cluster.OnEvent(n, event)
	}
}

// caught turns the panic by which a planned crash interrupts a disk operation into that crash.
func (n *Node) caught() {
	if r := recover(); r != nil {
		if crash, ok := r.(crashPoint); ok {
			n.crashNow(string(crash))
			return
		}
		n.world.Fail("node %d: BUG: starting it panicked: %v\n%s", n.ID, r, debug.Stack())
	}
}

// beforeDisk counts down to a planned crash and to a planned failure of a sync.
func (n *Node) beforeDisk(op, name string) error {
	n.cluster.Disks.before(n, op, name)
	if n.failIn > 0 && op == "sync" {
		if n.failIn--; n.failIn == 0 {
			n.failed = true
			return fmt.Errorf("sync %s: %w", name, syscall.EIO)
		}
	}
	if n.crashIn > 0 {
		if n.crashIn--; n.crashIn == 0 {
			panic(crashPoint("at " + op + " " + name))
		}
	}
	return nil
}

// fatal implements Env.Fatal. A node whose disk has failed or is full crashes; any other reason fails the
// run.
func (n *Node) fatal(text string) {
	full := n.Disk.Capacity > 0 && (strings.Contains(text, "disk full") || strings.Contains(text, syscall.ENOSPC.Error()))
	if (n.failed || full) && strings.HasPrefix(text, "FATAL: ") {
		panic(crashPoint(text))
	}
	n.world.Fail("node %d: %s", n.ID, text)
}

// Crash ends the node's life now. Its connections are reset. Its disk keeps what was synced, and a random
// part of the rest.
func (n *Node) Crash() { n.crashNow("now") }

// CrashKeeping is Crash with a disk that keeps each unsynced sector with probability p.
func (n *Node) CrashKeeping(p float64) { n.crash("now", p) }

// FailSync makes the k-th sync from now fail with EIO. The node must end in the same step.
func (n *Node) FailSync(k int) {
	if n.alive {
		n.failIn = k
	}
}

// CrashAtDisk makes the node crash in the middle of the k-th disk operation from now.
func (n *Node) CrashAtDisk(k int) { n.crashIn = k }

func (n *Node) crashNow(why string) {
	if n.alive {
		n.crash(why, []float64{0, 0.5, 1}[n.world.Rand.IntN(3)])
	}
}

func (n *Node) crash(why string, p float64) {
	if !n.alive {
		return
	}
	n.alive = false
	n.Handle = nil
	n.incarnation++
	n.crashIn, n.failIn, n.failed, n.hold = 0, 0, false, hold{}
	n.world.telling("node %d  CRASH %s", n.ID, why)
	n.net.closeOf(n)
	n.cluster.Crashes++
	if p < 1 {
		n.cluster.Lost++
	}
	n.Disk = n.Disk.Crash(n.world.Rand, p)
	n.endJobs()
}

// damaged reports whether the node's disk was damaged on purpose.
func (n *Node) damaged() bool { return n.rotten || n.logRotten }

// View returns what the node's connections see, or nil while it is down.
func (n *Node) View() *cluster.View {
	if n.Handle == nil {
		return nil
	}
	return n.Handle.Node.View
}

// Transfer asks the node's replica of a group to hand over its leadership, if it leads.
func (n *Node) Transfer(g wal.GroupID) {
	if v := n.View(); v != nil {
		if pid := v.Replica(g); pid != nil {
			n.Handle.Node.Runtime.System.Root.Send(pid, &message.TransferLeadership{})
		}
	}
}

// logger returns a logger that adds the node's log to the world's story, and reports topics that were
// created.
func (n *Node) logger() *slog.Logger {
	return slog.New(&logHandler{n, slog.NewTextHandler(io.Discard, nil)})
}
