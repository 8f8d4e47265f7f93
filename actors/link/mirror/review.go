package mirror

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/link/kafkaclient"
	"chronik/protocol/kafka"
)

const (
	reviewEvery = 30 * time.Second
	reviewLane  = 2 * connections // after those of fetchers and forwarders
)

// review periodically checks the partitions' leaders against the metadata of one source broker, chosen round robin. A broker
// that is cut off from its cluster serves old metadata, and may answer fetches as a leader that has nothing new.
func (s *source) review() {
	s.client.After(reviewEvery, s.review)
	if !s.link.Chronik && len(s.unrouted) > 0 { // the broker that is asked for leaders may not know a new topic
		s.client.LeaveStaleBrokers(func() {})
	}
	all := partitionSet{}
	for _, p := range s.manager.partitions {
		if p.source == s {
			all.add(p)
		}
	}
	partitions, req := all.sorted(), &kmsg.MetadataRequest{}
	for i, p := range partitions {
		p.storeIdle()
		if i == 0 || p.topic != partitions[i-1].topic {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &p.topic.Name})
		}
	}
	s.findTiered(partitions)
	brokers := s.client.Brokers()
	if len(brokers) == 0 {
		return
	}
	s.reviews++
	to := kafkaclient.Broker(brokers[s.reviews%len(brokers)])
	kafkaclient.Exchange(s.client, kafkaclient.Request{To: to, Lane: reviewLane, Body: req, MinVersion: 7},
		func(resp *kmsg.MetadataResponse, _ error) { // fetchers report errors of the brokers that they use
			s.client.Disconnect(to, reviewLane)
			byName := indexTopics(resp)
			for _, p := range partitions {
				if p.source == s && (p.fetcher != nil || s.unrouted.has(p)) && p.diverged == "" {
					s.correct(p, byName[p.topic.Name])
				}
			}
		})
}

// findTiered sets tieredEnd for partitions that are about to be reported as stalled, so that the report can point to the
// source's tiered storage.
func (s *source) findTiered(partitions []*partition) {
	const earliestLocal = -4
	stalled := slices.DeleteFunc(slices.Clone(partitions), func(p *partition) bool {
		return p.fetcher == nil || !p.fetcher.behind.has(p) || s.manager.now().Sub(p.advanced) < stalledAfter-reviewEvery-requestTimeout
	})
	asked := map[string][]int32{}
	for _, p := range stalled {
		asked[p.topic.Name] = append(asked[p.topic.Name], p.index)
	}
	if len(asked) == 0 {
		return
	}
	s.client.ListOffsets(asked, earliestLocal, false, func(got map[kafkaclient.Partition]kafkaclient.Offset) {
		for _, p := range stalled {
			if o := got[kafkaclient.Partition{Topic: p.topic.Name, Index: p.index}]; o.Err == nil {
				p.tieredEnd = kafka.Offset(o.Offset)
			}
		}
	})
}

// correct reassigns a partition whose leader epoch at the source has advanced, and fails one whose topic was recreated.
func (s *source) correct(p *partition, t *kmsg.MetadataResponseTopic) {
	switch part, err := locate(p, t); {
	case errors.Is(err, errRecreated): // before Kafka 3.1, a fetch names no topic id
		p.fail(err)
	case err == nil && kafka.LeaderEpoch(part.LeaderEpoch) > p.sourceEpoch && len(p.tokens) == 0:
		p.unroute()
		s.assign(p, part)
	}
}
