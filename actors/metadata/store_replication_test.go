package metadata

import (
	"strings"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

func TestStoreReplicationNeedsAStore(t *testing.T) {
	const name = config.ObjectStoreReplication
	d := &decider{im: draft(newLeader(t, 1).image), broker: config.Default(), online: func(kafka.NodeID) bool { return true }}
	d.newID = func() kafka.TopicID { return kafka.TopicID{1, byte(len(d.im.Topics))} }
	d.im.Levels[cluster.ChronikVersion] = int16(cluster.Level8)
	create := func(topic, mode string) (kerror.Code, string) {
		r := d.createTopic(&message.CreateTopic{Name: topic, Partitions: 1, ReplicationFactor: 1, Configs: map[string]string{name: mode}})
		return r.Code, r.Message
	}
	alter := func(topic, key, value string) (kerror.Code, string) {
		return d.alter(&message.AlterResource{Type: resourceTopic, Name: topic, Ops: []message.AlterConfig{{Key: key, Value: &value}}})
	}
	accepted := func(code kerror.Code, text string) {
		t.Helper()
		if code != kerror.None {
			t.Errorf("%v: %s", code, text)
		}
	}
	refused := func(code kerror.Code, text string) {
		t.Helper()
		if code != kerror.InvalidConfig || !strings.Contains(text, "--object-store") {
			t.Errorf("%v: %s", code, text)
		}
	}
	refused(create("t", "one"))
	refused(create("t", " all"))
	accepted(create("t", "none"))
	refused(alter("t", name, "all"))

	d.im.ObjectStore = &cluster.ObjectStore{} // only other nodes have it
	accepted(alter("t", name, "one"))
	d.im.ObjectStore = nil
	accepted(alter("t", "retention.ms", "1000"))
	refused(alter("t", name, "all"))
	accepted(alter("t", name, "none"))

	d.broker.Tiering.Store = true // not claimed yet
	accepted(create("u", "all"))
}
