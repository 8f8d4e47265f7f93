package metadata

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/actors/node/health/remedy"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/wal"
)

// Import decodes what Export has encoded.
func Import(snapshot []byte) (*cluster.Image, error) {
	s, err := decodeSnapshot(snapshot)
	if err != nil {
		return nil, err
	}
	return s.image(), nil
}

// SeedTerm returns the term at which a restored log continues. The lost cluster may have held elections after the
// point, and clients ignore leader epochs below those that they have seen.
func SeedTerm(stored wal.Term) (wal.Term, error) {
	if stored > maxRevivalTerm-cluster.LossTerms {
		return 0, fmt.Errorf("leader epoch %d is too close to its limit", stored)
	}
	return stored + cluster.LossTerms, nil
}

// Restore returns the first snapshot of a new cluster with the topics, configs, users, ACLs and quotas of a restore
// point. Every partition gets its topic's seed. notes say what was changed to fit the cluster's nodes.
func Restore(initial []byte, from *cluster.Image, origin cluster.Origin, seeds map[kafka.TopicID]*cluster.Seed,
) (restored []byte, notes []string, err error) {
	s, err := decodeSnapshot(initial)
	if err != nil {
		return nil, nil, err
	}
	im := s.image()
	if err := im.Require(cluster.Level3, "--restore-from"); err != nil {
		return nil, nil, err
	}
	if err := im.Require(cluster.Level4, "--restore-partial"); err != nil && len(origin.Missing) > 0 {
		return nil, nil, err
	}
	if err := im.Require(cluster.Level4, "restoring cluster links"); err != nil && len(from.Links)+len(from.Mirrors()) > 0 {
		return nil, nil, err
	}
	im.ConfigsUnchecked = from.ConfigsUnchecked ||
		slices.ContainsFunc(sortedNodes(from), func(n *cluster.Node) bool { return n.PausesRetention })
	if err := im.Require(cluster.Level5, "restoring a pause of retention"); err != nil && im.ConfigsUnchecked {
		return nil, nil, err
	}
	if err := im.Require(cluster.Level5, "restoring topics with tables"); err != nil && len(from.Tables) > 0 {
		return nil, nil, err
	}
	hasGroups := len(from.Rules().Members) > 0 || from.DeniesTokenGroups(&config.Access{})
	if err := im.Require(cluster.Level6, "restoring groups of users"); err != nil && hasGroups {
		return nil, nil, err
	}
	if err := requireLevels(im, restoredNeeds(from)); err != nil {
		return nil, nil, err
	}
	if from.NextProducer > math.MaxInt64/2 {
		return nil, nil, fmt.Errorf("producer id %d is too close to its limit", from.NextProducer)
	}
	for _, f := range cluster.Features {
		if level := from.Level(f.Name); !f.Fixed && !f.HeldBack(from) && level < im.Level(f.Name) {
			im.Levels[f.Name] = level // an operator has kept it low
		}
	}
	im.GroupConfigs, im.ClientMetrics = from.GroupConfigs, from.ClientMetrics
	im.ConfigCreators, im.Tables = from.ConfigCreators, from.Tables
	if im.AtLeast(cluster.Level6) {
		im.AppliedFiles = from.AppliedFiles
		im.Revocations = from.Revocations
		im.TokenGroups = from.TokenGroups
		im.Outside.Entries = from.Outside.Entries // without their store, which keeps publishing paused
	}
	im.Access, im.Security = from.Access, from.Security
	applyUsers(im, from.Users.All()) // they replace initial users of the same names
	im.NextProducer = from.NextProducer + cluster.LossProducers
	im.ProducerSkip = from.ProducerSkip
	leaveInheritedProducers(im)
	origin.Producers, im.Origin = im.NextProducer, &origin
	notes = append(restoreBrokerConfigs(im, from), restoreLinks(im, from)...)
	placing := newPlacer(im, plannerNodes(im))
	for _, name := range slices.Sorted(maps.Keys(from.Topics)) {
		t := from.Topics[name]
		if note := restoreTopic(im, placing, t, seeds[t.StoredAs()]); note != "" {
			notes = append(notes, note)
		}
	}
	return makeSnapshot(im, birthPosition, s.conf()).encode(), notes, nil
}

// restoredNeeds returns the levels that the configs of a restore point need. It leaves out the low levels that released
// versions did not check, so that a restore which they allowed is still allowed.
func restoredNeeds(from *cluster.Image) (needs []config.Need) {
	add := func(resource kmsg.ConfigResourceType, waivedUpTo cluster.FeatureLevel, all ...map[string]string) {
		for _, configs := range all {
			needs = append(needs, slices.DeleteFunc(config.Needs(resource, configs), func(n config.Need) bool {
				return cluster.FeatureLevel(n.Level) <= waivedUpTo
			})...)
		}
	}
	add(resourceGroup, cluster.Level4, slices.Collect(maps.Values(from.GroupConfigs))...)
	for _, t := range from.Topics {
		add(resourceTopic, cluster.Level4, t.Configs)
	}
	add(resourceBroker, cluster.Level7, slices.Collect(maps.Values(from.BrokerConfigs))...)
	add(resourceClientMetrics, cluster.Level7, slices.Collect(maps.Values(from.ClientMetrics))...)
	return needs
}

