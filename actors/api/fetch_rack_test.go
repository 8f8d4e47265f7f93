package api

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/extension"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// mapRacks sets client.racks, and no replica selector. The client is at 10.0.0.1.
func mapRacks(d *desk, racks string) {
	cfg, err := config.EffectiveBroker(&config.Settings{}, map[string]string{config.ClientRacksName: racks}, nil)
	if err != nil {
		d.t.Fatal(err)
	}
	d.Node.Config = func() *config.Broker { return cfg }
	d.client.Host = "/10.0.0.1"
}

func TestWhoIsSentToAMappedRack(t *testing.T) {
	const inB = "10.0.0.0/8:b"
	for name, c := range map[string]struct {
		racks   string
		version int16
		change  func(*kmsg.FetchRequest)
		away    bool
	}{
		"a consumer":             {inB, 11, nil, true},
		"with a replica state":   {inB, 15, nil, true},
		"that does not wait":     {inB, 11, func(r *kmsg.FetchRequest) { r.MaxWaitMillis = 0 }, true},
		"with only its own rack": {"11.0.0.0/8:a", 11, func(r *kmsg.FetchRequest) { r.Rack = "b" }, true},
		"its own rack wins":      {inB, 11, func(r *kmsg.FetchRequest) { r.Rack = "a" }, false},
		"without the setting":    {"", 11, func(r *kmsg.FetchRequest) { r.Rack = "b" }, false},
		"in the leader's rack":   {"10.0.0.0/8:a", 11, nil, false},
		"in a rack of no broker": {"10.0.0.0/8:z", 11, nil, false},
		"in no subnet":           {"11.0.0.0/8:b", 11, nil, false},
		"an old version":         {inB, 10, nil, false},
		"a link":                 {inB, 11, func(r *kmsg.FetchRequest) { r.ReplicaID = extension.Undelayed }, false},
		"a link, by its state":   {inB, 15, func(r *kmsg.FetchRequest) { r.ReplicaState.ID = extension.Undelayed }, false},
		"a command":              {inB, 11, func(r *kmsg.FetchRequest) { r.MinBytes, r.MaxWaitMillis = 0, 0 }, false},
	} {
		d := newRackedDesk(t)
		mapRacks(d, c.racks)
		req := fetchOf(1, 1000)
		req.Topics[0].TopicID = d.Node.View.Image().Topics["t"].ID
		if c.change != nil {
			c.change(req)
		}
		d.request(c.version, req)
		if away := d.asked[0].m.(*message.Fetch).Nearest == 22; away != c.away {
			t.Errorf("%s: sent away: %t", name, away)
		}
	}
}

func TestNewMappingReachesIdlePartitions(t *testing.T) {
	d := newRackedDesk(t)
	mapRacks(d, "10.0.0.0/8:a")
	req := fetchOf(0, 1000)
	req.SessionEpoch = 0
	d.request(11, req)
	answer(d, func(_ *message.Fetch, to message.Answered) any { return fetched(to, 0) })

	mapRacks(d, "10.0.0.0/8:b")
	next := fetchOf(1, 1000)
	next.Topics, next.SessionID, next.SessionEpoch = nil, answeredFetch(t, d, 11).SessionID, 1
	d.request(11, next)
	if m := d.asked[0].m.(*message.Fetch); m.Nearest != 22 {
		t.Errorf("the replica is asked %+v", m)
	}
}

// A client that ignores preferred replicas must get the error that makes it look for the leader.
func TestFollowerSendsBackInBothWays(t *testing.T) {
	d := newRackedDesk(t)
	mapRacks(d, "10.0.0.0/8:a")
	d.Node.View.SetLeader(partitionGroup, &cluster.Leadership{Term: 3, Leader: 2})
	for i, want := range [][2]int32{{0, 2}, {int32(kerror.NotLeaderOrFollower), -1}, {0, 2}} {
		d.request(11, fetchOf(500, 1000))
		answer(d, func(_ *message.Fetch, to message.Answered) any { return fetched(to, 1, stored(0, 100)) })
		answerUnknownPosition(d, kerror.NotLeaderOrFollower)
		p := answeredFetch(t, d, 11).Topics[0].Partitions[0]
		if [2]int32{int32(p.ErrorCode), p.PreferredReadReplica} != want || len(p.RecordBatches) > 0 {
			t.Errorf("fetch %d: %+v", i, p)
		}
	}
}

