package metadata

import (
	"chronik/actors/cluster"
	"chronik/protocol/config"
	"chronik/protocol/kafka"
)

// inheritSettings updates what the nodes inherit after a change of the members or their settings. was is the agreement
// before it, im the image after it. joined names any node that has registered with a new directory. add applies a record.
func inheritSettings(was *config.Agreement, im *cluster.Image, add func(record), joined ...kafka.NodeID) {
	var ids []int32
	for _, id := range joined {
		ids = append(ids, int32(id))
	}
	for _, row := range im.Heirs(was.Next(im.Agreement(), ids...)) {
		add(record{Node: row})
	}
}

// changeSettings adds a record that may change the agreement on settings.
func (d *decider) changeSettings(r record, joined ...kafka.NodeID) {
	was := d.im.Agreement()
	d.add(r)
	inheritSettings(was, d.im, d.add, joined...)
}

// keepInherited copies what a node has inherited into its new registration, except for the settings that have changed.
func keepInherited(row, have *cluster.Node) {
	row.Inherited, row.Followed = have.Inherited, have.Followed
	if have.Settings != "" && row.Settings != "" && have.Settings != row.Settings {
		changed := config.Changed(have.Settings.Decode(), row.Settings.Decode())
		row.Inherited, row.Followed = row.Inherited.Without(changed...), row.Followed.Without(changed...)
	}
}
