package api

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"chronik/actors/api/admincall"
	"chronik/actors/group"
	"chronik/actors/message"
	"chronik/actors/transaction"
	"chronik/protocol/config"
)

// askCoordinators counts the groups and transactional ids that expire if the change shortens their retention.
func (p *preview) askCoordinators(done func()) {
	arrived := gather(len(p.out.Warnings), done)
	count := func(setting, topic string, manager *actor.PID, retention time.Duration) {
		build := func(to message.ReplyTo) any { return &message.CountExpiring{ReplyTo: to, Retention: retention} }
		askWithin(p.c, previewTimeout, manager, build, func(r *message.CountExpiringReply, ok bool) {
			x := admincall.Expiring{Config: setting}
			if t := p.im.Topics[topic]; t != nil {
				x.Affected = len(t.Partitions)
			}
			if ok {
				x.Count, x.Counted = r.Count, r.Partitions
			}
			p.out.Expiring = append(p.out.Expiring, x)
			arrived()
		})
	}
	for _, l := range p.out.Warnings {
		switch node := p.c.Client.Node; {
		case p.r.After != "": // the first page has the counts
			arrived()
		case l.Config == config.OffsetsRetention:
			count(l.Config, group.TopicName, node.Groups, p.next.OffsetsRetention)
		case l.Config == config.IDExpiration:
			count(l.Config, transaction.TopicName, node.Transactions, p.next.Transactions.Expiration)
		case l.Config == config.OffsetsEviction:
			count(l.Config, group.TopicName, node.Groups, p.next.OffsetsEvictAfter)
		case l.Config == config.IDEviction:
			count(l.Config, transaction.TopicName, node.Transactions, p.next.Transactions.EvictAfter)
		default:
			arrived()
		}
	}
}
