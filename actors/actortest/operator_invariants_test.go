//go:build e2e

package actortest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/protocol"
	"chronik/protocol/extension"
	"chronik/protocol/kerror"
	"chronik/wal"
	"chronik/wal/tier"
)

const (
	// A reader that is stuck for reportTimeout must show in `cluster doctor`. Without a cause, it gets readTimeout.
	reportTimeout, readTimeout = 5 * time.Second, time.Minute
	// deniedTopic has an ACL that lets nobody read it.
	deniedTopic = "denied"
)

// checkRequest judges each change of the store when it is requested, before caches and local copies can hide it.
func (o *operator) checkRequest(n *Node, url string, op objectstore.Operation, key string) error {
	if op != objectstore.OpDelete && op != objectstore.OpPut {
		return nil
	}
	if url != n.Settings.ObjectStore {
		n.world.Fail("a restored cluster changes its source: %v %s", op, key)
	}
	if url == CopiedStoreURL { // no other cluster reads it
		return nil
	}
	if op == objectstore.OpPut && o.bucketFull {
		return objectstore.ErrDenied
	}
	if op == objectstore.OpDelete && o.iceberg.isForeign(key) {
		n.world.Fail("%s of another table is deleted", key)
	}
	k, tiered := tier.ParseKey(key)
	if !tiered || op != objectstore.OpDelete {
		return nil
	}
	o.counts["deleted object"]++
	for _, s := range o.sites {
		switch t := s.byID(k.Topic); {
		case s.c == n.cluster && !s.consents(k) && (t != nil || !o.deleted[k.Topic]):
			n.world.Fail("%s is deleted without consent", key)
		case s.protected && t != nil && k.Generation >= t.generation:
			content := o.object(key)
			if slices.ContainsFunc(t.records, func(r ackedRecord) bool { return bytes.Contains(content, []byte(r.value)) }) {
				n.world.Fail("%s is deleted, though a running cluster needs it", key)
			}
		}
	}
	o.noteMissing(k)
	return nil
}

// noteMissing tells the histories that have no claim to an object that it is gone.
func (o *operator) noteMissing(k tier.Key) {
	for _, s := range o.sites {
		if !s.protected {
			s.missing = append(s.missing, k)
		}
	}
	if o.snapshot != nil {
		o.snapshot.missing = append(o.snapshot.missing, k)
	}
}

