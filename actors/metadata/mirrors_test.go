package metadata

import (
	"bytes"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
	"chronik/wal"
)

// linkedDecider returns a cluster with the link "l" and its mirror "t".
func linkedDecider(t *testing.T) *decider {
	broker, err := config.EffectiveBroker(&config.Settings{}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	d := &decider{im: emptyImage(), broker: broker, online: func(kafka.NodeID) bool { return true },
		newID: func() kafka.TopicID { return kafka.TopicID{15: 9} }}
	d.im.Nodes[1], d.im.NextProducer = &cluster.Node{ID: 1, Replica: 1}, cluster.LossProducers
	tls := &cluster.LinkTLS{Key: "s3cret"}
	create := must.JSON(message.AlterLink{Name: "l",
		Create: &cluster.ClusterLink{SourceID: "other", Registry: &cluster.LinkRegistry{URL: "http://r", Password: "s3cret", TLS: tls},
			Source: cluster.LinkSource{Servers: []string{"k:1"}, TLS: tls, SASL: &cluster.LinkSASL{Password: "s3cret"}}},
		Follow: []message.SourceTopic{{Name: "t", ID: kafka.TopicID{1}, Partitions: 1, Configs: map[string]string{"retention.ms": "5"}}}})
	if out := d.decide(message.CmdAlterLink, create); out.code != kerror.UnsupportedVersion {
		t.Fatalf("below level 4: %+v", out)
	}
	d.im.Levels[cluster.ChronikVersion] = int16(cluster.Level4)
	if out := d.decide(message.CmdAlterLink, create); d.im.Topics["t"] == nil {
		t.Fatalf("%+v", out)
	}
	return d
}

func TestLinkInSnapshot(t *testing.T) {
	s, err := decodeSnapshot(makeSnapshot(linkedDecider(t).im, wal.Position{}, &pb.ConfState{}).encode())
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(s.readable(), []byte("s3cret")) || bytes.Count(s.encode(), []byte("s3cret")) != 4 {
		t.Errorf("credentials belong in the snapshot only: %s", s.readable())
	}
	im := s.image()
	if topic := im.Topics["t"]; topic.ID != (kafka.TopicID{1}) || topic.StoredAs() == topic.ID || !im.AwaitsMirror("u") {
		t.Errorf("%+v", topic)
	}
	if im.Losses() != 1 || im.NextProducer < linkedProducers {
		t.Errorf("%d losses at producer id %d", im.Losses(), im.NextProducer)
	}
}

func TestMirrorChanges(t *testing.T) {
	d := linkedDecider(t)
	change := func(seen *cluster.Topic, state cluster.MirrorState, want kerror.Code) {
		t.Helper()
		c := message.MirrorChange{Topic: "t", StoredAs: seen.StoredAs(), Mirror: *seen.Mirror}
		c.Mirror.State = state
		if out := d.changeMirror(&c); out.code != want {
			t.Fatalf("to %s: %+v, want %v", state, out, want)
		}
	}
	change(d.im.Topics["t"], cluster.Draining, kerror.None)
	drained := d.im.Topics["t"]
	if drained.CheckDeletable() == nil {
		t.Error("a draining topic can be deleted")
	}
	d.follow(d.im.Links["l"], &message.SourceTopic{Name: "t", ID: drained.ID, Partitions: 2}, false)
	change(drained, cluster.Promoting, kerror.InvalidUpdateVersion)
	change(d.im.Topics["t"], cluster.Promoting, kerror.None)
	change(d.im.Topics["t"], cluster.Mirroring, kerror.InvalidRequest)
	change(d.im.Topics["t"], cluster.Fenced, kerror.None)
	if m := d.im.Topics["t"].Mirror; m.Generation != 2 {
		t.Errorf("%+v", m)
	}
}

func TestMirrorFollowsOnlyItsSource(t *testing.T) {
	d := linkedDecider(t)
	for name, want := range map[string]kerror.Code{"retention.ms": kerror.InvalidConfig, "segment.ms": kerror.None} {
		set := []message.AlterConfig{{Key: name, Value: new("7")}}
		if code, text := d.alter(&message.AlterResource{Type: resourceTopic, Name: "t", Ops: set}); code != want {
			t.Errorf("%s: %v %s", name, code, text)
		}
	}
	d.createPartitions(&message.CreatePartitions{Topics: []message.GrowTopic{{Name: "t", Count: 2}}})
	for _, s := range []message.SourceTopic{
		{Name: "t", ID: kafka.TopicID{2}, Partitions: 3},
		{Name: "u", ID: kafka.TopicID{1}, Partitions: 1},
		{Name: "t", ID: kafka.TopicID{1}, Partitions: 1, Configs: map[string]string{"retention.ms": "6", "segment.ms": "6"}},
	} {
		d.follow(d.im.Links["l"], &s, false)
	}
	got := d.im.Topics["t"]
	if len(d.im.Topics) != 1 || len(got.Partitions) != 1 || got.Configs["retention.ms"] != "6" || got.Configs["segment.ms"] != "7" {
		t.Errorf("%+v", got)
	}
}

func TestMirrorKeepsTieredRecords(t *testing.T) {
	topic := &cluster.Topic{Configs: map[string]string{"remote.storage.enable": "true"}}
	for state, refused := range map[cluster.MirrorState]bool{cluster.Mirroring: true, cluster.Fenced: true, cluster.Promoted: false} {
		topic.Mirror = &cluster.Mirror{State: state}
		if err := checkMirrorConfigs(topic, map[string]string{"remote.log.delete.on.disable": "true"}); (err != nil) != refused {
			t.Errorf("%s: %v", state, err)
		}
	}
}

func TestRestoresLeaveInheritedProducerIDs(t *testing.T) {
	from := linkedDecider(t).im
	firsts := []kafka.ProducerID{from.NextProducer}
	for _, id := range []string{"one", "two"} {
		initial := InitialSnapshot(id, []*cluster.Node{{ID: 1, Replica: 1, Supports: cluster.OwnSupport()}})
		snapshot, _, err := Restore(initial, from, cluster.Origin{}, map[kafka.TopicID]*cluster.Seed{from.Topics["t"].StoredAs(): {}})
		if err != nil {
			t.Fatal(err)
		}
		im, err := Import(snapshot)
		if err != nil {
			t.Fatal(err)
		}
		for _, other := range firsts {
			if max(im.NextProducer-other, other-im.NextProducer) < 100*cluster.LossProducers {
				t.Errorf("cluster %s begins at producer id %d, near another one's %d", id, im.NextProducer, other)
			}
		}
		if skip := im.ProducerSkip; im.Losses() != 2 || skip.From != cluster.LossProducers || skip.To > im.FirstProducer() {
			t.Errorf("%d losses after %+v", im.Losses(), skip)
		}
		firsts = append(firsts, im.NextProducer)
	}
}

func TestSalvageWithoutProducerSkip(t *testing.T) {
	s := &Salvaged{Image: draft(emptyImage())}
	s.replay(&record{Producers: &producersRecord{Next: linkedProducers + 5000}})
	if im := s.Image; im.Losses() != 0 || im.NextProducer != linkedProducers+5000 {
		t.Errorf("%d losses at producer id %d", im.Losses(), im.NextProducer)
	}
}

func TestTokenSettingsAreStoredFromLevel5On(t *testing.T) {
	login := cluster.LinkSASL{Password: "jwt", TokenFile: "/token", URLEncode: true}
	for level, want := range map[cluster.FeatureLevel]cluster.LinkSASL{cluster.Level4: {Password: "jwt"}, cluster.Level5: login} {
		d := linkedDecider(t)
		d.im.Levels[cluster.ChronikVersion] = int16(level)
		out := d.decide(message.CmdAlterLink, must.JSON(message.AlterLink{Name: "l",
			Update: &message.LinkUpdate{Source: &cluster.LinkSource{Servers: []string{"k:1"}, SASL: &login}}}))
		if got := d.im.Links["l"].Source.SASL; got.Password != want.Password || got.TokenFile != want.TokenFile || got.URLEncode != want.URLEncode {
			t.Errorf("level %d: %+v, %+v", level, got, out)
		}
	}
}
