package api

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/protocol/kerror"
	"chronik/protocol/quota"
)

// mutations returns the account for the partitions that the call creates or deletes (KIP-599).
func (c *Call) mutations() quota.Account {
	if c.quotas == nil {
		return quota.Account{}
	}
	w := c.Config().Access.MutationWindow
	return quota.Account{Meters: &c.Client.Shared.meters, Limit: c.quotas.mutation, Burst: time.Duration(w.Count) * w.Size}
}

// mutationCharges has what a request was charged for each topic. Charging comes first, so that concurrent requests
// and those whose client leaves count; topics that are refused are refunded.
type mutationCharges struct {
	account quota.Account
	now     time.Duration
	byTopic map[string]quota.Charge
}

// admit charges a topic. Strict versions are refused it while the client is over its quota; older ones are only muted.
func (m *mutationCharges) admit(topic string, partitions int, strict bool) bool {
	if _, again := m.byTopic[topic]; again || partitions <= 0 {
		return true // the handler refuses it
	}
	if strict && m.account.Debt(m.now) > 0 {
		return false
	}
	m.byTopic[topic] = m.account.Reserve(float64(min(partitions, maxChargedPartitions)), m.now)
	return true
}

// maxChargedPartitions bounds what a mistyped count costs a client that leaves before it is refused.
const maxChargedPartitions = 10_000

// settle refunds the topics that a response does not show as changed, or as possibly changed.
func (m *mutationCharges) settle(resp kmsg.Response) {
	eachResult(resp, func(r result) {
		if r.code == kerror.None || r.code == kerror.RequestTimedOut {
			if r.name == "" { // a deletion by id
				clear(m.byTopic)
			}
			delete(m.byTopic, r.name)
		}
	})
	for _, charge := range m.byTopic {
		charge.Refund()
	}
}

// meterMutations reports whether the handler has anything left to do.
func (c *Call) meterMutations() bool {
	key := kmsg.Key(c.Header.Key)
	if key != kmsg.CreateTopics && key != kmsg.CreatePartitions && key != kmsg.DeleteTopics ||
		c.mutations().Limit.Rate == 0 {
		return true
	}
	m := &mutationCharges{c.mutations(), c.Monotonic(), map[string]quota.Charge{}}
	amend(c, func(resp kmsg.Response) {
		m.settle(resp)
		c.Client.mute(c.Monotonic(), m.account.Debt(c.Monotonic()))
	})
	im, exceeded := c.Image(), explained(kerror.ThrottlingQuotaExceeded)
	switch req := c.Request.(type) {
	case *kmsg.CreateTopicsRequest:
		return req.ValidateOnly || strip(c, &req.Topics, exceeded, func(t *kmsg.CreateTopicsRequestTopic) bool {
			n := max(int(t.NumPartitions), len(t.ReplicaAssignment))
			if t.NumPartitions == -1 && n == 0 {
				n = int(c.Config().NumPartitions)
			}
			return im.Topics[t.Topic] != nil || m.admit(t.Topic, n, req.Version >= 6)
		})
	case *kmsg.CreatePartitionsRequest:
		return req.ValidateOnly || strip(c, &req.Topics, exceeded, func(t *kmsg.CreatePartitionsRequestTopic) bool {
			have := im.Topics[t.Topic]
			return have == nil || m.admit(t.Topic, int(t.Count)-len(have.Partitions), req.Version >= 3)
		})
	case *kmsg.DeleteTopicsRequest:
		unifyTopics(req)
		return strip(c, &req.Topics, exceeded, func(t *kmsg.DeleteTopicsRequestTopic) bool {
			have := im.ByID[t.TopicID]
			if have == nil && t.Topic != nil {
				have = im.Topics[*t.Topic]
			}
			return have == nil || m.admit(have.Name, len(have.Partitions), req.Version >= 5)
		})
	}
	return true
}
