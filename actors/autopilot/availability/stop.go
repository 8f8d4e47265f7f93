package availability

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"chronik/actors/autopilot/quorum"
	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// LeaderTimeout is how long a check waits for each response of the metadata leader.
const LeaderTimeout = 2 * time.Second

const (
	// MaxNamed is how many groups, and how many topics, a Verdict names.
	MaxNamed    = 20
	metadataLog = "__cluster_metadata-0"
)

// Verdict says whether nodes can stop.
type Verdict struct {
	CanStop bool   `json:"can_stop"`
	Summary string `json:"summary"`
	// Blocking is the number of groups that need the nodes, and First lists up to MaxNamed of them.
	Blocking int       `json:"blocking"`
	First    []Blocker `json:"first"`
	// Never is how many of the blocking groups need the nodes even with all replicas in sync, so that waiting is in vain.
	// NeverTopics lists some of their topics.
	Never       int      `json:"never,omitempty"`
	NeverTopics []string `json:"never_topics,omitempty"`
	// Accepted is the number of such partitions that do not block, because the caller has named their topics.
	Accepted int `json:"accepted,omitempty"`
}

// Blocker is a group that needs the nodes.
type Blocker struct {
	Partition string         `json:"partition"`
	Problem   string         `json:"problem"`
	Replicas  []kafka.NodeID `json:"replicas"`
	InSync    []kafka.NodeID `json:"in_sync"`
}

// Unknown is the verdict of a node that cannot confirm its metadata.
func Unknown() *Verdict {
	return &Verdict{Summary: "unknown: this node has no contact with a metadata quorum", First: []Blocker{}}
}

// Check holds the inputs of a Verdict. The caller reads Committed, passes a metadata barrier, and then asks for Quorum.
type Check struct {
	View   *cluster.View
	Config *config.Broker
	// Committed is the index that a metadata voter must have to be in sync.
	Committed wal.Index
	Quorum    message.QuorumState
	// Accept names topics whose partitions may become unavailable, if no waiting can prevent that.
	Accept []string
}

// CanStop decides whether the given nodes can stop together. It fails if one of them is not a member.
func (c *Check) CanStop(nodes []kafka.NodeID) (*Verdict, error) {
	if len(c.Quorum.Voters) == 0 {
		return Unknown(), nil
	}
	im := c.View.Image()
	nodes = slices.Compact(slices.Sorted(slices.Values(nodes)))
	for _, id := range nodes {
		if im.Nodes[id] == nil {
			return nil, fmt.Errorf("node %d is not a cluster member", id)
		}
	}
	a := &assessment{Check: c, lost: nodes, nodeOf: map[wal.ReplicaID]kafka.NodeID{}, counts: map[string]int{},
		verdict: Verdict{First: []Blocker{}}}
	for _, n := range im.Nodes {
		a.nodeOf[n.Replica] = n.ID
	}
	a.relays(im)
	a.metadata(im)
	for _, name := range slices.SortedFunc(maps.Keys(im.Topics), health.InternalLast) {
		a.topic(im, im.Topics[name])
	}
	return a.conclude(im), nil
}

type assessment struct {
	*Check
	lost    []kafka.NodeID
	nodeOf  map[wal.ReplicaID]kafka.NodeID // by registration
	counts  map[string]int                 // partitions by problem
	reasons []string
	verdict Verdict
}

// nodes maps replicas to their nodes. A replica on a replaced disk maps to NoNode, which is never in sync.
func (a *assessment) nodes(replicas []wal.ReplicaID) []kafka.NodeID {
	out := make([]kafka.NodeID, len(replicas))
	for i, r := range replicas {
		out[i] = kafka.NoNode
		if id, ok := a.nodeOf[r.Registration()]; ok {
			out[i] = id
		}
	}
	return out
}

// healthy leaves out the nodes that are down or cannot write: they stay in an ISR for a while.
func (a *assessment) healthy(nodes []kafka.NodeID) []kafka.NodeID {
	return slices.DeleteFunc(append([]kafka.NodeID{}, nodes...), func(n kafka.NodeID) bool {
		return n == kafka.NoNode || !a.View.Online(n) || !a.View.Fit(n)
	})
}

func (a *assessment) affects(nodes []kafka.NodeID) bool {
	return slices.ContainsFunc(nodes, func(n kafka.NodeID) bool { return slices.Contains(a.lost, n) })
}

// relays blocks the stop if two remaining nodes reach each other only through nodes that stop.
func (a *assessment) relays(im *cluster.Image) {
	cut := a.View.CutLinks()
	for _, link := range slices.SortedFunc(maps.Keys(cut), func(x, y cluster.Link) int { return slices.Compare(x[:], y[:]) }) {
		if a.affects(link[:]) || im.Nodes[link[0]] == nil || im.Nodes[link[1]] == nil {
			continue
		}
		var stops, stays bool
		for n := range im.Nodes {
			if a.View.Online(n) && !cut[cluster.LinkBetween(n, link[0])] && !cut[cluster.LinkBetween(n, link[1])] {
				lost := slices.Contains(a.lost, n)
				stops, stays = stops || lost, stays || !lost
			}
		}
		if stops && !stays {
			a.reasons = append(a.reasons, fmt.Sprintf("the link between nodes %d and %d is cut, and no other node "+
				"can relay it; repair the link first", link[0], link[1]))
			return
		}
	}
}

