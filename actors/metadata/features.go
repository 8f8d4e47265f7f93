package metadata

import (
	"fmt"
	"maps"
	"slices"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
	"chronik/wal"
)

// firstLevels returns the finalized levels of a new cluster: the highest that all its first nodes support.
func firstLevels(nodes []*cluster.Node) map[string]int16 {
	out := map[string]int16{}
	for _, f := range cluster.Features {
		level := f.Max
		for level > f.Before && !all(nodes, f.Name, level) {
			level--
		}
		if level != f.Before {
			out[f.Name] = level
		}
	}
	return out
}

func all(nodes []*cluster.Node, name string, level int16) bool {
	return !slices.ContainsFunc(nodes, func(n *cluster.Node) bool { return !n.Supports.Knows(name, level) })
}

// served returns an error if the cluster has finalized a feature level that this program does not support.
func (s *snapshot) served() error {
	for _, name := range slices.Sorted(maps.Keys(s.Levels)) {
		if level := s.Levels[name]; !cluster.OwnSupport().Knows(name, level) {
			return fmt.Errorf("metadata snapshot: %w: the cluster has finalized %s=%d, which this version does not "+
				"support; upgrade chronik-server", wal.ErrUnknownVersion, name, level)
		}
	}
	return nil
}

// unsupported returns why a node's program cannot serve this cluster, or "" if it can.
func unsupported(im *cluster.Image, n *cluster.Node) string {
	names := map[string]bool{}
	for _, f := range cluster.Features {
		names[f.Name] = true
	}
	for name := range im.Levels {
		names[name] = true
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if level := im.Level(name); !n.Supports.Knows(name, level) {
			least, most, _ := n.Supports.Range(name)
			return fmt.Sprintf("Unable to register because the broker does not support finalized version %d of %s. The broker wants a version between %d and %d, inclusive.", level, name, least, most)
		}
	}
	return ""
}

// updateFeatures finalizes features at other levels, all or none. The checks are in Apache Kafka's order.
func (d *decider) updateFeatures(c *message.UpdateFeatures) decision {
	wanted := map[string]message.UpdateFeature{}
	for _, f := range c.Features {
		wanted[f.Name] = f
	}
	level4 := d.im.AtLeast(cluster.Level4) || wanted[cluster.ChronikVersion].Level >= int16(cluster.Level4)
	// A vacated node that returns is refused until it has a program that supports the levels.
	vacated := d.im.Vacated()
	nodes := slices.DeleteFunc(sortedNodes(d.im), func(n *cluster.Node) bool { return vacated[n.ID] && !d.online(n.ID) })
	for _, f := range cluster.Features {
		_, named := wanted[f.Name]
		if !named && level4 && f.HeldBack(d.im) && all(nodes, f.Name, f.Max) {
			wanted[f.Name] = message.UpdateFeature{Name: f.Name, Level: f.Max, Type: 1}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		f := wanted[name]
		if why := d.featureRefused(&f, level4, nodes); why != "" {
			return refuse(kerror.InvalidUpdateVersion, fmt.Sprintf("The update failed for all features since the following feature had an error: Invalid update version %d for feature %s. %s", f.Level, f.Name, why))
		}
		if f.Level != d.im.Level(name) {
			d.add(record{Feature: &featureRecord{Name: name, Level: f.Level}})
		}
	}
	return decision{body: struct{}{}}
}

func (d *decider) featureRefused(f *message.UpdateFeature, level4 bool, nodes []*cluster.Node) string {
	own, level := cluster.FeatureOf(f.Name), d.im.Level(f.Name)
	switch {
	case f.Type < 1 || f.Type > 3:
		return "The controller does not support the given upgrade type."
	case f.Level < 0:
		return "A feature version cannot be less than 0."
	case own == nil && f.Level == 0:
		return fmt.Sprintf("Feature %s not found.", f.Name)
	case own == nil:
		return "Local controller does not support this feature."
	case f.Level < own.Min && !own.Fixed || f.Level > own.Max:
		return fmt.Sprintf("Local controller only supports versions %d-%d", own.Min, own.Max)
	case f.Level < level && f.Type == 1:
		return "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade."
	case f.Level < level && own.Fixed:
		return "Can't downgrade the version of this feature."
	case f.Level > level && f.Type != 1:
		return "Can't downgrade to a newer version."
	case f.Level == level:
		return ""
	case own.Level3Max > 0 && f.Level > own.Level3Max && !level4:
		return d.im.Require(cluster.Level4, "It").Error()
	}
	for _, n := range nodes {
		switch least, most, ok := n.Supports.Range(f.Name); {
		case n.Supports == "" || !ok && f.Level > 0:
			return fmt.Sprintf("Broker %d does not support this feature.", n.ID)
		case !n.Supports.Knows(f.Name, f.Level):
			return fmt.Sprintf("Broker %d only supports versions %d-%d", n.ID, least, most)
		}
	}
	return ""
}
