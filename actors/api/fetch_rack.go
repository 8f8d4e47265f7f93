package api

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// redirectPause is how long the leader serves a consumer for which a redirect has failed.
const redirectPause = time.Minute

// redirect records that a consumer was sent to another replica (KIP-392).
type redirect struct {
	offset      kafka.Offset
	pausedUntil time.Duration // monotonic; 0 until the consumer returns with that offset
}

// rackLookup caches the rack of a connection's address for one broker configuration.
type rackLookup struct {
	config *config.Broker
	rack   string
}

// mappedRack returns the rack that client.racks gives the client's address, or "".
func (c *Call) mappedRack() string {
	cfg := c.Config()
	if len(cfg.ClientRacks) == 0 {
		return ""
	}
	if c.Client.mapped.config != cfg {
		addr, _ := netip.ParseAddr(c.Client.Address()) // an in-process client has none, and is in no subnet
		c.Client.mapped = rackLookup{cfg, cfg.ClientRacks.Of(addr)}
	}
	return c.Client.mapped.rack
}

// consumerRack returns the rack to whose replica the consumer may be sent, or "".
func (f *fetchCall) consumerRack() string {
	if f.req.Version < 11 || !f.Config().NearbyReads() {
		return ""
	}
	if f.req.Rack != "" {
		return f.req.Rack
	}
	// Cluster links send a replica id. Commands and the console read once without waiting. Both ignore preferred replicas,
	// and the latter would take an empty response for the end of the records.
	readsOnce := f.req.MinBytes <= 0 && f.req.MaxWaitMillis <= 0
	if replicaID(f.req) != -1 || readsOnce {
		return ""
	}
	return f.mappedRack()
}

// nearby returns an in-sync replica in the consumer's rack, if this node leads the partition and is in another rack.
// Otherwise it returns NoNode.
func (f *fetchCall) nearby(p *fetchPart) kafka.NodeID {
	v := f.View()
	l := v.Leader(p.part.Group)
	if l.Leader != v.NodeID || f.im.Nodes[l.Leader] == nil || f.im.Nodes[l.Leader].Rack == f.rack || f.redirectPaused(p) {
		return kafka.NoNode
	}
	for _, id := range l.InSync {
		n := f.im.Nodes[id]
		if _, _, ok := f.Advertised(n); ok && n.Rack == f.rack {
			return id
		}
	}
	return kafka.NoNode
}

func (f *fetchCall) noteRedirect(p *fetchPart) {
	if f.Client.sentAway == nil { // most clients have no rack
		f.Client.sentAway = map[wal.GroupID]redirect{}
	}
	f.Client.sentAway[p.part.Group] = redirect{offset: p.want.offset}
}

// redirectPaused reports whether the leader serves the consumer for now. The pause begins when the consumer returns with
// the offset with which it was sent away: it ignores preferred replicas, cannot reach that one, or got no records there.
func (f *fetchCall) redirectPaused(p *fetchPart) bool {
	last, sent := f.Client.sentAway[p.part.Group]
	if !sent {
		return false
	}
	if last.pausedUntil == 0 && last.offset == p.want.offset {
		last.pausedUntil = f.Monotonic() + redirectPause
		f.Client.sentAway[p.part.Group] = last
	}
	return f.Monotonic() < last.pausedUntil
}

// forgetsFollower reports whether a follower has to name itself as the preferred replica. kafka-python 3.0 returns to the
// leader after each response that names none. Other clients would drop the records of a response that names one.
func (f *fetchCall) forgetsFollower(p *fetchPart) bool {
	if f.rack == "" || !strings.HasPrefix(f.Client.Software, "kafka-python 3.0.") {
		return false
	}
	v := f.View()
	self := f.im.Nodes[v.NodeID]
	return self != nil && self.Rack == f.rack && v.Leader(p.part.Group).Leader != v.NodeID
}

// leaveDeadFollowers has the prefixes of the software names of clients that return to the leader when their
// preferred replica is down. franz-go and librdkafka 2.0 do not, and their users may give them any name.
var leaveDeadFollowers = []string{"apache-kafka-java", "sarama", "kafka-python"}

// needsNewLeader reports whether the consumer may stay with a dead follower until the leader changes.
func (f *fetchCall) needsNewLeader() bool {
	software := f.Client.Software
	leaves := slices.ContainsFunc(leaveDeadFollowers, func(name string) bool { return strings.HasPrefix(software, name) })
	return software != "" && !leaves && len(f.Config().ClientRacks) > 0
}

// mayBeStuckKafkaJS reports whether a leader is listed as offline too, when another replica is. KafkaJS 2.2 waits five
// minutes for a preferred replica that is down, because it looks for the leader in that list by mistake. Having found it,
// it reads from the leader. It sends no software name, and is known only by its request versions.
func (c *Call) mayBeStuckKafkaJS(req *kmsg.MetadataRequest) bool {
	return req.Version == kafkaJSMetadata && !c.Client.notKafkaJS && c.mappedRack() != ""
}
