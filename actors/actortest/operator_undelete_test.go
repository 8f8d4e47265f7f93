//go:build e2e

package actortest

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/actortest/suite"
	"chronik/actors/api/admincall"
	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal/vfs/memfs"
)

// undoGroup commits offsets for topics that are about to be soft-deleted.
const undoGroup = "undo"

// setDefault sets a cluster-wide config, and waits until it is in force on all nodes.
func (s *site) setDefault(name string, value int64, inForce func(*config.Broker) bool) {
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker,
		Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: new(fmt.Sprint(value))}}}}}
	s.Ask(s.client.anyBroker, req, func(kmsg.Response) bool {
		return !slices.ContainsFunc(s.c.Nodes, func(n *Node) bool { return !inForce(n.Handle.Node.Config()) })
	})
}

// keepDeleted sets deleted.topic.retention.ms.
func (s *site) keepDeleted(d time.Duration) {
	s.setDefault(config.DeletedTopicRetention, d.Milliseconds(), func(b *config.Broker) bool { return b.DeletedTopicRetention == d })
}

func (s *site) limitBytes(n int64) {
	s.setDefault("log.retention.bytes", n, func(b *config.Broker) bool { return b.TopicDefaults.RetentionBytes == n })
}

// suspendRetention leaves a topic with a record that only the suspension after an undelete keeps, for 90 seconds. It
// returns a function that reports whether the record has expired.
func (o *operator) suspendRetention(s *site, topic string) (expired func() bool) {
	s.topics[topic].giveUp(s.listOffset(topic, latestOffset))
	s.alter(topic, "retention.ms", "10000")
	r := ackedRecord{time: Epoch.Add(s.c.Now), key: "k", value: "fresh"}
	s.Await("a write", func() bool { return s.tryProduce(topic, &r, nil) })
	s.topics[topic].giveUp(r.offset + 1)
	s.keepDeleted(time.Hour)
	s.deleteKept(topic)
	s.c.RunFor(90 * time.Second)
	o.undelete(s, "")
	s.c.RunFor(3 * time.Second)
	// A transaction that was open at the deletion has timed out since. Its marker follows the record, and expires too.
	s.topics[topic].giveUp(s.listOffset(topic, latestOffset))
	return func() bool { return s.listOffset(topic, earliestOffset) > r.offset }
}

// expectResumed checks that a record expires within a time after a change, and not before it.
func (s *site) expectResumed(expired func() bool, within time.Duration, change func()) {
	if expired() {
		s.t.Fatal("retention was not suspended")
	}
	change()
	s.c.RunFor(within)
	if !expired() {
		s.t.Error("retention is still suspended")
	}
}

// deleteLargeAndEmpty soft-deletes two new topics. It returns the forecast that they had while the disk was low.
func (o *operator) deleteLargeAndEmpty(s *site, disk *memfs.Mem) (forecast admincall.DeletedTopics) {
	o.produce(s, o.createNamed(s, "large", &topicModel{}), 200)
	created := false
	s.client.CreateTopicWith("empty", 1, 3, nil, func() { created = true })
	s.Await("the new topic", func() bool { return created })
	s.topics["empty"] = &topicModel{id: s.metadata("empty").ID}
	s.keepDeleted(time.Hour)
	s.c.RunFor(15 * time.Second) // until removed segments are freed
	disk.Capacity = disk.Used() * 108 / 100
	forecast, err := AwaitCall(s.client, admincall.ListDeletedTopics,
		admincall.ListDeletedRequest{Topics: []string{"empty", "large"}, Forecast: true})
	o.must(err)
	disk.Capacity = 0
	s.deleteKept("empty")
	s.deleteKept("large")
	return forecast
}

// keepLow leaves a disk with 7 % free for a time, whatever the node writes or deletes.
func (s *site) keepLow(disk *memfs.Mem, d time.Duration) {
	for range d / time.Second {
		disk.Capacity = disk.Used() * 108 / 100
		s.c.RunFor(time.Second)
	}
	disk.Capacity = 0
}

