package health

import (
	"crypto/x509"
	"net"
	"sync/atomic"
	"time"

	"chronik/actors/node/background"
)

// Report describes one node. A zero value is unknown.
type Report struct {
	NodeID    int32  `json:"node_id"`
	ClusterID string `json:"cluster_id"`
	// Sync is the moving average of the time to write and sync a round of the write-ahead log.
	Sync time.Duration `json:"sync_ns"`
	// UntilFull is how long the free disk space lasts at the recent rate.
	UntilFull       time.Duration `json:"until_full_ns"`
	DescriptorLimit int           `json:"descriptor_limit"`
	Ports           []Port        `json:"ports"`
	Certificates    []Certificate `json:"certificates"`
	ObjectStore     ObjectStore   `json:"object_store,omitzero"`
	Backup          *Backup       `json:"backup,omitempty"`

	Downloads *Downloads      `json:"downloads,omitempty"`
	Inherit   *InheritFailure `json:"inherit,omitempty"`

	Conditions []ActiveKind `json:"conditions,omitempty"`
	// Tasks is empty if none is running, and nil from releases before 0.6.0.
	Tasks []background.Task `json:"tasks,omitzero"`

	// Controllers holds the reports of the dedicated controllers; nil for one that this node cannot reach.
	Controllers map[int32]*Report `json:"controllers,omitempty"`
}

// Port is a listener for clients, or the port for peers.
type Port struct {
	Name          string `json:"name"`
	Address       string `json:"address"` // as bound
	Peer          bool   `json:"peer"`
	Authenticates bool   `json:"authenticates"`
	Encrypts      bool   `json:"encrypts"`
}

// RESTProxyPort is the Name of the REST proxy's Port.
const RESTProxyPort = "REST proxy"

// Exposed reports whether the port is bound to more than a loopback address.
func (p Port) Exposed() bool {
	host, _, _ := net.SplitHostPort(p.Address)
	return host != "localhost" && !net.ParseIP(host).IsLoopback()
}

// Certificate is the validity of a certificate in use.
type Certificate struct {
	Name      string    `json:"name"`
	NotBefore time.Time `json:"not_before"`
	NotAfter  time.Time `json:"not_after"`
}

// CertificateOf describes a certificate.
func CertificateOf(name string, c *x509.Certificate) Certificate {
	return Certificate{name, c.NotBefore, c.NotAfter}
}

// Expiring reports whether the certificate should be renewed, and whether urgently. The thresholds scale down for
// short-lived certificates, which are renewed late.
func (c Certificate) Expiring(now time.Time) (soon, urgent bool) {
	const day = 24 * time.Hour
	left, life := c.NotAfter.Sub(now), c.NotAfter.Sub(c.NotBefore)
	return left < min(30*day, life/4), left < min(7*day, life/10)
}

// Process holds the facts that only the process that hosts the node knows.
type Process struct {
	DescriptorLimit int
	Peer            *Port // nil for a standalone node
}

// Gauges are the parts of a Report that other goroutines provide. Each has one writer. The zero value is ready.
type Gauges struct {
	// Conditions has many writers, but each condition has one.
	Conditions Conditions

	// Transactions is written by the replicas.
	Transactions OpenTransactions
	// Certificates lists those of the node's ports. It is nil until they have started.
	Certificates atomic.Pointer[func() []Certificate]
	// DiskFree and DiskTotal are in bytes. DiskTotal is 0 until both are known.
	DiskFree, DiskTotal atomic.Int64

	// ObjectStore is nil without --object-store.
	ObjectStore atomic.Pointer[ObjectStore]
	// Backup is nil except on the metadata leader.
	Backup atomic.Pointer[Backup]
	// Downloads and Inherit are nil except during a restore.
	Downloads atomic.Pointer[Downloads]
	Inherit   atomic.Pointer[InheritFailure]

	Process   atomic.Pointer[Process]
	untilFull atomic.Int64
	lookedAt  atomic.Int64 // when untilFull was estimated, on the monotonic clock
	sync      atomic.Int64
	synced    atomic.Bool  // since the last RecentSync
	syncedAt  atomic.Int64 // when RecentSync last found synced set
	fastest   atomic.Int64 // reset by TakeFastestSync; a sample may be lost in a race

	// Syncs records the durations of write-ahead log rounds, and Produces those of Produce requests. Any goroutine may
	// add to them.
	Syncs, Produces Histogram
	// These belong to the writer of the log.
	syncs   int64
	average time.Duration
}

// syncWindow is roughly how many rounds the average covers. minSyncs keeps a slow start out of reports.
const syncWindow, minSyncs = 64, 16

// ObserveSync adds a round of the write-ahead log.
func (g *Gauges) ObserveSync(took time.Duration) {
	g.Syncs.Observe(took)
	if least := g.fastest.Load(); least == 0 || int64(took) < least {
		g.fastest.Store(max(int64(took), 1))
	}
	g.syncs++
	g.average += (took - g.average) / time.Duration(min(g.syncs, syncWindow))
	if g.syncs >= minSyncs {
		g.sync.Store(int64(g.average))
		g.synced.Store(true)
	}
}

// syncValidity is how long the average of an idle log counts.
const syncValidity = 5 * time.Minute

// RecentSync returns the average round, or 0 once the log is idle: only further rounds could end the effect of one stall.
func (g *Gauges) RecentSync(now time.Duration) time.Duration {
	synced := g.synced.Swap(false)
	if synced {
		g.syncedAt.Store(int64(now))
	}
	if now-time.Duration(g.syncedAt.Load()) > syncValidity {
		return 0
	}
	return time.Duration(g.sync.Load())
}

// TakeFastestSync returns the shortest round since the last call, or 0 if there was none.
func (g *Gauges) TakeFastestSync() time.Duration { return time.Duration(g.fastest.Swap(0)) }

// trendTime is how long the free space must have been watched for an estimate, and how long that stays valid. An idle
// node makes no new one.
const trendTime = time.Minute

// ObserveDisk adds an estimate of the time until the disk is full, which is based on the given period.
func (g *Gauges) ObserveDisk(now, period, untilFull time.Duration) {
	if period >= trendTime {
		g.untilFull.Store(int64(untilFull))
		g.lookedAt.Store(int64(now))
	}
}

// Report returns a report with what the gauges know at a time of the monotonic clock.
func (g *Gauges) Report(now time.Duration) Report {
	r := Report{Sync: time.Duration(g.sync.Load()), Backup: g.Backup.Load(), Conditions: g.Conditions.report()}
	r.Downloads, r.Inherit = g.Downloads.Load(), g.Inherit.Load()
	if now-time.Duration(g.lookedAt.Load()) <= trendTime {
		r.UntilFull = time.Duration(g.untilFull.Load())
	}
	if s := g.ObjectStore.Load(); s != nil {
		r.ObjectStore = *s
	}
	if p := g.Process.Load(); p != nil {
		r.DescriptorLimit = p.DescriptorLimit
		if p.Peer != nil {
			r.Ports = append(r.Ports, *p.Peer)
		}
	}
	return r
}