func TestNodeWithoutTheReplicaSendsBack(t *testing.T) {
	d := newRackedDesk(t)
	mapRacks(d, "10.0.0.0/8:a")
	d.Node.View.SetLeader(partitionGroup, &cluster.Leadership{Term: 3, Leader: 2})
	d.Node.View.SetReplica(partitionGroup, nil)
	for i, want := range [][2]int32{{0, 2}, {int32(kerror.NotLeaderOrFollower), -1}} {
		d.request(11, fetchOf(1, 1000))
		if p := answeredFetch(t, d, 11).Topics[0].Partitions[0]; [2]int32{int32(p.ErrorCode), p.PreferredReadReplica} != want {
			t.Errorf("fetch %d: %+v", i, p)
		}
	}
}

func TestFollowerNamesItselfOnlyToKafkaPython(t *testing.T) {
	for software, want := range map[string]int32{"kafka-python 3.0.12": 1, "kgo 1.22.2": -1} {
		d := newRackedDesk(t)
		mapRacks(d, "10.0.0.0/8:a")
		d.client.Software = software
		d.Node.View.SetLeader(partitionGroup, &cluster.Leadership{Term: 3, Leader: 2})
		d.request(11, fetchOf(1, 1000))
		answer(d, func(_ *message.Fetch, to message.Answered) any { return fetched(to, 1, stored(0, 100)) })
		if p := answeredFetch(t, d, 11).Topics[0].Partitions[0]; p.PreferredReadReplica != want || len(p.RecordBatches) == 0 {
			t.Errorf("%s: %+v", software, p)
		}
	}
}

func TestOnlyUnknownClientsNeedANewLeader(t *testing.T) {
	d := newRackedDesk(t)
	f := &fetchCall{Call: &Call{Client: d.client}}
	d.client.Software = "kgo 1.22"
	if f.needsNewLeader() {
		t.Error("a new leader without client.racks")
	}
	mapRacks(d, "10.0.0.0/8:b")
	for software, want := range map[string]bool{"kgo 1.22": true, "own-name 1": true, "": false, "apache-kafka-java 4.4.0": false,
		"librdkafka 2.0.2": true} {
		d.client.Software = software
		if f.needsNewLeader() != want {
			t.Errorf("%q: want %v", software, want)
		}
	}
}

func TestOnlyKafkaJSIsToldThatTheLeaderIsOffline(t *testing.T) {
	for name, c := range map[string]struct {
		racks   string
		version int16
		online  bool
		other   bool // it has sent another version of ApiVersions
		want    []int32
	}{
		"KafkaJS":         {"10.0.0.0/8:b", 6, false, false, []int32{2, 1}},
		"kafka-go":        {"10.0.0.0/8:b", 6, false, true, []int32{2}},
		"all nodes up":    {"10.0.0.0/8:b", 6, true, false, nil},
		"another version": {"10.0.0.0/8:b", 7, false, false, []int32{2}},
		"in no subnet":    {"11.0.0.0/8:b", 6, false, false, []int32{2}},
	} {
		d := newRackedDesk(t)
		mapRacks(d, c.racks)
		im := d.Node.View.Image()
		im.Topics["t"].Partitions[0].Replicas = []kafka.NodeID{1, 2}
		d.Node.View.SetOnline(2, c.online)
		d.client.notKafkaJS = c.other
		call := &Call{Client: d.client}
		p := call.metadataTopic(im, im.Topics["t"], &kmsg.MetadataRequest{Version: c.version}).Partitions[0]
		if p.Leader != 1 || !slices.Equal(p.OfflineReplicas, c.want) {
			t.Errorf("%s: %+v", name, p)
		}
	}
}
