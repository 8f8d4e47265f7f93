package broker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"chronik/actors"
	"chronik/actors/cluster"
	"chronik/actors/node/health"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// sharedSettings follows the settings that the members have registered, and reports where they differ.
type sharedSettings struct {
	node  *actors.Node
	peers *peers
	own   cluster.Settings

	// heard has the settings from the hellos of members that have not registered any, as below feature level 5.
	heard       map[kafka.NodeID]cluster.Settings
	known       []config.Member
	unknown     []kafka.NodeID
	differences []health.Condition
	agreement   *config.Agreement
	// The fields above were computed from these.
	fromImage *cluster.Image
	fromHeard map[kafka.NodeID]cluster.Settings
}

// agree returns what follows from the settings that this node knows.
func (s *sharedSettings) agree(im *cluster.Image) *config.Agreement {
	self := s.node.View.NodeID
	for _, p := range s.peers.sorted() {
		if p.memberOf(im) {
			s.heard[p.id] = p.up.Row.Settings
		}
	}
	maps.DeleteFunc(s.heard, func(id kafka.NodeID, _ cluster.Settings) bool {
		return im.Nodes[id] == nil || im.Nodes[id].Settings != ""
	})
	s.heard[self] = s.own // the registration may be that of an earlier start
	unchanged := s.fromImage != nil && maps.Equal(s.heard, s.fromHeard) && sameSettings(im, s.fromImage)
	s.fromImage = im
	if unchanged {
		return s.agreement
	}
	s.fromHeard = maps.Clone(s.heard)
	s.known, s.unknown = im.Members(s.heard)
	s.agreement = config.Agree(s.known, im.BrokerConfigs)
	s.differences = nil
	for _, d := range s.agreement.Differences {
		s.differences = append(s.differences, describeDifference(d, s.agreement.CompactionDeferred))
	}
	return s.agreement
}

// sameSettings reports whether two images have the same registrations and dynamic configs, as most do.
func sameSettings(a, b *cluster.Image) bool {
	return maps.EqualFunc(a.Nodes, b.Nodes, func(x, y *cluster.Node) bool { return *x == *y }) &&
		maps.EqualFunc(a.BrokerConfigs, b.BrokerConfigs, maps.Equal)
}

// awaited reports whether expiry must wait for a member's registration.
func (s *sharedSettings) awaited(im *cluster.Image, n *cluster.Node) bool {
	return im.AtLeast(cluster.Level5) && n.ID != s.node.View.NodeID &&
		(n.Settings == "" || slices.Contains(s.unknown, n.ID))
}

// speaksForCluster reports whether this is the first broker that runs. Only that one raises the conditions that all
// nodes share.
func (s *sharedSettings) speaksForCluster() bool {
	return !s.node.View.Image().IsController(s.node.View.NodeID) &&
		!slices.ContainsFunc(s.known, func(m config.Member) bool {
			id := kafka.NodeID(m.ID)
			return id < s.node.View.NodeID && !m.Controller && s.peers.connected(id) != nil
		})
}

func (s *sharedSettings) report() {
	var active []health.Condition
	if len(s.differences) > 0 && s.speaksForCluster() {
		active = s.differences
	}
	replaceConditions(s.node, health.SettingsDiffer, active, func(problem string) {
		s.node.Env.Log.Warn("nodes disagree on a setting", "detail", problem)
	})
}

// replaceConditions sets the conditions of a kind, and calls raised for each new one.
func replaceConditions(n *actors.Node, kind health.Kind, active []health.Condition, raised func(problem string)) {
	for _, c := range active {
		if n.Health.Conditions.Raise(kind, c) {
			raised(c.Problem)
		}
	}
	n.Health.Conditions.Replace(kind, active...)
}

// countHint ends the loss of remedy.ConfirmExpiry.
const countHint = "; the command first shows how much"

func describeDifference(d config.Difference, compactionDeferred bool) health.Condition {
	name := d.Names[0]
	shown := func(value string) string { return cmp.Or(value, "empty") }
	advice := remedy.Advise("%s", remedy.AlignSetting.With(name))
	var variants, replaced []string
	for _, v := range d.Variants {
		variants = append(variants, fmt.Sprintf("%s on %s (%s)", shown(v.Value), describeNodes(v.Nodes), v.Origin))
		if v.Origin == config.OriginInherited {
			replaced = append(replaced, shown(v.Own))
		}
		if v.Origin != config.OriginNode {
			continue
		}
		for _, id := range v.Nodes {
			advice = remedy.Advise("%s, then run %s", advice, remedy.UnsetNodeConfig.With(name, fmt.Sprint(id)))
		}
	}
	title, outcome := name, "each node uses its own value"
	if len(d.Names) > 1 {
		title += " (or " + strings.Join(d.Names[1:], ", ") + ")"
	}
	if d.Agreed {
		outcome = "the value in force is " + shown(d.Value)
		advice = remedy.Advise("%s; to keep what is in force, use %s=%s", advice, name, d.Value)
	}
	if compactionDeferred && name == "log.cleanup.policy" {
		outcome += ", and topics without their own policy refuse records without a key"
	}
	if len(replaced) > 0 {
		loss := fmt.Sprintf("what expires with %s instead of %s", strings.Join(replaced, " or "), shown(d.Value)) + countHint
		advice = remedy.Advise("%s; if the nodes' own value is right, run %s", advice, remedy.ConfirmExpiry.Losing(loss, name))
	}
	problem := fmt.Sprintf("%s is %s; %s", title, strings.Join(variants, ", and "), outcome)
	return health.Condition{Subject: name, Problem: problem}.Advise("%s", advice)
}

func describeNodes(ids []int32) string {
	if len(ids) == 1 {
		return fmt.Sprint("node ", ids[0])
	}
	var words []string
	for _, id := range ids {
		words = append(words, fmt.Sprint(id))
	}
	return "nodes " + strings.Join(words, ", ")
}
