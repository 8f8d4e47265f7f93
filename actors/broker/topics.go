package broker

import (
	"encoding/json"
	"log/slog"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors"
	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/share"
	"chronik/actors/transaction"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
	"chronik/protocol/quota"
)

// topicCreator creates topics on demand.
type topicCreator struct {
	node *actors.Node
	log  *slog.Logger
	box  *ask.Box

	creating map[string]bool
}

// exists ends the creation of a topic that an image has brought.
func (tc *topicCreator) exists(name string) { delete(tc.creating, name) }

// ensureTopic creates a topic on behalf of a client, with at most one command per name at a time.
func (tc *topicCreator) ensureTopic(ctx actor.Context, m *message.EnsureTopic) {
	if tc.creating[m.Name] || tc.node.View.Image().Topics[m.Name] != nil || tc.node.Metadata() == nil {
		return
	}
	t := message.CreateTopic{Name: m.Name, Partitions: -1, ReplicationFactor: -1}
	if cfg := tc.node.Config(); tc.node.View.Image().HasControllers() {
		// As in Kafka, what is set on the broker overrides a dedicated controller's defaults.
		if cfg.IsSet("num.partitions") {
			t.Partitions = cfg.NumPartitions
		}
		if cfg.DefaultReplicationFactor > 0 {
			t.ReplicationFactor = cfg.DefaultReplicationFactor
		}
	}
	if m.Internal {
		t = internalTopic(m.Name, tc.node.Config())
	}
	if m.As != nil {
		t = *m.As
	}
	t.Creator = m.Creator
	now, partitions := tc.node.Env.Clock.Monotonic(), t.Partitions
	if m.Mutations.Debt(now) > 0 {
		if m.PID != nil { // other clients see an unknown topic, and ask again
			m.Send(ctx, &message.TopicRefused{Answered: message.Answered{Token: m.Token}, Name: m.Name,
				Text: kerror.ThrottlingQuotaExceeded.Text()})
		}
		return
	}
	if partitions < 0 {
		partitions = tc.node.Config().NumPartitions
	}
	tc.creating[m.Name] = true
	charge, body := m.Mutations.Reserve(float64(partitions), now), must.JSON(message.CreateTopics{Topics: []message.CreateTopic{t}})
	tc.box.Command(message.MetaCommand{Kind: message.CmdCreateTopics, Body: body}, 5*time.Second,
		func(reply *message.MetaCommandReply) { tc.created(ctx, m, charge, reply) })
}

// internalTopic returns the command that creates an internal topic.
func internalTopic(name string, cfg *config.Broker) message.CreateTopic {
	t := message.CreateTopic{Name: name, Internal: true}
	switch name {
	case transaction.TopicName:
		t.Partitions, t.ReplicationFactor = cfg.Transactions.Partitions, cfg.Transactions.ReplicationFactor
		t.Configs = config.TransactionTopicConfigs(cfg)
	case share.TopicName:
		t.Partitions, t.ReplicationFactor = cfg.Groups.Share.Partitions, cfg.Groups.Share.ReplicationFactor
		t.Configs = config.ShareTopicConfigs(cfg)
	case cluster.SchemasTopic:
		t.Partitions, t.ReplicationFactor = 1, -1
		t.Configs = map[string]string{"cleanup.policy": "compact", "segment.bytes": "16777216"}
	default:
		t.Partitions, t.ReplicationFactor = cfg.OffsetsPartitions, cfg.OffsetsReplicationFactor
		t.Configs = config.OffsetsTopicConfigs(cfg)
	}
	return t
}

func (tc *topicCreator) created(ctx actor.Context, asked *message.EnsureTopic, charge quota.Charge, m *message.MetaCommandReply) {
	delete(tc.creating, asked.Name)
	code, text := m.Reason, m.Message
	var got message.TopicResults
	if err := json.Unmarshal(m.Body, &got); code == kerror.None && err == nil && len(got.Topics) == 1 {
		code, text = got.Topics[0].Code, got.Topics[0].Message
	}
	if code != kerror.None && code != kerror.RequestTimedOut {
		charge.Refund()
	}
	if code == kerror.None || code == kerror.TopicAlreadyExists {
		return
	}
	tc.log.Warn("automatic topic creation failed", "topic", asked.Name, "code", code.String(), "error", text)
	if asked.PID != nil {
		asked.Send(ctx, &message.TopicRefused{Answered: message.Answered{Token: asked.Token}, Name: asked.Name, Text: text})
	}
}
