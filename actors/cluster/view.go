package cluster

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/protocol/kafka"
	"chronik/wal"
)

// Leadership is what is known of a group's leader. Version counts changes of InSync within one term.
type Leadership struct {
	Term    wal.Term
	Version uint64
	Leader  kafka.NodeID // NoNode: none known
	InSync  []kafka.NodeID
}

// Epoch is the Kafka leader epoch.
func (l *Leadership) Epoch() kafka.LeaderEpoch { return kafka.LeaderEpoch(l.Term) }

// View is what a node knows of the cluster. Reads take no locks, and each field has one writer (see
// doc.go).
type View struct {
	// Connections has the *actor.PID of each client connection as a key. Each adds and removes its own.
	Connections sync.Map

	// LeaderOutdated says that the metadata leader lacks committed entries. The next good barrier clears it.
	LeaderOutdated atomic.Bool

	NodeID    kafka.NodeID
	meanwhile func()
	image     atomic.Pointer[Image]
	confirmed atomic.Int64 // see Confirm
	unheard   atomic.Pointer[[]kafka.NodeID]
	leaders   byGroup[Leadership]
	replicas  byGroup[actor.PID]
	offline   sync.Map // kafka.NodeID -> struct{}: peers whose link is down
	slowSyncs sync.Map // a set of kafka.NodeID
	unfit     sync.Map // kafka.NodeID -> struct{}: nodes that should not lead
	recent    sync.Map // kafka.NodeID -> struct{}: see RecentlyConnected

	diskFull atomic.Bool
	impaired atomic.Bool
	cut      atomic.Pointer[map[Link]bool]
}

// NewView returns a view with an empty image. meanwhile is Meanwhile of the environment, and may be nil.
func NewView(id kafka.NodeID, meanwhile func()) *View {
	v := &View{NodeID: id, meanwhile: meanwhile}
	v.image.Store(&Image{Nodes: map[kafka.NodeID]*Node{}, Topics: map[string]*Topic{}, ByID: map[kafka.TopicID]*Topic{}, ByGroup: map[wal.GroupID]PartitionRef{}, BrokerConfigs: map[string]map[string]string{}, GroupConfigs: map[string]map[string]string{}, ClientMetrics: map[string]map[string]string{}})
	return v
}

// read is called before each read of what other actors publish. In a simulation it lets them publish first.
func (v *View) read() {
	if v.meanwhile != nil {
		v.meanwhile()
	}
}

// Image returns the newest published image, never nil. Two calls may return different images, so a decision
// must be based on one.
func (v *View) Image() *Image {
	v.read()
	return v.image.Load()
}

// Publish replaces the image; only the metadata actor calls it.
func (v *View) Publish(im *Image) { v.image.Store(im) }

// SetUnheard publishes the members that a new metadata leader waits for; only the metadata actor calls it.
func (v *View) SetUnheard(ids []kafka.NodeID) { v.unheard.Store(&ids) }

// Unheard returns the members that may have metadata which the leader lacks.
func (v *View) Unheard() []kafka.NodeID {
	if ids := v.unheard.Load(); ids != nil {
		return *ids
	}
	return nil
}

// InDoubt reports whether the metadata leader is outdated, or may be.
func (v *View) InDoubt() bool { return v.LeaderOutdated.Load() || len(v.Unheard()) > 0 }

var unknown = &Leadership{Leader: kafka.NoNode}

// Leader returns what is known of the group's leader, never nil.
func (v *View) Leader(g wal.GroupID) *Leadership {
	v.read()
	if l := v.leaders.load(g); l != nil {
		return l
	}
	return unknown
}

// SetLeader replaces the group's leadership unless l is older, and reports whether it did; only the
// broker actor calls it.
func (v *View) SetLeader(g wal.GroupID, l *Leadership) bool {
	if !l.Newer(v.Leader(g)) {
		return false
	}
	v.leaders.store(g, l)
	return true
}

// ReplaceLeader replaces the group's leadership even if l is older; nil deletes it. Only the broker actor
// calls it.
func (v *View) ReplaceLeader(g wal.GroupID, l *Leadership) { v.leaders.store(g, l) }

// Newer reports whether l is at least as new as another leadership of the same group.
func (l *Leadership) Newer(than *Leadership) bool {
	return l.Term > than.Term || l.Term == than.Term && l.Version >= than.Version
}

// ForgetGroup deletes what is stored of a group whose partition was deleted.
func (v *View) ForgetGroup(g wal.GroupID) { v.leaders.store(g, nil); v.replicas.store(g, nil) }

