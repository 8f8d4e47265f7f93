package rig

import (
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// PublishTopic publishes an image with the rig's partitions, for replicas that look them up.
func (m *Machine) PublishTopic() {
	im := *m.Actors.View.Image()
	t := &cluster.Topic{Name: "t", ID: kafka.TopicID{1}, Configs: m.rig.o.Configs}
	im.Index, im.ByGroup = 1+m.rig.configured, map[wal.GroupID]cluster.PartitionRef{}
	im.Levels = map[string]int16{cluster.ChronikVersion: int16(cluster.MaxLevel)}
	for i, g := range m.rig.o.Groups {
		p := &cluster.Partition{Index: kafka.PartitionIndex(i), Group: g, Voters: m.rig.Voters()}
		t.Partitions, im.ByGroup[g] = append(t.Partitions, p), cluster.PartitionRef{Topic: t, Partition: p}
	}
	m.Actors.View.Publish(&im)
}

// Configure changes the topic's configs on the nodes that run, in a rig with ObjectStore and without Metadata.
func (r *Rig) Configure(configs map[string]string) {
	r.o.Configs = configs
	r.configured++
	for _, m := range r.Machines {
		if !m.Alive() {
			continue
		}
		m.PublishTopic()
		for _, g := range r.o.Groups {
			m.Send(m.PID(g), &message.ConfigChanged{Configs: configs})
		}
	}
}

// SetMirror changes the topic's mirror state.
func (r *Rig) SetMirror(mirror cluster.Mirror) {
	r.o.Mirror = &mirror
	for _, m := range r.Machines {
		for _, pid := range m.pids {
			m.Send(pid, &message.MirrorChanged{Mirror: &mirror})
		}
	}
}
