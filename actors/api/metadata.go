package api

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// metadata answers Metadata 0-13. An unknown topic is created if client and broker allow it. The response
// then still has an error, which makes the client ask again.
func metadata(c *Call) {
	req := c.Request.(*kmsg.MetadataRequest)
	im := c.Image()
	resp := newMetadataResponse(im, c.brokersOrAll(im))
	resp.ControllerID = int32(c.controller(im))
	resp.AuthorizedOperations = operations(req.IncludeClusterAuthorizedOperations, clusterOperations)
	if req.Topics == nil || req.Version == 0 && len(req.Topics) == 0 {
		for _, t := range sortedTopics(im) {
			resp.Topics = append(resp.Topics, c.metadataTopic(im, t, req))
		}
		c.replyMetadata(resp, false)
		return
	}
	byID := slices.ContainsFunc(req.Topics, func(t kmsg.MetadataRequestTopic) bool { return t.TopicID != kafka.TopicID{} })
	seen := map[partKey]bool{}
	var made []string
	for _, t := range req.Topics {
		k := partKey{id: t.TopicID}
		switch {
		case byID && k.id == kafka.TopicID{}:
			continue
		case byID:
			// As in Apache Kafka, names are ignored if there are ids.
			t.Topic = nil
		case t.Topic != nil:
			k.topic = *t.Topic
		}
		if !seen[k] {
			seen[k] = true
			x, creates := c.metadataFor(im, &t, req)
			if creates {
				made = append(made, *t.Topic)
			}
			resp.Topics = append(resp.Topics, x)
		}
	}
	c.whenLed(made, c.Monotonic()+comeAgain, func() { c.replyMetadata(resp, c.useless(im, resp)) })
}

func newMetadataResponse(im *cluster.Image, brokers []broker) *kmsg.MetadataResponse {
	resp := kmsg.NewPtrMetadataResponse()
	for _, b := range brokers {
		x := kmsg.NewMetadataResponseBroker()
		x.NodeID, x.Host, x.Port, x.Rack = int32(b.id), b.host, b.port, b.rack
		resp.Brokers = append(resp.Brokers, x)
	}
	resp.ClusterID = nullable(im.ClusterID)
	return resp
}

// replyMetadata sends resp, or refers the client to other brokers. After a referral, it always hangs up.
func (c *Call) replyMetadata(resp *kmsg.MetadataResponse, hangUp bool) {
	c.Client.referable = c.Client.referable && hasErrors(resp)
	referred := c.refer()
	if !referred {
		c.Reply(resp)
	}
	if referred || hangUp {
		c.Close("this node is disconnected from the cluster; its leader information may be stale")
	}
}

// useless reports whether a response should make the client turn to other nodes: it lists nodes that this
// one does not reach (see brokersOrAll), at least one partition has no leader, and this node leads none.
// The Java client and librdkafka ask only nodes that they are connected to. As long as that is this node
// alone, they would never ask another.
func (c *Call) useless(im *cluster.Image, resp *kmsg.MetadataResponse) bool {
	lost := false
	for i := range resp.Topics {
		for _, p := range resp.Topics[i].Partitions {
			if p.Leader == int32(c.View().NodeID) {
				return false
			}
			lost = lost || p.Leader == int32(kafka.NoNode)
		}
	}
	return lost && len(resp.Brokers) > len(c.brokers(im))
}

// comeAgain is how long the response waits for the leaders of topics that the request created. Some
// clients ask again at once, and kafka-go gives up if a partition has no leader then. The time is short
// because the connection's later responses have to wait, too.
const comeAgain = 100 * time.Millisecond

func sortedTopics(im *cluster.Image) []*cluster.Topic {
	out := make([]*cluster.Topic, 0, len(im.Topics))
	for _, t := range im.Topics {
		out = append(out, t)
	}
	slices.SortFunc(out, func(a, b *cluster.Topic) int {
		if a.Name < b.Name {
			return -1
		}
		return 1
	})
	return out
}

