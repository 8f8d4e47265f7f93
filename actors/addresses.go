package actors

import (
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"
)

// Addresses holds the PIDs of a node's singleton actors. Replicas are found with View.Replica, links with Node.Link.
//
// The broker actor sets the plain fields while it starts, before any replica, link or connection exists. The atomic
// ones are set or read at other times.
type Addresses struct {
	// WAL, SegmentWriter, SegmentReader, Cleaner and Scrubber are the node's disk actors.
	WAL, SegmentWriter, SegmentReader, Cleaner, Scrubber *actor.PID
	// CopyQueue admits copies of segments from peers, and CopyServer reads segments for peers.
	CopyQueue, CopyServer *actor.PID

	Groups       *actor.PID // group coordinator manager
	Transactions *actor.PID // transaction coordinator manager
	Shares       *actor.PID // share groups: coordinators and share-partitions
	Registry     *actor.PID // schema registry manager
	ProducerIDs  *actor.PID // hands out producer ids
	Telemetry    *actor.PID // metrics of clients
	Autopilot    *actor.PID // reports loads; heals and balances
	Mirrors      *actor.PID // copies the mirrors that this node leads
	ClusterLinks *actor.PID // runs cluster links

	// These are nil if the node has no object store.
	RemoteReader *actor.PID // reads tiered data
	Uploader     *actor.PID // handles message.TierTask
	Backups      *actor.PID // creates restore points

	// Inspector answers message.Inspect. It is nil if the node has no console.
	Inspector atomic.Pointer[actor.PID]
	// Tables fills Iceberg tables. It is nil until the cluster has one.
	Tables atomic.Pointer[actor.PID]
	// LagMonitor answers message.DescribeLag. It is nil until the group manager has started.
	LagMonitor atomic.Pointer[actor.PID]

	broker, metadata atomic.Pointer[actor.PID]
}

// Broker returns the node's root actor, or nil before it is spawned.
func (a *Addresses) Broker() *actor.PID { return a.broker.Load() }

// SetBroker sets the root actor.
func (a *Addresses) SetBroker(p *actor.PID) { a.broker.Store(p) }

// Metadata returns the node's replica of the metadata log, or nil while the node has no cluster.
func (a *Addresses) Metadata() *actor.PID { return a.metadata.Load() }

// SetMetadata sets the replica of the metadata log; only the broker actor calls it.
func (a *Addresses) SetMetadata(p *actor.PID) { a.metadata.Store(p) }
