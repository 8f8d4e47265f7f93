package group

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/group/consumer"
	"chronik/actors/group/share"
	"chronik/protocol/kafka"
	"chronik/protocol/kerror"
)

// shareGroup is a share group (KIP-932). Package share decides for it; this type turns its drafts into
// decisions, keeps the members' deadlines, and has the share coordinator keep the state of its partitions.
type shareGroup struct {
	*groupIO
	*share.Group // persistent; nil: the group is of another kind
	log          *logQueue
	memory       share.Memory
	deadlines    deadlines
	states       shareStates
	// original is the number of partitions that a topic had when the group subscribed or was reset, until they all have state.
	// It is 0 for a topic that was deleted and created again while members were subscribed.
	original map[kafka.TopicID]int32
	// read has the names of the subscribed topics that have had state. A name outlasts its topic, but not its subscribers.
	read map[string]bool
}

func (g *shareGroup) apply(f *share.Fact) {
	if g.Group == nil {
		g.Group = share.NewGroup()
	}
	g.Apply(f)
	if f.Unsettles() {
		g.memory = share.Memory{}
	}
	if g.Blank() {
		g.Group, g.deadlines.members = nil, nil
	}
}

// member returns a member, or nil. There need not be a share group.
func (g *shareGroup) member(id string) *share.Member {
	if g.Group == nil {
		return nil
	}
	return g.Members[id]
}

func (g *shareGroup) draft() *share.Draft {
	l := g.limits()
	group := g.Group
	if group == nil {
		group = share.NewGroup()
	}
	return share.NewDraft(group, &g.memory, l.topics, l.share, g.now)
}

// decision ends a draft.
func (g *shareGroup) decision(draft *share.Draft, reply kmsg.Response) decision {
	d := decision{records: encoded(g.id, draft.Facts), why: draft.Why, converts: g.Group == nil, reply: reply}
	if len(d.records) > 0 {
		d.stored = g.restore
	}
	return d
}

// arrived is as for a consumer group.
func (g *shareGroup) arrived(id string, epoch int32) {
	if m := g.member(id); m != nil && m.Epoch == epoch {
		g.heard(id)
	}
}

// heard restarts a member's session timeout. That of a new member starts when the member is stored.
func (g *shareGroup) heard(id string) {
	if g.member(id) != nil {
		g.deadlines.start(id, sessionTimer, g.limits().share.Session)
	}
}

// heartbeat decides a ShareGroupHeartbeat.
func (g *shareGroup) heartbeat(c *call, req *kmsg.ShareGroupHeartbeatRequest) (decision, error) {
	draft := g.draft()
	if req.MemberEpoch == share.Leaving {
		r, err := draft.Leave(req)
		return g.decision(draft, r), err
	}
	r, err := draft.Heartbeat(req, consumer.Client{ID: c.ClientID, Host: c.ClientHost})
	if err != nil {
		return decision{}, err
	}
	g.heard(req.MemberID)
	if draft.Rests() {
		return g.decision(draft, r), nil
	}
	unmade := g.toMake(draft.Group())
	if len(unmade) > 0 {
		g.noteOriginal(draft.Group(), unmade)
		draft.Initializing(unmade)
	}
	return g.decision(draft, r).then(func() { g.makeState(unmade) }), nil
}

// toMake returns the partitions whose state has to be requested now.
func (g *shareGroup) toMake(group *share.Group) (out []share.Partition) {
	for _, p := range group.Missing(g.limits().topics) {
		if at, ok := g.states.making[p]; !ok || reached(at, g.now) {
			out = append(out, p)
		}
	}
	return out
}

// noteOriginal records the size of the topics in which the group is about to get its first state.
func (g *shareGroup) noteOriginal(group *share.Group, unmade []share.Partition) {
	if g.original == nil {
		g.original = map[kafka.TopicID]int32{}
	}
	for _, p := range unmade {
		_, initializing := group.State.Initializing[p.Topic]
		_, initialized := group.State.Initialized[p.Topic]
		if !initializing && !initialized {
			l := g.limits()
			name, n, _ := l.topics.Name(p.Topic)
			if g.read[name] && !l.grown.prefilled(name) {
				n = 0
			}
			g.original[p.Topic] = int32(n)
		}
	}
}

// noteRead brings read up to date with the subscriptions and the state.
func (g *shareGroup) noteRead() {
	had := map[string]bool{}
	maps.Copy(had, g.read)
	for _, topics := range []map[kafka.TopicID]share.Topic{g.State.Initializing, g.State.Initialized} {
		for _, t := range topics {
			had[t.Name] = true
		}
	}
	g.read = map[string]bool{}
	for _, name := range g.Subscribed() {
		if had[name] {
			g.read[name] = true
		}
	}
}

// needsOriginal reports whether a topic's state is being created, or exists in only some of its first n partitions.
func (g *shareGroup) needsOriginal(t kafka.TopicID, n int32) bool {
	if g.Group == nil {
		return false
	}
	made := g.State.Initialized[t].Partitions
	below, _ := slices.BinarySearch(made, n)
	partial := len(made) > 0 && below < int(n)
	return partial || len(g.State.Initializing[t].Partitions) > 0
}

// startOf returns the start offset of a new state: 0 in a partition that was added to a topic that the group knows, and
// otherwise -1, which leaves it to share.auto.offset.reset. If a failover has lost original, a partition counts as added once
// another one has state: the group may then get old records, but skips none.
func (g *shareGroup) startOf(p share.Partition) int64 {
	_, added := g.State.Initialized[p.Topic]
	if n, ok := g.original[p.Topic]; ok {
		added = p.Index >= n
	}
	if added {
		return 0
	}
	return -1
}