// Replica returns the PID of this node's replica actor of the group, or nil.
func (v *View) Replica(g wal.GroupID) *actor.PID {
	v.read()
	return v.replicas.load(g)
}

// SetReplica sets this node's replica actor of the group; nil deletes it. Only the broker actor calls it.
func (v *View) SetReplica(g wal.GroupID, p *actor.PID) { v.replicas.store(g, p) }

// Online reports whether a node is reachable, directly or through another one. The local node is always online.
func (v *View) Online(n kafka.NodeID) bool {
	_, down := v.offline.Load(n)
	return !down || n == v.NodeID
}

// InSync returns the in-sync replicas without nodes that are offline. The leader itself counts a node that
// died until replica.lag.time.max.ms is over.
func (v *View) InSync(l *Leadership) []kafka.NodeID {
	return slices.DeleteFunc(slices.Clone(l.InSync), func(n kafka.NodeID) bool { return !v.Online(n) })
}

// Fit reports whether a node is fit to lead. It is not if it reported that its disk is full or does not
// answer.
func (v *View) Fit(n kafka.NodeID) bool {
	_, unfit := v.unfit.Load(n)
	return !unfit
}

// SetFit records whether a node is fit to lead; only the broker actor calls it.
func (v *View) SetFit(n kafka.NodeID, fit bool) { mark(&v.unfit, n, !fit) }

// RecentlyConnected reports whether the link to a peer came up within replica.lag.time.max.ms.
func (v *View) RecentlyConnected(n kafka.NodeID) bool {
	_, recent := v.recent.Load(n)
	return recent
}

// SetRecentlyConnected records that; only the broker actor calls it.
func (v *View) SetRecentlyConnected(n kafka.NodeID, recent bool) { mark(&v.recent, n, recent) }

// SyncsSlowly reports whether a peer's log syncs much more slowly than another peer's.
func (v *View) SyncsSlowly(n kafka.NodeID) bool {
	_, slow := v.slowSyncs.Load(n)
	return slow
}

// SetSyncsSlowly records the result of SyncsSlowly.
func (v *View) SetSyncsSlowly(n kafka.NodeID, slow bool) { mark(&v.slowSyncs, n, slow) }

// DiskFull reports whether this node's disk is full.
func (v *View) DiskFull() bool { return v.diskFull.Load() }

// SetDiskFull records whether this node's disk is full; only the broker actor calls it.
func (v *View) SetDiskFull(full bool) { v.diskFull.Store(full) }

// Impaired reports whether this node is much slower than its peers, or is about to refuse clients.
func (v *View) Impaired() bool { return v.impaired.Load() }

// SetImpaired records whether this node is impaired; only the broker actor calls it.
func (v *View) SetImpaired(impaired bool) { v.impaired.Store(impaired) }

// SetOnline records whether a node's link is up; only the broker actor calls it.
func (v *View) SetOnline(n kafka.NodeID, up bool) { mark(&v.offline, n, !up) }

func mark(set *sync.Map, n kafka.NodeID, in bool) {
	if in {
		set.Store(n, struct{}{})
	} else {
		set.Delete(n)
	}
}

// byGroup maps groups to pointers, for one writer and many readers. Groups are numbered in order, so neighbours
// share a page: an entry of its own in a sync.Map would cost each of them 100 bytes, and an allocation per change.
type byGroup[T any] struct {
	pages sync.Map // wal.GroupID / pageGroups -> *page[T]; none is empty
}

const pageGroups = 31 // a page then has 256 bytes

type page[T any] struct {
	of   [pageGroups]atomic.Pointer[T]
	used int // for the writer
}

func (b *byGroup[T]) load(g wal.GroupID) *T {
	if p, ok := b.pages.Load(g / pageGroups); ok {
		return p.(*page[T]).of[g%pageGroups].Load()
	}
	return nil
}

// store sets a group's pointer; nil deletes it.
func (b *byGroup[T]) store(g wal.GroupID, v *T) {
	found, ok := b.pages.Load(g / pageGroups)
	if !ok {
		found = &page[T]{}
		b.pages.Store(g/pageGroups, found)
	}
	p := found.(*page[T])
	if p.of[g%pageGroups].Swap(v) != nil {
		p.used--
	}
	if v != nil {
		p.used++
	}
	if p.used == 0 {
		b.pages.Delete(g / pageGroups)
	}
}
