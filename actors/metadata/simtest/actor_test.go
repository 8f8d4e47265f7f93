//go:build e2e

package simtest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"chronik/actors/actortest/rig"
	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/metadata"
	"chronik/protocol/kerror"
	"chronik/wal"
)

type bench struct {
	*rig.Rig
	t       *testing.T
	warning []string
}

func newBench(t *testing.T, o rig.Options) *bench {
	t.Helper()
	if o.Seed == 0 {
		o.Seed = 1
	}
	o.Metadata, o.Groups = true, []wal.GroupID{1000}
	cryptotest.SetGlobalRandom(t, o.Seed)
	b := &bench{Rig: rig.New(o), t: t}
	b.Tell(func(line string) {
		if strings.Contains(line, " WARN ") {
			b.warning = append(b.warning, line)
		}
	})
	t.Cleanup(func() {
		if b.Violation != nil {
			t.Error(b.Violation)
		}
	})
	b.StartAll()
	return b
}

func (b *bench) ask(m *rig.Machine, kind message.CommandKind, body any, change ...func(*message.MetaCommand)) *rig.Asked[message.MetaCommandReply] {
	raw, err := json.Marshal(body)
	if err != nil {
		b.t.Fatal(err)
	}
	return rig.Ask[message.MetaCommandReply](m, m.Actors.Metadata(), func(to message.ReplyTo) any {
		c := &message.MetaCommand{ReplyTo: to, Kind: kind, Body: raw, Deadline: m.Actors.Env.Clock.Now().Add(20 * time.Second)}
		for _, f := range change {
			f(c)
		}
		return c
	})
}

func topic(name string) message.CreateTopics {
	return message.CreateTopics{Topics: []message.CreateTopic{{Name: name, Partitions: 2, ReplicationFactor: 1}}}
}

// create creates a topic through a node, and checks that it is applied there when the reply comes.
func (b *bench) create(m *rig.Machine, name string) {
	b.t.Helper()
	a := b.ask(m, message.CmdCreateTopics, topic(name)).Wait()
	if a == nil || a.Reason != kerror.None {
		b.t.Fatalf("creating %s through node %d: %+v (%v)", name, m.ID, a, b.Violation)
	}
	if m.Actors.View.Image().Topics[name] == nil {
		b.t.Fatalf("node %d was told of %s before it had applied it: %s", m.ID, name, a.Body)
	}
}

func (b *bench) leader() *rig.Machine {
	b.t.Helper()
	var l *rig.Machine
	b.RunUntil(30*time.Second, func() bool {
		for _, m := range b.Machines {
			if x := m.Leaders[wal.MetaGroup]; m.Alive() && x != nil && int(x.Leadership.Leader) == m.ID {
				l = m
			}
		}
		return l != nil
	})
	if l == nil {
		b.t.Fatal("no leader")
	}
	return l
}

// alike checks that all nodes have the same image.
func (b *bench) alike(topics int) {
	b.t.Helper()
	same := func() bool {
		for _, m := range b.Machines {
			if len(m.Actors.View.Image().Topics) != topics {
				return false
			}
		}
		return true
	}
	if !b.RunUntil(30*time.Second, same) {
		for _, m := range b.Machines {
			b.t.Errorf("node %d has %d topics, wanted %d", m.ID, len(m.Actors.View.Image().Topics), topics)
		}
	}
	first := b.Machines[0].Actors.View.Image()
	for _, m := range b.Machines[1:] {
		im := m.Actors.View.Image()
		for name, tp := range first.Topics {
			x, _ := json.Marshal(tp)
			if y, _ := json.Marshal(im.Topics[name]); !bytes.Equal(x, y) {
				b.t.Errorf("topic %s is\n%s on node %d,\n%s on node 1", name, y, m.ID, x)
			}
		}
		if im.NextGroup != first.NextGroup || im.NextProducer != first.NextProducer || im.NextReplica != first.NextReplica {
			b.t.Errorf("node %d: %+v, node 1: %+v", m.ID, im, first)
		}
	}
}

