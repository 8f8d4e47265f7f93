package throttle

import (
	"time"

	"chronik/protocol/quota"
)

// Mutations returns the account for the partitions that a request creates or deletes (KIP-599).
func (q *Quotas) Mutations() quota.Account {
	if q == nil {
		return quota.Account{}
	}
	w := q.client.config().Access.MutationWindow
	return quota.Account{Meters: &q.client.shared.meters, Limit: q.mutation, Burst: time.Duration(w.Count) * w.Size}
}

// BeginMutations starts charging a request's partition mutations. It returns nil if no mutation quota applies.
func (q *Quotas) BeginMutations() *MutationCharges {
	account := q.Mutations()
	if account.Limit.Rate == 0 {
		return nil
	}
	return &MutationCharges{q.client, account, q.client.clock.Monotonic(), map[string]quota.Charge{}}
}

// MutationCharges records the amount that a request was charged for each topic. Charging comes first, so that concurrent
// requests and those whose client leaves count; topics that are refused are refunded.
type MutationCharges struct {
	client  *Client
	account quota.Account
	now     time.Duration
	byTopic map[string]quota.Charge
}

// Admit charges for a topic's partitions and reports whether the topic may proceed. While the client is over its quota,
// strict API versions are refused; older ones are only muted.
func (m *MutationCharges) Admit(topic string, partitions int, strict bool) bool {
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

// Keep makes the charge of a topic final. A deletion by id has no name, and keeps all charges.
func (m *MutationCharges) Keep(topic string) {
	if topic == "" {
		clear(m.byTopic)
	}
	delete(m.byTopic, topic)
}

// Settle refunds the topics that were not passed to Keep, and mutes the connection for the remaining debt.
func (m *MutationCharges) Settle() {
	for _, charge := range m.byTopic {
		charge.Refund()
	}
	now := m.client.clock.Monotonic()
	m.client.mute(now, m.account.Debt(now))
}
