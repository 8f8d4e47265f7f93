package metadata

import (
	"slices"
	"strings"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/acl"
	"chronik/protocol/kafka"
	"chronik/wal"
)

func TestSetAsideKeepsDataAndACLs(t *testing.T) {
	for _, name := range []string{"orders", strings.Repeat("x", cluster.MaxTopicName)} {
		l := newLeader(t, 1)
		l.create(message.CreateTopic{Name: name, Partitions: 1, ReplicationFactor: 1,
			Configs: map[string]string{"cleanup.policy": "compact"}},
			message.CreateTopic{Name: "orders_diverged-1", Partitions: 1, ReplicationFactor: 1})
		old := l.image.Topics[name]
		birth := &wal.Birth{Group: old.Partitions[0].Group, Topic: old.ID}
		deny := acl.ACL{Resource: acl.Topic, Pattern: acl.Literal, Name: name, Principal: "User:guest", Host: "*",
			Operation: acl.Read, Permission: acl.Deny}
		d := &decider{im: draft(l.image), newID: func() kafka.TopicID { return kafka.TopicID{50} }}
		d.im.ObjectStore = &cluster.ObjectStore{}
		d.add(record{Access: &accessRecord{Add: []acl.ACL{deny}}})

		aside := d.setAside(old)
		mirror := &cluster.Topic{Name: name, ID: old.ID, StorageID: kafka.TopicID{51},
			Partitions: []*cluster.Partition{{Group: d.im.NextGroup}}}
		putTopic(d.im, mirror)
		if cluster.CheckTopicName(aside.Name) != "" || (name == "orders" && aside.Name != "orders.diverged-2") {
			t.Errorf("renamed to %q", aside.Name)
		}
		deny.Name = aside.Name
		if !d.im.Rules().ACLs.Has(deny) || aside.Configs["cleanup.policy"] != "delete" {
			t.Errorf("ACLs %v, configs %v", d.im.Rules().ACLs.All(), aside.Configs)
		}
		reloaded, err := Import(bytesOf(d.im))
		if err != nil {
			t.Fatal(err)
		}
		if !Names(reloaded, birth) || reloaded.Deleted(birth.Topic) || !continues(reloaded, l.image) {
			t.Error("the renamed topic does not own its replicas")
		}

		// The mirror's id is also the one under which the renamed topic's objects are stored.
		d.add(record{Deleted: &mirror.ID})
		if !slices.Equal(d.im.DeletedTopics, []string{mirror.StorageID.String()}) || !Names(d.im, birth) {
			t.Errorf("deleting the mirror releases %v", d.im.DeletedTopics)
		}
		putTopic(d.im, mirror)
		d.add(record{Deleted: &aside.ID})
		if !d.im.Deleted(birth.Topic) || d.im.Stored(mirror.StorageID) != mirror {
			t.Error("deleting the renamed topic must release its data, and only that")
		}
	}
}

func TestSalvageKeepsTopicWhoseRenameIsLost(t *testing.T) {
	l := newLeader(t, 1)
	l.create(message.CreateTopic{Name: "orders", Partitions: 1, ReplicationFactor: 1})
	old := l.image.Topics["orders"]
	old.Mirror = &cluster.Mirror{Link: "l", State: cluster.Fenced, Generation: 1}
	s, err := Salvage(bytesOf(l.image), nil)
	if err != nil {
		t.Fatal(err)
	}
	births := []wal.Birth{{Group: old.Partitions[0].Group, Name: "orders-0", Topic: old.ID},
		{Group: l.image.NextGroup, Name: "orders-0", Topic: kafka.TopicID{51}}}
	s.RecreatePartitions(births, l.image.Nodes[1], nil)
	for _, b := range births {
		if !Names(s.Image, &b) {
			t.Errorf("group %d has no topic", b.Group)
		}
	}
	aside := s.Image.Stored(old.ID)
	if m := aside.Mirror; m.Link != "" || m.DivergedFrom != "orders" {
		t.Errorf("the link would still manage the renamed topic: %+v", m)
	}

	// Its deletion is lost too, and a later rename takes its name.
	s.apply(&record{Renamed: &renameRecord{Topic: births[1].Topic, Name: aside.Name, ID: kafka.TopicID{52}}})
	if names, ids := len(s.Image.Topics), len(s.Image.ByID); names != ids {
		t.Errorf("%d names for %d topics", names, ids)
	}
}

func TestDivergedNameAvoidsPrefixACLs(t *testing.T) {
	d := &decider{im: emptyImage()}
	d.add(record{Access: &accessRecord{Add: []acl.ACL{{Resource: acl.Topic, Pattern: acl.Prefixed, Name: "orders.",
		Principal: "User:guest", Host: "*", Operation: acl.Read, Permission: acl.Allow}}}})
	if name := d.divergedName("orders"); name != "orders-diverged-1" {
		t.Errorf("renamed to %q", name)
	}
}

func TestSalvageSparesTopicThatAMirrorHasReplaced(t *testing.T) {
	l := newLeader(t, 1)
	l.create(message.CreateTopic{Name: "orders", Partitions: 1, ReplicationFactor: 1})
	id := l.image.Topics["orders"].ID
	l.image.Topics["orders"].Mirror = &cluster.Mirror{State: cluster.Fenced, Generation: 1}
	s, err := Salvage(bytesOf(l.image), []wal.Entry{{Index: 1000, Term: 1000}})
	if err != nil {
		t.Fatal(err)
	}
	old, mirroring := s.Image.ByID[id], cluster.Mirror{State: cluster.Mirroring}
	s.replay(&record{Configs: &configsRecord{Type: resourceTopic, Name: "orders"}})
	s.replay(&record{Mirror: &mirrorRecord{Topic: id, StoredAs: kafka.TopicID{51}, Mirror: mirroring}})
	s.replay(&record{Deleted: &id})
	if got := s.Image.ByID[id]; got != old {
		t.Fatalf("the mirror's records changed the diverged topic: %+v", got)
	}
	s.replay(&record{Mirror: &mirrorRecord{Topic: id, StoredAs: id, Mirror: mirroring}})
	s.replay(&record{Deleted: &id})
	if s.Image.ByID[id] != nil {
		t.Error("the records of a topic that continued in place are ignored")
	}
}

// A former primary's topic has no Mirror, but its id may come back with one.
func TestMirrorReplacesDeletedTopic(t *testing.T) {
	l := newLeader(t, 1)
	l.create(message.CreateTopic{Name: "t", Partitions: 1, ReplicationFactor: 1})
	l.image.Levels[cluster.ChronikVersion] = int16(cluster.Level4)
	id, d := l.image.Topics["t"].ID, &decider{im: draft(l.image)}
	d.add(record{Deleted: &id})
	putTopic(d.im, &cluster.Topic{Name: "t", ID: id, StorageID: kafka.TopicID{51}})
	if !d.im.Replaced(id, kafka.TopicID{}) {
		t.Error("the deleted topic's state counts for the mirror")
	}
}
