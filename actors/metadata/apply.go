package metadata

import (
	"fmt"
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// draft returns a copy of an image whose maps may be changed. The topics and nodes in them are
// shared and immutable.
func draft(im *cluster.Image) *cluster.Image {
	d := *im
	d.Nodes = maps.Clone(im.Nodes)
	d.Topics = maps.Clone(im.Topics)
	d.ByID = maps.Clone(im.ByID)
	d.ByStorageID = maps.Clone(im.ByStorageID)
	d.SoftDeleted = maps.Clone(im.SoftDeleted)
	d.ByFormerName = maps.Clone(im.ByFormerName)
	d.DeletedNames = maps.Clone(im.DeletedNames)
	d.ByGroup = maps.Clone(im.ByGroup)
	d.BrokerConfigs, d.GroupConfigs, d.ClientMetrics = maps.Clone(im.BrokerConfigs), maps.Clone(im.GroupConfigs), maps.Clone(im.ClientMetrics)
	d.ConfigCreators = maps.Clone(im.ConfigCreators)
	d.Levels = map[string]int16{}
	maps.Copy(d.Levels, im.Levels)
	return &d
}

// apply applies one record to a draft. The result depends on nothing else, so that it is the same on every
// node.
func apply(d *cluster.Image, r *record) {
	switch {
	case r.Node != nil:
		n := *r.Node
		if have := d.Nodes[n.ID]; have != nil && have.Directory != n.Directory {
			retire(d, have)
		}
		d.Nodes[n.ID] = &n
		d.NextReplica = max(d.NextReplica, n.Replica+1)
	case r.NodeGone != nil:
		if have := d.Nodes[*r.NodeGone]; have != nil {
			retire(d, have)
			noteRemoval(d, have)
			delete(d.Nodes, have.ID)
		}
	case r.Topic != nil:
		t := &cluster.Topic{Name: r.Topic.Name, ID: r.Topic.ID, Internal: r.Topic.Internal, Partitions: r.Topic.Partitions, Configs: r.Topic.Configs}
		t.Creator, t.Mirror, t.StorageID = r.Topic.Creator, r.Topic.Mirror, r.Topic.StorageID
		putTopic(d, t)
		delete(d.DeletedNames, t.Name)
	case r.Deleted != nil:
		if t := d.HeldByID(*r.Deleted); t != nil {
			removeTopic(d, t)
		}
	case r.Renamed != nil:
		applyRename(d, r.Renamed)
	case r.Evicted != nil:
		applyEviction(d, r.Evicted)
	case r.Partitions != nil:
		if t := d.HeldByID(r.Partitions.Topic); t != nil {
			grown := *t
			grown.Partitions = append(append([]*cluster.Partition(nil), t.Partitions...), r.Partitions.Partitions...)
			grown.ReadFromStart = slices.Concat(t.ReadFromStart, r.Partitions.ReadFromStart)
			putTopic(d, &grown)
		}
	case r.Assigned != nil:
		applyAssignment(d, r.Assigned)
	case r.Configs != nil:
		applyConfigs(d, r.Configs)
	case r.Access != nil:
		applyAccess(d, r.Access)
	case r.Security != nil:
		d.Security = r.Security
	case r.ObjectStore != nil:
		d.ObjectStore = r.ObjectStore
	case r.ConfigsChecked:
		d.ConfigsUnchecked = false
	case r.Users != nil:
		applyUsers(d, r.Users)
	case r.Sessions != nil:
		d.Sessions = d.Sessions.With(r.Sessions)
	case r.Link != nil:
		applyLink(d, r.Link)
	case r.Mirror != nil:
		applyMirror(d, r.Mirror)
	case r.Tables != nil:
		applyTables(d, r.Tables)
	case r.Outside != nil:
		applyOutside(d, r.Outside)
	case r.AppliedFile != nil:
		d.AppliedFiles = d.AppliedFiles.With(*r.AppliedFile)
	case r.OffsetReset != nil:
		d.OffsetResets = d.OffsetResets.With(*r.OffsetReset)
	case r.Unread != nil:
		d.ExpiredUnread = d.ExpiredUnread.HeldBy(d).With(*r.Unread)
	case r.Revocations != nil:
		d.Revocations = d.Revocations.With(r.Revocations)
	case r.Producers != nil:
		if r.Producers.Skip {
			applyProducerSkip(d, r.Producers.Next)
		}
		d.NextProducer = max(d.NextProducer, r.Producers.Next)
	case r.Feature != nil:
		d.Levels[r.Feature.Name], d.LevelsEpoch = r.Feature.Level, d.Index
	default:
		panic(fmt.Sprintf("BUG: a metadata record of an unknown kind at index %d", d.Index))
	}
	if r.Node != nil || r.NodeGone != nil || r.Link != nil || r.Access != nil || r.Feature != nil {
		d.UpdateTokenGroups()
	}
}

func removeTopic(d *cluster.Image, t *cluster.Topic) {
	unlistTopic(d, t)
	if t.Deletion == nil {
		rememberDeleted(d, t.Name)
	}
	rememberDeletedTopic(d, t.StoredAs())
	for _, p := range t.Partitions {
		delete(d.ByGroup, p.Group)
	}
}

// maxRetired is how many retired directories are remembered.
const maxRetired = 1000

func retire(d *cluster.Image, n *cluster.Node) {
	d.ConfigsUnchecked = d.ConfigsUnchecked || n.PausesRetention
	d.Retired = append(slices.Clone(d.Retired), n.Directory)
	d.Retired = d.Retired[max(0, len(d.Retired)-maxRetired):]
}

func noteRemoval(d *cluster.Image, n *cluster.Node) {
	forced := n.Removal.Force && d.AtLeast(cluster.Level5)
	if n.ControllerOnly {
		d.ForcedOut.Controller = forced
	} else {
		d.ForcedOut.Broker = forced
	}
}

func putTopic(d *cluster.Image, t *cluster.Topic) {
	listTopic(d, t)
	if t.StoredAs() != t.ID {
		if d.ByStorageID == nil {
			d.ByStorageID = map[kafka.TopicID]*cluster.Topic{}
		}
		d.ByStorageID[t.StorageID] = t
	}
	for _, p := range t.Partitions {
		d.ByGroup[p.Group] = cluster.PartitionRef{Topic: t, Partition: p}
		d.NextGroup = max(d.NextGroup, p.Group+1)
	}
}

func applyConfigs(d *cluster.Image, c *configsRecord) {
	if c.Type == resourceTopic {
		if t := d.Topics[c.Name]; t != nil {
			changed := *t
			changed.Configs = c.Configs
			putTopic(d, &changed)
		}
		return
	}
	applyConfigCreator(d, c)
	all := d.BrokerConfigs
	switch c.Type {
	case resourceGroup:
		all = d.GroupConfigs
	case resourceClientMetrics:
		all = d.ClientMetrics
	}
	if len(c.Configs) == 0 {
		delete(all, c.Name)
	} else {
		all[c.Name] = c.Configs
	}
}

// The types of config resources in Kafka's protocol.
const (
	resourceTopic         = 2
	resourceBroker        = 4
	resourceClientMetrics = 16
	resourceGroup         = 32
)

// emptyImage returns the image of a cluster without nodes and topics.
func emptyImage() *cluster.Image {
	return &cluster.Image{Nodes: map[kafka.NodeID]*cluster.Node{}, Topics: map[string]*cluster.Topic{}, ByID: map[kafka.TopicID]*cluster.Topic{},
		SoftDeleted: map[string]*cluster.Topic{}, ByFormerName: map[string][]kafka.TopicID{},
		ByGroup: map[wal.GroupID]cluster.PartitionRef{}, BrokerConfigs: map[string]map[string]string{}, GroupConfigs: map[string]map[string]string{}, ClientMetrics: map[string]map[string]string{}, Levels: map[string]int16{}, NextGroup: wal.MetaGroup + 1, NextReplica: 1}
}

func applyAssignment(d *cluster.Image, r *partitionsRecord) {
	if t := d.HeldByID(r.Topic); t != nil {
		changed := *t
		changed.Partitions = slices.Clone(t.Partitions)
		for _, p := range r.Partitions {
			if int(p.Index) < len(changed.Partitions) {
				changed.Partitions[p.Index] = p
			}
		}
		putTopic(d, &changed)
	}
}
