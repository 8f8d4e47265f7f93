package metadata

import (
	"encoding/json"

	"chronik/actors/cluster"
	"chronik/protocol/kerror"
)

// setObjectStore decides CmdSetObjectStore. The first claim wins.
func (d *decider) setObjectStore(body json.RawMessage) (decision, error) {
	if err := d.im.Require(cluster.Level3, "an object store"); err != nil {
		return refuse(kerror.UnsupportedVersion, err.Error()), nil
	}
	var claim cluster.ObjectStore
	if err := json.Unmarshal(body, &claim); err != nil {
		return decision{}, err
	}
	if have := d.im.ObjectStore; have != nil {
		return decision{body: have}, nil
	}
	if claim.Marker != "" {
		d.add(record{ObjectStore: &claim})
	}
	return decision{body: claim}, nil
}
