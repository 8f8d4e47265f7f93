package metadata

import (
	"encoding/json"

	"chronik/actors/cluster"
	"chronik/protocol/kerror"
)

// updateExpired decides CmdUpdateExpired.
func (d *decider) updateExpired(body json.RawMessage) (decision, error) {
	if err := d.im.Require(cluster.Level8, "counting expired records"); err != nil {
		return refuse(kerror.UnsupportedVersion, err.Error()), nil
	}
	var change cluster.UnreadChange
	if err := json.Unmarshal(body, &change); err != nil {
		return decision{}, err
	}
	change.At = d.now
	d.add(record{Unread: &change})
	return decision{body: struct{}{}}, nil
}
