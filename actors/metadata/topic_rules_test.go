package metadata

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
)

// ruledLeader returns a cluster of three nodes at the newest level.
func ruledLeader(t *testing.T) *leader {
	l := newLeader(t, 3)
	l.image.Levels[cluster.ChronikVersion] = int16(cluster.MaxLevel)
	return l
}

func (l *leader) setConfig(resource int8, name, key, value string) message.AlterResult {
	r := message.AlterResource{Type: resource, Name: name, Ops: []message.AlterConfig{{Key: key, Value: &value}}}
	out := l.run(message.CmdAlterConfigs, message.AlterConfigs{Resources: []message.AlterResource{r}})
	return out.body.(message.AlterResults).Resources[0]
}

func (l *leader) setRule(name, value string) {
	l.t.Helper()
	if r := l.setConfig(resourceBroker, "", name, value); r.Code != kerror.None {
		l.t.Fatal(r)
	}
}

func (l *leader) moveFirstPartition(topic string, replicas []int32) message.ReassignResult {
	c := message.Reassign{Topics: []message.ReassignTopic{{Name: topic, Partitions: []message.ReassignPartition{{Replicas: replicas}}}}}
	return l.run(message.CmdReassign, c).body.(message.ReassignResults).Partitions[0]
}

func TestRulesOfNewTopics(t *testing.T) {
	validated := map[string]string{config.ValidateValues: "true"}
	reported := config.Merge(validated, map[string]string{config.ValidationMode: "report"})
	restored := topicWith(map[string]string{"retention.ms": "-1"})
	restored.Seed = &cluster.Seed{}
	for _, c := range []struct {
		rule, value string
		topic       message.CreateTopic
		want        string // in the refusal
	}{
		{config.RuleMaxPartitions, "a.:3", message.CreateTopic{Partitions: 3, ReplicationFactor: 1}, ""},
		{config.RuleMaxPartitions, "a.:3,a.:3", message.CreateTopic{Partitions: 3, ReplicationFactor: 1}, ""},
		{config.RuleMaxPartitions, "a.:9,*:3", message.CreateTopic{Partitions: 4, ReplicationFactor: 1}, "would have 4 partitions"},
		{config.RuleMaxPartitions, "b.:0", message.CreateTopic{Partitions: 4, ReplicationFactor: 1}, ""},
		{config.RuleMaxPartitions, "*:0", message.CreateTopic{Partitions: 4, ReplicationFactor: 1, Internal: true}, ""},
		{config.RuleMinReplicas, "a.:3", message.CreateTopic{Partitions: 1, ReplicationFactor: -1}, ""},
		{config.RuleMinReplicas, "a.:3", message.CreateTopic{Assignments: map[int32][]int32{0: {1, 2}}}, "at least 3, not 2"},
		{config.RuleMaxRetention, "a.:7d", topicWith(nil), ""},
		{config.RuleMaxRetention, "a.:6d", topicWith(nil), "not 604800000"},
		{config.RuleMaxRetention, "a.:7d", topicWith(map[string]string{"retention.ms": "-1"}), "not -1"},
		{config.RuleMaxRetention, "a.:7d", topicWith(map[string]string{"cleanup.policy": "compact"}), "must include delete"},
		{config.RuleMaxRetention, "a.:7d", topicWith(map[string]string{"cleanup.policy": "compact,delete"}), ""},
		{config.RuleValidation, "a.:value", topicWith(validated), ""},
		{config.RuleValidation, "a.:key", topicWith(validated), config.ValidateKeys},
		{config.RuleValidation, "a.:value", topicWith(reported), "must be enforce"},
		{config.RuleMaxRetention, "a.:7d", restored, ""},
		{config.RuleMinReplicas, "a.:3", restored, "at least 3, not 1"},
		{config.RuleValidation, "a.:value", restored, config.ValidateValues},
	} {
		l := ruledLeader(t)
		l.setRule(c.rule, c.value)
		c.topic.Name = "a.t"
		r := l.create(c.topic)[0]
		refused := r.Code == kerror.PolicyViolation && strings.Contains(r.Message, c.rule) && strings.Contains(r.Message, c.want)
		if c.want == "" && r.Code != kerror.None {
			t.Errorf("%s=%s refuses %+v: %s", c.rule, c.value, c.topic, r.Message)
		} else if c.want != "" && !refused {
			t.Errorf("%s=%s with %+v: got %v %q, expected %q", c.rule, c.value, c.topic, r.Code, r.Message, c.want)
		}
	}
}

func topicWith(configs map[string]string) message.CreateTopic {
	return message.CreateTopic{Name: "a.t", Partitions: 1, ReplicationFactor: 1, Configs: configs}
}

