package broker

import (
	"fmt"
	"time"

	"chronik/actors"
	"chronik/actors/node/health"
	"chronik/actors/peerlink"
	"chronik/protocol/kafka"
	"chronik/wal"
)

const (
	// busyAfter is the delay between two checks, normally a second, above which the node is assumed to be short of CPU.
	// Its latencies then say nothing about its disk or network.
	busyAfter = 1500 * time.Millisecond
	// syncValidFor is how long the sync time of a log that has fallen idle still counts.
	syncValidFor = 15 * time.Second
	// noticeableSync is the sync time from which it matters whether a commit waits for this follower or a faster one.
	noticeableSync = 5 * time.Millisecond
	// relayedChecks is the number of consecutive checks after which a relayed peer connection is reported as cut.
	relayedChecks = 3
)

// impairment detects gray failures, with which a node keeps running but should not lead: a disk or network much slower
// than its peers', and ACLs that are about to become stale. It also reports individual peer connections that are slow or
// cut.
type impairment struct {
	node *actors.Node
	mesh *peerlink.Mesh

	checked       time.Duration // all times are monotonic
	sync, synced  time.Duration // the last sample, and its time
	metadataSeen  time.Duration
	disk, network outlier
	links         map[kafka.NodeID]*linkHealth
	cut           cutLinks
}

type linkHealth struct {
	outlier
	relayed int // consecutive checks that found the connection relayed
}

func (x *impairment) register() {
	x.node.Metrics.NewGauge("chronik_peer_round_trip_seconds", func() float64 {
		if own := x.mesh.Own.Load(); own != nil {
			return own.RoundTrip.Seconds()
		}
		return 0
	})
	x.node.Metrics.NewGauge("chronik_peer_relayed_bytes_total", func() float64 { return float64(x.mesh.Forwarded.Load()) })
}

// check compares this node's latencies with its peers', and publishes whether it is impaired. It runs once a second.
func (x *impairment) check() {
	now := x.node.Env.Clock.Monotonic()
	peers := x.mesh.Peers()
	im := x.node.View.Image()
	own := &peerlink.Status{}
	var trips, theirTrips, theirSyncs []time.Duration
	for _, p := range peers {
		if p.Status != nil {
			trips = append(trips, p.RoundTrip)
			theirTrips, theirSyncs = append(theirTrips, p.Status.RoundTrip), append(theirSyncs, p.Status.Sync)
		}
		if !p.Direct && im.Nodes[p.Node] != nil {
			own.Missing = append(own.Missing, p.Node)
		}
	}
	if took := x.node.Health.TakeFastestSync(); took > 0 || now-x.synced > syncValidFor {
		x.sync, x.synced = took, now
	}
	// The lower median is the round trip to a majority. Comparing it with the peers' upper median ensures that a majority
	// of the nodes is never marked slow.
	own.Sync = x.sync
	own.RoundTrip, _ = medians(trips)
	x.mesh.Own.Store(own)
	x.cut.update(x.node.View, own, peers)
	_, usualTrip := medians(theirTrips)
	fastSync, usualSync := medians(theirSyncs)
	for _, p := range peers {
		x.node.View.SetSyncsSlowly(p.Node, p.Status != nil && p.Status.Sync >= max(noticeableSync, slowFactor*fastSync))
	}
	if now-x.checked > busyAfter {
		usualTrip, usualSync = 0, 0
	}
	x.checked = now
	if x.synced == now || x.sync == 0 {
		x.disk.observe(now, own.Sync, usualSync)
	}
	x.network.observe(now, own.RoundTrip, usualTrip)
	x.reportNode()
	for _, p := range peers {
		x.checkLink(now, p, usualTrip)
	}
	expiring := x.checkMetadata(now)
	x.node.View.SetImpaired(x.disk.slow || x.network.slow || expiring)
}

func (o *outlier) String() string {
	return fmt.Sprintf("%v, against %v on other nodes", o.own.Round(time.Millisecond), o.usual.Round(10*time.Microsecond))
}

