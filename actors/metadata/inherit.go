package metadata

import (
	"maps"
	"strconv"

	"chronik/actors/cluster"
	"chronik/protocol/config"
)

// inheritSettings keeps the loss of nodes from shortening retention. was is the agreement with them, im the image
// without them. add applies a record.
func inheritSettings(was *config.Agreement, im *cluster.Image, add func(record)) {
	lost := was.Lost(im.Agreement())
	if len(lost) == 0 {
		return
	}
	for _, n := range sortedNodes(im) {
		row, inherited := *n, config.Merge(n.Inherited.Decode(), lost)
		if own := n.Settings.Decode(); n.ControllerOnly { // it has no say in the others
			maps.DeleteFunc(inherited, func(name, _ string) bool { return own[name] == "" })
		}
		row.Inherit(inherited)
		add(record{Node: &row})
	}
}

// disinherit ends the inheritance of the dynamic configs that an operator has changed, for one node or, with "", all.
func (d *decider) disinherit(node string, changed []string) {
	for _, n := range sortedNodes(d.im) {
		row := *n
		row.Disinherit(changed...)
		if row != *n && (node == "" || node == strconv.Itoa(int(n.ID))) {
			d.add(record{Node: &row})
		}
	}
}

// keepInherited copies what a node has inherited into its new registration, except for the settings that have changed.
func keepInherited(row, have *cluster.Node) {
	row.Inherited = have.Inherited
	if have.Settings != "" && row.Settings != "" && have.Settings != row.Settings {
		row.Disinherit(config.Changed(have.Settings.Decode(), row.Settings.Decode())...)
	}
}
