package httpserver

import (
	"cmp"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/metric"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

const (
	surveyBatch        = 512 // replicas that are asked at a time
	surveyBatchTimeout = 500 * time.Millisecond
	surveyTimeout      = 5 * time.Second // half of Prometheus' default scrape timeout
	maxSurveyAge       = 15 * time.Second
)

// replicaStats is what a local replica has last reported.
type replicaStats struct {
	size       int64
	start, end kafka.Offset
}

// partitionMetrics writes the series that need an answer from every local replica. It asks only when the node is
// scraped, so that an idle node stays idle.
type partitionMetrics struct {
	node *actors.Node

	mu      sync.Mutex
	stats   map[wal.GroupID]replicaStats // replaced, never changed
	expires time.Time
}

func (m *partitionMetrics) write(w io.Writer) {
	im := m.node.View.Image()
	stats := m.current(im)
	writeTopicSizes(w, im, stats)
	if m.node.Config().ExporterMetrics {
		writeExporterMetrics(w, m.node.View, im, stats)
	}
}

// current returns the local replicas' stats. It reuses a survey for twenty times as long as it took, which bounds the
// cost of frequent scrapes.
func (m *partitionMetrics) current(im *cluster.Image) map[wal.GroupID]replicaStats {
	m.mu.Lock()
	defer m.mu.Unlock()
	if began := time.Now(); began.After(m.expires) {
		m.stats = m.survey(im, began.Add(surveyTimeout))
		m.expires = time.Now().Add(min(20*time.Since(began), maxSurveyAge))
	}
	return m.stats
}

// survey asks the local replicas. One that does not answer in time keeps its last values. One actor receives all
// replies: a future for each would allocate so much that a scraped node with 10,000 replicas never counted as idle.
func (m *partitionMetrics) survey(im *cluster.Image, deadline time.Time) map[wal.GroupID]replicaStats {
	root := m.node.Runtime.System.Root
	replies := make(chan *message.DescribeReplicaReply, surveyBatch)
	receiver := root.Spawn(actor.PropsFromFunc(func(ctx actor.Context) {
		if r, ok := ctx.Message().(*message.DescribeReplicaReply); ok {
			select {
			case replies <- r:
			default: // late replies have filled it
			}
		}
	}))
	defer root.Stop(receiver)

	stats := make(map[wal.GroupID]replicaStats, len(m.stats))
	asked := map[wal.GroupID]bool{}
	collect := func() {
		for timeout := time.After(surveyBatchTimeout); len(asked) > 0; {
			select {
			case r := <-replies:
				g := wal.GroupID(r.Token)
				delete(asked, g)
				if r.Reason == kerror.None {
					stats[g] = replicaStats{r.SizeBytes, r.LogStart, r.HighWatermark}
				}
			case <-timeout:
				clear(asked)
			}
		}
	}
	for g := range im.ByGroup {
		pid := m.node.View.Replica(g)
		if pid == nil {
			continue
		}
		if last, ok := m.stats[g]; ok {
			stats[g] = last
		}
		if time.Now().After(deadline) {
			continue
		}
		asked[g] = true
		root.Send(pid, &message.DescribeReplica{ReplyTo: message.ReplyTo{PID: receiver, Token: uint64(g)}})
		if len(asked) == surveyBatch {
			collect()
		}
	}
	collect()
	return stats
}

// writeTopicSizes writes the largest topics by name, and the sum of the others.
func writeTopicSizes(w io.Writer, im *cluster.Image, stats map[wal.GroupID]replicaStats) {
	sizes := map[string]int64{}
	for g, s := range stats {
		if topic := im.ByGroup[g].Topic; topic != nil {
			sizes[topic.Name] += s.size
		}
	}
	names := slices.SortedFunc(maps.Keys(sizes), func(a, b string) int {
		return cmp.Or(cmp.Compare(sizes[b], sizes[a]), cmp.Compare(a, b))
	})
	if len(names) > metric.MaxTopics {
		for _, name := range names[metric.MaxTopics:] {
			sizes[metric.OtherTopics] += sizes[name]
		}
		names = append(names[:metric.MaxTopics], metric.OtherTopics)
	}
	for _, name := range names {
		metric.Sample(w, sizes[name], "chronik_topic_size_bytes", "topic", name)
	}
}

// writeExporterMetrics writes this node's part of kafka_exporter's series about brokers and topics. Each series comes
// from one node, so that sums over the cluster are right: a partition's from its leader, all others from the
// metadata leader.
func writeExporterMetrics(w io.Writer, v *cluster.View, im *cluster.Image, stats map[wal.GroupID]replicaStats) {
	controller := v.Leader(wal.MetaGroup).Leader == v.NodeID
	if controller {
		writeExporterBrokers(w, v, im)
	}
	topics, partitions := 0, 0
	for _, name := range slices.Sorted(maps.Keys(im.Topics)) {
		topic := im.Topics[name]
		if controller {
			topics++
			if topics <= metric.MaxTopics {
				metric.Sample(w, len(topic.Partitions), "kafka_topic_partitions", "topic", name)
			}
		}
		for _, p := range topic.Partitions {
			l := v.Leader(p.Group)
			offline := l.Leader == kafka.NoNode || !v.Online(l.Leader)
			if l.Leader != v.NodeID && (!offline || !controller) {
				continue
			}
			partitions++
			if partitions > metric.MaxPartitions {
				continue
			}
			leader, inSync := l.Leader, len(v.InSync(l))
			labels := []string{"topic", name, "partition", strconv.Itoa(int(p.Index))}
			if offline {
				leader = kafka.NoNode
			} else if s, ok := stats[p.Group]; ok {
				metric.Sample(w, int64(s.end), "kafka_topic_partition_current_offset", labels...)
				metric.Sample(w, int64(s.start), "kafka_topic_partition_oldest_offset", labels...)
			}
			metric.Sample(w, int32(leader), "kafka_topic_partition_leader", labels...)
			metric.Sample(w, len(p.Replicas), "kafka_topic_partition_replicas", labels...)
			metric.Sample(w, inSync, "kafka_topic_partition_in_sync_replica", labels...)
			metric.Sample(w, oneIf(leader == p.Replicas[0]), "kafka_topic_partition_leader_is_preferred", labels...)
			metric.Sample(w, oneIf(inSync < len(p.Replicas)), "kafka_topic_partition_under_replicated_partition",
				labels...)
		}
	}
	metric.Omitted(w, "topic", max(topics-metric.MaxTopics, 0))
	metric.Omitted(w, "partition", max(partitions-metric.MaxPartitions, 0))
}

func writeExporterBrokers(w io.Writer, v *cluster.View, im *cluster.Image) {
	online := 0
	for id, n := range im.Nodes {
		if v.Online(id) && !n.ControllerOnly {
			online++
			address := net.JoinHostPort(cmp.Or(n.Host, "localhost"), strconv.Itoa(int(n.Port)))
			metric.Sample(w, 1, "kafka_broker_info", "id", strconv.Itoa(int(id)), "address", address)
		}
	}
	metric.Sample(w, online, "kafka_brokers")
}

// writeMembership writes how this node sees the cluster.
func writeMembership(w io.Writer, v *cluster.View) {
	nodes, unreachable := v.Image().Nodes, 0
	for id := range nodes {
		unreachable += oneIf(!v.Online(id))
	}
	leader := v.Leader(wal.MetaGroup).Leader
	metric.Sample(w, len(nodes), "chronik_nodes")
	metric.Sample(w, unreachable, "chronik_nodes_unreachable")
	metric.Sample(w, oneIf(leader != kafka.NoNode && v.Online(leader)), "chronik_metadata_has_leader")
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}
