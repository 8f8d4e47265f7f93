package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/link/kafkaclient"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// lookupEvery is the delay before a leader lookup, which batches partitions into one metadata request.
const lookupEvery = 50 * time.Millisecond

var errNoLeader = errors.New("the partition has no leader at the source")

// source holds the connections for one revision of a link. It exists while it has partitions.
type source struct {
	manager *manager
	link    *cluster.ClusterLink
	client  *kafkaclient.Client
	rate    rateLimit

	partitions int
	fetchers   map[route]*fetcher
	forwarders map[route]*forwarder
	epochs     map[int32]*epochQueries // by broker
	unrouted   partitionSet
	reviews    int
	lookingUp  bool // a timer or a request is under way
}

// route names a connection.
type route struct {
	broker int32
	lane   int
}

type partitionSet map[*partition]struct{}

func (s partitionSet) add(p *partition) { s[p] = struct{}{} }

func (s partitionSet) has(p *partition) bool {
	_, ok := s[p]
	return ok
}

// sorted returns the partitions ordered by topic name, then by Raft group.
func (s partitionSet) sorted() []*partition {
	return slices.SortedFunc(maps.Keys(s), func(a, b *partition) int {
		return cmp.Or(cmp.Compare(a.topic.Name, b.topic.Name), cmp.Compare(a.group, b.group))
	})
}

func newSource(m *manager, link *cluster.ClusterLink) *source {
	s := &source{manager: m, link: link, rate: rateLimit{bytesPerSecond: link.BytesPerSecond},
		client: kafkaclient.New(m.ctx, m.node.Env,
			kafkaclient.Options{Source: link.Source, ClusterID: link.SourceID, Undelayed: link.Chronik, MaxResponse: maxBatch + 1<<20}),
		fetchers: map[route]*fetcher{}, forwarders: map[route]*forwarder{}, epochs: map[int32]*epochQueries{},
		unrouted: partitionSet{}}
	s.client.After(reviewEvery, s.review)
	return s
}

func (s *source) serves(link *cluster.ClusterLink) bool {
	return link != nil && link.Name == s.link.Name && link.Revision == s.link.Revision && link.SourceID == s.link.SourceID
}

func (s *source) close() {
	s.client.Close()
	delete(s.manager.sources, s.link.Name)
	for _, r := range slices.SortedFunc(maps.Keys(s.forwarders), func(a, b route) int {
		return cmp.Or(cmp.Compare(a.broker, b.broker), cmp.Compare(a.lane, b.lane))
	}) {
		s.forwarders[r].abandon()
	}
	for _, broker := range slices.Sorted(maps.Keys(s.epochs)) {
		s.epochs[broker].abandon()
	}
}

func (s *source) scheduleLookup() {
	if !s.lookingUp && len(s.unrouted) > 0 {
		s.lookingUp = true
		s.client.After(lookupEvery, s.lookUp)
	}
}

// lookUp asks for the leaders of the partitions whose backoff is over.
func (s *source) lookUp() {
	now, due := s.manager.monotonic(), partitionSet{}
	for p := range s.unrouted {
		if p.retryAt <= now && len(p.tokens) == 0 {
			due.add(p)
		}
	}
	var topics []string
	var asked []*partition
	for _, p := range due.sorted() {
		if p.diverged != "" {
			p.storeStop()
			continue
		}
		topics, asked = append(topics, p.topic.Name), append(asked, p)
	}
	finish := func() {
		s.lookingUp = false
		s.scheduleLookup()
	}
	if len(asked) == 0 {
		finish()
		return
	}
	s.client.Metadata(slices.Compact(topics), func(resp *kmsg.MetadataResponse, err error) {
		defer finish()
		byName := indexTopics(resp)
		for _, p := range asked {
			if !s.unrouted.has(p) {
				continue
			}
			problem := err
			if problem == nil {
				problem = s.route(p, byName[p.topic.Name])
			}
			if problem != nil {
				p.fail(problem)
			}
		}
	})
}

// indexTopics indexes a response's topics by name, and sorts each topic's partitions in place.
func indexTopics(resp *kmsg.MetadataResponse) map[string]*kmsg.MetadataResponseTopic {
	if resp == nil {
		return nil
	}
	byName := map[string]*kmsg.MetadataResponseTopic{}
	for i, t := range resp.Topics {
		if t.Topic != nil {
			byName[*t.Topic] = &resp.Topics[i]
		}
		slices.SortFunc(t.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int {
			return cmp.Compare(a.Partition, b.Partition)
		})
	}
	return byName
}

// locate finds a partition in the source's metadata.
func locate(p *partition, t *kmsg.MetadataResponseTopic) (*kmsg.MetadataResponseTopicPartition, error) {
	if t == nil {
		return nil, errNoTopic
	}
	if err := p.refusal(t.ErrorCode); err != nil {
		return nil, err
	}
	var none kafka.TopicID
	if id := p.topic.Mirror.SourceID; id != none && t.TopicID != none && id != t.TopicID {
		return nil, fmt.Errorf("%w: its id is %v, not %v", errRecreated, kafka.TopicID(t.TopicID), id)
	}
	if p.topic.Mirror.SourceDeleted() { // also without topic ids
		return nil, errRecreated
	}
	if int(p.index) >= len(t.Partitions) || t.Partitions[p.index].Partition != p.index {
		return nil, errNoTopic
	}
	part := &t.Partitions[p.index]
	if part.Leader < 0 {
		return nil, errNoLeader
	}
	return part, nil
}

// route gives a partition to a fetcher of its leader.
func (s *source) route(p *partition, t *kmsg.MetadataResponseTopic) error {
	part, err := locate(p, t)
	if err != nil {
		return err
	}
	s.assign(p, part)
	return nil
}

func (s *source) assign(p *partition, part *kmsg.MetadataResponseTopicPartition) {
	delete(s.unrouted, p)
	p.resume(kafka.LeaderEpoch(part.LeaderEpoch))
	s.fetcherFor(part.Leader).add(p)
}

// fetcherFor returns the broker's fetcher with the fewest partitions.
func (s *source) fetcherFor(broker int32) (best *fetcher) {
	// With many brokers, fewer connections to each do as well, and leave more memory for each request.
	for lane := range min(max(2*connections/max(len(s.client.Brokers()), 1), 1), connections) {
		r := route{broker, lane}
		f := s.fetchers[r]
		if f == nil {
			s.fetchers[r] = newFetcher(s, r)
			return s.fetchers[r]
		}
		if best == nil || len(f.members) < len(best.members) {
			best = f
		}
	}
	return best
}

// forwarderOf returns the forwarder paired with a partition's fetcher, creating it if needed.
func (s *source) forwarderOf(p *partition) *forwarder {
	r := route{p.fetcher.broker, connections + p.fetcher.lane}
	if s.forwarders[r] == nil {
		s.forwarders[r] = &forwarder{source: s, route: r}
	}
	return s.forwarders[r]
}

// refusal returns the error for the code with which the source answered a read, or nil.
func (p *partition) refusal(code int16) error {
	switch kerror.Code(code) {
	case kerror.None:
		return nil
	case kerror.UnknownTopicOrPartition, kerror.UnknownTopicID:
		return errNoTopic
	}
	right := "Read"
	if config.DelayOf(p.topic.Configs) > 0 {
		right = "Alter on the cluster, for the delayed records, and Read"
	}
	return kafkaclient.Refusal(code, right, fmt.Sprintf("topic %q", p.topic.Name))
}