// makeState asks the share coordinator to create the state of partitions.
func (g *shareGroup) makeState(list []share.Partition) {
	if len(list) == 0 || g.Group == nil {
		return
	}
	g.states.initialize(list, g.Epoch, false, g.startOf, func(made []share.Partition, _ map[share.Partition]int16) {
		g.noteMade(made, func(kerror.Code) {})
	})
}

// remake asks again for states that could not be created.
func (g *shareGroup) remake() {
	if len(g.states.making) == 0 {
		return
	}
	list := g.toMake(g.Group)
	list = slices.DeleteFunc(list, func(p share.Partition) bool { return g.states.making[p].IsZero() })
	for p, at := range g.states.making { // of partitions that nobody reads any more
		if reached(at, g.now) && !slices.Contains(list, p) {
			delete(g.states.making, p)
		}
	}
	g.makeState(list)
}

// noteMade stores which partitions have state. It leaves out those whose deletion has begun meanwhile.
func (g *shareGroup) noteMade(made []share.Partition, then func(kerror.Code)) {
	noted := func(code kerror.Code) {
		for _, p := range made {
			delete(g.states.making, p)
		}
		maps.DeleteFunc(g.original, func(t kafka.TopicID, n int32) bool { return !g.needsOriginal(t, n) })
		then(code)
	}
	g.log.enqueue(&op{decide: func() []record {
		if g.Group == nil {
			noted(kerror.None)
			return nil
		}
		d := g.draft()
		d.Initialized(slices.DeleteFunc(slices.Clone(made), func(p share.Partition) bool {
			_, found := slices.BinarySearch(g.State.Initializing[p.Topic].Partitions, p.Index)
			return !found
		}))
		if len(d.Facts) == 0 {
			noted(kerror.None)
		}
		return encoded(g.id, d.Facts)
	}, done: noted})
}

// restore starts the session timeouts of new members, and drops those of members that have left.
func (g *shareGroup) restore() {
	g.noteRead()
	keepOnly(&g.deadlines, g.Members)
	for id := range g.Members {
		if !g.deadlines.running(id, sessionTimer) {
			g.heard(id)
		}
	}
}

func (g *shareGroup) overdue() []decider {
	g.remake()
	return g.deadlines.removals(func(id string, missed timer) decision {
		draft := g.draft()
		draft.Expel(g.Members[id].String()+missed.overstayed("partitions"), id)
		return g.decision(draft, nil)
	})
}

func (g *shareGroup) next() time.Time {
	soonest := g.deadlines.next()
	for _, t := range g.states.making {
		soonest = earlier(soonest, t)
	}
	return soonest
}

func (g *shareGroup) serve(c *call) decider {
	g.reply(c, refuseClassic(c.Request))
	return nil
}

func (g *shareGroup) yield(*kmsg.JoinGroupRequest) (decision, bool) { return decision{}, false }

func (g *shareGroup) tombstones() []record {
	draft := g.draft()
	draft.Tombstones()
	return encoded(g.id, draft.Facts)
}

// mayCommit refuses a commit that arrived before the group became a share group.
func (g *shareGroup) mayCommit(*kmsg.OffsetCommitRequest) kerror.Code { return kerror.GroupIDNotFound }

func (g *shareGroup) mayFetch(*kmsg.OffsetFetchRequestGroup) kerror.Code { return kerror.None }

func (g *shareGroup) subscribedTo(string) bool { return false }

func (g *shareGroup) retainedSince(_ string, c committed, _ time.Duration) (time.Time, bool) {
	return time.UnixMilli(c.CommittedAt), true
}

func (g *shareGroup) name() string { return typeShare }

func (g *shareGroup) status() status { return status{typeShare, g.StateName(), g.Epoch} }

func (g *shareGroup) size() int { return len(g.Members) }

func (g *shareGroup) settled() bool { return g.Settled() }

func (g *shareGroup) waitingFor() (out []string) {
	for _, id := range g.IDs() {
		if m := g.Members[id]; m.Epoch != g.Epoch {
			out = append(out, fmt.Sprintf("%v: epoch %d of %d", m, m.Epoch, g.Epoch))
		}
	}
	return out
}

// description answers ShareGroupDescribe 1 for this group, or with err if there is none.
func (g *shareGroup) description(req *kmsg.ShareGroupDescribeRequest, err error) *kmsg.ShareGroupDescribeResponse {
	r := refuse(req, kerror.None).(*kmsg.ShareGroupDescribeResponse)
	x := &r.Groups[0]
	if err != nil {
		x.ErrorCode, x.ErrorMessage = failure(err)
		return r
	}
	topics := g.limits().topics
	x.GroupState, x.GroupEpoch, x.AssignmentEpoch, x.Assignor = g.StateName(), g.Epoch, g.TargetEpoch, share.Assignor
	for _, id := range g.IDs() {
		m := g.Members[id]
		y := kmsg.NewShareGroupDescribeResponseGroupMember()
		y.MemberID, y.RackID, y.MemberEpoch, y.ClientID, y.ClientHost, y.SubscribedTopicNames = m.ID, m.Rack, m.Epoch, m.ClientID, m.ClientHost, m.Topics
		for _, t := range consumer.TopicsOf(m.Assigned) {
			if name, _, ok := topics.Name(t); ok {
				z := kmsg.NewShareGroupDescribeResponseGroupMemberAssignmentTopicPartition()
				z.TopicID, z.Topic, z.Partitions = t, name, m.Assigned[t]
				y.Assignment.TopicPartitions = append(y.Assignment.TopicPartitions, z)
			}
		}
		x.Members = append(x.Members, y)
	}
	return r
}
