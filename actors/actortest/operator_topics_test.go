//go:build e2e

package actortest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxOperatorTopics bounds the cost of a run.
const maxOperatorTopics = 5

// newRecord returns a record that is years old, so that the default retention would delete it. A new day rolls the
// segment.
func (o *operator) newRecord() ackedRecord {
	o.day += o.rand.IntN(2)
	return ackedRecord{time: Epoch.Add(time.Duration(o.day-10_000) * 24 * time.Hour), key: fmt.Sprint(o.rand.IntN(5)),
		value: o.newName("<") + ">" + strings.Repeat(".", o.rand.IntN(200))}
}

func (o *operator) produce(s *site, topic string, records int) {
	for range records {
		if r := o.newRecord(); s.tryProduce(topic, &r, nil) {
			s.topics[topic].records = append(s.topics[topic].records, r)
		}
	}
}

// write sends records and a transaction. Any of that may fail.
func (o *operator) write(s *site) {
	o.produce(s, oneOf(o.rand, s.names()...), 1+o.rand.IntN(4))
	txn, records := o.openTransaction(s)
	if txn == nil {
		return
	}
	commit := o.rand.IntN(3) > 0
	for _, r := range records {
		o.uncommitted[r.value] = !commit
	}
	if s.end(txn, commit) && commit {
		o.counts["commit"]++
		for topic, r := range records {
			s.topics[topic].records = append(s.topics[topic].records, r)
		}
	}
}

// openTransaction writes to one or two topics. It returns nil if that fails.
func (o *operator) openTransaction(s *site) (*siteTransaction, map[string]ackedRecord) {
	topics := slices.Compact([]string{oneOf(o.rand, s.names()...), oneOf(o.rand, s.names()...)})
	txn, records := s.begin(topics), map[string]ackedRecord{}
	for _, topic := range topics {
		r := o.newRecord()
		o.uncommitted[r.value] = true
		if txn == nil || !s.tryProduce(topic, &r, txn) {
			return nil, nil
		}
		records[topic] = r
	}
	return txn, records
}

func (o *operator) create(s *site, t *topicModel) string {
	return o.createNamed(s, o.newName("topic"), t)
}

func (o *operator) createNamed(s *site, name string, t *topicModel) string {
	configs := map[string]string{}
	created := false
	if t.tiered {
		configs["remote.storage.enable"], configs["local.retention.bytes"] = "true", oneOf(o.rand, "0", "1", "1", "-2")
	} else if t.compacted {
		configs["cleanup.policy"], configs["min.cleanable.dirty.ratio"] = "compact", "0.01"
	}
	s.client.CreateTopicWith(name, 1, int16(min(3, len(s.c.brokers()))), configs, func() { created = true })
	s.Await("the new topic", func() bool { return created })
	t.id, s.topics[name] = s.metadata(name).ID, t
	o.t.Logf("    %s %v %v", name, t.id, configs)
	s.listOffset(name, latestOffset)
	o.produce(s, name, oneOf(o.rand, 6, 6, 6, 40)) // 40 fill a page of objects
	return name
}

func (o *operator) createTopic() bool {
	s := o.anySite()
	if len(s.topics) >= maxOperatorTopics {
		return false
	}
	o.create(s, &topicModel{tiered: o.rand.IntN(4) > 0})
	return true
}

// anyTopic returns a topic that has records and is not compacted, or nil.
func (o *operator) anyTopic(s *site) (string, *topicModel) {
	name := oneOf(o.rand, s.names()...)
	if t := s.topics[name]; !t.compacted && len(t.records) > 0 {
		o.t.Log("   ", name)
		return name, t
	}
	return "", nil
}

func (o *operator) deleteTopic() bool {
	s := o.anySite()
	name, t := o.anyTopic(s)
	if t == nil {
		return false
	}
	delete(s.topics, name)
	s.deleted = append(s.deleted, t.id)
	s.Ask(s.client.anyBroker, &kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: 3000, TopicNames: []string{name}},
		func(kmsg.Response) bool { return s.Newest().Topics[name] == nil })
	return true
}

func (o *operator) trimTopic() bool {
	s := o.anySite()
	name, t := o.anyTopic(s)
	if t == nil {
		return false
	}
	before := oneOf(o.rand, t.records...).offset + 1
	t.giveUp(before)
	s.Trim(name, before)
	return true
}

func (o *operator) shortenRetention() bool {
	s := o.anySite()
	name, t := o.anyTopic(s)
	if t == nil {
		return false
	}
	oldest := oneOf(o.rand, t.records...).time
	t.giveUp(t.records[slices.IndexFunc(t.records, func(r ackedRecord) bool { return r.time.Equal(oldest) })].offset)
	s.alter(name, "retention.ms", fmt.Sprint((Epoch.Sub(oldest) + 12*time.Hour).Milliseconds()))
	return true
}

func (o *operator) changeLocalRetention() bool {
	s := o.anySite()
	name, t := o.anyTopic(s)
	if t == nil || !t.tiered {
		return false
	}
	s.alter(name, "local.retention.bytes", oneOf(o.rand, "0", "1", "1000", "-2"))
	return true
}

// toggleTiering gives up the records that only the store has, if it turns tiering off.
func (o *operator) toggleTiering() bool {
	s := o.anySite()
	name, t := o.anyTopic(s)
	if t == nil {
		return false
	}
	t.tiered = !t.tiered
	if t.tiered {
		s.alter(name, "remote.storage.enable", "true", "local.retention.bytes", "1")
		return true
	}
	s.alter(name, "local.retention.bytes", "-2")
	s.c.RunFor(2 * time.Second)
	t.giveUp(s.listOffset(name, earliestLocalOffset))
	t.generation++
	s.alter(name, "remote.storage.enable", "false", "remote.log.delete.on.disable", "true")
	s.c.RunFor(time.Second)
	return true
}