// metadataFor describes a topic given by name or id. creates reports whether the topic is being created.
func (c *Call) metadataFor(im *cluster.Image, t *kmsg.MetadataRequestTopic, req *kmsg.MetadataRequest) (x kmsg.MetadataResponseTopic, creates bool) {
	x = kmsg.NewMetadataResponseTopic()
	x.TopicID, x.Topic = t.TopicID, t.Topic
	if t.Topic == nil {
		found, code := topicOf(im, "", t.TopicID, true)
		if found != nil {
			return c.metadataTopic(im, found, req), false
		}
		x.ErrorCode = int16(code)
		return x, false
	}
	name := *t.Topic
	if found := im.Topics[name]; found != nil {
		return c.metadataTopic(im, found, req), false
	}
	x.IsInternal = cluster.InternalName(name)
	switch allowed := req.Version < 4 || req.AllowAutoTopicCreation; {
	case cluster.CheckTopicName(name) != "":
		x.ErrorCode = int16(kerror.InvalidTopicException)
	case allowed && c.mayCreate(name):
		c.ensureTopic(name)
		creates = true
		fallthrough
	default:
		x.ErrorCode = int16(kerror.UnknownTopicOrPartition)
	}
	return x, creates
}

// mayCreate reports whether a topic is created on first use. Internal topics always are.
func (c *Call) mayCreate(name string) bool {
	return (c.Config().AutoCreateTopics && !c.Image().AwaitsMirror(name) || cluster.InternalName(name)) &&
		c.grant.MayAutoCreate(name)
}

func (c *Call) ensureTopic(name string) {
	recordAutoCreation(c.recorder(), name)
	m := &message.EnsureTopic{Name: name, Internal: cluster.InternalName(name), Creator: c.Client.user}
	if !m.Internal { // those serve all clients
		m.Mutations = c.quotas.Mutations()
	}
	c.Tell(c.Client.Node.Broker(), m)
}

func (c *Call) metadataTopic(im *cluster.Image, t *cluster.Topic, req *kmsg.MetadataRequest) kmsg.MetadataResponseTopic {
	x := kmsg.NewMetadataResponseTopic()
	x.Topic, x.TopicID, x.IsInternal = &t.Name, t.ID, t.Internal
	x.AuthorizedOperations = operations(req.IncludeTopicAuthorizedOperations, topicOperations)
	for _, p := range t.Partitions {
		y := kmsg.NewMetadataResponseTopicPartition()
		s := c.partitionState(im, p)
		y.ErrorCode, y.Partition, y.Leader, y.LeaderEpoch = int16(s.code), int32(p.Index), int32(s.leader), int32(s.epoch)
		y.Replicas, y.ISR, y.OfflineReplicas = s.replicas, s.inSync, s.offline
		if len(s.offline) > 0 && s.leader != kafka.NoNode && c.mayBeStuckKafkaJS(req) {
			y.OfflineReplicas = append(y.OfflineReplicas, y.Leader)
		}
		x.Partitions = append(x.Partitions, y)
	}
	return x
}

// partitionState is what Metadata and DescribeTopicPartitions report about a partition.
type partitionState struct {
	code                      kerror.Code
	leader                    kafka.NodeID
	epoch                     kafka.LeaderEpoch
	replicas, inSync, offline []int32
}

func (c *Call) partitionState(im *cluster.Image, p *cluster.Partition) partitionState {
	s := partitionState{replicas: ids(p.All()), inSync: []int32{}, offline: []int32{}}
	l := c.View().Leader(p.Group) // read once: leader and in-sync replicas must match
	s.leader, s.epoch = c.named(im, l)
	if s.leader == kafka.NoNode {
		s.code = kerror.LeaderNotAvailable
	}
	s.inSync = ids(c.View().InSync(l))
	for _, r := range p.All() {
		if !c.View().Online(r) {
			s.offline = append(s.offline, int32(r))
		}
	}
	return s
}

func ids(nodes []kafka.NodeID) []int32 {
	out := make([]int32, len(nodes))
	for i, n := range nodes {
		out[i] = int32(n)
	}
	return out
}