// TestAnyNodeTakesCommands: every node accepts commands, and replies when it has applied the result itself.
func TestAnyNodeTakesCommands(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3})
	for i := range 12 {
		b.create(b.Machines[i%3], fmt.Sprint("t", i))
	}
	b.alike(12)
	r := b.ask(b.Machines[1], message.CmdCreateTopics, topic("t1")).Wait()
	var res message.TopicResults
	if err := json.Unmarshal(r.Body, &res); err != nil || r.Reason != kerror.None || res.Topics[0].Code != kerror.TopicAlreadyExists {
		t.Errorf("%+v %v", r, err)
	}
	if r := b.ask(b.Machines[2], "explode", 1).Wait(); r.Reason != kerror.InvalidRequest {
		t.Errorf("%+v", r)
	}
}

// TestCommandsOfABurst: a command is decided with regard to earlier ones that are not applied yet.
func TestCommandsOfABurst(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3})
	l := b.leader()
	b.RunFor(time.Second)
	var asked []*rig.Asked[message.MetaCommandReply]
	for range 5 {
		asked = append(asked, b.ask(l, message.CmdCreateTopics, topic("same")))
	}
	created := 0
	for _, a := range asked {
		var res message.TopicResults
		if err := json.Unmarshal(a.Wait().Body, &res); err != nil {
			t.Fatal(err)
		}
		if res.Topics[0].Code == kerror.None {
			created++
		}
	}
	if created != 1 {
		t.Errorf("created %d times", created)
	}
	b.alike(1)
}

// TestAnswersComeAfterTheImage: a node replies only after it has applied what the reply is about.
func TestAnswersComeAfterTheImage(t *testing.T) {
	for seed := uint64(1); seed <= 10; seed++ {
		b := newBench(t, rig.Options{Nodes: 3, Seed: seed})
		l := b.leader()
		b.RunFor(time.Second)
		answers := 0
		for i, m := range b.Machines {
			names := map[uint64]string{}
			m.OnAnswer(func(a any) {
				r := a.(*message.MetaCommandReply)
				if answers++; r.Reason != kerror.None || m.Actors.View.Image().Topics[names[r.Token]] == nil {
					t.Errorf("node %d (leading: %v) was answered %v before it had applied %s", m.ID, m == l, r.Reason, names[r.Token])
				}
			})
			for k := range 10 {
				name := fmt.Sprintf("t-%d-%d", i, k)
				names[b.ask(m, message.CmdCreateTopics, topic(name)).Token()] = name
				for range b.Rand.IntN(20) {
					b.Step()
				}
			}
		}
		if b.RunFor(5 * time.Second); answers != 30 {
			t.Errorf("%d answers", answers)
		}
	}
}

func TestValidateOnly(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3})
	dry := func(c *message.MetaCommand) { c.ValidateOnly = true }
	for _, m := range b.Machines {
		r := b.ask(m, message.CmdCreateTopics, topic("t"), dry).Wait()
		var res message.TopicResults
		if err := json.Unmarshal(r.Body, &res); err != nil || r.Reason != kerror.None || res.Topics[0].Partitions != 2 {
			t.Fatalf("%+v", r)
		}
	}
	b.create(b.Machines[0], "u")
	b.alike(1)
}

// TestLeaderDies: commands wait for the next leader, and nothing is lost that was acknowledged.
func TestLeaderDies(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, SnapshotEvery: 3})
	for i := range 6 {
		b.create(b.Machines[i%3], fmt.Sprint("t", i))
		l := b.leader()
		l.Crash(0)
		var other *rig.Machine
		for _, m := range b.Machines {
			if m != l {
				other = m
			}
		}
		b.create(other, fmt.Sprint("u", i))
		l.Start()
	}
	b.alike(12)
}

