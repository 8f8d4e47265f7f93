package metadata

import (
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

func TestDetachedTableStaysProtected(t *testing.T) {
	l := newLeader(t, 1)
	l.image.Levels = map[string]int16{cluster.ChronikVersion: int16(cluster.Level6)}
	protected := map[string]string{config.DeletionProtection: "true"}
	l.create(message.CreateTopic{Name: "open", Partitions: 1, ReplicationFactor: 1},
		message.CreateTopic{Name: "safe", Partitions: 1, ReplicationFactor: 1, Configs: protected})
	id := kafka.TopicID{99}
	l.image.Tables = map[kafka.TopicID]*cluster.Table{
		id: {Topic: id, Name: "t", Version: 1, Rows: 1, Former: formerTopic(&cluster.Topic{Configs: protected}, nil)}}
	l.image.ObjectStore = &cluster.ObjectStore{}
	expect := func(want kerror.Code, got decision) {
		t.Helper()
		if got.code != want {
			t.Fatalf("got %+v, want %v", got, want)
		}
	}
	expect(kerror.PolicyViolation, l.run(message.CmdDropTable, message.DropTable{Topic: id}))
	expect(kerror.PolicyViolation, l.run(message.CmdAttachTable, message.AttachTable{Table: id, Topic: l.image.Topics["open"].ID}))
	safe := l.image.Topics["safe"].ID
	expect(kerror.None, l.run(message.CmdAttachTable, message.AttachTable{Table: id, Topic: safe}))
	l.run(message.CmdAlterConfigs, message.AlterConfigs{Resources: []message.AlterResource{{Type: resourceTopic, Name: "safe", Replace: true}}})
	expect(kerror.None, l.run(message.CmdDropTable, message.DropTable{Topic: safe, Home: id}))
}
