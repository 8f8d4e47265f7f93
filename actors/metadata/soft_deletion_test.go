package metadata

import (
	"reflect"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/actortest/pace"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// keepingLeader is leaderWithSmallNode with deleted.topic.retention.ms.
func keepingLeader(t *testing.T) *leader {
	l := leaderWithSmallNode(t)
	l.image.Levels[cluster.ChronikVersion] = int16(cluster.Level7)
	l.broker = new(*config.Default())
	l.broker.DeletedTopicRetention = time.Hour
	return l
}

// softDelete returns the hidden topic, or nil.
func softDelete(l *leader, name string) *cluster.Topic {
	stored := l.image.Topics[name].StoredAs()
	l.run(message.CmdDeleteTopics, message.DeleteTopics{Topics: []message.TopicName{{Name: name}}})
	return l.image.Held(stored)
}

func expectSoftDeleted(l *leader, want ...string) {
	l.t.Helper()
	var got []string
	for _, t := range l.image.SortedSoftDeleted() {
		got = append(got, t.Deletion.Name)
	}
	if !slices.Equal(got, want) {
		l.t.Errorf("soft-deleted: %q, want %q", got, want)
	}
	loaded, err := decodeSnapshot(makeSnapshot(l.image, wal.Position{}, &pb.ConfState{}).encode())
	if err != nil {
		l.t.Fatal(err)
	}
	if im := loaded.image(); !reflect.DeepEqual(im.SoftDeleted, l.image.SoftDeleted) ||
		!reflect.DeepEqual(im.ByFormerName, l.image.ByFormerName) || !slices.Equal(im.Evictions, l.image.Evictions) {
		l.t.Error("a snapshot has other soft-deleted topics")
	}
}

func TestUndeleteKeepsIDOnlyWithName(t *testing.T) {
	l := keepingLeader(t)
	id := createAll(l, placedOn("a", 1, 1))[0].ID
	first := softDelete(l, "a")
	if im := l.image; len(im.Topics)+len(im.ByID) > 0 || im.Stored(id) != nil || im.Deleted(id) || im.Ended(id, id) {
		t.Fatal("the topic is visible, or its data may go")
	}
	l.run(message.CmdUndeleteTopic, message.UndeleteTopic{Topic: first.ID, Name: "a"})
	if l.image.Topics["a"].ID != id {
		t.Error("the topic has another id")
	}
	second := softDelete(l, "a")
	l.run(message.CmdPurgeTopics, message.PurgeTopics{Topics: []kafka.TopicID{first.ID, id}}) // a late command
	expectSoftDeleted(l, "a")
	l.run(message.CmdUndeleteTopic, message.UndeleteTopic{Topic: second.ID, Name: "b"})
	if b := l.image.Topics["b"]; b.ID == id || b.StoredAs() != id {
		t.Errorf("under a new name: %+v", b)
	}
	expectSoftDeleted(l)
}

func TestUndeleteRefusals(t *testing.T) {
	l := keepingLeader(t)
	protected := placedOn("protected", 1, 1)
	protected.Configs = map[string]string{config.DeletionProtection: "true"}
	createAll(l, placedOn("a", 1, 2), placedOn("b.c", 1, 1), protected)
	hidden := softDelete(l, "a")
	l.image.BrokerConfigs[""] = map[string]string{"topic.rules.max.partitions": "a:1"}
	for c, want := range map[message.UndeleteTopic]kerror.Code{
		{Name: "a"}:                        kerror.PolicyViolation,
		{Name: "b.c"}:                      kerror.TopicAlreadyExists,
		{Name: "b_c"}:                      kerror.InvalidTopicException,
		{Name: hidden.Name}:                kerror.InvalidTopicException,
		{Name: "__consumer_offsets"}:       kerror.PolicyViolation,
		{Name: "protected", Replace: true}: kerror.PolicyViolation,
	} {
		c.Topic = hidden.ID
		if got := l.run(message.CmdUndeleteTopic, c); got.code != want {
			t.Errorf("%+v: %v, want %v", c, got.code, want)
		}
	}
	expectSoftDeleted(l, "a")
}

func TestNothingIsSoftDeletedBelowLevel7(t *testing.T) {
	l := keepingLeader(t)
	l.image.Levels[cluster.ChronikVersion] = int16(cluster.Level6)
	createAll(l, placedOn("a", 1, 1))
	softDelete(l, "a")
	expectSoftDeleted(l)
}

func TestSoftDeletedTopicsGiveWay(t *testing.T) {
	l := keepingLeader(t)
	createAll(l, placedOn("elsewhere", 1, 1), placedOn("old", 2, 400), placedOn("new", 2, 400),
		message.CreateTopic{Name: "wide", Partitions: 1, ReplicationFactor: 3})
	for _, name := range []string{"elsewhere", "old", "new", "wide"} {
		softDelete(l, name)
	}
	createAll(l, placedOn("too-large", 2, 2000))
	expectSoftDeleted(l, "elsewhere", "old", "new", "wide")

	if got := createAll(l, placedOn("live", 2, 400))[0]; got.Code != kerror.None {
		t.Fatal(got.Message)
	}
	expectSoftDeleted(l, "elsewhere", "new", "wide")

	l.image.Nodes[3].Removing = true
	createAll(l, placedOn("next", 2, 1))
	expectSoftDeleted(l, "elsewhere", "new")

	l.image.Nodes[1].Removal.Force = true
	createAll(l, placedOn("last", 2, 1))
	expectSoftDeleted(l, "new")
	if len(l.image.Evictions) != 3 {
		t.Errorf("evictions: %+v", l.image.Evictions)
	}
}

func TestChangedRetentionEndsSuspension(t *testing.T) {
	alter := func(resource int8, name, key, value string) func(*leader) {
		return func(l *leader) {
			l.run(message.CmdAlterConfigs, message.AlterConfigs{Resources: []message.AlterResource{
				{Type: resource, Name: name, Ops: []message.AlterConfig{{Key: key, Value: &value}}}}})
		}
	}
	files := func(ms string) func(*leader) {
		return func(l *leader) {
			for _, n := range sortedNodes(l.image) {
				next := *n
				next.Supports = cluster.OwnSupport()
				next.Settings = cluster.EncodeSettings(map[string]string{"log.retention.ms": ms})
				l.run(message.CmdUpdateNode, next)
			}
		}
	}
	for name, c := range map[string]struct {
		change func(*leader)
		want   []string // still suspended
	}{
		"another config":        {alter(resourceTopic, "own", "max.message.bytes", "5000"), []string{"inherits", "own"}},
		"the same retention":    {alter(resourceTopic, "own", "retention.ms", "9000"), []string{"inherits", "own"}},
		"a longer retention":    {alter(resourceTopic, "own", "retention.ms", "10000"), []string{"inherits", "own"}},
		"a longer default":      {alter(resourceBroker, "", "log.retention.ms", "6000"), []string{"inherits", "own"}},
		"the topic's retention": {alter(resourceTopic, "own", "retention.ms", "8000"), []string{"inherits"}},
		"the topic's size":      {alter(resourceTopic, "inherits", "retention.bytes", "1"), []string{"own"}},
		"the cluster's":         {alter(resourceBroker, "", "log.retention.ms", "1000"), []string{"own"}},
		"the cluster's size":    {alter(resourceBroker, "", "log.retention.bytes", "1"), nil},
		"shorter in the files":  {files("4000"), []string{"own"}},
		"longer in the files":   {files("6000"), []string{"inherits", "own"}},
	} {
		l := keepingLeader(t)
		files("5000")(l)
		own := placedOn("own", 1, 1)
		own.Configs = map[string]string{"retention.ms": "9000"}
		createAll(l, own, placedOn("inherits", 1, 1))
		for _, topic := range l.image.Topics {
			topic.RetainUntil = 1000
		}
		c.change(l)
		var got []string
		for _, topic := range l.image.SuspendedTopics(time.UnixMilli(0)) {
			got = append(got, topic.Name)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %q are suspended, want %q", name, got, c.want)
		}
	}
}

func TestSoftDeletedTopicsCostLittle(t *testing.T) {
	const n = 3500
	l := newLeader(t, 3)
	l.image.Levels[cluster.ChronikVersion] = int16(cluster.Level7)
	l.broker = new(*config.Default())
	l.broker.DeletedTopicRetention = time.Hour
	for i := range n {
		id := kafka.TopicID{0, byte(i >> 8), byte(i), 1}
		putTopic(l.image, &cluster.Topic{Name: cluster.HiddenName("a", id), ID: id, Deletion: &cluster.SoftDeletion{Name: "a"},
			FormerNames: []cluster.FormerName{{Name: "a"}},
			Partitions:  []*cluster.Partition{partition(l.image, 0, l.image.NextGroup, []kafka.NodeID{kafka.NodeID(1 + i%3)})}})
	}
	const configSteps = 40_000 // in package config, for any n
	pace.Check(t, "creating and deleting a topic", 20*n+configSteps, func() {
		createAll(l, message.CreateTopic{Name: "a", Partitions: 1, ReplicationFactor: 1})
		softDelete(l, "a")
	})
	if got := len(l.image.SoftDeleted); got != n+1 {
		t.Errorf("%d topics are kept", got)
	}
}