func TestNoLeader(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3})
	b.create(b.Machines[0], "t")
	l := b.leader()
	for _, m := range b.Machines {
		if m != l {
			m.Crash(0)
		}
	}
	b.RunFor(5 * time.Second)
	if r := b.ask(l, message.CmdCreateTopics, topic("u")).Within(25 * time.Second); r == nil || r.Reason != kerror.RequestTimedOut || r.Message != "No leader elected yet" {
		t.Errorf("%+v", r)
	}
	b.StartAll()
	b.create(l, "v")
}

// TestRestarts: all nodes lose power in the middle of writing, while snapshots are taken every few entries.
func TestRestarts(t *testing.T) {
	suite.Require(t, suite.Integration)
	for seed := uint64(1); seed <= 20; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			b := newBench(t, rig.Options{Nodes: 3, Seed: seed, SnapshotEvery: 1 + int(seed%4), FileMetadata: seed%2 == 0})
			for i := range 15 {
				b.create(b.Machines[b.Rand.IntN(3)], fmt.Sprint("t", i))
				switch m := b.Machines[b.Rand.IntN(3)]; b.Rand.IntN(4) {
				case 0:
					for _, m := range b.Machines {
						m.Crash([]float64{0, 0.5, 1}[b.Rand.IntN(3)])
					}
				case 1:
					m.Crash(0.5)
				case 2:
					m.CrashAtDisk(1 + b.Rand.IntN(20))
					b.RunFor(time.Second)
					m.CrashAtDisk(0)
				}
				b.StartAll()
			}
			b.alike(15)
		})
	}
}

// TestFarBehind: a node that was offline for longer than the log reaches back gets a snapshot.
func TestFarBehind(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, SnapshotEvery: 5})
	b.create(b.Machines[0], "first")
	b.RunFor(time.Second)
	b.Machines[2].Crash(0)
	for i := range 1100 { // the newest thousand entries stay in memory
		b.ask(b.Machines[0], message.CmdAllocateProducer, message.AllocateProducers{Count: 1}).Wait()
		if i == 1050 {
			b.create(b.Machines[0], "second")
		}
	}
	b.Machines[2].Start()
	b.alike(2)
	b.Machines[2].Crash(0)
	b.Machines[2].Start()
	b.alike(2)
}

// TestReadableFile: the file of --file-metadata shows every change, and is never used as input.
func TestReadableFile(t *testing.T) {
	read := func(m *rig.Machine) []byte {
		raw, err := wal.ReadFile(m.Disk, rig.DataDir+"/"+metadata.ReadableName)
		if err != nil {
			t.Fatal(err)
		}
		return raw
	}
	b := newBench(t, rig.Options{FileMetadata: true})
	m := b.Machines[0]
	b.create(m, "t")
	old := read(m)
	b.create(m, "u")
	if good := read(m); !bytes.Contains(good, []byte(`"Name": "u"`)) || bytes.Contains(old, []byte(`"Name": "u"`)) {
		t.Fatalf("%s", good)
	}
	for name, c := range map[string]struct {
		change func(good []byte) []byte
		warn   string
	}{
		"as it was": {func(good []byte) []byte { return good }, ""},
		"stale":     {func([]byte) []byte { return old }, "is stale"},
		"edited":    {func(good []byte) []byte { return bytes.Replace(good, []byte(`"Name": "u"`), []byte(`"Name": "x"`), 1) }, "was edited"},
		"cut":       {func(good []byte) []byte { return good[:len(good)/2] }, "invalid JSON"},
		"empty":     {func([]byte) []byte { return nil }, "invalid JSON"},
	} {
		t.Run(name, func(t *testing.T) {
			m.Crash(0)
			if err := wal.ReplaceFile(m.Disk, rig.DataDir, metadata.ReadableName, c.change(read(m))); err != nil {
				t.Fatal(err)
			}
			b.warning = nil
			m.Start()
			b.leader()
			b.RunFor(time.Second)
			if got := strings.Join(b.warning, "\n"); c.warn == "" && got != "" || !strings.Contains(got, c.warn) {
				t.Errorf("warnings: %q", got)
			}
			if im := m.Actors.View.Image(); len(im.Topics) != 2 || im.Topics["u"] == nil {
				t.Errorf("topics: %v", im.Topics)
			}
			var shown struct{ Topics []struct{ Name string } }
			if err := json.Unmarshal(read(m), &shown); err != nil || len(shown.Topics) != 2 || shown.Topics[1].Name != "u" {
				t.Errorf("%+v, %v", shown, err)
			}
		})
	}
}

