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
	node   *actors.Node
	peers  *peers
	absent *absences
	own    cluster.Settings

	// heard holds the settings from the hellos of members that have not registered any, as below feature level 5.
	heard       map[kafka.NodeID]cluster.Settings
	known       []config.Member
	unknown     []kafka.NodeID
	differences []health.Condition
	agreement   *config.Agreement
	// The fields above were computed from these.
	fromImage *cluster.Image
	fromHeard map[kafka.NodeID]cluster.Settings
}

// agree returns the cluster-wide agreement on settings, computed from the members' settings that this node knows.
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
		s.differences = append(s.differences, describeDifference(d, s.agreement, im))
	}
	return s.agreement
}

// sameSettings reports whether two images have the same level, registrations and dynamic configs, as most do.
func sameSettings(a, b *cluster.Image) bool {
	return a.FeatureLevel() == b.FeatureLevel() &&
		maps.EqualFunc(a.Nodes, b.Nodes, func(x, y *cluster.Node) bool { return *x == *y }) &&
		maps.EqualFunc(a.BrokerConfigs, b.BrokerConfigs, maps.Equal)
}

// awaited reports whether expiry must wait for a member's registration. Below feature level 5 it never does: the settings
// of a node that is down are ignored.
func (s *sharedSettings) awaited(im *cluster.Image, n *cluster.Node) bool {
	unknown := n.Settings == "" || slices.Contains(s.unknown, n.ID)
	return im.AtLeast(cluster.Level5) && n.ID != s.node.View.NodeID && unknown && !s.absent.excused(im, n.ID)
}

// reportsForCluster reports whether this node is the connected broker with the lowest id. Only that broker raises the
// conditions that all nodes share.
func (s *sharedSettings) reportsForCluster() bool {
	return !s.node.View.Image().IsController(s.node.View.NodeID) &&
		!slices.ContainsFunc(s.known, func(m config.Member) bool {
			id := kafka.NodeID(m.ID)
			return id < s.node.View.NodeID && !m.Controller && s.peers.connected(id) != nil
		})
}

func (s *sharedSettings) report() {
	var active []health.Condition
	if len(s.differences) > 0 && s.reportsForCluster() {
		active = s.differences
	}
	replaceConditions(s.node, health.SettingsDiffer, active, func(problem string) {
		s.node.Env.Log.Warn("nodes disagree on a setting", "detail", problem)
	})
	s.reportGroupsClaim()
}

func (s *sharedSettings) reportGroupsClaim() {
	var active []health.Condition
	im, access := s.node.View.Image(), &s.node.Config().Access
	if im.TokenGroups && !im.HasClaimSetting(access) && im.DeniesTokenGroups(access) && s.reportsForCluster() {
		c := health.Condition{Subject: config.KeyGroupsClaim, Problem: "tokens had groups here or at a link's source, but no " +
			"node has " + config.KeyGroupsClaim + ", so each Deny for a group applies to all OAuth logins"}
		active = append(active, c.Advise("name the claim, and %s; or, if tokens no longer have groups, delete all Deny ACLs "+
			"for groups, and add them again for the stored members", remedy.AlignSetting.With(config.KeyGroupsClaim)))
	}
	replaceConditions(s.node, health.GroupsClaimMissing, active, func(problem string) {
		s.node.Env.Log.Warn("groups claim is not set", "detail", problem)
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

// countHint is appended to the description of what remedy.ConfirmExpiry deletes.
const countHint = "; the command first shows how much"

func shownValue(value string) string { return cmp.Or(value, "empty") }

func describeDifference(d config.Difference, agreement *config.Agreement, im *cluster.Image) health.Condition {
	name := d.Names[0]
	advice := adviseOnDifference(d, agreement, im)
	var variants []string
	for _, v := range d.Variants {
		variants = append(variants, fmt.Sprintf("%s on %s (%s)", shownValue(v.Value), describeNodes(v.Nodes), v.Origin))
		if v.Origin != config.OriginNode {
			continue
		}
		for _, id := range v.Nodes {
			advice = remedy.Advise("%s; to remove the dynamic value, run %s", advice, remedy.UnsetNodeConfig.With(name, fmt.Sprint(id)))
		}
	}
	title, outcome := name, "each node uses its own value"
	if len(d.Names) > 1 {
		title += " (or " + strings.Join(d.Names[1:], ", ") + ")"
	}
	if d.Agreed {
		outcome = "the value in force is " + shownValue(d.Value)
	}
	if agreement.CompactionDeferred && name == "log.cleanup.policy" {
		outcome += ", and topics without their own policy refuse records without a key"
	}
	problem := fmt.Sprintf("%s is %s; %s", title, strings.Join(variants, ", and "), outcome)
	return health.Condition{Subject: name, Problem: problem}.Advise("%s", advice)
}

// adviseOnDifference says how to get each of the values that the operator may have meant.
func adviseOnDifference(d config.Difference, agreement *config.Agreement, im *cluster.Image) remedy.Advice {
	name := d.Names[0]
	align := remedy.AlignSetting.With(name)
	if !d.Agreed {
		return remedy.Advise("%s", align)
	}
	released := agreement.Released(name).Value(name)
	if released != d.Value {
		return adviseOnInheritance(d, released)
	}
	if dead := deadHolders(d, im); len(dead) > 0 && !im.AtLeast(cluster.Level6) {
		return remedy.Advise("%s, with the other nodes' %s; if it will not return, remove it, and run doctor again",
			remedy.StartNode.With(fmt.Sprint(dead[0])), name)
	}
	var unset []int32
	var choices []string
	for _, v := range d.Variants {
		switch {
		case v.Origin == config.OriginDefault && v.Value == d.Value:
			unset = v.Nodes
		case v.Origin != config.OriginDefault:
			choices = append(choices, v.Value)
		}
	}
	if len(unset) > 0 && len(choices) == 1 && choices[0] != d.Value {
		return remedy.Advise("%s: %s=%s if it is only missing on %s, or %s=%s if the default is intended",
			align, name, choices[0], describeNodes(unset), name, d.Value)
	}
	return remedy.Advise("%s; to keep what is in force, use %s=%s", align, name, d.Value)
}

// deadHolders returns the nodes that have the value in force, if all of them are dead.
func deadHolders(d config.Difference, im *cluster.Image) (ids []int32) {
	for _, v := range d.Variants {
		if v.Value == d.Value {
			ids = append(ids, v.Nodes...)
		}
	}
	if slices.ContainsFunc(ids, func(id int32) bool { return !im.Nodes[kafka.NodeID(id)].Dead }) {
		return nil
	}
	return ids
}

// adviseOnInheritance advises on a value that only inheritance or a dead node keeps in force. It suggests
// `cluster confirm` first if at least two running nodes set the other value, or the value is the default.
func adviseOnInheritance(d config.Difference, released string) remedy.Advice {
	name := d.Names[0]
	loss := fmt.Sprintf("%s=%s, and any data that only this value keeps", name, shownValue(d.Value)) + countHint
	confirm := remedy.Advise("if the running nodes' own value, %s, is intended, run %s", shownValue(released),
		remedy.ConfirmExpiry.Losing(loss, name))
	keep := remedy.Advise("to keep %s for good, %s", shownValue(d.Value), remedy.KeepSetting.With(name, d.Value))
	if d.OwnIsLikely {
		return remedy.Advise("%s; %s", confirm, keep)
	}
	return remedy.Advise("%s; %s", keep, confirm)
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