func (x *impairment) reportNode() {
	conditions, log := &x.node.Health.Conditions, x.node.Env.Log
	if !x.disk.slow {
		if conditions.Clear(health.DiskSlow, "") {
			log.Info("disk no longer slow")
		}
	} else if conditions.Raise(health.DiskSlow, health.Condition{
		Problem: "the disk is slow, so other nodes take over leadership: a sync takes " + x.disk.String(),
		Advice:  "check the volume for errors, throttling and other users, or replace it"}) {
		log.Warn("disk much slower than on other nodes; transferring leadership", "duration", x.disk.own)
	}
	if !x.network.slow {
		if conditions.Clear(health.NetworkSlow, "") {
			log.Info("peer links no longer slow")
		}
	} else if conditions.Raise(health.NetworkSlow, health.Condition{
		Problem: "the peer links are slow, so other nodes take over leadership: a round trip takes " + x.network.String(),
		Advice:  "check the node's network interface and route for packet loss and saturation"}) {
		log.Warn("peer links much slower than on other nodes; transferring leadership", "duration", x.network.own)
	}
}

// checkLink raises a condition for a peer connection that is relayed or slow. Only the end with the lower id does so.
func (x *impairment) checkLink(now time.Duration, p peerlink.PeerState, usual time.Duration) {
	h := x.links[p.Node]
	if h == nil {
		if p.Node < x.node.View.NodeID || (!p.Relayed && p.RoundTrip < slowFloor) {
			return
		}
		h = &linkHealth{}
		x.links[p.Node] = h
	}
	conditions, log := &x.node.Health.Conditions, x.node.Env.Log
	peer := fmt.Sprint("node ", p.Node)
	h.relayed++
	if !p.Relayed {
		h.relayed = 0
		conditions.Clear(health.LinkCut, peer)
	} else if h.relayed >= relayedChecks && conditions.Raise(health.LinkCut, health.Condition{Subject: peer,
		Problem: fmt.Sprintf("the link to %s is cut; node %d relays its traffic", peer, p.Via),
		Advice:  "check firewalls, routes and peer addresses between the two nodes, in both directions"}) {
		log.Warn("no direct link to peer; relaying through another node", "peer", int32(p.Node))
	}
	if usual > 0 && p.Status != nil { // if most links of either end are slow, that node reports it
		usual = max(usual, p.Status.RoundTrip, x.mesh.Own.Load().RoundTrip)
	}
	h.observe(now, p.RoundTrip, usual)
	if !h.slow {
		conditions.Clear(health.LinkSlow, peer)
	} else if conditions.Raise(health.LinkSlow, health.Condition{Subject: peer,
		Problem: fmt.Sprintf("the link to %s is slow: a round trip takes %v", peer, h),
		Advice:  "check the route between the two nodes for packet loss and saturation"}) {
		log.Warn("peer link much slower than the others", "peer", int32(p.Node), "duration", h.own)
	}
}

// checkMetadata reports whether the node has had no metadata leader for half of the time after which it refuses
// clients because its ACLs are stale.
func (x *impairment) checkMetadata(now time.Duration) bool {
	v, access := x.node.View, x.node.Config().Access
	leader := v.Leader(wal.MetaGroup).Leader
	expires := access.Authorize && access.MaxStaleness >= 0
	if x.metadataSeen == 0 || !expires || (leader != kafka.NoNode && v.Online(leader)) {
		x.metadataSeen = now
	}
	if x.metadataSeen == now || now-x.metadataSeen < access.MaxStaleness/2 {
		x.node.Health.Conditions.Clear(health.MetadataUnreachable, "")
		return false
	}
	if x.node.Health.Conditions.Raise(health.MetadataUnreachable, health.Condition{
		Problem: "no metadata leader is reachable; the node gives up leadership, and refuses clients once its ACLs are stale",
		Advice:  "restore the node's links to the metadata voters, and start those that are down"}) {
		x.node.Env.Log.Warn("metadata leader unreachable; transferring leadership before ACLs become stale")
	}
	return true
}
