package traffic

import (
	"maps"
	"time"

	"chronik/actors/cluster"
	"chronik/actors/node/metric"
	"chronik/protocol/config"
	"chronik/wal"
)

// Reading has a node's counters since its start. Rates need two readings with the same Started.
type Reading struct {
	Rack      string        `json:"rack"`
	Started   int64         `json:"started_ns"`
	Monotonic time.Duration `json:"monotonic_ns"`
	// NearbyReads says that consumers with a known rack are already sent to a replica there.
	NearbyReads bool `json:"nearby_reads"`
	// ClientRacks has the racks that client.racks names.
	ClientRacks []string       `json:"client_racks,omitempty"`
	Topics      []TopicReading `json:"topics"`
}

// TopicReading has the bytes of one topic, of the topics that share counters, or of no topic.
type TopicReading struct {
	// Key finds the row in a later reading, even if its name is hidden or reused.
	Key  int64  `json:"key"`
	Name string `json:"name"`
	// Crossed and Unknown are by the name of the kind.
	Crossed map[string]int64 `json:"crossed"`
	Unknown map[string]int64 `json:"unknown"`
	// ReplicaRacks is the mean number of racks that have a replica of a partition.
	ReplicaRacks float64 `json:"replica_racks"`
	// Partitions are those that the node leads, and that could replicate through the object store.
	Partitions []PartitionReading `json:"partitions,omitempty"`
}

// PartitionReading has the bytes of a partition's appends, summed over its followers in other racks.
type PartitionReading struct {
	Group  wal.GroupID `json:"group"`
	Direct int64       `json:"direct,omitempty"`
	Stored int64       `json:"stored,omitempty"`
	// Remote counts the in-sync followers in other racks, and Spare those of them that a commit does not wait for.
	Remote int `json:"remote"`
	Spare  int `json:"spare"`
	// Selected counts those that the topic's object.store.replication asks to send through the store.
	Selected int `json:"selected,omitempty"`
}

// The keys of the rows that are not one topic. The others have the group of their first partition.
const (
	noTopicKey = -1 - iota
	otherKey
)

// Read returns the counters. A topic that is not visible is named like those beyond the limit, so that totals stay whole.
func (c *Counters) Read(now time.Duration, cfg *config.Broker, visible func(topic string) bool) *Reading {
	if c == nil {
		return &Reading{}
	}
	c.mu.Lock()
	appends := maps.Clone(c.appends)
	c.mu.Unlock()

	im := c.view.Image()
	r := &Reading{Rack: c.rack, Started: c.started.UnixNano(), Monotonic: now, NearbyReads: cfg.NearbyReads(),
		ClientRacks: cfg.ClientRacks.Names()}
	other := c.topics.Other.read(otherKey, metric.OtherTopics)
	var uncounted []*cluster.Partition
	for id, topic := range im.ByID {
		t := c.topics.Find(id)
		if t == nil {
			uncounted = append(uncounted, topic.Partitions...)
			other.Partitions = append(other.Partitions, c.led(im, topic, cfg, appends)...)
			continue
		}
		row := t.read(int64(topic.Partitions[0].Group), metric.OtherTopics)
		if visible(topic.Name) {
			row.Name = topic.Name
		}
		row.ReplicaRacks = replicaRacks(im, topic.Partitions)
		row.Partitions = c.led(im, topic, cfg, appends)
		r.Topics = append(r.Topics, row)
	}
	other.ReplicaRacks = replicaRacks(im, uncounted)
	r.Topics = append(r.Topics, other, c.noTopic.read(noTopicKey, ""))
	return r
}

func (t *tally) read(key int64, name string) TopicReading {
	r := TopicReading{Key: key, Name: name, Crossed: map[string]int64{}, Unknown: map[string]int64{}}
	for kind := range kinds {
		if n := t.crossed[kind].Load(); n > 0 {
			r.Crossed[kind.String()] = n
		}
		if n := t.unknown[kind].Load(); n > 0 {
			r.Unknown[kind.String()] = n
		}
	}
	return r
}

// led returns the partitions of a topic that this node leads, and that could replicate through the object store.
func (c *Counters) led(im *cluster.Image, topic *cluster.Topic, cfg *config.Broker, appends map[wal.GroupID]appended) []PartitionReading {
	if topic.Internal { // it ignores object.store.replication
		return nil
	}
	var led []PartitionReading
	var topicConfig *config.Topic
	for _, p := range topic.Partitions {
		leadership := c.view.Leader(p.Group)
		if leadership.Leader != c.view.NodeID {
			continue
		}
		if topicConfig == nil {
			topicConfig, _ = config.EffectiveTopic(topic.Configs, cfg)
		}
		r := PartitionReading{Group: p.Group, Direct: appends[p.Group].direct, Stored: appends[p.Group].stored}
		inSync := c.view.InSync(leadership)
		for _, id := range inSync {
			if rack := rackOf(im, id); rack != "" && rack != c.rack {
				r.Remote++
			}
		}
		awaited := max(len(p.Replicas)/2+1, topicConfig.MinInsyncReplicas)
		r.Spare = max(min(r.Remote, len(inSync)-awaited), 0)
		r.Selected = [...]int{config.StoreOne: r.Spare, config.StoreAll: r.Remote}[topicConfig.StoreReplication]
		led = append(led, r)
	}
	return led
}

func replicaRacks(im *cluster.Image, partitions []*cluster.Partition) float64 {
	total, racks := 0, map[string]bool{}
	for _, p := range partitions {
		clear(racks)
		for _, id := range p.Replicas {
			racks[rackOf(im, id)] = true
		}
		delete(racks, "")
		total += len(racks)
	}
	return float64(total) / float64(max(len(partitions), 1))
}