// expectLargePurged waits for the early purge of the second topic of deleteLargeAndEmpty. The model keeps the first.
func (s *site) expectLargePurged() {
	empty := s.softDeleted[0]
	s.softDeleted = s.softDeleted[1:]
	s.giveUpSoftDeleted()()
	s.softDeleted = []*topicModel{empty}
}

func (s *site) undoCoordinator() string {
	found, ok := s.once(s.client.anyBroker(), &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: undoGroup}).(*kmsg.FindCoordinatorResponse)
	if !ok || found.ErrorCode != 0 {
		return s.client.anyBroker()
	}
	return KafkaAddr(int(found.NodeID))
}

func (s *site) commitPosition(topic string, offset int64) {
	req := &kmsg.OffsetCommitRequest{Version: 8, Group: undoGroup, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}}}}
	s.Await("a commit", func() bool {
		resp, ok := s.once(s.undoCoordinator(), req).(*kmsg.OffsetCommitResponse)
		return ok && resp.Topics[0].Partitions[0].ErrorCode == 0
	})
}

// positions returns all offsets of undoGroup by topic.
func (s *site) positions() map[string]int64 {
	var resp *kmsg.OffsetFetchResponse
	s.Await("the group's offsets", func() bool {
		resp, _ = s.once(s.undoCoordinator(), &kmsg.OffsetFetchRequest{Version: 7, Group: undoGroup}).(*kmsg.OffsetFetchResponse)
		return resp != nil && resp.ErrorCode == 0
	})
	all := map[string]int64{}
	for _, t := range resp.Topics {
		all[t.Topic] = t.Partitions[0].Offset
	}
	return all
}

// awaitMetadata waits until all nodes have applied what any has.
func (s *site) awaitMetadata() {
	index := s.Newest().Index
	s.Await("current metadata on all nodes", func() bool {
		return !slices.ContainsFunc(s.c.Nodes, func(n *Node) bool { return n.View().Image().Index < index })
	})
}

func (o *operator) softDeleteTopic() bool {
	s := o.anySite()
	name, t := o.anyTopic(s)
	if t == nil || len(s.softDeleted) >= 2 || s.Newest().WhyNotUndeletable(s.metadata(name)) != "" {
		return false
	}
	o.softDelete(s, name, 24*time.Hour, o.rand.IntN(2) == 0)
	return true
}

// softDelete deletes a topic during a transaction. With recreate, the transaction ends after the name has been used again.
func (o *operator) softDelete(s *site, name string, keep time.Duration, recreate bool) {
	t := s.topics[name]
	t.position = 1 + o.rand.Int64N(1000)
	s.commitPosition(name, t.position)
	s.keepDeleted(keep)
	txn, r := s.begin([]string{name}), o.newRecord()
	o.uncommitted[r.value] = true
	written := txn != nil && s.tryProduce(name, &r, txn)

	s.deleteKept(name)
	s.keepDeleted(0)
	for topic := range s.positions() {
		if topic == name || topic == s.Newest().Held(t.id).Name {
			o.t.Fatalf("the group still shows an offset for %s", topic)
		}
	}
	if recreate {
		o.createNamed(s, name, &topicModel{position: 5000})
		s.commitPosition(name, 5000)
	}
	if !written {
		return
	}
	commit := o.rand.IntN(3) > 0
	o.uncommitted[r.value] = !commit
	ended := s.end(txn, commit)
	if ended && commit {
		t.records = append(t.records, r)
	}
}

func (s *site) deleteKept(name string) {
	s.moveToSoftDeleted(name)
	s.Ask(s.client.anyBroker, &kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: 3000, TopicNames: []string{name}},
		func(kmsg.Response) bool { return s.Newest().Topics[name] == nil })
}

func (m *dataModel) moveToSoftDeleted(name string) {
	m.softDeleted = append(m.softDeleted, m.topics[name])
	delete(m.topics, name)
}

