package linksync

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/group"
	"chronik/actors/link/checklist"
	"chronik/actors/link/kafkaclient"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
	"chronik/protocol/must"
	"chronik/wal"
)

const (
	groupsAtOnce = 100 // for each source broker
	// resendAfter is when unchanged offsets are sent again: the group may have been deleted here.
	resendAfter = 30 * time.Second
	// A failed pass is repeated for retryFor, since coordinators load and transactions end within moments.
	retryFor   = 1500 * time.Millisecond
	retryPause = 100 * time.Millisecond
)

// groupState is what is remembered of a source group that has offsets for mirrors.
type groupState struct {
	share       bool
	digest      uint64 // of what was last stored
	stored      time.Duration
	activeUntil time.Duration // see quietAfter
}

// offsetSync runs the passes over the source's groups.
type offsetSync struct {
	*scope
	groups   map[string]*groupState
	rotation rotation
	finals   int           // under way
	latest   time.Duration // when the latest pass began
	last     Result        // of the latest periodic pass
}

func (s *offsetSync) periodic(ends Ends, done func(Result)) {
	s.attempt(ends, false, s.now()+retryFor, func(r Result) {
		s.last = r
		s.rotation.passes++
		done(r)
	})
}

func (s *offsetSync) final(ends Ends, done func(Result)) {
	s.finals++
	s.attempt(ends, true, s.now()+retryFor, func(r Result) {
		s.finals--
		done(r)
	})
}

func (s *offsetSync) attempt(ends Ends, final bool, until time.Duration, done func(Result)) {
	switch {
	case len(ends) == 0:
		done(Result{})
		return
	case !final && s.finals > 0:
		done(s.last)
		return
	}
	s.latest = max(s.latest+1, s.now())
	p := &offsetPass{offsetSync: s, source: groupReader{s.Client}, ends: ends, strict: final, listed: map[string]bool{},
		began: s.image(),
		copy:  message.OffsetCopy{Term: s.Node.View.Leader(wal.MetaGroup).Term, Began: int64(s.latest), Reversed: s.reversed()}}
	mirrors := storageDigest(p.began, ends)
	p.readAll = final || mirrors != s.rotation.mirrors
	p.run(func(err error) {
		r := p.result(err)
		if r.Err == nil && !final && !p.superseded() {
			s.rotation.succeeded(mirrors, p.listed)
		}
		switch {
		case p.superseded():
			done(s.last)
		case r.Err != nil && s.now() < until && !s.closed && (final || p.loading):
			s.Client.After(retryPause, func() { s.attempt(ends, final, until, done) })
		default:
			done(r)
		}
	})
}

// offsetPass copies the offsets of each group once. A failed group does not stop the others.
type offsetPass struct {
	*offsetSync
	source  groupReader
	ends    Ends
	strict  bool // this is a final pass: unstable offsets, unknown ends and coordinator moves are errors
	copy    message.OffsetCopy
	began   *cluster.Image
	readAll bool // quiet groups do not take turns

	listed                map[string]bool // whether a group has members
	copied                int
	moved, ahead, running []string
	items                 checklist.List
	loading               bool // a coordinator here was not ready
	refusal, failure      error
}

func (p *offsetPass) superseded() bool { return !p.strict && p.copy.Began != int64(p.latest) }
func (p *offsetPass) fail(err error)   { p.failure = cmp.Or(p.failure, err) }

// failGroup records a group's error. A persistent error becomes a checklist item that the operator can accept; any other fails
// the pass.
func (p *offsetPass) failGroup(name string, err error) {
	if !errors.Is(err, kafkaclient.ErrDenied) && !errors.Is(err, errOldShareGroup) {
		p.fail(err)
		return
	}
	p.refusal = cmp.Or(p.refusal, err)
	p.items.Add(checklist.Group.Of(name, "cannot read the offsets of group %q", name).Advise("%v", err))
}

func (p *offsetPass) result(err error) Result {
	r := Result{Copied: p.copied, Refusal: p.refusal, Err: cmp.Or(err, p.failure)}
	r.Items = slices.CompactFunc(p.items.Sorted(), func(a, b checklist.Item) bool { return a.Name == b.Name })
	r.Items.AddIfAny(checklist.MovedGroups, p.moved)
	r.Items.AddIfAny(checklist.GroupsAhead, p.ahead)
	r.Items.AddIfAny(checklist.RunningGroups, p.running)
	return r
}

// preview only finds out whether groups are hidden.
func (s *offsetSync) preview(done func(Result)) {
	groupReader{s.Client}.probeAccess(func(err error) {
		if errors.Is(err, kafkaclient.ErrDenied) {
			done(Result{Items: checklist.List{checklist.HiddenGroups.Item()}})
			return
		}
		done(Result{Err: err})
	})
}