func TestOlderTopicsMayImprove(t *testing.T) {
	l := ruledLeader(t)
	l.create(topicWith(nil))
	l.setRule(config.RuleMaxRetention, "a.:1s")
	l.setRule(config.RuleMinReplicas, "a.:3")
	for _, c := range []struct {
		key, value string
		want       kerror.Code
	}{{"segment.ms", "5000", kerror.None}, {"retention.ms", "9000", kerror.None}, {"retention.ms", "9001", kerror.PolicyViolation}} {
		if r := l.setConfig(resourceTopic, "a.t", c.key, c.value); r.Code != c.want {
			t.Errorf("%s=%s: %+v", c.key, c.value, r)
		}
	}
	for _, replicas := range [][]int32{{1, 2, 3}, nil} { // nil cancels
		if r := l.moveFirstPartition("a.t", replicas); r.Code != kerror.None {
			t.Errorf("reassignment to %v: %+v", replicas, r)
		}
	}
}

// TestNoCommandBreaksARule sends random commands, some with several topics.
func TestNoCommandBreaksARule(t *testing.T) {
	suite.Require(t, suite.Integration)
	accepted := 0
	for seed := range uint64(20) {
		random, l := rand.New(rand.NewPCG(seed, 0)), ruledLeader(t)
		l.setRule(config.RuleMaxPartitions, "a:12,ab:5")
		l.setRule(config.RuleMinReplicas, "a:2")
		l.setRule(config.RuleMaxRetention, "a:8d")
		for range 60 {
			l.runRandom(random)
			expectRulesHold(t, l.image)
		}
		accepted += len(l.log)
	}
	if accepted < 300 {
		t.Errorf("only %d commands were accepted", accepted)
	}
}

func (l *leader) runRandom(random *rand.Rand) {
	name := func() string { return fmt.Sprint([]string{"a", "ab", "c"}[random.IntN(3)], random.IntN(3)) }
	retention := func() string { return []string{"-1", "5", "999999999999"}[random.IntN(3)] }
	topic := func() message.CreateTopic {
		return message.CreateTopic{Name: name(), Partitions: 1 + random.Int32N(4), ReplicationFactor: int16(1 + random.IntN(3))}
	}
	switch random.IntN(5) {
	case 0:
		l.create(topic(), topic(), topic())
	case 1:
		l.grow(message.GrowTopic{Name: name(), Count: 2 + random.Int32N(6)})
	case 2:
		l.setConfig(resourceTopic, name(), "retention.ms", retention())
	case 3:
		l.moveFirstPartition(name(), []int32{3, 2, 1}[:1+random.IntN(3)])
	case 4:
		l.setConfig(resourceTopic, name(), "cleanup.policy", "compact")
	}
}

func expectRulesHold(t *testing.T, im *cluster.Image) {
	t.Helper()
	for _, r := range im.TopicRules() {
		if limit, ok := r.MaxPartitions(); ok && im.PartitionsUnder(r) > limit {
			t.Fatalf("%d partitions under %s", im.PartitionsUnder(r), r)
		}
		for _, topic := range im.Topics {
			if topic.IsUnder(r) && r.Violation(nil, cluster.LayoutOf(topic.Partitions, topic.Configs, config.Default())) != "" {
				t.Fatalf("%s breaks %s", topic.Name, r)
			}
		}
	}
}

func TestMirrorFollowsItsSourceDespiteRules(t *testing.T) {
	d := linkedDecider(t)
	d.im.BrokerConfigs[""] = map[string]string{config.RuleMaxPartitions: "*:1", config.RuleMaxRetention: "*:5"}
	d.checker = nil
	source := message.SourceTopic{Name: "t", ID: d.im.Topics["t"].ID, Partitions: 2, Configs: map[string]string{"retention.ms": "6"}}
	if r := d.follow(d.im.Links["l"], &source, false); r.Code != kerror.None || len(d.im.Topics["t"].Partitions) != 2 {
		t.Errorf("an existing mirror: %+v", r)
	}
	source.Name, source.ID[0] = "u", 2
	if r := d.follow(d.im.Links["l"], &source, false); r.Code != kerror.None {
		t.Errorf("a new mirror: %+v", r)
	}
}

func TestRulesNeedLevel6(t *testing.T) {
	l := ruledLeader(t)
	l.image.Levels[cluster.ChronikVersion] = int16(cluster.Level5)
	if r := l.setConfig(resourceBroker, "", config.RuleMinReplicas, "a:1"); r.Code != kerror.UnsupportedVersion {
		t.Error(r)
	}
}
