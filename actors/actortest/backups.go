package actortest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/objectstore"
	"chronik/actors/objectstore/restorepoint"
)

// followingGroup is the group that commits the positions of the workload's consumers.
const followingGroup = "following"

// TakeBackups makes the cluster take, expire and sweep restore points all the time, on a store with faults. It must
// be called before the nodes start.
func (c *Cluster) TakeBackups() {
	if c.Objects == nil {
		c.UseObjectStore(nil, ObjectStoreURL).FaultRate = 0.05
	}
	for _, n := range c.Nodes {
		maps.Copy(n.Settings.Kafka, map[string]string{"backup.interval.ms": "500", "backup.retention.ms": "4000",
			"backup.verify.interval.ms":      "5000",
			"object.store.sweep.interval.ms": "2000", "object.store.delete.delay.ms": "0"})
	}
}

// Backups checks every restore point that has a manifest: that it is consistent when it appears, and that it stays
// complete. A nil *Backups checks nothing.
type Backups struct {
	Points int // number of points checked

	w       *Workload
	store   objectstore.Store
	checked map[string]bool
	acked   map[string][]int64 // by point: how far each partition was acknowledged when it began
	client  *Client
}

// WatchBackups returns nil unless the cluster sets backup.interval.ms.
func WatchBackups(w *Workload) *Backups {
	c := w.c
	if c.Nodes[0].Settings.Kafka["backup.interval.ms"] == "" {
		return nil
	}
	b := &Backups{w: w, store: c.Objects.At(ObjectStoreURL), checked: map[string]bool{}, acked: map[string][]int64{},
		client: c.NewClient(followingGroup)}
	before := c.Objects.Before
	c.Objects.Before = func(n *Node, url string, op objectstore.Operation, key string) error {
		if id, ok := strings.CutPrefix(key, restorepoint.PendingDir); ok && b.acked[id] == nil {
			b.acked[id] = b.ackedEnds()
		}
		if before != nil {
			return before(n, url, op, key)
		}
		return nil
	}
	b.follow("")
	b.watch()
	return b
}

func (b *Backups) ackedEnds() []int64 {
	ends := make([]int64, b.w.partitions)
	for p := range ends {
		for offset := range b.w.acked[p] {
			ends[p] = max(ends[p], offset+1)
		}
	}
	return ends
}

// follow commits the consumers' positions again and again, so that offsets are close to the ends of the logs.
func (b *Backups) follow(addr string) {
	switch {
	case b.w.stopped:
	case addr == "":
		b.w.c.After(pause, func() { b.client.coordinator(followingGroup, b.follow) })
	default:
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Version = 6
		req.Group = followingGroup
		req.Generation = -1
		req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: b.w.Topic}}
		for _, c := range b.w.consumers {
			req.Topics[0].Partitions = append(req.Topics[0].Partitions,
				kmsg.OffsetCommitRequestTopicPartition{Partition: c.partition, Offset: c.offset, LeaderEpoch: -1})
		}
		b.client.Ask(addr, req, func(r kmsg.Response, err error) {
			if err != nil || r.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode != 0 {
				addr = ""
			}
			b.w.c.After(pause/5, func() { b.follow(addr) })
		})
	}
}

func (b *Backups) watch() {
	b.check(false)
	b.w.c.After(time.Second, b.watch)
}

// Verify checks all points once more, and returns how many there have been.
func (b *Backups) Verify() int {
	if b == nil {
		return 0
	}
	b.check(true)
	return b.Points
}

// check examines the contents of new points. Of those seen before, it verifies the oldest, whose objects are the next
// to be swept, or every one if all is set.
func (b *Backups) check(all bool) {
	ctx := context.Background()
	ids, err := restorepoint.IDs(ctx, b.store)
	v := restorepoint.Verifier{Open: func(string) (objectstore.Store, error) { return b.store, nil }, Quick: true}
	for i, id := range ids {
		if !b.checked[id] {
			b.checked[id] = true
			b.Points++
			err = b.examine(ctx, id)
		} else if all || i == 0 {
			var report *restorepoint.Report
			report, err = v.Verify(ctx, id)
			if err == nil && len(report.Problems) > 0 {
				err = errors.New(report.Problems[0].Detail)
			}
		}
		if err != nil {
			b.w.c.Fail("restore point %s: %v", id, err)
			return
		}
	}
}