func (p *offsetPass) run(done func(error)) {
	p.source.coordinators(func(before coordinators, err error) {
		if err != nil {
			done(err)
			return
		}
		p.fail(before.offline)
		var denied error
		all := newJoin(func(err error) {
			p.fail(err)
			if len(p.listed) == 0 { // an empty list may only mean that all groups are hidden
				p.refusal = cmp.Or(p.refusal, denied)
			}
			p.copyUnlisted(func(err error) {
				if err != nil || !p.strict {
					done(err)
					return
				}
				p.source.confirm(before, done)
			})
		})
		probed := all.add()
		p.source.probeAccess(func(err error) {
			if errors.Is(err, kafkaclient.ErrDenied) {
				p.items.Add(checklist.HiddenGroups.Item())
				denied, err = err, nil
			}
			probed(err)
		})
		for _, broker := range p.Client.Brokers() {
			p.copyBroker(kafkaclient.Broker(broker), all.add())
		}
		all.wait()
	})
}

func (p *offsetPass) copyBroker(broker kafkaclient.Target, done func(error)) {
	p.source.list(broker, func(groups []groupOffsets, err error) {
		p.fail(err)
		for _, g := range groups {
			p.listed[g.Group] = g.running
		}
		groups, skipped := p.dueGroups(groups, p.readAll, p.now())
		p.copied += skipped
		inChunks(groups, groupsAtOnce, func(chunk []groupOffsets, next func(error)) { p.copyGroups(broker, chunk, next) }, done)
	})
}

// copyUnlisted asks for the known groups that no broker has listed, as happens while a coordinator moves.
func (p *offsetPass) copyUnlisted(done func(error)) {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(p.groups)), func(name string) bool {
		_, listed := p.listed[name]
		return listed
	})
	forEach(names, groupsAtOnce, func(name string, next func(error)) {
		p.Client.ForgetCoordinator(name)
		known := p.groups[name]
		p.copyGroups(kafkaclient.Coordinator(name), []groupOffsets{{Group: name, Share: known != nil && known.share}}, func(err error) {
			if err != nil {
				p.failGroup(name, err)
			}
			next(nil)
		})
	}, done)
}

func (p *offsetPass) copyGroups(from kafkaclient.Target, groups []groupOffsets, done func(error)) {
	var changed []groupOffsets
	p.rotation.begin(groups)
	p.source.read(from, groups, func(g groupOffsets, err error) {
		if err != nil {
			p.failGroup(g.Group, err)
			return
		}
		if len(g.Offsets) == 0 {
			delete(p.groups, g.Group)
		}
		g.Offsets = p.clampOffsets(g)
		if len(g.Offsets) == 0 {
			return
		}
		if p.listed[g.Group] {
			p.running = append(p.running, strconv.Quote(g.Group))
		}
		known := p.groups[g.Group]
		if known != nil && !p.strict && p.now()-known.stored < resendAfter && known.digest == p.digest(g) {
			p.copied++
			return
		}
		next := &groupState{share: g.Share}
		if known != nil {
			next.activeUntil = known.activeUntil
		}
		if p.listed[g.Group] || (known != nil && known.digest != 0 && known.digest != p.digest(g)) {
			next.activeUntil = p.now() + quietAfter
		}
		p.groups[g.Group] = next
		changed = append(changed, g)
	}, func(err error) {
		if err != nil || len(changed) == 0 {
			done(err)
			return
		}
		p.checkTopics(changed, done)
	})
}

// digest hashes a group's offsets to detect changes. It includes the topics' storage ids, since a recreated mirror has lost
// its committed offsets.
func (p *offsetPass) digest(g groupOffsets) uint64 {
	var stored []kafka.TopicID
	for _, o := range g.Offsets {
		if t := p.began.Topics[o.Topic]; t != nil {
			stored = append(stored, t.StoredAs())
		}
	}
	return cluster.Fingerprint(g) ^ cluster.Fingerprint(slices.Compact(stored))
}