func (a *assessment) metadata(im *cluster.Image) {
	var voters, inSync []wal.ReplicaID
	for _, v := range a.Quorum.Voters {
		if v.Learner {
			continue
		}
		voters = append(voters, v.Replica)
		if v.LogEnd > int64(a.Committed) {
			inSync = append(inSync, v.Replica)
		}
	}
	all := a.nodes(voters)
	g := quorum.Group[kafka.NodeID]{Voters: all, InSync: a.healthy(a.nodes(inSync))}
	if len(a.Quorum.Outgoing) > 0 {
		g.Voters, g.Joint = a.nodes(a.Quorum.Outgoing), a.nodes(a.Quorum.Incoming)
	}
	if outcome := g.Without(a.lost); outcome != quorum.Available && a.affects(all) {
		a.reasons = append(a.reasons, "metadata quorum: "+outcome.String())
		a.verdict.Blocking++
		a.verdict.First = append(a.verdict.First, Blocker{metadataLog, outcome.String(), all, g.InSync})
		if len(g.Joint) == 0 && !gainsVoter(im, all) && a.alwaysBlocks(im, g) {
			a.verdict.Never++
		}
	}
}

func (a *assessment) topic(im *cluster.Image, t *cluster.Topic) {
	cfg, _ := config.EffectiveTopic(t.Configs, a.Config) // replicas also skip an invalid config
	for _, p := range t.Partitions {
		g := quorum.Group[kafka.NodeID]{Voters: a.nodes(p.Voters), Joint: a.nodes(p.TargetVoters),
			MinInSync: cfg.MinInsyncReplicas}
		if !a.affects(g.Voters) && !a.affects(g.Joint) && !a.affects(a.nodes(p.Former)) {
			continue
		}
		l := a.View.Leader(p.Group)
		g.InSync = a.healthy(l.InSync)
		outcome := g.Without(a.lost)
		problem := outcome.String()
		switch {
		case !HasLeader(a.View, l):
			problem = "no leader"
		case len(p.Former) > 0:
			problem = "voters unknown until a changed reassignment ends"
		case outcome == quorum.Available && a.needsUnconfirmed(g, l.Leader):
			problem = "ISR unconfirmed for replica.lag.time.max.ms after a restart (the leader runs an older release)"
		case outcome == quorum.Available:
			continue
		case p.Target != nil:
			problem += " during a reassignment"
		}
		if a.alwaysBlocks(im, g) {
			if slices.Contains(a.Accept, t.Name) {
				a.verdict.Accepted++
				continue
			}
			a.verdict.addNever(t.Name)
		}
		a.counts[problem]++
		a.verdict.Blocking++
		if len(a.verdict.First) < MaxNamed {
			name := fmt.Sprintf("%s-%d", t.Name, p.Index)
			a.verdict.First = append(a.verdict.First, Blocker{name, problem, p.All(), g.InSync})
		}
	}
}

// needsUnconfirmed reports whether a group depends on a follower that may have just restarted, under a leader without
// StrictISR.
func (a *assessment) needsUnconfirmed(g quorum.Group[kafka.NodeID], leader kafka.NodeID) bool {
	if StrictISR(a.View.Image(), leader) {
		return false
	}
	g.InSync = slices.DeleteFunc(slices.Clone(g.InSync), func(n kafka.NodeID) bool {
		if n == a.View.NodeID {
			return a.View.RecentlyConnected(leader)
		}
		return n != leader && a.View.RecentlyConnected(n)
	})
	return g.Without(a.lost) != quorum.Available
}

func (a *assessment) conclude(im *cluster.Image) *Verdict {
	v := &a.verdict
	if v.Blocking == 0 && len(a.reasons) == 0 {
		v.CanStop, v.Summary = true, "yes: every affected group keeps its majority and minimum ISR"
		if v.Accepted > 0 {
			v.Summary += ", except for " + count(v.Accepted, "partition") + " of accepted topics"
		}
		return v
	}
	for _, problem := range slices.Sorted(maps.Keys(a.counts)) {
		noun := "partitions"
		if a.counts[problem] == 1 {
			noun = "partition"
		}
		a.reasons = append(a.reasons, fmt.Sprintf("%d %s: %s", a.counts[problem], noun, problem))
	}
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		switch {
		case slices.Contains(a.lost, id):
		case !a.View.Online(id):
			a.reasons = append(a.reasons, fmt.Sprintf("node %d is down", id))
		case !a.View.Fit(id):
			a.reasons = append(a.reasons, fmt.Sprintf("node %d is slow or has a full disk", id))
		}
	}
	if v.Never > 0 {
		a.reasons = slices.Insert(a.reasons, 0, "never, even with all replicas in sync")
		if v.Blocking > v.Never { // the chart's preStop hook looks for these words
			a.reasons = append(a.reasons, fmt.Sprintf("waiting can help %d of the %d partitions", v.Blocking-v.Never, v.Blocking))
		}
	}
	v.Summary = "no: " + strings.Join(a.reasons, "; ")
	return v
}

// HasLeader reports whether a group has a leader whose node is up.
func HasLeader(v *cluster.View, l *cluster.Leadership) bool {
	return l.Leader != kafka.NoNode && v.Online(l.Leader)
}

// StrictISR reports whether a leader lists only replicas that have caught up. Releases before feature level 4 list a
// restarted replica for replica.lag.time.max.ms, whatever it lacks.
func StrictISR(im *cluster.Image, leader kafka.NodeID) bool {
	n := im.Nodes[leader]
	return im.AtLeast(cluster.Level4) || (n != nil && n.Supports.MaxLevel() >= cluster.Level4)
}
