//go:build e2e

package actortest

import (
	"strings"
	"testing"

	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/config"
)

func TestBrokenRulesAreReportedOnce(t *testing.T) {
	u := newUnequal(t, 3)
	u.begin(nil)
	set := func(resource int8, name, key, value string) {
		u.c.Nodes[1].ask(t, message.CmdAlterConfigs, message.AlterConfigs{Resources: []message.AlterResource{
			{Type: resource, Name: name, Ops: []message.AlterConfig{{Key: key, Value: &value}}}}})
	}
	expect := func(kind health.Kind, problem string) {
		t.Helper()
		u.Await(problem, func() bool {
			all := u.findings(kind)
			return len(all) == 1 && strings.Contains(all[0].Problem, problem)
		})
	}
	set(4, "", config.RuleMaxRetention, "t:1d")
	expect(health.TopicRuleBroken, "topic t breaks the rule topic.rules.max.retention=t:1d")
	u.c.Nodes[0].Crash()
	expect(health.TopicRuleBroken, "retention.ms must be from 0 to 86400000")
	u.c.Nodes[0].Start()
	set(2, "t", "retention.ms", "86400000")
	u.awaitNo(health.TopicRuleBroken)

	set(4, "", config.RuleMaxPartitions, "*:0")
	expect(health.TopicRuleBroken, "the topics under the rule topic.rules.max.partitions=*:0")
}

func TestRestoreTopicUnderRules(t *testing.T) {
	l := oldRecords(t)
	l.recordRetention("604800000")
	delete(l.c.Nodes[0].Settings.Kafka, "log.retention.hours")
	l.RestartAll()
	l.expectOffsets("t")
	l.c.Nodes[0].ask(t, message.CmdAlterConfigs, message.AlterConfigs{Resources: []message.AlterResource{{Type: 4,
		Ops: []message.AlterConfig{{Key: config.RuleMaxRetention, Value: new("r.:1d")}, {Key: config.RuleValidation, Value: new("r.:value")}}}}})
	l.Await("the rules", func() bool { return len(l.Newest().TopicRules()) == 2 })
	r := message.BackupRequest{Op: message.BackupRestoreTopic, Topic: "t", As: "r.t"}
	if task := l.RunBackupTask(r); !strings.Contains(task.Error, config.RuleValidation) {
		t.Errorf("without validation: %+v", task)
	}
	r.Configs = map[string]string{config.ValidateValues: "true"}
	if task := l.RunBackupTask(r); task.Error != "" {
		t.Fatalf("with validation: %+v", task)
	}
	l.expectOffsets("r.t", 0, 1, 2)
}
