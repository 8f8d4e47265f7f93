package broker

import (
	"encoding/json"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/message"
	"chronik/actors/share"
	"chronik/actors/transaction"
	"chronik/protocol/config"
	"chronik/protocol/kerror"
	"chronik/protocol/quota"
)

// creation is an automatic topic creation under way.
type creation struct {
	*message.EnsureTopic
	charge quota.Charge
}

// ensureTopic creates a topic on behalf of a client, with at most one command per name at a time.
func (b *Broker) ensureTopic(ctx actor.Context, m *message.EnsureTopic) {
	if b.creating[m.Name] || b.node.View.Image().Topics[m.Name] != nil || b.node.Metadata() == nil {
		return
	}
	t := message.CreateTopic{Name: m.Name, Partitions: -1, ReplicationFactor: -1}
	if m.Internal {
		t = internalTopic(m.Name, b.config.Load())
	}
	if m.As != nil {
		t = *m.As
	}
	now, partitions := b.node.Env.Clock.Monotonic(), t.Partitions
	if m.Mutations.Debt(now) > 0 {
		if m.PID != nil { // other clients see an unknown topic, and ask again
			m.Send(ctx, &message.TopicRefused{Answered: message.Answered{Token: m.Token}, Name: m.Name,
				Text: kerror.ThrottlingQuotaExceeded.Text()})
		}
		return
	}
	if partitions < 0 {
		partitions = b.config.Load().NumPartitions
	}
	b.creating[m.Name] = true
	b.token++
	if b.asked == nil {
		b.asked = map[uint64]*creation{}
	}
	b.asked[b.token] = &creation{m, m.Mutations.Reserve(float64(partitions), now)}
	b.command(ctx, message.CmdCreateTopics, message.CreateTopics{Topics: []message.CreateTopic{t}}, 5*time.Second)
}

// command gives the metadata log a command, which ends at the deadline. The MetaCommandReply has the newest token.
func (b *Broker) command(ctx actor.Context, kind message.CommandKind, what any, within time.Duration) {
	body, err := json.Marshal(what)
	if err != nil {
		panic("BUG: a command does not encode: " + err.Error())
	}
	ctx.Send(b.node.Metadata(), &message.MetaCommand{ReplyTo: message.ReplyTo{PID: ctx.Self(), Token: b.token}, Kind: kind, Body: body,
		Deadline: b.node.Env.Clock.Now().Add(within)})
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
	default:
		t.Partitions, t.ReplicationFactor = cfg.OffsetsPartitions, cfg.OffsetsReplicationFactor
		t.Configs = config.OffsetsTopicConfigs(cfg)
	}
	return t
}

func (b *Broker) created(ctx actor.Context, m *message.MetaCommandReply) {
	asked := b.asked[m.Token]
	delete(b.asked, m.Token)
	if asked == nil {
		return
	}
	delete(b.creating, asked.Name)
	code, text := m.Reason, m.Message
	var got message.TopicResults
	if err := json.Unmarshal(m.Body, &got); code == kerror.None && err == nil && len(got.Topics) == 1 {
		code, text = got.Topics[0].Code, got.Topics[0].Message
	}
	if code != kerror.None && code != kerror.RequestTimedOut {
		asked.charge.Refund()
	}
	if code == kerror.None || code == kerror.TopicAlreadyExists {
		return
	}
	b.log.Warn("automatic topic creation failed", "topic", asked.Name, "code", code.String(), "error", text)
	if asked.PID != nil {
		asked.Send(ctx, &message.TopicRefused{Answered: message.Answered{Token: asked.Token}, Name: asked.Name, Text: text})
	}
}