// giveUpSoftDeleted consents to the purge of all soft-deleted topics, and returns a function that waits for it.
func (s *site) giveUpSoftDeleted() (await func()) {
	topics := s.softDeleted
	s.softDeleted = nil
	for _, t := range topics {
		s.deleted = append(s.deleted, t.id)
	}
	return func() {
		for _, t := range topics {
			s.Await("the purge", func() bool { return s.Newest().Deleted(t.id) })
		}
	}
}

// stillHeld returns the metadata of a soft-deleted topic, and fails if the topic is gone.
func (s *site) stillHeld(t *topicModel) *cluster.Topic {
	hidden := s.Newest().Held(t.id)
	if hidden == nil {
		s.t.Fatalf("topic %v was purged without consent: %v", t.id, s.Newest().Evictions)
	}
	return hidden
}

func (o *operator) undeleteTopic() bool {
	s := o.anySite()
	if len(s.softDeleted) == 0 {
		return false
	}
	o.undelete(s, oneOf(o.rand, "", "", o.newName("topic")))
	return true
}

// undelete brings back the oldest soft-deleted topic under a new name, or else replaces the topic that has its name.
func (o *operator) undelete(s *site, as string) {
	t := s.softDeleted[0]
	hidden := s.stillHeld(t)
	s.softDeleted = s.softDeleted[1:]
	as = cmp.Or(as, hidden.Deletion.Name)
	if s.topics[as] != nil && s.Newest().WhyNotUndeletable(s.metadata(as)) != "" {
		as = o.newName("topic")
	}
	req := admincall.UndeleteRequest{Topic: hidden.Deletion.Name, ID: hidden.ID.String(), As: as, Replace: s.topics[as] != nil}
	o.t.Logf("    %+v", req)
	if req.Replace {
		s.moveToSoftDeleted(as)
	}
	s.topics[as] = t
	s.Await("the undeleted topic", func() bool {
		_, _ = AwaitCall(s.client, admincall.UndeleteTopic, req)
		return s.Newest().Stored(t.id) != nil
	})
	s.awaitMetadata()
	if got := s.positions()[as]; t.position != 0 && got != t.position {
		o.t.Fatalf("the group has offset %d in %s, want %d", got, as, t.position)
	}
}

func (o *operator) purgeTopics() bool {
	s := o.anySite()
	if len(s.softDeleted) == 0 {
		return false
	}
	s.giveUpSoftDeleted()
	for _, t := range s.Newest().SortedSoftDeleted() {
		s.Await("the purge", func() bool {
			_, _ = AwaitCall(s.client, admincall.PurgeTopic, admincall.PurgeRequest{Topic: t.Deletion.Name, ID: t.ID.String()})
			return s.Newest().Deleted(t.StoredAs())
		})
	}
	return true
}

// acceptHiddenLoss gives up the group offsets, and the soft-deleted records, that a single survivor may lack.
func (s *site) acceptHiddenLoss(survivor *Node) {
	for _, t := range s.topics {
		t.position = 0
	}
	for _, t := range s.softDeleted {
		t.position = 0
		if !s.stillHeld(t).HasReplicaOn(s.Newest().Nodes[kafka.NodeID(survivor.ID)].Replica) {
			t.records = nil
		}
	}
}

