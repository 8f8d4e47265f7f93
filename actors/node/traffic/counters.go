package traffic

import (
	"io"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/node/metric"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// Kind says what bytes were sent for.
type Kind uint8

// The kinds of traffic.
const (
	Produce     Kind = iota // batches from producers
	Fetch                   // batches to consumers
	ShareFetch              // batches to share consumers, which only the leader serves
	Replication             // appends with entries, over the peer connection
	Copy                    // segment copies and snapshots
	Control                 // all else between nodes, such as heartbeats, responses and relayed packets; it has no topic
	Store                   // appends that went through the object store, and so did not cross; it comes last
	kinds
)

func (k Kind) String() string {
	return [kinds]string{"produce", "fetch", "share-fetch", "replication", "copy", "control", "store"}[k]
}

// Counters counts a node's traffic with other racks. It is safe for concurrent use.
type Counters struct {
	rack    string
	started time.Time
	view    *cluster.View
	topics  Table[tally]
	noTopic tally

	mu      sync.Mutex
	appends map[wal.GroupID]appended
}

// tally has the bytes to or from other racks, and those whose other end has no known rack.
type tally struct{ crossed, unknown [kinds]atomic.Int64 }

// appended has the bytes of a partition's appends, summed over its followers in other racks.
type appended struct{ direct, stored int64 }

// New returns the counters of a node in a rack, or nil if rack is empty.
func New(rack string, view *cluster.View, now time.Time) *Counters {
	if rack == "" {
		return nil
	}
	return &Counters{rack: rack, started: now, view: view, appends: map[wal.GroupID]appended{}}
}

// Client counts the bytes of a client in a rack, which is empty if it is unknown.
func (c *Counters) Client(kind Kind, topic *cluster.Topic, rack string, bytes int) {
	if c != nil && rack != c.rack {
		c.topics.Of(c.view, topic).add(kind, rack, bytes)
	}
}

// Peer counts bytes that were sent to a node. The group is ignored for Control.
func (c *Counters) Peer(kind Kind, group wal.GroupID, to kafka.NodeID, bytes int) {
	if c == nil {
		return
	}
	im := c.view.Image()
	rack := rackOf(im, to)
	if rack == c.rack {
		return
	}
	var topic *cluster.Topic
	if kind != Control {
		topic = im.ByGroup[group].Topic
	}
	if topic == nil || im.ByID[topic.ID] == nil { // the metadata, or a deleted topic
		c.noTopic.add(kind, rack, bytes)
		return
	}
	c.topics.Of(c.view, topic).add(kind, rack, bytes)
	if rack != "" && (kind == Replication || kind == Store) {
		c.addAppend(im, kind, group, int64(bytes))
	}
}

func rackOf(im *cluster.Image, id kafka.NodeID) string {
	if n := im.Nodes[id]; n != nil {
		return n.Rack
	}
	return ""
}

func (t *tally) add(kind Kind, rack string, bytes int) {
	if rack == "" {
		t.unknown[kind].Add(int64(bytes))
	} else {
		t.crossed[kind].Add(int64(bytes))
	}
}

func (c *Counters) addAppend(im *cluster.Image, kind Kind, group wal.GroupID, bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.appends) > 2*len(im.ByGroup) { // at least half are deleted, which pays for the scan
		maps.DeleteFunc(c.appends, func(g wal.GroupID, _ appended) bool { return im.ByGroup[g].Topic == nil })
	}
	a := c.appends[group]
	if kind == Store {
		a.stored += bytes
	} else {
		a.direct += bytes
	}
	c.appends[group] = a
}

// WriteMetrics prints the counters that are not zero. It runs on the goroutine of an HTTP request.
func (c *Counters) WriteMetrics(w io.Writer) {
	for topic, t := range c.topics.All() {
		t.write(w, topic.Name)
	}
	c.topics.Other.write(w, metric.OtherTopics)
	c.noTopic.write(w, "")
}

func (t *tally) write(w io.Writer, topic string) {
	for kind := range Store {
		if n := t.crossed[kind].Load(); n > 0 {
			metric.Sample(w, n, "chronik_rack_crossed_bytes_total", "kind", kind.String(), "topic", topic)
		}
		if n := t.unknown[kind].Load(); n > 0 {
			metric.Sample(w, n, "chronik_rack_unknown_bytes_total", "kind", kind.String(), "topic", topic)
		}
	}
	if n := t.crossed[Store].Load(); n > 0 {
		metric.Sample(w, n, "chronik_rack_saved_bytes_total", "topic", topic)
	}
}