func (b *Backups) examine(ctx context.Context, id string) error {
	p, err := readPoint(ctx, b.store, id)
	if err != nil {
		return err
	}
	if p.partial { // nothing is promised across partitions
		return b.examineRecords(p, b.acked[id])
	}
	offsets, err := p.offsets()
	if err != nil {
		return err
	}
	for at, offset := range offsets {
		// Other groups commit arbitrary offsets.
		if log := p.logs[at.partition]; (at.group == followingGroup || at.group == copyGroup) && offset > log.end {
			return fmt.Errorf("group %s is at offset %d of %v, which ends at %d", at.group, offset, at.partition, log.end)
		}
	}
	return errors.Join(b.examineRecords(p, b.acked[id]), b.examineTable(p), p.examineTransactions(), p.examineSchemas(),
		b.examineLedger(p, offsets[groupPartition{copyGroup, topicPartition{ledgerTopic, original}}]))
}

func (b *Backups) examineRecords(p *point, acked []int64) error {
	for i := range b.w.partitions {
		log, present := p.logs[topicPartition{b.w.Topic, int32(i)}]
		if !present && p.partial {
			continue
		}
		if acked != nil && log.end < acked[i] {
			return fmt.Errorf("partition %d ends at %d, but %d was acknowledged before", i, log.end, acked[i]-1)
		}
		if int64(len(log.records)) != log.end {
			return fmt.Errorf("partition %d has %d records below offset %d", i, len(log.records), log.end)
		}
		for _, r := range log.records {
			if seen, ok := b.w.seen[i][int64(r.Offset)]; ok && seen != string(r.Value) {
				return fmt.Errorf("partition %d has %q at offset %d, expected %q", i, r.Value, r.Offset, seen)
			}
		}
	}
	return nil
}

// examineTable checks that each key has the value that it had at the point's end of the compacted topic.
func (b *Backups) examineTable(p *point) error {
	t, log := b.w.table, p.logs[topicPartition{tableTopic, 0}]
	has, want := map[string]int64{}, map[string]int64{}
	for _, r := range log.records {
		has[string(r.Key)] = int64(r.Offset)
	}
	for offset, what := range t.seen {
		if key, _, _ := strings.Cut(what, "="); offset < log.end {
			want[key] = max(want[key], offset)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(want)) {
		offset, present := has[key]
		deleted := t.seen[want[key]] == key+"=" || t.doubted[key]
		if (present && offset < want[key]) || (!present && !deleted) {
			return fmt.Errorf("the compacted topic lacks %q of offset %d", t.seen[want[key]], want[key])
		}
	}
	return nil
}

// examineLedger checks that transactions are atomic, and that the copier's committed offset matches the records it copied.
func (b *Backups) examineLedger(p *point, copiedTo int64) error {
	l, counts := b.w.ledger, map[*txn]int{}
	for i := range int32(ledgerPartitions) {
		for _, r := range p.logs[topicPartition{ledgerTopic, i}].records {
			counts[l.of(string(r.Value))]++
		}
	}
	for _, t := range l.txns {
		if n := counts[t]; n > 0 && (n != t.count() || t.asked != committing) {
			return fmt.Errorf("it has %d of the %d records of transaction %d by %s", n, t.count(), t.number, t.by)
		}
	}
	var originals, copies []int64
	for _, r := range p.logs[topicPartition{ledgerTopic, original}].records {
		if int64(r.Offset) < copiedTo {
			originals = append(originals, int64(r.Offset))
		}
	}
	for _, r := range p.logs[topicPartition{ledgerTopic, copied}].records {
		copies = append(copies, l.source(string(r.Value)))
	}
	if !slices.Equal(originals, copies) {
		return fmt.Errorf("the copier is at offset %d, above records %v, with copies of %v", copiedTo, originals, copies)
	}
	return nil
}