// checkSite reads all topics, and tries the one that ACLs deny.
func (o *operator) checkSite(s *site) {
	for _, name := range s.names() {
		o.checkTopic(s, name)
	}
	for _, t := range s.softDeleted {
		s.stillHeld(t)
	}
	s.Ask(s.client.anyBroker, fetchFrom(deniedTopic, 0, 0), func(r kmsg.Response) bool {
		return kerror.Code(r.(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode) == kerror.TopicAuthorizationFailed
	})
}

// checkTopic expects every record of the model. Where an object may be missing, it accepts a finding instead, and
// follows its advice to trim the topic.
func (o *operator) checkTopic(s *site, name string) {
	t := s.topics[name]
	timeout := func(offset int64) time.Duration {
		if s.missingUntil(t, offset) > 0 {
			return reportTimeout
		}
		return readTimeout
	}
	log, stuckAt := s.consume(name, timeout)
	for ; stuckAt >= 0; log, stuckAt = s.consume(name, timeout) {
		finding, end := o.expectFinding(s, name, stuckAt), s.missingUntil(t, stuckAt)
		if end == 0 {
			o.t.Fatalf("%s has lost offset %d without consent: %s", name, stuckAt, finding)
		}
		t.giveUp(end)
		s.Trim(name, min(end, s.listOffset(name, latestOffset)))
	}
	if lacking := t.lacking(log); len(lacking) > 0 {
		o.t.Fatalf("%s has silently lost %d records, the first at offset %d", name, len(lacking), lacking[0].offset)
	}
	seen := map[string]bool{}
	for _, r := range log.records {
		if seen[string(r.value)] {
			o.t.Fatalf("%s serves a record again at offset %d", name, r.offset)
		}
		seen[string(r.value)] = true
		if o.uncommitted[string(r.value)] {
			o.t.Fatalf("%s serves an uncommitted record at offset %d", name, r.offset)
		}
	}
}

// checkReported is for the time of a fault: each topic is complete, or doctor says why it is not.
func (o *operator) checkReported(s *site) {
	for _, name := range s.names() {
		log, stuckAt := s.consume(name, func(int64) time.Duration { return reportTimeout })
		if stuckAt >= 0 {
			o.expectFinding(s, name, stuckAt)
		} else if lacking := s.topics[name].lacking(log); len(lacking) > 0 {
			o.t.Fatalf("%s silently skips offset %d", name, lacking[0].offset)
		}
	}
}

// expectFinding returns the finding that explains why a topic cannot be read. One about another topic does not count.
func (o *operator) expectFinding(s *site, name string, offset int64) string {
	o.counts["finding"]++
	group := s.metadata(name).Partitions[0].Group
	for _, g := range []wal.GroupID{group, wal.MetaGroup} {
		if _, epoch := s.LeaderOf(&cluster.Partition{Group: g}); epoch == 0 {
			return fmt.Sprintf("group %d has no leader that answers", g)
		}
	}
	reports := s.reports()
	for _, r := range reports {
		if s.c.Objects.Down && r.ObjectStore.Problem != "" {
			return r.ObjectStore.Problem
		}
		for _, kind := range r.Conditions {
			if kind.Kind == health.DiskFull.Info().Name && s.servesUncommitted(name, offset) {
				return "a transaction cannot end on a full disk"
			}
			if kind.Kind == health.DiskFull.Info().Name && s.onlyEndUnknown(name, offset) {
				return "a new leader cannot commit its log to full disks"
			}
			for _, c := range kind.First {
				if kind.Severity == health.Critical && c.Advice != "" && s.explains(c, name) {
					return c.Problem
				}
			}
		}
	}
	o.t.Fatalf("%s cannot be read at offset %d, and doctor does not say so: %+v\n%v", name, offset, reports, s.c.Describe(group))
	return ""
}

// explains reports whether a condition names a topic, or one that still shares the unreadable object with it.
func (s *site) explains(c health.Condition, name string) bool {
	k, _ := tier.ParseKey(c.Subject[max(0, strings.Index(c.Subject, tier.Prefix)):])
	return slices.ContainsFunc(s.names(), func(other string) bool {
		return strings.Contains(c.Problem, other+"-0") &&
			(other == name || (s.topics[name].reads(k) && s.topics[other].reads(k) && s.listOffset(other, earliestOffset) < k.Next))
	})
}

func (s *site) servesUncommitted(topic string, offset int64) bool {
	resp, ok := s.once(s.leaderAddr(topic)(), fetchFrom(topic, offset, 500)).(*kmsg.FetchResponse)
	return ok && len(resp.Topics[0].Partitions[0].RecordBatches) > 0
}

// onlyEndUnknown reports whether every acknowledged record lies below an offset, and the leader serves up to that offset
// but cannot yet tell whether more is committed.
func (s *site) onlyEndUnknown(topic string, offset int64) bool {
	if slices.ContainsFunc(s.topics[topic].records, func(r ackedRecord) bool { return r.offset >= offset }) {
		return false
	}
	end, listed := s.askOffset(topic, latestOffset)
	resp, fetched := s.once(s.leaderAddr(topic)(), fetchFrom(topic, offset, 500)).(*kmsg.FetchResponse)
	if !listed || !fetched {
		return false
	}
	p := &resp.Topics[0].Partitions[0]
	return kerror.Code(end.ErrorCode) == kerror.OffsetNotAvailable && p.ErrorCode == 0 && p.HighWatermark == offset
}

// reports asks the nodes for their health, as `cluster doctor` does.
func (s *site) reports() (all []health.Report) {
	req := &kmsg.DescribeLogDirsRequest{Version: 4}
	req.UnknownTags.Set(extension.Health.Tag, nil)
	for _, n := range s.c.brokers() {
		if resp, ok := s.once(KafkaAddr(n.ID), req).(*kmsg.DescribeLogDirsResponse); ok {
			var r health.Report
			if body, _ := protocol.Tag(&resp.UnknownTags, extension.Health.Tag); json.Unmarshal(body, &r) == nil {
				all = append(all, r)
				for _, id := range slices.Sorted(maps.Keys(r.Controllers)) {
					if r.Controllers[id] != nil {
						all = append(all, *r.Controllers[id])
					}
				}
			}
		}
	}
	return all
}

// checkPoint: a restore point stays intact until the operator deletes it.
func (o *operator) checkPoint(p savedPoint) {
	task := o.backup(message.BackupRequest{Op: message.BackupVerify, Point: p.id})
	if task.Error != "" || len(task.Report.Problems) > 0 {
		o.t.Fatalf("restore point %s is corrupt: %s %+v", p.id, task.Error, task.Report)
	}
}
