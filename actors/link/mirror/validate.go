package mirror

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/link/kafkaclient"
	"chronik/protocol/kafka"
)

var errOmitted = errors.New("the source's response omits the partition")

// validation is the truncation check for a fetcher's new partitions. It checks where each mirror's last leader epoch ends at
// the source, then the source's log start offset. The first fetch then compares the last batch; see cursor.recheck.
type validation struct {
	fetcher *fetcher
	// routed holds each partition.routed at the start. A partition that is reassigned meanwhile needs a new validation.
	routed     map[*partition]uint64
	partitions []*partition
}

func validate(f *fetcher) {
	v := &validation{fetcher: f, routed: map[*partition]uint64{}, partitions: f.unvalidated.sorted()}
	for _, p := range v.partitions {
		v.routed[p] = p.routed
	}
	v.askEpochs()
}

// remaining yields the partitions that have neither failed nor left.
func (v *validation) remaining(yield func(*partition) bool) {
	for _, p := range v.partitions {
		if p.fetcher == v.fetcher && p.routed == v.routed[p] && !yield(p) {
			return
		}
	}
}

func (v *validation) askEpochs() {
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = -1
	for p := range v.remaining {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.topic.Name {
			req.Topics = append(req.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: p.topic.Name})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: p.index,
			CurrentLeaderEpoch: int32(p.sourceEpoch), LeaderEpoch: int32(p.cursor.lastEpoch)})
	}
	v.fetcher.send(kafkaclient.Request{Body: req, MinVersion: 3}, func(r kafkaclient.Response) {
		defer r.Free()
		ends := indexEpochEnds(r.Body.(*kmsg.OffsetForLeaderEpochResponse))
		for p := range v.remaining {
			if err := checkEpoch(p, ends[p.byName()]); err != nil {
				p.fail(err)
			}
		}
		v.askStarts()
	})
}

func checkEpoch(p *partition, x *kmsg.OffsetForLeaderEpochResponseTopicPartition) error {
	if x == nil {
		return errOmitted
	}
	c, end := &p.cursor, kafka.Offset(x.EndOffset)
	switch err := p.refusal(x.ErrorCode); {
	case err != nil || c.lastEpoch < 0:
		return err
	case p.sourceEpoch >= 0 && p.sourceEpoch < c.lastEpoch:
		return fmt.Errorf("%w: it is %d, and the mirror has records of epoch %d", errOldEpoch, p.sourceEpoch, c.lastEpoch)
	// A replica that has copied a compacted log may never have seen the epoch.
	case end >= 0 && (end < c.next || (kafka.LeaderEpoch(x.LeaderEpoch) < c.lastEpoch && !p.tombstones.compacted)):
		return fmt.Errorf("%w: its leader epoch %d ends at offset %d, and the mirror has epoch %d up to offset %d",
			errTruncated, x.LeaderEpoch, end, c.lastEpoch, c.next)
	}
	return nil
}

func (v *validation) askStarts() {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	for p := range v.remaining {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.topic.Name {
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.topic.Name})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: p.index,
			CurrentLeaderEpoch: int32(p.sourceEpoch), Timestamp: kafkaclient.Earliest})
	}
	if len(req.Topics) == 0 {
		return
	}
	v.fetcher.send(kafkaclient.Request{Body: req, MinVersion: 4}, func(r kafkaclient.Response) {
		defer r.Free()
		starts := map[key]*kmsg.ListOffsetsResponseTopicPartition{}
		for _, t := range r.Body.(*kmsg.ListOffsetsResponse).Topics {
			for i, x := range t.Partitions {
				starts[key{name: t.Topic, index: x.Partition}] = &t.Partitions[i]
			}
		}
		for p := range v.remaining {
			if err := checkStart(p, starts[p.byName()]); err != nil {
				p.fail(err)
				continue
			}
			delete(v.fetcher.unvalidated, p)
			v.fetcher.update(p)
		}
	})
}

// checkStart fails if the source's log start offset shows that the mirror has missed records. Otherwise it sets where fetching
// begins.
func checkStart(p *partition, x *kmsg.ListOffsetsResponseTopicPartition) error {
	if x == nil {
		return errOmitted
	}
	c, start := &p.cursor, kafka.Offset(x.Offset)
	switch err := p.refusal(x.ErrorCode); {
	case err != nil:
		return err
	case start < 0:
		return errOmitted
	case start < p.position.MissingBefore:
		return fmt.Errorf("%w, between offsets %d and %d", errLostTier, start, p.position.MissingBefore-1)
	case start > c.next && (p.expiry.purged || p.mayRestart()):
	case start > 0 && c.next == 0 && p.wasComplete():
		p.progress.sourceEnd = max(p.progress.sourceEnd, start)
		return fmt.Errorf("%w: offsets 0 to %d; %s", errAllExpired, start-1, p.expiry.advice())
	case start > c.next && c.next > 0:
		p.progress.sourceEnd = max(p.progress.sourceEnd, start) // a forced promotion reports the difference
		return fmt.Errorf("%w: offsets %d to %d; %s", errExpired, c.next, start-1, p.expiry.advice())
	}
	c.start, c.recheck = start, c.lastEnd > start
	return nil
}