// TestDamagedSnapshot: a snapshot with any flipped bit is refused, and the error names the file.
func TestDamagedSnapshot(t *testing.T) {
	b := newBench(t, rig.Options{SnapshotEvery: 1})
	b.create(b.Machines[0], "t")
	disk := b.Machines[0].Disk
	name := rig.DataDir + "/" + metadata.SnapshotName
	good, err := wal.ReadFile(disk, name)
	if err != nil {
		t.Fatal(err)
	}
	if s, err := metadata.Load(disk, rig.DataDir); err != nil {
		t.Fatal(err)
	} else if _, err := metadata.Peek(s); err != nil {
		t.Fatal(err)
	}
	for bit := range 8 * len(good) {
		bad := bytes.Clone(good)
		bad[bit/8] ^= 1 << (bit % 8)
		if v := bad[len("CHRNMETA")]; bit/8 == len("CHRNMETA") && v > 0 && v <= byte(cluster.MaxLevel) {
			continue // all supported versions have the same layout
		}
		if err := wal.ReplaceFile(disk, rig.DataDir, metadata.SnapshotName, bad); err != nil {
			t.Fatal(err)
		}
		if _, err := metadata.Load(disk, rig.DataDir); err == nil || !strings.Contains(err.Error(), name) {
			t.Fatalf("bit %d: %v", bit, err)
		}
	}
}

func TestDescribeQuorum(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3})
	l := b.leader()
	b.create(l, "t")
	b.RunFor(time.Second)
	for _, m := range b.Machines { // a follower asks the leader
		r := rig.Ask[message.MetaCommandReply](m, m.Actors.Metadata(), func(to message.ReplyTo) any {
			return &message.MetaCommand{ReplyTo: to, Kind: message.CmdDescribeQuorum, Body: json.RawMessage("{}")}
		}).Wait()
		var q message.QuorumState
		if r == nil || r.Reason != kerror.None || json.Unmarshal(r.Body, &q) != nil || int(q.Leader) != l.ID || len(q.Voters) != 3 || q.Voters[0].LogEnd != q.HighWatermark {
			t.Errorf("node %d: %+v %+v", m.ID, r, q)
		}
	}
}

// TestRaiseWaits: internal topics get more replicas only when all nodes are online and the set of nodes has
// not changed for half a minute.
func TestRaiseWaits(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, Factor: func(string) int16 { return -1 }})
	l := b.leader()
	old := topic("__old")
	old.Topics[0].Internal = true
	if a := b.ask(l, message.CmdCreateTopics, old).Wait(); a == nil || a.Reason != kerror.None {
		t.Fatalf("%+v", a)
	}
	raised := func() bool { return b.leader().Actors.View.Image().Topics["__old"].Partitions[0].Target != nil }
	third := func(up bool) {
		for _, m := range b.Machines {
			m.Actors.View.SetOnline(3, up)
		}
	}
	b.RunFor(20 * time.Second)
	third(false)
	if b.RunFor(time.Minute); raised() {
		t.Fatal("raised while a node is down")
	}
	third(true)
	from := b.Now
	if !b.RunUntil(time.Minute, raised) {
		t.Fatal("never raised")
	}
	if took := b.Now - from; took < 29*time.Second || took > 45*time.Second {
		t.Errorf("raised after %v", took)
	}
}

