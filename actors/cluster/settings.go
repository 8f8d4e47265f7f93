package cluster

import (
	"encoding/json"
	"maps"
	"slices"

	"chronik/protocol/config"
	"chronik/protocol/kafka"
	"chronik/protocol/must"
)

// Settings is a set of broker configs as a JSON object, or "" if they are unknown. It is a string so that nodes can be
// compared.
type Settings string

// EncodeSettings encodes a map that is not nil.
func EncodeSettings(configs map[string]string) Settings {
	return Settings(must.JSON(config.ToRegistered(configs)))
}

// Decode returns the configs, or nil if they are unknown or unusable.
func (s Settings) Decode() (configs map[string]string) {
	if s == "" || json.Unmarshal([]byte(s), &configs) != nil {
		return nil
	}
	configs = config.FromRegistered(configs)
	if config.CheckShared(configs) != nil {
		return nil
	}
	return configs
}

// Members returns the nodes whose settings are known, and the ids of the others, both sorted. unregistered has
// settings that take the place of those in the image; it may be nil.
func (im *Image) Members(unregistered map[kafka.NodeID]Settings) (known []config.Member, unknown []kafka.NodeID) {
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		n := im.Nodes[id]
		settings, ok := unregistered[id]
		if !ok {
			settings = n.Settings
		}
		static := settings.Decode()
		if static == nil {
			unknown = append(unknown, id)
			continue
		}
		known = append(known, config.Member{ID: int32(id), Controller: n.ControllerOnly, Dead: n.Dead,
			Static: static, Inherited: n.Inherited.Decode()})
	}
	return known, unknown
}

// Agreement returns what follows from the registered settings.
func (im *Image) Agreement() *config.Agreement {
	known, _ := im.Members(nil)
	return config.Agree(known, im.BrokerConfigs)
}

// Inherit sets Inherited.
func (n *Node) Inherit(configs map[string]string) {
	n.Inherited = ""
	if len(configs) > 0 {
		n.Inherited = EncodeSettings(configs)
	}
}

// Disinherit lets the node's own values of some settings count again.
func (n *Node) Disinherit(names ...string) {
	configs := n.Inherited.Decode()
	for _, name := range names {
		delete(configs, name)
	}
	n.Inherit(configs)
}

// Heirs returns the registrations that must change for the nodes to inherit what they do in an agreement, sorted.
func (im *Image) Heirs(next *config.Agreement) (rows []*Node) {
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		row := *im.Nodes[id]
		row.Inherit(next.Inherited(int32(id), row.Inherited.Decode()))
		if row != *im.Nodes[id] {
			rows = append(rows, &row)
		}
	}
	return rows
}

// Confirmed returns the registrations that change by an operator's word that the nodes' own value of a setting is
// right, or their "clock". They are sorted.
func (im *Image) Confirmed(subject string) (rows []*Node) {
	if subject != "clock" {
		return im.Heirs(im.Agreement().Released(subject))
	}
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		if row := *im.Nodes[id]; row.ClockAhead {
			row.ClockAhead = false
			rows = append(rows, &row)
		}
	}
	return rows
}

// ConfirmConfigs is the subject of the confirmation that clears Image.ConfigsUnchecked.
const ConfirmConfigs = "configs"
