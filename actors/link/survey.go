package link

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// configBatch is the number of topics in one DescribeConfigs request.
const configBatch = 200

// relation classifies a source topic by the state of the local topic with the same name.
type relation int

const (
	unselected  relation = iota // the link ignores it
	missing                     // it needs a mirror
	mirrored                    // the local topic is its mirror
	promoted                    // the local topic has been promoted
	shared                      // both have the same id, and this cluster is or was the primary
	recreated                   // one side has deleted the topic that both had, and created another
	displaced                   // the local topic is fenced and has another id, so it must be set aside
	orphaned                    // an orphaned mirror has its name
	conflicting                 // an unrelated local topic has its name
)

// sourceTopic is a topic in the source's metadata.
type sourceTopic struct {
	message.SourceTopic
	relation relation
	code     int16 // its error in the metadata
	omitted  []string
	queued   bool // its mirror is created in a later round
	// takenOver is set if the source has promoted its mirror of a topic that is writable here. drill is set if that promotion
	// was a drill.
	takenOver, drill bool
	err              error
}

// needsMirror reports whether the topic has no mirror, and the configs for one have been read.
func (s *sourceTopic) needsMirror() bool { return s.relation == missing && s.Configs != nil }

// survey lists the source's topics that concern a link, sorted by name. leftOut names the hosting provider's own topics, which
// the link skips.
func survey(h *host, c *kafkaclient.Client, l *cluster.ClusterLink, done func(found []*sourceTopic, leftOut []string, err error)) {
	listTopics(h.image(), c, l, func(all []kmsg.MetadataResponseTopic, err error) {
		if err != nil {
			done(nil, nil, err)
			return
		}
		var found []*sourceTopic
		var leftOut []string
		im := h.image()
		for i := range all {
			if t := &all[i]; t.Topic != nil && !t.IsInternal {
				if s := describeTopic(im, l, t); s.relation != unselected {
					found = append(found, s)
				} else if l.SkipsProviderTopic(s.Name) {
					leftOut = append(leftOut, s.Name)
				}
			}
		}
		slices.SortFunc(found, compareNames)
		omitSourceOrphans(h, c, l, found, func(found []*sourceTopic, err error) { done(found, leftOut, err) })
	})
}

// listTopics lists the source's topics. Topics that the link's pattern names but its user may not describe are included, with
// their authorization error.
func listTopics(im *cluster.Image, c *kafkaclient.Client, l *cluster.ClusterLink, done func([]kmsg.MetadataResponseTopic, error)) {
	c.Metadata(nil, func(listed *kmsg.MetadataResponse, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		unseen := map[string]bool{}
		for _, name := range l.NamedTopics() {
			if im.Topics[name] == nil {
				unseen[name] = true
			}
		}
		for _, t := range listed.Topics {
			if t.Topic != nil {
				delete(unseen, *t.Topic)
			}
		}
		if len(unseen) == 0 {
			done(listed.Topics, nil)
			return
		}
		c.Metadata(slices.Sorted(maps.Keys(unseen)), func(named *kmsg.MetadataResponse, err error) {
			if err != nil {
				done(nil, err)
				return
			}
			done(append(listed.Topics, slices.DeleteFunc(named.Topics, func(t kmsg.MetadataResponseTopic) bool {
				return kerror.Code(t.ErrorCode) != kerror.TopicAuthorizationFailed
			})...), nil)
		})
	})
}

func describeTopic(im *cluster.Image, l *cluster.ClusterLink, t *kmsg.MetadataResponseTopic) *sourceTopic {
	s := &sourceTopic{SourceTopic: message.SourceTopic{Name: *t.Topic, ID: t.TopicID, Partitions: int32(len(t.Partitions))}}
	for i, p := range t.Partitions {
		s.Term = max(s.Term, termAbove(kafka.LeaderEpoch(p.LeaderEpoch)))
		if factor := int16(len(p.Replicas)); i == 0 || factor < s.ReplicationFactor { // a reassignment adds replicas
			s.ReplicationFactor = factor
		}
	}
	s.code = t.ErrorCode
	s.classify(im, l)
	return s
}

// classify sets the topic's relation, and the error that follows from it.
func (s *sourceTopic) classify(im *cluster.Image, l *cluster.ClusterLink) {
	s.relation = relate(im.Topics[s.Name], l, s.Name, s.ID)
	s.err, s.queued = nil, false
	switch {
	case s.code != 0:
		s.err = kafkaclient.Refusal(s.code, "Describe", fmt.Sprintf("topic %q", s.Name))
	case s.relation == orphaned && l.Passive:
		s.err = errOnlyAtSource
	case s.relation == orphaned:
		s.err, s.queued = errOrphanHasName, true
	case s.relation == recreated || s.relation == conflicting:
		s.err = nameConflict(im.Topics[s.Name], l, s)
	}
}

// advisedError is a problem whose advice has remedies.
type advisedError struct {
	problem string
	advice  remedy.Advice
}

func (e *advisedError) Error() string { return e.problem + "; " + e.advice.Text }

func demoteRemedy(l *cluster.ClusterLink, topic string) remedy.Remedy {
	return remedy.Demote.With(l.Name, regexp.QuoteMeta(topic))
}

