package api

import (
	"cmp"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// NoLeaderText is the error message for requests that need a leader while there is none.
const NoLeaderText = "No leader elected yet"

// topicOf finds a topic by id if byID is set, otherwise by name. The error code differs accordingly.
func topicOf(im *cluster.Image, name string, id [16]byte, byID bool) (*cluster.Topic, kerror.Code) {
	if byID {
		if t := im.ByID[kafka.TopicID(id)]; t != nil {
			return t, kerror.None
		}
		return nil, kerror.UnknownTopicID
	}
	if t := im.Topics[name]; t != nil {
		return t, kerror.None
	}
	return nil, kerror.UnknownTopicOrPartition
}

// unknownPartition reports whether a partition does not exist.
func unknownPartition(im *cluster.Image, topic string, index int32) bool {
	t, _ := topicOf(im, topic, [16]byte{}, false)
	return t.Partition(index) == nil
}

// replicaOf returns the partition's replica on this node, or an error code if there is none.
func (c *Call) replicaOf(p *cluster.Partition) (*actor.PID, kerror.Code) {
	if pid := c.View().Replica(p.Group); pid != nil {
		return pid, kerror.None
	}
	return nil, kerror.NotLeaderOrFollower
}

// leaderOf returns the leader to report to a client, or NoNode if there is none or the client cannot
// reach it.
func (c *Call) leaderOf(im *cluster.Image, g wal.GroupID) (kafka.NodeID, kafka.LeaderEpoch) {
	return c.named(im, c.View().Leader(g))
}

func (c *Call) named(im *cluster.Image, l *cluster.Leadership) (kafka.NodeID, kafka.LeaderEpoch) {
	if _, _, ok := c.Advertised(im.Nodes[l.Leader]); !ok {
		return kafka.NoNode, l.Epoch()
	}
	return l.Leader, l.Epoch()
}

// lookup finds a topic, a partition of it and this node's replica. It returns what it has found up to an
// error.
func (c *Call) lookup(im *cluster.Image, name string, id [16]byte, byID bool, index int32) (*cluster.Topic, *cluster.Partition, *actor.PID, kerror.Code) {
	t, code := topicOf(im, name, id, byID)
	if code = cmp.Or(c.grant.TopicDenied(t, name, byID), code); code != kerror.None {
		return nil, nil, nil, code
	}
	p := t.Partition(index)
	if p == nil {
		return t, nil, nil, kerror.UnknownTopicOrPartition
	}
	pid, code := c.replicaOf(p)
	return t, p, pid, code
}

// gather returns a function to be called once for each of n responses; the last call runs done. If n is
// 0, done runs at once.
func gather(n int, done func()) (arrived func()) {
	if n == 0 {
		done()
	}
	return func() {
		if n--; n == 0 {
			done()
		}
	}
}

// Without an authorizer every operation is allowed. These are the operations of each resource type as
// bits (KIP-430).
const (
	topicOperations   = 1<<3 | 1<<4 | 1<<5 | 1<<6 | 1<<7 | 1<<8 | 1<<10 | 1<<11
	clusterOperations = 1<<5 | 1<<7 | 1<<8 | 1<<9 | 1<<10 | 1<<11 | 1<<12
	groupOperations   = 1<<3 | 1<<6 | 1<<8 | 1<<10 | 1<<11
	noOperations      = -1 << 31 // the client did not ask for them
)

func operations(asked bool, all int32) int32 {
	if asked {
		return all
	}
	return noOperations
}
