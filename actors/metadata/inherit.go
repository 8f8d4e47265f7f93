package metadata

import (
	"chronik/actors/cluster"
	"chronik/protocol/config"
)

// inheritSettings keeps the loss of nodes from shortening retention to a default. was is the agreement with them, im
// the image without them. add applies a record.
func inheritSettings(was *config.Agreement, im *cluster.Image, add func(record)) {
	lost := was.Lost(im.Agreement())
	if len(lost) == 0 {
		return
	}
	for _, n := range sortedNodes(im) {
		if !n.ControllerOnly {
			row := *n
			row.Inherit(config.Merge(n.Inherited.Decode(), lost))
			add(record{Node: &row})
		}
	}
}