// clampOffsets returns a group's offsets for the pass's topics, each capped at its mirror's end offset. The group
// stays due unless all of them are usable as they are.
func (p *offsetPass) clampOffsets(g groupOffsets) (offsets []offset) {
	ahead, failed := false, false
	for _, o := range g.Offsets {
		ends, wanted := p.ends[o.Topic]
		failed = failed || (wanted && o.code != kerror.None)
		switch {
		case !wanted || (o.code == kerror.None && o.Offset < 0):
		case o.code == kerror.UnstableOffsetCommit:
			if p.strict {
				p.fail(fmt.Errorf("group %q has offsets for topic %q in an open transaction; stop its application", g.Group, o.Topic))
			}
		case o.code != kerror.None:
			p.failGroup(g.Group, kafkaclient.Refusal(int16(o.code), "Describe", fmt.Sprintf("topic %q and group %q", o.Topic, g.Group)))
		case o.Partition < 0 || int(o.Partition) >= len(ends) || ends[o.Partition] < 0:
			ahead = true
			if p.strict {
				p.fail(fmt.Errorf("the end of mirror %s-%d is unknown", o.Topic, o.Partition))
			}
		case o.Offset > int64(ends[o.Partition]):
			ahead = true
			offsets = append(offsets, offset{Topic: o.Topic, Partition: o.Partition, Offset: int64(ends[o.Partition]), Epoch: -1, Capped: true})
		default:
			offsets = append(offsets, o)
		}
	}
	if ahead {
		p.ahead = append(p.ahead, strconv.Quote(g.Group))
	} else if !failed {
		delete(p.rotation.incomplete, g.Group)
	}
	slices.SortFunc(offsets, func(a, b offset) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return offsets
}

// checkTopics stores the offsets of those topics that the source has not recreated.
func (p *offsetPass) checkTopics(groups []groupOffsets, done func(error)) {
	names := map[string]bool{}
	for _, g := range groups {
		for _, o := range g.Offsets {
			names[o.Topic] = true
		}
	}
	p.Client.Metadata(slices.Sorted(maps.Keys(names)), func(m *kmsg.MetadataResponse, err error) {
		if err != nil || p.superseded() || p.current() == nil {
			done(cmp.Or(err, errInactive))
			return
		}
		im, topics := p.image(), map[string]kafka.TopicID{}
		for _, theirs := range m.Topics {
			t := im.Topics[text(theirs.Topic)]
			if t != nil && t.Mirror != nil && !t.Mirror.SourceDeleted() &&
				(t.Mirror.SourceID == theirs.TopicID || t.Mirror.SourceID == kafka.TopicID{}) {
				topics[t.Name] = t.StoredAs()
				delete(names, t.Name)
			}
		}
		if len(names) > 0 {
			p.fail(fmt.Errorf("topics were deleted or recreated at the source: %s", health.SomeOf(slices.Sorted(maps.Keys(names)))))
		}
		for i := range groups {
			groups[i].Offsets = slices.DeleteFunc(groups[i].Offsets, func(o offset) bool { return names[o.Topic] })
		}
		p.store(groups, topics, done)
	})
}

func (p *offsetPass) store(groups []groupOffsets, topics map[string]kafka.TopicID, done func(error)) {
	log := p.image().Topics[group.TopicName]
	if log == nil {
		p.loading = true
		p.Box.Context().Send(p.Node.Broker(), &message.EnsureTopic{Name: group.TopicName, Internal: true})
		p.Box.After(retryPause, func() { done(fmt.Errorf("waiting for %s to be created", group.TopicName)) })
		return
	}
	byNode := map[kafka.NodeID][]groupOffsets{}
	for _, g := range groups {
		l := p.Node.View.Leader(log.Partitions[group.PartitionFor(g.Group, len(log.Partitions))].Group)
		if l.Leader == kafka.NoNode {
			p.stored(g, kerror.CoordinatorNotAvailable)
		} else {
			byNode[l.Leader] = append(byNode[l.Leader], g)
		}
	}
	forEach(slices.Sorted(maps.Keys(byNode)), len(byNode), func(node kafka.NodeID, next func(error)) {
		body := must.JSON(storeRequest{Copy: p.copy, Topics: topics, Groups: byNode[node], Compare: true})
		p.CallNode(node, body, func(reply json.RawMessage, err error) {
			var codes []kerror.Code
			if err != nil || json.Unmarshal(reply, &codes) != nil || len(codes) != len(byNode[node]) {
				p.fail(fmt.Errorf("node %d: %w", node, cmp.Or(err, errors.New("invalid reply"))))
				codes = nil
			}
			for i, code := range codes {
				p.stored(byNode[node][i], code)
			}
			next(nil)
		})
	}, done)
}

func (p *offsetPass) stored(g groupOffsets, code kerror.Code) {
	switch code {
	case kerror.None:
		p.copied++
		state := cmp.Or(p.groups[g.Group], &groupState{share: g.Share})
		state.digest, state.stored = p.digest(g), p.now()
		p.groups[g.Group] = state
	case groupMoved:
		p.moved = append(p.moved, strconv.Quote(g.Group))
	case message.GroupBehind, kerror.GroupIDNotFound: // the latter: it is another kind of group here
		p.items.Add(behindItem(p.Link.Name, g))
	case kerror.NonEmptyGroup:
		p.items.Add(checklist.Group.Of(g.Group, "group %q is in use here, and may be behind its offsets at the source", g.Group).
			Advise("finish this cluster's upgrade, so that they can be compared"))
	case kerror.InvalidCommitOffsetSize, kerror.GroupMaxSizeReached:
		p.fail(fmt.Errorf("the coordinator has no room for group %q (%w); delete unused groups, or add memory", g.Group, code))
	default:
		p.loading = p.loading || code.CoordinatorMoves()
		p.fail(fmt.Errorf("cannot store the offsets of group %q: %w", g.Group, code))
	}
}

func behindItem(link string, g groupOffsets) checklist.Item {
	var topics, patterns []string
	for i, o := range g.Offsets {
		if i == 0 || o.Topic != g.Offsets[i-1].Topic {
			topics, patterns = append(topics, o.Topic), append(patterns, regexp.QuoteMeta(o.Topic))
		}
	}
	return checklist.Group.Of(g.Group, "group %q is in use here, and behind its offsets at the source", g.Group).On(topics...).
		Advise("stop it here; to continue here from the source's offsets, run %s; if it belongs at the source, %s has "+
			"the link copy them again", remedy.CopyOffsets.Losing("its offsets here for these topics", link, g.Group,
			strings.Join(patterns, "|")), remedy.RecopyGroup.Losing("all its offsets here, also for other topics", g.Group))
}
