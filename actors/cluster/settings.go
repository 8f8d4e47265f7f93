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

// Members returns the nodes whose settings are known, and the ids of the others, both sorted. unregistered holds settings
// that override those in the image; it may be nil.
func (im *Image) Members(unregistered map[kafka.NodeID]Settings) (known []config.Member, unknown []kafka.NodeID) {
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		settings, ok := unregistered[id]
		if !ok {
			settings = im.Nodes[id].Settings
		}
		if m := im.member(id, settings); m.Static != nil {
			known = append(known, m)
		} else {
			unknown = append(unknown, id)
		}
	}
	return known, unknown
}

func (im *Image) member(id kafka.NodeID, settings Settings) config.Member {
	n := im.Nodes[id]
	m := config.Member{ID: int32(id), Controller: n.ControllerOnly, Static: settings.Decode(), Inherited: n.Inherited.Decode()}
	if im.AtLeast(Level6) {
		m.CanFollow = true
		m.Dead = n.Dead
		m.Followed = n.Followed.Decode()
	}
	return m
}

// Agreement computes the cluster-wide agreement from the nodes' registered settings and the dynamic broker configs.
func (im *Image) Agreement() *config.Agreement {
	var members []config.Member
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		members = append(members, im.member(id, im.Nodes[id].Settings))
	}
	return config.Agree(members, im.BrokerConfigs)
}

// encodeIfAny returns "" for no configs.
func encodeIfAny(configs map[string]string) Settings {
	if len(configs) == 0 {
		return ""
	}
	return EncodeSettings(configs)
}

// Without returns the configs without the named ones, or "" if none remain.
func (s Settings) Without(names ...string) Settings {
	configs := s.Decode()
	for _, name := range names {
		delete(configs, name)
	}
	return encodeIfAny(configs)
}

// Heirs returns updated registrations, sorted by id, for the nodes whose Inherited or Followed settings differ from those
// in next. next must include all nodes of the image.
func (im *Image) Heirs(next *config.Agreement) (rows []*Node) {
	for _, id := range slices.Sorted(maps.Keys(im.Nodes)) {
		row, m := *im.Nodes[id], next.Member(int32(id))
		row.Inherited, row.Followed = encodeIfAny(m.Inherited), encodeIfAny(m.Followed)
		if row != *im.Nodes[id] {
			rows = append(rows, &row)
		}
	}
	return rows
}

// Confirmed returns the nodes that `cluster confirm subject` changes, updated and sorted by id.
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