func TestSoftDeletedTopics(t *testing.T) {
	suite.Require(t, suite.Integration)
	const topic = "topic1" // tiered
	for name, run := range map[string]func(*operator, *site){
		"return with their table after a restart, a restore point and a lost disk": func(o *operator, s *site) {
			o.setTable(topic, true)
			o.checkTables()
			dir := s.tableDirs()[topic]
			o.softDelete(s, topic, time.Hour, false)
			resp := s.once(s.client.anyBroker(), fetchFrom(s.Newest().SortedSoftDeleted()[0].Name, 0, 0)).(*kmsg.FetchResponse)
			if code := kerror.Code(resp.Topics[0].Partitions[0].ErrorCode); code != kerror.UnknownTopicOrPartition {
				o.t.Errorf("a fetch by the hidden name got %v", code)
			}
			o.takePoint()
			s.RestartAll()
			o.replaceDisk()
			o.undelete(s, "")
			o.produce(s, topic, 3)
			if s.tableDirs()[topic] != dir {
				o.t.Error("the topic has another table")
			}
		},
		"replace a recreated topic, which returns under a new name": func(o *operator, s *site) {
			o.softDelete(s, topic, time.Hour, true)
			o.undelete(s, "")
			o.checkSite(s)
			o.undelete(s, "renamed")
		},
		"are not all counted for the question": func(o *operator, s *site) {
			o.softDelete(s, topic, time.Hour, true)
			o.softDelete(s, topic, time.Hour, false)
			list, err := AwaitCall(s.client, admincall.ListDeletedTopics, admincall.ListDeletedRequest{Topics: []string{topic}, Newest: true})
			newest := s.Newest().SortedSoftDeleted()[1].ID.String()
			if err != nil || len(list.Topics) != 1 || list.Topics[0].ID != newest || list.Topics[0].Records != -1 {
				o.t.Errorf("%+v, %v", list, err)
			}
		},
		"expire": func(o *operator, s *site) {
			stored := s.topics[topic]
			o.softDelete(s, topic, 10*time.Second, false)
			s.c.RunFor(5 * time.Second)
			if s.Newest().Held(stored.id) == nil || len(o.tieredKeys(stored)) == 0 {
				o.t.Error("the topic was purged early")
			}
			s.giveUpSoftDeleted()()
			s.Await("the sweep", func() bool { return len(o.tieredKeys(stored)) == 0 })
		},
		"are exempt from retention, and known to repair": func(o *operator, s *site) {
			s.alter(topic, "retention.ms", "10000")
			s.topics[topic].giveUp(s.listOffset(topic, latestOffset))
			r := ackedRecord{time: Epoch.Add(s.c.Now), key: "k", value: "fresh"}
			s.Await("a write", func() bool { return s.tryProduce(topic, &r, nil) })
			s.keepDeleted(time.Hour)
			s.deleteKept(topic)
			s.c.RunFor(20 * time.Second)
			repair := &repairRun{lossClients: s.lossClients, n: s.c.Nodes[0]}
			repair.n.CrashKeeping(1)
			o.t.Log(repair.repair(repair.n.Disk, func() {}).Report())
			s.Boot()
			o.undelete(s, "")
			s.deleteKept(topic) // this does not end the wait
			o.undelete(s, "")
			s.c.RunFor(10 * time.Second)
			if s.listOffset(topic, earliestOffset) > r.offset {
				o.t.Error("the record has expired before consumers could read it")
			}
			s.topics[topic].giveUp(s.listOffset(topic, latestOffset)) // a transaction's marker may follow the record
			s.Await("retention", func() bool { return s.listOffset(topic, earliestOffset) > r.offset })
		},
		"give way to a transaction": func(o *operator, s *site) {
			s.keepDeleted(time.Hour)
			s.alter(topic, "min.insync.replicas", "3")
			s.c.Nodes[2].Leave()
			s.c.RunFor(40 * time.Second)
			s.Await("a decided transaction", func() bool {
				txn := s.begin([]string{topic})
				return txn != nil && s.end(txn, true)
			})
			s.deleteKept(topic)
			s.c.RunFor(50 * time.Second)
			if len(s.Newest().Evictions) > 0 {
				o.t.Error("the topic was purged early")
			}
			s.giveUpSoftDeleted()()
			s.Boot()
		},
		"give way to a disk that stays low, if that helps": func(o *operator, s *site) {
			disk := s.c.Nodes[1].Disk
			if f := o.deleteLargeAndEmpty(s, disk); f.Final["large"] == "" || f.Final["empty"] != "" || len(f.Risks) != 1 {
				o.t.Errorf("forecast: %+v", f)
			}
			for range 3 {
				s.keepLow(disk, 15*time.Second)
				s.c.RunFor(15 * time.Second)
			}
			o.checkSite(s)
			disk.Capacity = disk.Used() * 108 / 100
			s.expectLargePurged()
			s.expectCondition(health.DeletedTopicEvicted)
			s.keepLow(disk, 90*time.Second)
		},
		"give way to a full disk": func(o *operator, s *site) {
			n := s.c.Nodes[1]
			o.deleteLargeAndEmpty(s, n.Disk)
			for end := s.c.Now + 20*time.Second; s.c.Now < end && len(s.Newest().Evictions) == 0; s.c.RunFor(200 * time.Millisecond) {
				n.Disk.Capacity = n.Disk.Used()
				o.produce(s, topic, 5)
			}
			n.Disk.Capacity = 0
			s.expectLargePurged()
		},
		"keep their records under a lower default": func(o *operator, s *site) {
			o.softDelete(s, topic, time.Hour, false)
			s.limitBytes(0)
			s.c.RunFor(20 * time.Second)
			o.undelete(s, "")
			s.c.RunFor(5 * time.Second)
			s.limitBytes(-1) // the end of the suspension must not precede this
			s.c.RunFor(5 * time.Second)
		},
		"keep the rows of their table": func(o *operator, s *site) {
			id, r := s.topics[topic].id, ackedRecord{time: Epoch.Add(s.c.Now), key: "k", value: "fresh"}
			hasRow := func() bool {
				table := s.Newest().Tables[id]
				if table == nil || table.Version == 0 {
					return false
				}
				rows, err := TableRows(o.stores.At(s.url()), table)
				o.must(err)
				for _, row := range rows {
					if string(row.Value) == r.value {
						return true
					}
				}
				return false
			}
			s.Await("a write", func() bool { return s.tryProduce(topic, &r, nil) })
			s.topics[topic].records = append(s.topics[topic].records, r)
			o.setTable(topic, true)
			s.alter(topic, config.TableRetention, "20000")
			s.Await("the row", hasRow)
			s.keepDeleted(time.Hour)
			s.deleteKept(topic)
			s.c.RunFor(time.Minute)
			o.undelete(s, "")
			s.c.RunFor(30 * time.Second)
			if !hasRow() {
				o.t.Error("the row has expired")
			}
			s.Await("the row's expiry", func() bool { return !hasRow() })
		},
		"expire again when a follower's disk stays low": func(o *operator, s *site) {
			expired := o.suspendRetention(s, topic)
			leader := s.c.Nodes[0].View().Leader(s.metadata(topic).Partitions[0].Group).Leader
			disk := s.c.Nodes[int(leader)%len(s.c.Nodes)].Disk
			s.expectResumed(expired, 5*time.Second, func() { s.keepLow(disk, 35*time.Second) })
		},
		"expire again with a shorter retention": func(o *operator, s *site) {
			expired := o.suspendRetention(s, topic)
			for losses, retention := range []string{"11000", "5000"} {
				change := map[string]admincall.ConfigChange{topic: {Set: map[string]string{"retention.ms": retention}}}
				preview, err := AwaitCall(s.client, admincall.PreviewDeletion, admincall.PreviewRequest{Topics: change})
				if err != nil || len(preview.Topics[0].Warnings) != losses || preview.Topics[0].Affected != losses {
					o.t.Errorf("the preview of retention.ms=%s: %+v, %v", retention, preview, err)
				}
			}
			s.expectResumed(expired, 5*time.Second, func() { s.alter(topic, "retention.ms", "5000") })
		},
		"expire again with another default": func(o *operator, s *site) {
			s.expectResumed(o.suspendRetention(s, topic), 5*time.Second, func() { s.limitBytes(1 << 30) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOperator(t, 2, layout{3, 0}, map[string]int{})
			run(o, o.owner())
			o.checkSite(o.owner())
			o.checkTables()
			o.stop(o.owner())
		})
	}
}