// nameConflict returns the error for different topics that have the same name. Its advice never deletes a writable topic.
func nameConflict(local *cluster.Topic, l *cluster.ClusterLink, s *sourceTopic) error {
	exclude := remedy.ExcludeTopics.With(l.Name, strings.TrimPrefix(l.Exclude+"|"+regexp.QuoteMeta(s.Name), "|"))
	switch {
	case local.Mirror.ReadOnly() && s.relation == recreated:
		return &advisedError{"the topic was created again at the source", remedy.Advise(
			"%s; to copy the new one, run on this cluster %s", remedy.CopyBack, remedy.DeleteTopic.Losing("all records of the old one", s.Name))}
	case local.Mirror.ReadOnly():
		return &advisedError{"a read-only topic of this name belongs to another cluster", remedy.Advise("leave it out with %s", exclude)}
	case l.Chronik && l.Excludes(s.Name, s.ID):
		return &advisedError{"the topic was created again here, and the source still has the earlier one", remedy.Advise(
			"keep clients away from it; link the source to this cluster, and follow the advice of `link status` there")}
	}
	return &advisedError{"another topic of this name exists here", remedy.Advise("if the source has the right one, "+
		"set this one aside with %s; otherwise leave it out with %s", demoteRemedy(l, s.Name), exclude)}
}

func relate(local *cluster.Topic, l *cluster.ClusterLink, name string, id kafka.TopicID) relation {
	var m cluster.Mirror
	if local != nil {
		m = mirrorOf(local)
	}
	linked := m.Link == l.Name
	followed := linked && (m.ReadOnly() || m.SourceID == id || m.SourceID == kafka.TopicID{}) // whatever the patterns say now
	ours := linked || (m.Link == "" && m.Cluster == l.SourceID)                               // a new link claims these
	switch {
	case !followed && !l.Selects(name), local == nil && l.Excludes(name, id):
		return unselected
	case local == nil:
		return missing
	case m.IsOrphan() && local.ID != id && !l.Selects(name):
		return unselected
	case ours && m.IsOrphan():
		return orphaned
	case m.DivergedFrom != "" && local.ID == id: // the source has a mirror of it
		return unselected
	case ours && m.State == cluster.Fenced && m.DivergedFrom == "" && local.ID != id:
		return displaced
	case l.Excludes(name, id) && local.ID != id, ours && m.SourceID != id && m.SourceID != kafka.TopicID{} && id != kafka.TopicID{}:
		return recreated
	case ours && m.SourceDeleted():
		return recreated
	case ours && m.Copying():
		return mirrored
	case ours && !m.ReadOnly():
		return promoted
	case l.Chronik && local.ID == id && (ours || !m.ReadOnly()):
		return shared
	case local.ID == id && (m.Cluster == l.SourceID || m.Generation > 1): // another link has it
		return unselected
	}
	return conflicting
}

// describeConfigs reads the named configs of topics, or all for nil.
func describeConfigs(c *kafkaclient.Client, ts []*sourceTopic, names []string,
	each func(*sourceTopic, *kmsg.DescribeConfigsResponseResource), done func(error)) {
	if len(ts) == 0 {
		done(nil)
		return
	}
	batch := ts[:min(len(ts), configBatch)]
	req, asked := &kmsg.DescribeConfigsRequest{}, byName(batch)
	for _, t := range batch {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.Name, ConfigNames: names})
	}
	kafkaclient.Do(c, kafkaclient.Any, req, func(resp *kmsg.DescribeConfigsResponse, err error) {
		if err != nil {
			done(err)
			return
		}
		for i, r := range resp.Resources {
			if t := asked[r.ResourceName]; t != nil {
				each(t, &resp.Resources[i])
			}
		}
		describeConfigs(c, ts[len(batch):], names, each, done)
	})
}

// readConfigs fills in the configs of topics, or their errors.
func readConfigs(c *kafkaclient.Client, mapper *configMapper, ts []*sourceTopic, done func(error)) {
	for _, t := range ts {
		t.err = errors.New("the source did not describe the topic's configs")
	}
	describeConfigs(c, ts, nil, func(t *sourceTopic, r *kmsg.DescribeConfigsResponseResource) {
		if r.ErrorCode != 0 {
			t.err = kafkaclient.Refusal(r.ErrorCode, "DescribeConfigs", fmt.Sprintf("topic %q", t.Name))
			return
		}
		t.Configs, t.omitted, t.err = mapper.translate(r.Configs)
	}, done)
}

// changes returns the source topics whose mirrors must be created, or need more partitions, new configs or a higher term.
func changes(im *cluster.Image, found []*sourceTopic) (out []message.SourceTopic) {
	for _, s := range found {
		t, next := im.Topics[s.Name], s.SourceTopic
		if s.needsMirror() {
			out = append(out, next)
		}
		if s.relation != mirrored || t == nil || !t.Mirror.Copying() {
			continue
		}
		next.ID = t.Mirror.SourceID // an upgrade of the source may have assigned one since
		if next.Term < t.Mirror.Term+cluster.LossTerms/2 {
			next.Term = 0 // raising it costs an election
		}
		if next.Term != 0 || int(next.Partitions) > len(t.Partitions) ||
			(next.Configs != nil && !maps.Equal(t.Configs, cluster.FollowConfigs(t.Configs, next.Configs))) {
			out = append(out, next)
		}
	}
	return out
}

func byName(found []*sourceTopic) map[string]*sourceTopic {
	all := make(map[string]*sourceTopic, len(found))
	for _, s := range found {
		all[s.Name] = s
	}
	return all
}

// noteResults copies the per-topic results of an AlterLink command into found.
func noteResults(found []*sourceTopic, results []message.TopicResult) {
	all := byName(found)
	for _, r := range results {
		all[r.Name].ReplicationFactor = max(r.ReplicationFactor, 0)
		if r.Code != 0 {
			all[r.Name].err = errors.New(r.Message)
			all[r.Name].queued = r.Code == kerror.ThrottlingQuotaExceeded
		}
	}
}

// termAbove returns a term that a partition's leader epoch does not reach soon.
func termAbove(epoch kafka.LeaderEpoch) wal.Term { return wal.Term(max(epoch, 0)) + cluster.LossTerms }