func restoreBrokerConfigs(im, from *cluster.Image) (notes []string) {
	for _, name := range slices.Sorted(maps.Keys(from.BrokerConfigs)) {
		number, err := strconv.Atoi(name)
		id := kafka.NodeID(number)
		if err == nil && im.Nodes[id] == nil {
			notes = append(notes, fmt.Sprintf("dropped the configs of node %d, which no longer exists", id))
			continue
		}
		if err == nil && im.IsController(id) != from.IsController(id) {
			notes = append(notes, fmt.Sprintf("dropped the configs of node %d, which has another role", id))
			continue
		}
		im.BrokerConfigs[name] = FitConfigs(from.BrokerConfigs[name], im.Brokers())
	}
	return notes
}

// restoreLinks restores the cluster links in the paused state. The original cluster may still run, and its copy must not
// write to their sources.
func restoreLinks(im, from *cluster.Image) (notes []string) {
	if im.AtLeast(cluster.Level5) {
		im.FormerSources = from.FormerSources
	}
	for _, l := range from.SortedLinks() {
		paused := *l
		paused.Paused, paused.Forward = true, false
		applyLink(im, &linkRecord{Name: l.Name, Link: &paused})
		notes = append(notes, fmt.Sprintf("paused link %s; continue with %s", l.Name, remedy.ResumeLink.With(l.Name)))
	}
	return notes
}

// restoredMirror ends forwarding, and any promotion that could still fall back or change the source. m may be nil.
func restoredMirror(m *cluster.Mirror) *cluster.Mirror {
	if m == nil {
		return nil
	}
	restored := *m
	restored.Promotion = nil
	if m.Copying() {
		restored.State = cluster.Mirroring
	}
	return &restored
}

// restoreTopic places a topic on the image's nodes.
func restoreTopic(im *cluster.Image, placing *placer, from *cluster.Topic, seed *cluster.Seed) (note string) {
	t, factor := *from, Factor(from)
	if factor > im.Brokers() {
		note = fmt.Sprintf("lowered the replication factor of %s from %d to %d", t.Name, factor, im.Brokers())
		factor = im.Brokers()
	}
	t.Configs = FitConfigs(t.Configs, im.Brokers())
	t.Mirror = restoredMirror(t.Mirror)
	t.Partitions = placing.place(nil, t.Configs, len(from.Partitions), factor)
	for _, p := range t.Partitions {
		p.Seed = seed.Of(p.Index)
	}
	putTopic(im, &t)
	return note
}

// Factor returns the highest replication factor that a topic's partitions have, or will have after reassignments.
func Factor(t *cluster.Topic) (factor int) {
	for _, p := range t.Partitions {
		nodes, _ := p.Aim()
		factor = max(factor, len(nodes))
	}
	return factor
}

// FitConfigs returns restored configs that ask for no more replicas than there are nodes, and name no replicas of the
// old assignment.
func FitConfigs(configs map[string]string, nodes int) map[string]string {
	out := maps.Clone(configs)
	for _, key := range []string{"min.insync.replicas", "default.replication.factor"} {
		if n, err := strconv.Atoi(out[key]); err == nil && n > nodes {
			out[key] = strconv.Itoa(nodes)
		}
	}
	delete(out, "leader.replication.throttled.replicas")
	delete(out, "follower.replication.throttled.replicas")
	return out
}

// restored removes the seeds of partitions, with one record for each topic.
func (d *decider) restored(body json.RawMessage) (decision, error) {
	var c message.Restored
	if err := json.Unmarshal(body, &c); err != nil {
		return decision{}, err
	}
	var topics []kafka.TopicID
	done := map[kafka.TopicID][]*cluster.Partition{}
	for _, g := range c.Groups {
		ref, ok := d.im.ByGroup[g]
		if !ok || ref.Partition.Seed == nil {
			continue
		}
		p, id := *ref.Partition, ref.Topic.ID
		if d.im.AtLeast(cluster.Level4) {
			p.RestoredTerm = p.Seed.Term
		}
		if d.im.AtLeast(cluster.Level7) {
			p.RestoredFrom = p.Seed.Topic
		}
		p.Seed = nil
		if done[id] == nil {
			topics = append(topics, id)
		}
		done[id] = append(done[id], &p)
	}
	for _, id := range topics {
		d.add(record{Assigned: &partitionsRecord{Topic: id, Partitions: done[id]}})
	}
	return decision{body: struct{}{}}, nil
}