// TestRaiseWhileBusy: a busy metadata log does not delay the raising of internal topics.
func TestRaiseWhileBusy(t *testing.T) {
	suite.Require(t, suite.Integration)
	b := newBench(t, rig.Options{Nodes: 3, Factor: func(string) int16 { return -1 }})
	l := b.leader()
	old := topic("__old")
	old.Topics[0].Internal = true
	b.ask(l, message.CmdCreateTopics, old).Wait()
	for from := b.Now; l.Actors.View.Image().Topics["__old"].Partitions[0].Target == nil; {
		if b.ask(l, message.CmdAllocateProducer, message.AllocateProducers{Count: 1}).Wait(); b.Now-from > 2*time.Minute {
			t.Fatal("never raised")
		}
	}
}

// TestRaiseBesideReassignment: a reassignment of a user's topic that does not end, because it is throttled for example,
// does not keep internal topics from getting their replicas.
func TestRaiseBesideReassignment(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3, Factor: func(string) int16 { return -1 }})
	l := b.leader()
	old := topic("__old")
	old.Topics[0].Internal = true
	b.ask(l, message.CmdCreateTopics, old).Wait()
	b.ask(l, message.CmdCreateTopics, topic("t")).Wait()
	held := l.Actors.View.Image().Topics["t"].Partitions[0].Replicas[0]
	to := message.ReassignTopic{Name: "t", Partitions: []message.ReassignPartition{{Replicas: []int32{int32(held)%3 + 1}}}}
	b.ask(l, message.CmdReassign, message.Reassign{Topics: []message.ReassignTopic{to}}).Wait()
	if !b.RunUntil(2*time.Minute, func() bool { return l.Actors.View.Image().Topics["__old"].Partitions[0].Target != nil }) {
		t.Fatal("never raised")
	}
}

// TestAnswersWaitForWhatTheyRelyOn: a leader that has lost its followers does not report that a topic exists
// whose creation is not committed.
func TestAnswersWaitForWhatTheyRelyOn(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3})
	l := b.leader()
	b.RunFor(time.Second)
	b.Isolate(l.ID)
	first, again := b.ask(l, message.CmdCreateTopics, topic("alone")), b.ask(l, message.CmdCreateTopics, topic("alone"))
	for _, r := range []*message.MetaCommandReply{first.Wait(), again.Wait()} {
		if r == nil || r.Reason != kerror.RequestTimedOut && r.Reason != kerror.NotController {
			t.Errorf("%+v", r)
		}
	}
}

// TestDeposedLeader: a leader that was replaced without noticing does not answer from its old image, neither
// whether a topic exists nor which metadata are the newest.
func TestDeposedLeader(t *testing.T) {
	b := newBench(t, rig.Options{Nodes: 3})
	l := b.leader()
	b.create(l, "t")
	b.RunFor(time.Second)
	b.Isolate(l.ID)
	other := b.Machines[l.ID%3]
	if r := b.ask(other, message.CmdDeleteTopics, message.DeleteTopics{Topics: []message.TopicName{{Name: "t"}}}).Wait(); r == nil || r.Reason != kerror.None {
		t.Fatalf("%+v", r)
	}
	if x := l.Leaders[wal.MetaGroup]; int(x.Leadership.Leader) != l.ID {
		t.Fatalf("it has heard of it: %+v", x)
	}
	exists, barrier := b.ask(l, message.CmdCreateTopics, topic("t")), b.ask(l, message.CmdBarrier, struct{}{})
	b.RunFor(time.Second)
	b.Heal()
	for _, a := range []*rig.Asked[message.MetaCommandReply]{exists, barrier} {
		if r := a.Wait(); r == nil || r.Reason != kerror.None || strings.Contains(string(r.Body), "already exists") {
			t.Errorf("%+v", r)
		}
	}
	if !b.RunUntil(5*time.Second, func() bool { return l.Actors.View.Image().Topics["t"] != nil }) {
		t.Error("the topic was not made again")
	}
}
