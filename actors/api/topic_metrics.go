package api

import (
	"cmp"
	"io"
	"sync/atomic"

	"chronik/actors/cluster"
	"chronik/actors/node/metric"
	"chronik/actors/node/traffic"
	"chronik/protocol/kafka"
)

// topicMetrics counts traffic by topic. It is safe for concurrent use.
type topicMetrics struct{ traffic.Table[topicTraffic] }

type topicTraffic struct{ received, sent volume }

type volume struct{ records, bytes atomic.Int64 }

func (v *volume) add(records, bytes int) {
	v.records.Add(int64(records))
	v.bytes.Add(int64(bytes))
}

// receivedBytes returns the bytes produced to a topic. Without a counter it has had none, unless topics share one.
func (m *topicMetrics) receivedBytes(id kafka.TopicID) (bytes int64, known bool) {
	if t := m.Find(id); t != nil {
		return t.received.bytes.Load(), true
	}
	return 0, m.Other.received.bytes.Load() == 0
}

// write prints the counters of all topics. It runs on the goroutine of an HTTP request.
func (m *topicMetrics) write(w io.Writer) {
	for topic, t := range m.All() {
		t.write(w, topic.Name)
	}
	if m.Other.received.bytes.Load()+m.Other.sent.bytes.Load() > 0 {
		m.Other.write(w, metric.OtherTopics)
	}
}

func (t *topicTraffic) write(w io.Writer, name string) {
	metric.Sample(w, t.received.records.Load(), "chronik_topic_records_received_total", "topic", name)
	metric.Sample(w, t.received.bytes.Load(), "chronik_topic_bytes_received_total", "topic", name)
	metric.Sample(w, t.sent.records.Load(), "chronik_topic_records_sent_total", "topic", name)
	metric.Sample(w, t.sent.bytes.Load(), "chronik_topic_bytes_sent_total", "topic", name)
}

// countReceived counts a produced batch.
func (c *Call) countReceived(topic *cluster.Topic, records, bytes int) {
	s := c.Client.Shared
	s.recordsIn.Add(records)
	s.recordBytesIn.Add(bytes)
	s.topics.Of(c.View(), topic).received.add(records, bytes)
	c.countCrossing(traffic.Produce, topic, "", bytes)
}

// countSent counts the records of one partition in a response. part may be nil if there are none. rack is the
// client.rack of the request.
func (c *Call) countSent(im *cluster.Image, part *cluster.Partition, kind traffic.Kind, rack string, records, bytes int) {
	if bytes == 0 {
		return
	}
	s := c.Client.Shared
	s.recordsOut.Add(records)
	s.recordBytesOut.Add(bytes)
	if part == nil {
		return
	}
	c.Client.Node.Loads.AddTraffic(part.Group, bytes)
	if topic := im.ByGroup[part.Group].Topic; topic != nil {
		s.topics.Of(c.View(), topic).sent.add(records, bytes)
		c.countCrossing(kind, topic, rack, bytes)
	}
}

// countCrossing counts a client's bytes unless it is in this node's rack. The rack that it names overrides client.racks.
func (c *Call) countCrossing(kind traffic.Kind, topic *cluster.Topic, rack string, bytes int) {
	if counters := c.Client.Node.Traffic; counters != nil {
		counters.Client(kind, topic, cmp.Or(rack, c.mappedRack()), bytes)
	}
}
